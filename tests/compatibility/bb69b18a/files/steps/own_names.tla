\* A definition of the user hides the built-in name.
sent(i) == Len(log[i])
ShortLogs == \A i \in Server : sent(i) < 1000

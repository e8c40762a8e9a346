\* Each name that only a formula about a step can read.
SentByActor(i) == \A m \in sent : m.msource = actor
ReceivedByActor(i) == \A m \in received : m.mdest = actor
NoRead(i) == ReadServed \notin replies

\* Each temporal form.
Led == \E i \in Server : state[i] = Leader
StaysLed == <>[]Led
OftenLed == []<>Led
CandidateWins == (\E i \in Server : state[i] = Candidate) ~> Led

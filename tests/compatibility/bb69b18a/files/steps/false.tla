\* False on purpose.
NoRequest(i) == \A m \in sent : m.mtype # RequestVoteRequest

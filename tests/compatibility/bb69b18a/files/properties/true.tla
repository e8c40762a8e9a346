\* An invariant, a property of steps, and an implication whose premise is never true.
OneLeader == \A i, j \in Server :
    (state[i] = Leader /\ state[j] = Leader /\ currentTerm[i] = currentTerm[j]) => i = j
CommitGrows(i) == restarted \/ commitIndex'[i] >= commitIndex[i]
Vacuous == \A i \in Server : currentTerm[i] > 1000 => Len(log[i]) = 0

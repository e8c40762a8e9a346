------------------------------- MODULE safety -------------------------------
(* The built-in properties that read only servers and their history. Each has
   the name of its version in models/specification/properties, after "Tla".

   The subset sees no messages, clients or effects. So it cannot state
   ApplyInOrder, ReadNeverStale, OneOutcome, RequestsKept, Integrity and
   NoRefusal, nor the parts of VoteOnce, LeaderVotes and MatchMonotonic about
   votes that were sent and about rounds. Logs include their snapshots, so it
   cannot state SnapshotCommitted either. *)
EXTENDS Naturals, FiniteSets, Sequences

Agree(a, b, n) == n <= Len(a) /\ n <= Len(b) /\ SubSeq(a, 1, n) = SubSeq(b, 1, n)
Logs == {log[i] : i \in Server} \cup {durableLog[i] : i \in Server}

\* The five guarantees of Figure 3.2 of the thesis.

TlaElectionSafety == \A a, b \in leaders : a.term = b.term => a.server = b.server

TlaLeaderAppendOnly(i) ==
    state[i] = Leader /\ UNCHANGED currentTerm[i] /\ ~restarted => IsPrefix(log[i], log'[i])

TlaLogMatching == \A a, b \in Logs : \A n \in DOMAIN a \cap DOMAIN b :
    a[n].term = b[n].term => Agree(a, b, n)

TlaLeaderCompleteness == \A i \in Server, n \in DOMAIN committed :
    state[i] = Leader /\ committedIn[n] < currentTerm[i]
        => n <= Len(log[i]) /\ log[i][n] = committed[n]

\* The built-in one also fails when a leader commits another entry. TlaCommitKnown fails then.
TlaStateMachineSafety == \A i \in Server : Agree(log[i], committed, lastApplied[i])

\* Rules for single servers.

TlaVoteOnce(i) ==
    LET Kept(term, vote) == UNCHANGED term /\ vote # Nil => UNCHANGED vote
    IN  /\ restarted \/ Kept(currentTerm[i], votedFor[i])
        /\ Kept(durableTerm[i], durableVote[i])

TlaTermMonotonic(i) ==
    /\ restarted \/ currentTerm'[i] >= currentTerm[i]
    /\ durableTerm'[i] >= durableTerm[i]

TlaLeaderVotes == \A i \in Server :
    state[i] = Leader => votedFor[i] = i /\ durableVote[i] = i /\ durableTerm[i] = currentTerm[i]

TlaLogTerms ==
    LET Ordered(s, newest) == \A n \in DOMAIN s :
            s[n].term \in (IF n = 1 THEN 1 ELSE s[n - 1].term)..newest
    IN  \A i \in Server : Ordered(log[i], currentTerm[i]) /\ Ordered(durableLog[i], durableTerm[i])

TlaNextGtMatch == \A i, j \in Server : nextIndex[i][j] > matchIndex[i][j]

TlaMatchMonotonic(i) ==
    state[i] = Leader /\ UNCHANGED <<state[i], currentTerm[i]>>
        => \A j \in voters'[i] \cup outgoing'[i] \cup learners'[i] :
               matchIndex'[i][j] >= matchIndex[i][j]

TlaMatchDurable == \A i, j \in Server :
    matchIndex[i][j] > 0 /\ durableTerm[j] <= currentTerm[i]
        => durableTerm[j] = currentTerm[i] /\ Agree(log[i], durableLog[j], matchIndex[i][j])

TlaCommitMonotonic(i) ==
    ~restarted => commitIndex'[i] >= commitIndex[i] /\ lastApplied'[i] >= lastApplied[i]

TlaCommittedDurable ==
    LET holders == {i \in Server : IsPrefix(committed, durableLog[i])}
        Most(S) == S = {} \/ 2 * Cardinality(S \cap holders) > Cardinality(S)
        changes == {n \in DOMAIN committed : VotersOf(committed[n].value) # {}}
        last    == committed[Max(changes)].value
    IN  IF changes = {} THEN \A i \in Server : Most(initialVoters[i])
                        ELSE Most(VotersOf(last)) /\ Most(OutgoingOf(last))

\* An entry that only followers have committed has the greatest number as its term.
TlaCommitKnown == \A i \in Server :
    /\ Agree(log[i], committed, commitIndex[i])
    /\ commitIndex[i] = 0 \/ committedIn[commitIndex[i]] < 9223372036854775807

TlaAppliedKept == \A i \in Server : Agree(log[i], durableLog[i], lastApplied[i])
=============================================================================

---------------------------------- MODULE Counterexamples ----------------------------------
(* Scripted runs that Raft.tla forbids. Most are beyond the bounds of the finite models.

   One guard stops each run, at the action that has its name as a comment. Without that
   guard, the run continues and violates an invariant. The tests show both.               *)

EXTENDS Raft

VARIABLE script  \* The actions that remain. Each is a tuple of a name and arguments.

Perform(a) ==
    CASE a[1] = "BecomeCandidate" -> BecomeCandidate(a[2], a[3])
      [] a[1] = "GrantVote"       -> GrantVote(a[2], a[3], a[4])
      [] a[1] = "BecomeLeader"    -> BecomeLeader(a[2], a[3])
      [] a[1] = "LeaderAppend"    -> \E command \in Command : LeaderAppend(a[2], command)
      [] a[1] = "Replicate"       -> Replicate(a[2], a[3], 0, a[4])
      [] a[1] = "Commit"          -> Commit(a[2], a[3])
      [] a[1] = "Apply"           -> Apply(a[2], a[3], a[4])
      [] a[1] = "BeginRead"       -> \E id \in Read : BeginRead(id, a[2], a[3], a[4])
      [] a[1] = "BeginRound"      -> BeginRound(a[2], a[3])
      [] a[1] = "EchoRound"       -> EchoRound(a[2], a[3], a[4])
      [] a[1] = "AnswerRead"      -> \E r \in reads : AnswerRead(r)

Do(a) == <<a>>

\* Server i wins term t with the votes of a sequence of other servers.
Elect(i, t, voters) ==
    Do(<<"BecomeCandidate", i, t>>)
    \o [v \in DOMAIN voters |-> <<"GrantVote", voters[v], i, t>>]
    \o Do(<<"BecomeLeader", i, t>>)

\* Some servers copy the first n entries of the leader of term t.
Copy(servers, t, n) == [s \in DOMAIN servers |-> <<"Replicate", servers[s], t, n>>]

\* The leader of term t begins round k, and some servers echo it.
Confirm(servers, t, k) ==
    Do(<<"BeginRound", t, k>>) \o [s \in DOMAIN servers |-> <<"EchoRound", servers[s], t, k>>]

--------------------------------------------------------------------------------------------

\* An entry of an older term is on a majority, and a later leader still lacks it.
\* This is Figure 8 of [OngaroOusterhout14].
Figure8 ==
    Elect(1, 1, <<2, 3>>) \o Copy(<<1, 2>>, 1, 1)
    \o Elect(5, 2, <<3, 4>>) \o Copy(<<5>>, 2, 1)
    \o Elect(1, 3, <<2, 3>>) \o Copy(<<1, 2, 3>>, 3, 1)
    \o Do(<<"Commit", 3, 1>>)                                       \* entry_is_of_term
    \o Elect(5, 4, <<3, 4>>)

\* Server 2 applies an entry while its disk still accepts a leader that lacks this entry.
EarlyApply ==
    Elect(1, 1, <<2, 3>>) \o Copy(<<1, 2>>, 1, 1)
    \o Elect(5, 2, <<3, 4>>)
    \o Elect(1, 3, <<3, 4>>) \o Copy(<<1, 3, 4>>, 3, 2) \o Do(<<"Commit", 3, 2>>)
    \o Do(<<"Apply", 2, 1, 3>>)                                     \* chosen_term_seen
    \o Copy(<<2>>, 2, 1)

\* The leader of term 1 has committed a command at index 2.
CommandCommitted ==
    Elect(1, 1, <<2, 3>>) \o Do(<<"LeaderAppend", 1>>)
    \o Copy(<<1, 2, 3>>, 1, 2) \o Do(<<"Commit", 1, 2>>)

\* That leader serves a read from index 1.
ReadBeforeOwnCommit ==
    CommandCommitted
    \o Do(<<"BeginRead", 1, 1, 1>>)                                 \* index_covers_the_commits
    \o Confirm(<<2, 3>>, 1, 1) \o Do(<<"AnswerRead">>)

\* Its successor does so, before it knows what is committed.
ReadBeforeNoOp ==
    CommandCommitted \o Elect(2, 2, <<3, 4>>)
    \o Do(<<"BeginRead", 2, 1, 1>>)                                 \* index_covers_the_no_op
    \o Confirm(<<3, 4>>, 2, 1) \o Do(<<"AnswerRead">>)

\* Server 3 takes over and commits index 2. Server 1 hears nothing of it.
Takeover ==
    Copy(<<3>>, 1, 1) \o Elect(3, 2, <<4, 5>>)
    \o Copy(<<3, 4, 5>>, 2, 2) \o Do(<<"Commit", 2, 2>>)

\* The deposed leader answers a read without asking anyone.
ReadAtDeposedLeader ==
    Elect(1, 1, <<2, 3>>) \o Takeover
    \o Do(<<"BeginRead", 1, 1, 1>>)
    \o Do(<<"AnswerRead">>)                                         \* echoes_are_a_quorum

\* It numbers a round anew, so that old echoes confirm a read.
ReusedRound ==
    Elect(1, 1, <<2, 3>>) \o Confirm(<<2, 3>>, 1, 2) \o Takeover
    \o Do(<<"BeginRound", 1, 1>>)                                   \* round_is_not_older
    \o Do(<<"BeginRead", 1, 1, 2>>) \o Do(<<"AnswerRead">>)

--------------------------------------------------------------------------------------------

ScriptInit ==
    /\ Init
    /\ \/ script = Figure8
       \/ script = EarlyApply
       \/ script = ReadBeforeOwnCommit
       \/ script = ReadBeforeNoOp
       \/ script = ReadAtDeposedLeader
       \/ script = ReusedRound

\* A run that is stopped stays in its state, so that TLC reports no deadlock.
ScriptNext ==
    \/ script # << >> /\ Perform(Head(script)) /\ script' = Tail(script)
    \/ UNCHANGED <<vars, script>>

============================================================================================

--------------------------------------- MODULE Raft ----------------------------------------
(* The abstract protocol of quorate: Raft with joint consensus and ReadIndex.

   It restates proofs/replication.epr, and the reads of proofs/clients.epr, which z3 proves
   safe for any number of servers, terms and entries. The name after a condition is that of
   the guard in those files.

   A server is only its disk, and a write takes effect when it becomes durable. The other
   variables record facts that stay true. So three things need no action of their own:

     - A crash loses only what is not durable, so it changes no variable.
     - A leader's log is a variable of its term. It may be ahead of the leader's own disk,
       which copies from it like any other.
     - A message only repeats a fact, so it may be lost, late or duplicated.

   Pre-votes, timers and leadership transfer only choose among the steps that Next allows.
   A snapshot stands for a prefix of a log. A learner is a server outside of every quorum.

   TraceRaft.tla checks that runs of the code are behaviours of this module.              *)

EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS
    Server,
    Term,         \* The terms that can have a leader, from 1 on.
    Command, NoOp,
    Config,       \* A configuration is a set of sets of voters: {new}, or {old, new} if joint.
    FirstConfig,  \* The configurations with which a cluster may begin.
    Read,         \* The names of read requests.
    Round         \* The numbers of a leader's rounds of heartbeats, from 1 on.

VARIABLES
    durableTerm,  \* [i]: the term on the disk of server i.
    durableLog,   \* [i]: the log on that disk. An entry is a record [term, value, config].

    founders,     \* The configuration of the initial members. It never changes.
    candidates,   \* Records [term, server, log]: who stood for election, and with which log.
    votes,        \* Records [term, server, candidate]: who voted for whom.
    leaders,      \* Records [term, server]: who won.

    leaderLog,    \* [t]: the log of the leader of term t, or << >> if it has no leader.
    acked,        \* [t][i]: the last index that server i has acknowledged to that leader.
    chosen,       \* [t]: the last index that this leader has committed by counting.
    applied,      \* Records [server, index, entry]: all that state machines ever received.

    round,        \* [t]: the newest round of the leader of term t.
    echoed,       \* [t][i]: the newest of its rounds that server i has echoed.
    reads,        \* Records [id, term, index, round, earlier]: the reads that have arrived.
    answered      \* Those of them that got an answer.

diskVars     == <<durableTerm, durableLog>>
electionVars == <<founders, candidates, votes, leaders>>
logVars      == <<leaderLog, acked, chosen, applied>>
readVars     == <<round, echoed, reads, answered>>
vars         == <<diskVars, electionVars, logVars, readVars>>

--------------------------------------------------------------------------------------------
(* Logs and quorums *)

Max(S) == CHOOSE x \in S : \A y \in S : y <= x

Prefix(log, n) == SubSeq(log, 1, n)
TermAt(log, n) == IF n \in DOMAIN log THEN log[n].term ELSE 0
LastTerm(log)  == TermAt(log, Len(log))
IsPrefix(a, b) == Len(a) <= Len(b) /\ Prefix(b, Len(a)) = a

AtLeastAsNew(a, b) == LastTerm(a) > LastTerm(b) \/ (LastTerm(a) = LastTerm(b) /\ Len(a) >= Len(b))

\* The configuration of a log is the last one in it, committed or not. Other entries have {}.
Changes(log)  == {n \in DOMAIN log : log[n].config # {}}
ConfigOf(log) == IF Changes(log) = {} THEN founders ELSE log[Max(Changes(log))].config

IsQuorum(Q, config) == \A voters \in config : 2 * Cardinality(Q \cap voters) > Cardinality(voters)

\* Every quorum of c meets every quorum of d. So it is if they differ by one voter, and for
\* each of the two steps of joint consensus.
Near(c, d) == \A Q \in SUBSET Server : ~(IsQuorum(Q, c) /\ IsQuorum(Server \ Q, d))

HasLeader(t)   == leaderLog[t] # << >>
Leads(i, t)    == [term |-> t, server |-> i] \in leaders
Vote(i, j, t)  == [term |-> t, server |-> i, candidate |-> j]
VotersOf(j, t) == {i \in Server : Vote(i, j, t) \in votes}

--------------------------------------------------------------------------------------------

Init ==
    /\ durableTerm = [i \in Server |-> 0]
    /\ durableLog = [i \in Server |-> << >>]
    /\ founders \in FirstConfig
    /\ candidates = {} /\ votes = {} /\ leaders = {}
    /\ leaderLog = [t \in Term |-> << >>]
    /\ acked = [t \in Term |-> [i \in Server |-> 0]]
    /\ chosen = [t \in Term |-> 0]
    /\ applied = {}
    /\ round = [t \in Term |-> 0]
    /\ echoed = [t \in Term |-> [i \in Server |-> 0]]
    /\ reads = {} /\ answered = {}

--------------------------------------------------------------------------------------------
(* Elections *)

Enter(i, t) == durableTerm' = [durableTerm EXCEPT ![i] = Max({@, t})]

\* Server i enters term t without voting.
BumpTerm(i, t) ==
    /\ durableTerm[i] <= t                                          \* term_not_left
    /\ Enter(i, t)
    /\ UNCHANGED <<durableLog, electionVars, logVars, readVars>>

\* Server i enters a new term, and votes for itself.
BecomeCandidate(i, t) ==
    /\ durableTerm[i] < t                                           \* term_not_seen
    /\ Enter(i, t)
    /\ candidates' = candidates \cup {[term |-> t, server |-> i, log |-> durableLog[i]]}
    /\ votes' = votes \cup {Vote(i, i, t)}
    /\ UNCHANGED <<durableLog, founders, leaders, logVars, readVars>>

\* Server i votes for server j.
GrantVote(i, j, t) == \E c \in candidates :
    /\ c.server = j /\ c.term = t                                   \* is_candidate
    /\ durableTerm[i] <= t                                          \* term_not_left
    /\ \A k \in Server \ {j} : Vote(i, k, t) \notin votes           \* vote_is_free
    /\ AtLeastAsNew(c.log, durableLog[i])                           \* log_is_up_to_date
    /\ Enter(i, t)
    /\ votes' = votes \cup {Vote(i, j, t)}
    /\ UNCHANGED <<durableLog, founders, candidates, leaders, logVars, readVars>>

\* Server i wins term t, and appends a no-op to the log with which it stood.
BecomeLeader(i, t) == \E c \in candidates :
    /\ c.server = i /\ c.term = t                                   \* is_candidate
    /\ ~Leads(i, t)                                                 \* not_leader_yet
    /\ IsQuorum(VotersOf(i, t), ConfigOf(c.log))                    \* votes_are_a_quorum
    /\ leaders' = leaders \cup {[term |-> t, server |-> i]}
    /\ leaderLog' = [leaderLog EXCEPT ![t] =
                        Append(c.log, [term |-> t, value |-> NoOp, config |-> {}])]
    /\ UNCHANGED <<diskVars, founders, candidates, votes, acked, chosen, applied, readVars>>

--------------------------------------------------------------------------------------------
(* Replication *)

Extend(t, value, config) ==
    /\ leaderLog' = [leaderLog EXCEPT ![t] =
                        Append(@, [term |-> t, value |-> value, config |-> config])]
    /\ UNCHANGED <<diskVars, electionVars, acked, chosen, applied, readVars>>

\* The leader of term t appends a command.
LeaderAppend(t, command) ==
    /\ HasLeader(t)                                                 \* term_has_leader
    /\ Extend(t, command, {})

\* It appends a configuration. First it must have committed an entry of its own term, and
\* every earlier change.
ChangeConfiguration(t, config) ==
    /\ HasLeader(t)                                                 \* term_has_leader
    /\ chosen[t] >= Max({1} \cup Changes(leaderLog[t]))             \* configuration_is_chosen
    /\ Near(ConfigOf(leaderLog[t]), config)                         \* configuration_is_near
    /\ Extend(t, NoOp, config)

\* Server i copies the entries after index p up to index n from the leader of term t, and
\* acknowledges them. If it has them already, it keeps the entries after them.
Replicate(i, t, p, n) ==
    /\ HasLeader(t)                                                 \* term_has_leader
    /\ durableTerm[i] <= t                                          \* term_not_left
    /\ n \in DOMAIN leaderLog[t]                                    \* leader_holds_last
    /\ p <= n                                                       \* previous_not_after_last
    /\ TermAt(durableLog[i], p) = TermAt(leaderLog[t], p)           \* previous_matches
    /\ Enter(i, t)
    /\ durableLog' = [durableLog EXCEPT ![i] =
                         IF \A m \in p + 1 .. n : TermAt(@, m) = leaderLog[t][m].term THEN @
                         ELSE Prefix(@, p) \o SubSeq(leaderLog[t], p + 1, n)]
    /\ acked' = [acked EXCEPT ![t][i] = Max({@, n})]
    /\ UNCHANGED <<electionVars, leaderLog, chosen, applied, readVars>>

\* The leader of term t commits its log up to index n. The quorum is one of the configuration
\* at that index, whereas the thesis uses the leader's latest configuration.
Commit(t, n) ==
    LET Q == {i \in Server : acked[t][i] >= n} IN
    /\ HasLeader(t)                                                 \* term_has_leader
    /\ TermAt(leaderLog[t], n) = t                                  \* entry_is_of_term
    /\ IsQuorum(Q, ConfigOf(Prefix(leaderLog[t], n)))               \* acknowledgers_are_a_quorum
    /\ chosen' = [chosen EXCEPT ![t] = Max({@, n})]
    /\ UNCHANGED <<diskVars, electionVars, leaderLog, acked, applied, readVars>>

\* Server i applies its entry at index n, which the leader of term t has committed.
Apply(i, n, t) ==
    /\ n <= chosen[t]                                               \* is_chosen
    /\ t <= durableTerm[i]                                          \* chosen_term_seen
    /\ TermAt(durableLog[i], n) = TermAt(leaderLog[t], n)           \* holds_chosen_entry
    /\ applied' = applied \cup {[server |-> i, index |-> n, entry |-> durableLog[i][n]]}
    /\ UNCHANGED <<diskVars, electionVars, leaderLog, acked, chosen, readVars>>

--------------------------------------------------------------------------------------------
(* Reads *)

\* A read arrives at the leader of term t. It must see index n, and wait for round k.
\* Only ReadNeverStale uses the field `earlier`: all that is committed now, by any leader.
BeginRead(id, t, n, k) ==
    /\ \A r \in reads : r.id # id                                   \* request_is_new
    /\ HasLeader(t)                                                 \* term_has_leader
    /\ TermAt(leaderLog[t], n) = t                                  \* index_covers_the_no_op
    /\ chosen[t] <= n                                               \* index_covers_the_commits
    /\ round[t] < k                                                 \* round_is_new
    /\ reads' = reads \cup {[id |-> id, term |-> t, index |-> n, round |-> k,
                             earlier |-> Max({chosen[u] : u \in Term})]}
    /\ UNCHANGED <<diskVars, electionVars, logVars, round, echoed, answered>>

\* The leader of term t begins round k.
BeginRound(t, k) ==
    /\ HasLeader(t)                                                 \* term_has_leader
    /\ round[t] <= k                                                \* round_is_not_older
    /\ round' = [round EXCEPT ![t] = k]
    /\ UNCHANGED <<diskVars, electionVars, logVars, echoed, reads, answered>>

\* Server i echoes that round. It need not have entered the term on its disk.
EchoRound(i, t, k) ==
    /\ k <= round[t]                                                \* round_has_begun
    /\ durableTerm[i] <= t                                          \* term_not_left
    /\ echoed' = [echoed EXCEPT ![t][i] = Max({@, k})]
    /\ UNCHANGED <<diskVars, electionVars, logVars, round, reads, answered>>

\* A leader answers a read that a quorum has confirmed. It needs no echo of its own.
AnswerRead(r) ==
    LET t == r.term
        Q == {i \in Server : echoed[t][i] >= r.round \/ (Leads(i, t) /\ durableTerm[i] <= t)} IN
    /\ r \in reads                                                  \* is_a_read
    /\ IsQuorum(Q, ConfigOf(leaderLog[t]))                          \* echoes_are_a_quorum
    /\ answered' = answered \cup {r}
    /\ UNCHANGED <<diskVars, electionVars, logVars, round, echoed, reads>>

--------------------------------------------------------------------------------------------

\* These operators choose the arguments whose range depends on the state. In a counterexample,
\* TLC would call a step just Next if such a quantifier stood there.
ReplicateStep(i, t) ==
    \E n \in DOMAIN leaderLog[t], p \in 0 .. Len(durableLog[i]) : Replicate(i, t, p, n)

CommitStep(t) == \E n \in DOMAIN leaderLog[t] : Commit(t, n)

ApplyStep(i, t) == \E n \in DOMAIN durableLog[i] : Apply(i, n, t)

BeginReadStep(id, t, k) == \E n \in DOMAIN leaderLog[t] : BeginRead(id, t, n, k)

AnswerReadStep == \E r \in reads : AnswerRead(r)

Next ==
    \/ \E i \in Server, t \in Term : BumpTerm(i, t)
    \/ \E i \in Server, t \in Term : BecomeCandidate(i, t)
    \/ \E i, j \in Server, t \in Term : GrantVote(i, j, t)
    \/ \E i \in Server, t \in Term : BecomeLeader(i, t)
    \/ \E t \in Term, command \in Command : LeaderAppend(t, command)
    \/ \E t \in Term, config \in Config : ChangeConfiguration(t, config)
    \/ \E i \in Server, t \in Term : ReplicateStep(i, t)
    \/ \E t \in Term : CommitStep(t)
    \/ \E i \in Server, t \in Term : ApplyStep(i, t)
    \/ \E id \in Read, t \in Term, k \in Round : BeginReadStep(id, t, k)
    \/ \E t \in Term, k \in Round : BeginRound(t, k)
    \/ \E i \in Server, t \in Term, k \in Round : EchoRound(i, t, k)
    \/ AnswerReadStep

Spec == Init /\ [][Next]_vars

--------------------------------------------------------------------------------------------
(* The invariants *)

\* The type of each variable.
TypeOK ==
    LET Entry   == [term : Term, value : Command \cup {NoOp}, config : Config \cup {{}}]
        Request == [id : Read, term : Term, index : Nat, round : Round, earlier : Nat] IN
    /\ durableTerm \in [Server -> Term \cup {0}]
    /\ durableLog \in [Server -> Seq(Entry)]
    /\ founders \in FirstConfig
    /\ candidates \subseteq [term : Term, server : Server, log : Seq(Entry)]
    /\ votes \subseteq [term : Term, server : Server, candidate : Server]
    /\ leaders \subseteq [term : Term, server : Server]
    /\ leaderLog \in [Term -> Seq(Entry)]
    /\ acked \in [Term -> [Server -> Nat]]
    /\ chosen \in [Term -> Nat]
    /\ applied \subseteq [server : Server, index : Nat, entry : Entry]
    /\ round \in [Term -> Round \cup {0}]
    /\ echoed \in [Term -> [Server -> Round \cup {0}]]
    /\ reads \subseteq Request
    /\ answered \subseteq Request

\* A term has at most one leader.
ElectionSafety == \A a, b \in leaders : a.term = b.term => a.server = b.server

\* Two logs with an entry of the same term at the same index are equal up to that index.
LogMatching == \A i, j \in Server : \A n \in DOMAIN durableLog[i] \cap DOMAIN durableLog[j] :
    durableLog[i][n].term = durableLog[j][n].term
        => Prefix(durableLog[i], n) = Prefix(durableLog[j], n)

\* Every later leader has all that a leader has committed.
LogOf(l)       == leaderLog[l.term]
CommittedBy(l) == Prefix(LogOf(l), chosen[l.term])

LeaderCompleteness == \A a, b \in leaders : a.term < b.term => IsPrefix(CommittedBy(a), LogOf(b))

\* Servers never apply different entries at the same index.
StateMachineSafety == \A a, b \in applied : a.index = b.index => a.entry = b.entry

\* An applied entry stays on the disk of its server.
AppliedKept == \A a \in applied :
    a.index \in DOMAIN durableLog[a.server] /\ durableLog[a.server][a.index] = a.entry

\* An answered read sees all that was committed when it arrived.
ReadNeverStale == \A r \in answered : r.earlier <= r.index

============================================================================================

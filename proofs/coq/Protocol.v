(** The abstract protocol, and the statements of its five safety theorems. For these, it is the only
    file that a reader has to trust.

    The protocol is the same as in [models/specification/abstract_protocol], with the same names of
    actions and guards. There are no messages, disks and timers. A server has a durable term and a
    durable log. The other state is a history of facts that never become false. Messages only repeat
    these facts. A committed entry is called [chosen].

    Terms and indices are natural numbers. The first entry of a log has index 1.

    The voters can change while the cluster runs. A leader changes them with an entry in its log.

    This file contains no proofs. [Theorems.v] proves the theorems. *)

From Coq Require Import List.
Import ListNotations.

(** A cluster: its servers, the first voters, and the type of the commands in log entries. Servers
    can be of any type with decidable equality. *)
Class cluster := {
  server : Type;
  server_eq_dec : forall a b : server, {a = b} + {a <> b};
  (** All servers that ever take part, as voters or not. *)
  servers : list server;
  (** The voters before the first change. *)
  founders : list server;
  command : Type
}.

Section Protocol.
Context {C : cluster}.

(** * Configurations *)

(** One or two sets of voters. Each set needs a majority. A list stands for the set of its elements,
    so order and repetition have no meaning. *)
Inductive configuration :=
| Simple (voters : list server)
| Joint (old new : list server).

Definition voter_sets (c : configuration) : list (list server) :=
  match c with
  | Simple v => [v]
  | Joint v w => [v; w]
  end.

(** The number of servers in a set. *)
Definition size (v : list server) : nat := length (nodup server_eq_dec v).

(** The servers in [v] that are also in [w], and those that are not. *)
Definition common (v w : list server) : list server :=
  filter (fun n => if in_dec server_eq_dec n w then true else false) v.
Definition without (v w : list server) : list server :=
  filter (fun n => if in_dec server_eq_dec n w then false else true) v.

(** The servers in [q] include a majority of each set of voters. Other servers do not count. *)
Definition is_quorum (c : configuration) (q : list server) : Prop :=
  forall v, In v (voter_sets c) -> size v < 2 * size (common v q).

(** A set of the one configuration and a set of the other differ by at most one server. *)
Definition near (c d : configuration) : Prop :=
  exists v w, In v (voter_sets c) /\ In w (voter_sets d) /\ size (without v w) + size (without w v) <= 1.

(** * Logs *)

(** The content of an entry. *)
Inductive value :=
| Noop
| Command (c : command)
| Configuration (c : configuration).

(** An entry: the term in which it was created, and its value. *)
Definition entry : Type := nat * value.

(** The entry at an index. *)
Definition at_index (l : list entry) (i : nat) : option entry :=
  match i with
  | 0 => None
  | S j => nth_error l j
  end.

(** The log has an entry of term [u] at index [i]. *)
Definition term_at (l : list entry) (i u : nat) : Prop :=
  exists v, at_index l i = Some (u, v).

(** The entries after index [p], up to and including index [k]. *)
Definition segment (l : list entry) (p k : nat) : list entry :=
  firstn (k - p) (skipn p l).

(** The term of the last entry, or zero for an empty log. *)
Definition last_term (l : list entry) : nat :=
  match rev l with
  | [] => 0
  | e :: _ => fst e
  end.

(** The configuration in force: that of the last configuration entry, or the initial one. *)
Definition in_force (l : list entry) : configuration :=
  fold_left (fun c e => match snd e with Configuration d => d | _ => c end) l (Simple founders).

(** Both logs contain index [i] and are equal up to it. *)
Definition agree (l l' : list entry) (i : nat) : Prop :=
  i <= length l /\ i <= length l' /\ firstn i l = firstn i l'.

(** The log [l] after it has taken the entries after [p] up to [k] of log [tl]. If [l] already has
    entries of the same terms there, it stays the same, including later entries. Otherwise it ends
    at [k]. *)
Definition replicated (l tl : list entry) (p k : nat) : list entry :=
  if list_eq_dec PeanoNat.Nat.eq_dec (map fst (segment l p k)) (map fst (segment tl p k))
  then l
  else firstn p l ++ segment tl p k.

(** * The state *)

Record state := {
  (** The current term and the log of each server. Both are durable. *)
  term : server -> nat;
  log : server -> list entry;
  (** [voted n t c]: server [n] voted for [c] in term [t]. *)
  voted : server -> nat -> server -> Prop;
  (** [candidate n t l]: server [n] became a candidate in term [t], with log [l] at that time. *)
  candidate : server -> nat -> list entry -> Prop;
  (** [leader t n]: server [n] became leader of term [t]. A relation can express that a term has two
      leaders. *)
  leader : nat -> server -> Prop;
  (** The log of the leader of each term: its log as a candidate, and the entries that it
      appended. *)
  tlog : nat -> list entry;
  (** [acked n t i]: server [n] acknowledged to the leader of [t] that its log matches up to [i]. *)
  acked : server -> nat -> nat -> Prop;
  (** [chosen t i]: the leader of term [t] has committed its entry at [i]. *)
  chosen : nat -> nat -> Prop;
  (** [applied n j e t i]: server [n] applied entry [e] at index [j], because of [chosen t i]. *)
  applied : server -> nat -> entry -> nat -> nat -> Prop
}.

Definition started (s : state) (t : nat) : Prop := exists n, leader s t n.

(** The initial state. *)
Definition init (s : state) : Prop :=
  (forall n, term s n = 0 /\ log s n = []) /\
  (forall n t c, ~ voted s n t c) /\
  (forall n t l, ~ candidate s n t l) /\
  (forall t n, ~ leader s t n) /\
  (forall t, tlog s t = []) /\
  (forall n t i, ~ acked s n t i) /\
  (forall t i, ~ chosen s t i) /\
  (forall n j e t i, ~ applied s n j e t i).

(** * Updates *)

Definition of_server {A} (f : server -> A) (n : server) (x : A) : server -> A :=
  fun m => if server_eq_dec m n then x else f m.

Definition of_term {A} (f : nat -> A) (t : nat) (x : A) : nat -> A :=
  fun u => if PeanoNat.Nat.eq_dec u t then x else f u.

(** Server [n] is in term [t]. *)
Definition set_term (n : server) (t : nat) (s : state) : state :=
  {| term := of_server (term s) n t; log := log s; voted := voted s; candidate := candidate s;
     leader := leader s; tlog := tlog s; acked := acked s; chosen := chosen s; applied := applied s |}.

(** Server [n] has log [l]. *)
Definition set_log (n : server) (l : list entry) (s : state) : state :=
  {| term := term s; log := of_server (log s) n l; voted := voted s; candidate := candidate s;
     leader := leader s; tlog := tlog s; acked := acked s; chosen := chosen s; applied := applied s |}.

(** Server [n] voted for [c] in term [t]. *)
Definition add_vote (n : server) (t : nat) (c : server) (s : state) : state :=
  {| term := term s; log := log s;
     voted := fun m u d => voted s m u d \/ (m = n /\ u = t /\ d = c);
     candidate := candidate s; leader := leader s; tlog := tlog s; acked := acked s;
     chosen := chosen s; applied := applied s |}.

(** Server [n] became a candidate in term [t] with log [l]. *)
Definition add_candidate (n : server) (t : nat) (l : list entry) (s : state) : state :=
  {| term := term s; log := log s; voted := voted s;
     candidate := fun m u k => candidate s m u k \/ (m = n /\ u = t /\ k = l);
     leader := leader s; tlog := tlog s; acked := acked s; chosen := chosen s; applied := applied s |}.

(** Server [n] became leader of term [t]. *)
Definition add_leader (t : nat) (n : server) (s : state) : state :=
  {| term := term s; log := log s; voted := voted s; candidate := candidate s;
     leader := fun u m => leader s u m \/ (u = t /\ m = n);
     tlog := tlog s; acked := acked s; chosen := chosen s; applied := applied s |}.

(** The log of the leader of term [t] is [l]. *)
Definition set_tlog (t : nat) (l : list entry) (s : state) : state :=
  {| term := term s; log := log s; voted := voted s; candidate := candidate s; leader := leader s;
     tlog := of_term (tlog s) t l; acked := acked s; chosen := chosen s; applied := applied s |}.

(** Server [n] acknowledged all entries up to [k] to the leader of term [t]. *)
Definition add_acked (n : server) (t k : nat) (s : state) : state :=
  {| term := term s; log := log s; voted := voted s; candidate := candidate s; leader := leader s;
     tlog := tlog s;
     acked := fun m u j => acked s m u j \/ (m = n /\ u = t /\ j <= k);
     chosen := chosen s; applied := applied s |}.

(** The leader of term [t] committed its entry at [i], and all entries before it. *)
Definition add_chosen (t i : nat) (s : state) : state :=
  {| term := term s; log := log s; voted := voted s; candidate := candidate s; leader := leader s;
     tlog := tlog s; acked := acked s;
     chosen := fun u j => chosen s u j \/ (u = t /\ j = i);
     applied := applied s |}.

(** Server [n] applied entry [e] at index [j], because of [chosen t i]. *)
Definition add_applied (n : server) (j : nat) (e : entry) (t i : nat) (s : state) : state :=
  {| term := term s; log := log s; voted := voted s; candidate := candidate s; leader := leader s;
     tlog := tlog s; acked := acked s; chosen := chosen s;
     applied := fun m k f u h => applied s m k f u h \/ (m = n /\ k = j /\ f = e /\ u = t /\ h = i) |}.

(** * Guards, with the names in [GUARDS] of the specification *)

Definition is_a_node (n : server) : Prop := In n servers.
Definition term_not_left (s : state) (n : server) (t : nat) : Prop := term s n <= t.
Definition term_not_seen (s : state) (n : server) (t : nat) : Prop := term s n < t.
Definition is_candidate (s : state) (c : server) (t : nat) (l : list entry) : Prop := candidate s c t l.
Definition vote_is_free (s : state) (n c : server) (t : nat) : Prop :=
  forall d, voted s n t d -> d = c.
Definition log_is_up_to_date (s : state) (l : list entry) (n : server) : Prop :=
  last_term (log s n) < last_term l \/
  (last_term (log s n) = last_term l /\ length (log s n) <= length l).
Definition not_leader_yet (s : state) (n : server) (t : nat) : Prop := ~ leader s t n.
Definition votes_are_a_quorum (l : list entry) (q : list server) : Prop := is_quorum (in_force l) q.
Definition votes_were_cast (s : state) (n : server) (t : nat) (q : list server) : Prop :=
  forall m, In m q -> voted s m t n.
Definition term_has_leader (s : state) (t : nat) : Prop := started s t.
Definition index_is_next (s : state) (t i : nat) : Prop := i = S (length (tlog s t)).
Definition configuration_stays (v : value) : Prop := forall c, v <> Configuration c.
(** The leader has committed an entry of its current reign. The reign begins with the leader's first
    entry, and begins anew with each configuration entry that the leader appends. *)
Definition configuration_is_chosen (s : state) (t : nat) : Prop :=
  exists i, chosen s t i /\ forall j u c, i < j -> at_index (tlog s t) j <> Some (u, Configuration c).
Definition configuration_is_near (s : state) (t : nat) (c : configuration) : Prop :=
  near (in_force (tlog s t)) c.
(** As in [replication.epr], [k] may be 0. Then the server enters the term and keeps its log. *)
Definition leader_holds_last (s : state) (t k : nat) : Prop := k <= length (tlog s t).
Definition previous_not_after_last (p k : nat) : Prop := p <= k.
Definition previous_matches (s : state) (n : server) (t p : nat) : Prop :=
  p = 0 \/ exists u, term_at (log s n) p u /\ term_at (tlog s t) p u.
Definition entry_is_of_term (s : state) (t i : nat) : Prop := term_at (tlog s t) i t.
Definition acknowledgers_are_a_quorum (s : state) (t i : nat) (q : list server) : Prop :=
  is_quorum (in_force (firstn i (tlog s t))) q.
Definition all_acknowledged (s : state) (t i : nat) (q : list server) : Prop :=
  forall m, In m q -> acked s m t i.
Definition is_chosen (s : state) (t i : nat) : Prop := chosen s t i.
Definition chosen_term_seen (s : state) (n : server) (t : nat) : Prop := t <= term s n.
Definition index_not_after_chosen (j i : nat) : Prop := j <= i.
Definition holds_chosen_entry (s : state) (n : server) (t j : nat) (e : entry) : Prop :=
  at_index (log s n) j = Some e /\ term_at (tlog s t) j (fst e).

(** * The nine actions *)

Inductive step (s : state) : state -> Prop :=
(** A server enters a term without voting. *)
| bump_term n t :
    is_a_node n -> term_not_left s n t ->
    step s (set_term n t s)
(** A server enters a new term, votes for itself and becomes a candidate. *)
| become_candidate n t :
    is_a_node n -> term_not_seen s n t ->
    step s (add_candidate n t (log s n) (add_vote n t n (set_term n t s)))
(** A server votes for a candidate whose log is at least as up-to-date as its own. *)
| grant_vote n c t l :
    is_a_node n -> is_candidate s c t l -> term_not_left s n t -> vote_is_free s n c t ->
    log_is_up_to_date s l n ->
    step s (add_vote n t c (set_term n t s))
(** A candidate with the votes of a majority becomes leader, and appends a no-op. The majority is one
    of the configuration in its log. *)
| become_leader n t l q :
    is_candidate s n t l -> not_leader_yet s n t -> votes_are_a_quorum l q ->
    votes_were_cast s n t q ->
    step s (set_tlog t (l ++ [(t, Noop)]) (add_leader t n s))
(** The leader of a term appends an entry to its log. *)
| leader_append t i v :
    term_has_leader s t -> index_is_next s t i -> configuration_stays v ->
    step s (set_tlog t (tlog s t ++ [(t, v)]) s)
(** The leader of a term appends a new configuration, which is in force from then on. *)
| change_configuration t i c :
    term_has_leader s t -> index_is_next s t i -> configuration_is_chosen s t ->
    configuration_is_near s t c ->
    step s (set_tlog t (tlog s t ++ [(t, Configuration c)]) s)
(** A server takes entries from the leader of a term, and acknowledges the log up to the last of
    them. *)
| replicate n t p k :
    is_a_node n -> term_has_leader s t -> term_not_left s n t -> leader_holds_last s t k ->
    previous_not_after_last p k -> previous_matches s n t p ->
    step s (add_acked n t k (set_log n (replicated (log s n) (tlog s t) p k) (set_term n t s)))
(** A leader commits an entry of its own term that a majority has acknowledged. The majority is one
    of the configuration in force at that entry. *)
| commit t i q :
    term_has_leader s t -> entry_is_of_term s t i -> acknowledgers_are_a_quorum s t i q ->
    all_acknowledged s t i q ->
    step s (add_chosen t i s)
(** A server applies an entry of its log that is committed. *)
| apply n j e t i :
    is_a_node n -> is_chosen s t i -> chosen_term_seen s n t -> index_not_after_chosen j i ->
    holds_chosen_entry s n t j e ->
    step s (add_applied n j e t i s).

(** The states that any number of actions can reach from an initial state. *)
Inductive reachable : state -> Prop :=
| at_first s : init s -> reachable s
| after s s' : reachable s -> step s s' -> reachable s'.

(** * The theorems, which hold in every reachable state *)

(** Only the leader of a term becomes leader, or has the votes of a majority in that term [Ongaro14
    §3.4]. The majority is one of the configuration in the candidate's log. *)
Definition election_safety (s : state) : Prop :=
  forall t n c l q, leader s t n ->
    leader s t c \/
    (candidate s c t l /\ is_quorum (in_force l) q /\ forall m, In m q -> voted s m t c) ->
    c = n.

(** If two logs have an entry of the same term at the same index, they are identical up to that
    index [Ongaro14 §3.5]. *)
Definition log_matching (s : state) : Prop :=
  forall n m i u, term_at (log s n) i u -> term_at (log s m) i u -> agree (log s n) (log s m) i.

(** Every leader of a later term has each committed entry, and all entries before it [Ongaro14
    §3.6]. *)
Definition leader_completeness (s : state) : Prop :=
  forall t i, chosen s t i ->
    started s t /\ forall z, t <= z -> started s z -> agree (tlog s t) (tlog s z) i.

(** Two servers never apply different entries at the same index, and neither does one server at
    different times [Ongaro14 §3.2]. *)
Definition state_machine_safety (s : state) : Prop :=
  forall n m j e f t i u k, applied s n j e t i -> applied s m j f u k -> e = f.

(** An applied entry stays in the server's log, and the server's term is at least the term in which
    the entry was committed. *)
Definition applied_kept (s : state) : Prop :=
  forall n j e t i, applied s n j e t i -> t <= term s n /\ at_index (log s n) j = Some e.

End Protocol.

(** The table of sessions never executes a sequence number twice.

    For each number that has had a reply, the table keeps the reply, or treats the number as outdated,
    or has lost its session. A lost session never returns, because ids only grow. So the proof does not
    depend on which sessions and replies are evicted. Other files need only [apply_ok]. *)

From Coq Require Import List Lia Arith.
From Quorate Require Import Linearizability Sessions Retries.
Import ListNotations.

Section TableKept.
Context {command query reply : Type} (L : @limits reply) (M : machine command query reply).

(** * Definitions *)

(** The replies so far. [A (id, n) x]: number [n] of session [id] has had reply [x]. *)
Notation answers := (nat * nat -> reply -> Prop).
Notation copy := (operation (session_command command) query).

(** Each kept reply was given, and each answered number is outdated or has a kept reply. *)
Definition session_ok (A : answers) (id : nat) (s : session) : Prop :=
  (forall k, In k (replies s) -> A (id, number k) (content k)) /\
  (forall n x, A (id, n) x -> n <= received s \/ exists k, In k (replies s) /\ number k = n).

Definition table_ok (A : answers) (t : table) : Prop :=
  (forall id n x, A (id, n) x -> id <= last_id t) /\
  (forall id s, sessions t id = Some s -> id <= last_id t /\ session_ok A id s).

(** The replies after [o] has had reply [y]. *)
Definition add_answer (A : answers) (o : copy) (y : session_reply reply) : answers :=
  fun k x => A k x \/ (serial o = Some k /\ y = Reply x).

(** What [o] can do at index [j] to a machine in state [m], with the new state and the reply. *)
Inductive effect (A : answers) (o : copy) (j : nat) (m : memory M) : memory M -> session_reply reply -> Prop :=
(** It is executed. Its number, if it has one, is new. *)
| executed c m' x :
    payload o = Some (Write c) -> execute M m j c = (m', x) -> (forall k z, serial o = Some k -> ~ A k z) ->
    effect A o j m m' (Reply x)
(** It leaves the machine alone, and at most repeats the reply to its number. *)
| skipped y :
    (forall x, y = Reply x -> exists k, serial o = Some k /\ A k x) ->
    effect A o j m m y.

(** * Each update of the table preserves [table_ok] *)

Lemma session_same A B id s :
  session_ok A id s -> (forall n x, B (id, n) x <-> A (id, n) x) -> session_ok B id s.
Proof. intros (Given & Known) Same. split; [intros; apply Same; auto|intros n x Answer%Same; eauto]. Qed.

Lemma table_same A B t : table_ok A t -> (forall k x, B k x <-> A k x) -> table_ok B t.
Proof.
  intros (Ids & Each) Same. split.
  - intros id n x Answer%Same. eauto.
  - intros id s (Id & Ok)%Each. eauto using session_same.
Qed.

(** The numbers of the dropped replies become outdated. *)
Lemma forget_ok A id s n : session_ok A id s -> session_ok A id (forget n s).
Proof.
  intros (Given & Known). split; cbn -[Nat.ltb].
  - intros k (Found & _)%filter_In. auto.
  - intros i x Answer. destruct (Nat.le_gt_cases i (max (received s) n)); auto.
    destruct (Known _ _ Answer) as [?|(k & Found & <-)]; [lia|].
    right. exists k. rewrite filter_In, Nat.ltb_lt. auto.
Qed.

Lemma put_ok A t id s : table_ok A t -> id <= last_id t -> session_ok A id s -> table_ok A (put id (Some s) t).
Proof.
  intros (Ids & Each) Id Ok. split; auto. cbn. intros i z.
  destruct (Nat.eqb_spec i id) as [->|]; [intros [= <-]|]; auto.
Qed.

Lemma remove_ok A t id : table_ok A t -> table_ok A (put id None t).
Proof. intros (Ids & Each). split; auto. cbn. intros i z. destruct (i =? id); [discriminate|auto]. Qed.

Lemma shrink_ok A ids : forall t, table_ok A t -> table_ok A (fold_left (shrink L) ids t).
Proof.
  induction ids as [|id ids IH]; auto. intros t Ok. apply IH. unfold shrink. destruct (_ <=? _); auto.
  destruct (sessions t id) eqn:Found; [|apply remove_ok, Ok].
  destruct (proj2 Ok _ _ Found). apply put_ok; auto using forget_ok.
Qed.

Lemma evict_ok A t : table_ok A t -> table_ok A (evict L t).
Proof.
  intros Ok. unfold evict. destruct (by_use t) as [|id]; auto. destruct (_ <=? _); auto.
  apply (remove_ok A t id Ok).
Qed.

(** The new id has had no replies. *)
Lemma register_ok A t : table_ok A t -> table_ok A (register t).
Proof.
  intros (Ids & Each). apply put_ok; auto.
  - split; cbn; eauto. intros id s (Id & Ok)%Each. auto.
  - split; [intros k []|]. intros n x Old%Ids. lia.
Qed.

(** The session records the new reply, and the others are not affected. *)
Lemma keep_ok A t id s n confirmed c size x :
  table_ok A t -> id <= last_id t -> session_ok A id s ->
  table_ok (add_answer A (Write (Once id n confirmed c)) (Reply x)) (put id (Some (keep L (Kept n size x) s)) t).
Proof.
  intros (Ids & Each) Id (Given & Known). set (B := add_answer _ _ _).
  assert (Added : session_ok B id (Session (received s) (Kept n size x :: replies s))).
  { split; cbn.
    - intros k [<-|Found]; [right|left]; auto.
    - intros i y [[?|(k & ? & ?)]%Known|([= <-] & _)]; eauto 6. }
  split; cbn -[keep].
  - intros i k y [Old|([= <- _] & _)]; eauto.
  - intros i z. destruct (Nat.eqb_spec i id) as [->|Other].
    + intros [= <-]. split; auto. unfold keep. destruct (_ <? _); auto using forget_ok.
    + intros (? & Ok)%Each. split; auto. apply (session_same _ _ _ _ Ok).
      unfold B, add_answer. cbn. intuition congruence.
Qed.

(** * Each command preserves it *)

Lemma skip_ok A t o j m y :
  table_ok A t -> (forall x, y = Reply x -> exists k, serial o = Some k /\ A k x) ->
  table_ok (add_answer A o y) t /\ effect A o j m m y.
Proof.
  intros Ok Repeats. split; [|apply skipped, Repeats]. apply (table_same _ _ _ Ok).
  split; [|left; assumption]. intros [Old|(Serial & (k' & Serial' & Old)%Repeats)]; congruence.
Qed.

Lemma apply_ok A t m j c t' m' y :
  table_ok A t -> apply_in_session L M (t, m) j c = (t', m', y) ->
  table_ok (add_answer A (Write c) y) t' /\ effect A (Write c) j m m' y.
Proof.
  intros Ok. destruct c as [id n confirmed c|c| | |limit]; cbn [apply_in_session].
  (* Three commands only manage the table. *)
  3-5: intros [= <- <- <-]; apply skip_ok; [auto using register_ok, evict_ok|discriminate].
  - (* The session may be unknown. *)
    destruct (sessions t id) as [old|] eqn:Found; cbn [option_map].
    2: { intros [= <- <- <-]. apply skip_ok; [exact Ok|discriminate]. }
    destruct (proj2 Ok _ _ Found) as (Id & Current%(forget_ok _ _ _ confirmed)).
    revert Current. generalize (forget confirmed old). intros s Current.
    pose proof (put_ok _ _ _ _ Ok Id Current) as Updated.

    (* The number may be outdated, or have a kept reply. *)
    destruct (Nat.leb_spec n (received s)).
    { intros [= <- <- <-]. apply skip_ok; [exact Updated|discriminate]. }
    destruct (find _ _) as [k|] eqn:Search.
    { destruct (find_some _ _ Search) as (Given%(proj1 Current) & <-%Nat.eqb_eq).
      intros [= <- <- <-]. apply skip_ok; [exact Updated|]. intros x [= <-]. cbn. eauto. }

    (* Otherwise it has never had a reply. *)
    destruct (execute M m j c) as (new, x) eqn:Result. intros [= <- <- <-]. split.
    + apply shrink_ok, (keep_ok A t id s n confirmed c _ x); auto.
    + apply executed with c; auto. intros ? y [= <-] [?|(k & Stored & Number)]%(proj2 Current); [lia|].
      apply (find_none _ _ Search), Nat.eqb_neq in Stored. auto.
  - (* A command without a number is always executed. *)
    destruct (execute M m j c) as (new, x) eqn:Result. intros [= <- <- <-]. split.
    + apply (table_same _ _ _ Ok). unfold add_answer. intuition discriminate.
    + apply executed with c; auto. discriminate.
Qed.

End TableKept.

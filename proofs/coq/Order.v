(** Each history of a [safe] protocol is linearizable.

    The proof builds the linearization along the run. It has the writes in the order of the log. A read
    that sees the state after index [k] is inserted before the first write after [k]. No request behind
    it had returned when the read was called, because the read covers all indices applied by then. *)

From Coq Require Import List Lia Arith Permutation.
From Quorate Require Import Linearizability Caller.
Import ListNotations.

(** * Lists that grow at the end, as histories do, or in the middle, as linearizations do *)

Section Lists.
Context {A : Type}.
Implicit Types (a b : A) (l k : list A).

(** [b] is at or before [a] in the list. *)
Fixpoint at_or_before b a l : Prop :=
  match l with
  | [] => False
  | head :: tail => (head = b /\ In a l) \/ at_or_before b a tail
  end.

Lemma in_snoc l a b : In a (l ++ [b]) <-> In a l \/ b = a.
Proof. rewrite in_app_iff. cbn. tauto. Qed.

Lemma in_insert l k a b : In a (l ++ b :: k) <-> In a (l ++ k) \/ b = a.
Proof. rewrite !in_app_iff. cbn. tauto. Qed.

(** A position in an extended list is the new one or an old one. *)
Lemma split_snoc l past future a b :
  l ++ [a] = past ++ b :: future -> (past = l /\ a = b) \/ exists rest, l = past ++ b :: rest.
Proof.
  destruct future as [|z rest _] using rev_ind.
  - intros (-> & ->)%app_inj_tail. auto.
  - rewrite app_comm_cons, app_assoc. intros (-> & _)%app_inj_tail. eauto.
Qed.

Lemma at_or_before_in b a l : at_or_before b a l -> In b l.
Proof. induction l; cbn; tauto. Qed.

Lemma at_or_before_split b a l k : In b (a :: l) -> at_or_before b a (l ++ a :: k).
Proof. induction l; cbn in *; rewrite ?in_insert; tauto. Qed.

Lemma at_or_before_insert b a new l k :
  at_or_before b a (l ++ new :: k) -> at_or_before b a (l ++ k) \/ new = a \/ (new = b /\ In a k).
Proof. induction l; cbn; rewrite ?in_insert; tauto. Qed.

End Lists.

Section Order.
Context {command query reply : Type}.
Context (M : machine command query reply) (asks : request -> operation command query) (P : protocol command).

(** * What a protocol must provide *)

(** An invariant of the protocol. *)
Context (inv : cluster_state P -> Prop).
(** [owns s r j]: the applied entry at index [j] was appended for request [r]. *)
Context (owns : cluster_state P -> request -> nat -> Prop).
(** [covers s r j]: if [r] is ever answered as a read, its read index is at least [j]. *)
Context (covers : cluster_state P -> request -> nat -> Prop).

Record safe : Prop := {
  inv_at_first : forall s, is_initial P s -> inv s /\ forall r, ~ is_accepted P s r;
  inv_stays : forall s s', inv s -> next P s s' -> inv s';

  (** No step withdraws a fact. *)
  applied_stays : forall s s' j e, next P s s' -> is_applied P s j e -> is_applied P s' j e;
  refused_stays : forall s s' r, next P s s' -> is_refused P s r -> is_refused P s' r;
  owns_stays : forall s s' r j, next P s s' -> owns s r j -> owns s' r j;
  covers_stays : forall s s' r j, inv s -> next P s s' -> covers s r j -> covers s' r j;

  (** State Machine Safety. *)
  applied_agree : forall s j e f, inv s -> is_applied P s j e -> is_applied P s j f -> e = f;

  (** Each applied command belongs to an accepted write, which has no other entry. *)
  has_owner : forall s j c, inv s -> is_applied P s (S j) (Some c) ->
    exists r, owns s r (S j) /\ asks r = Write c;
  owner_accepted : forall s r j, inv s -> owns s r j -> is_accepted P s r /\ ~ is_refused P s r;
  owns_once : forall s r j k, inv s -> owns s r j -> owns s r k -> j = k;
  written_owns : forall s r p j, inv s -> is_written P s r j -> owns s p j -> p = r;

  (** ReadIndex: a read covers each entry that was applied before a leader accepted the read. *)
  new_covers : forall s r j e, inv s -> ~ is_accepted P s r -> is_applied P s j e -> covers s r j;
  readable_covers : forall s r j k, inv s -> covers s r j -> is_readable P s r k -> j <= k
}.

Context (Safe : safe).

(** * The invariant of a run *)

Notation history := (list (event command query reply)).
Notation called h r := (In (Call r (asks r)) h).

(** A linearization point, with the last log index that it sees. *)
Record indexed := At { index_of : nat; point_of : point command query reply }.
Notation id_of a := (request_of (point_of a)).

(** The points of a write at index [j] and of a read after it, on a machine in state [m]. *)
Notation write_at j m r c := (At j (Point r (Write c) (snd (execute M m j c)))).
Notation read_at j m r q := (At j (Point r (Read q) (answer M m q))).

(** [replays s n m order]: the order consists of the applied commands up to index [n], with reads
    between them, and leads to state [m]. *)
Inductive replays (s : cluster_state P) : nat -> memory M -> list indexed -> Prop :=
| replay_nothing :
    replays s 0 (initial M) []
| replay_no_op n m order :
    replays s n m order -> is_applied P s (S n) None ->
    replays s (S n) m order
| replay_write n m order r c :
    replays s n m order -> is_applied P s (S n) (Some c) -> owns s r (S n) ->
    replays s (S n) (fst (execute M m (S n) c)) (order ++ [write_at (S n) m r c])
| replay_read n m order r q :
    replays s n m order ->
    replays s n m (order ++ [read_at n m r q]).

(** Real time allows [b] to take effect before [a]: if [a] has returned, [b] was called before. *)
Definition may_precede (h : history) (b a : request) : Prop :=
  forall past x future, h = past ++ Return a x :: future -> called past b.

(** The order agrees with what the clients have seen. *)
Record respects (s : cluster_state P) (h : history) (order : list indexed) : Prop := {
  are_distinct : NoDup (map (fun a => id_of a) order);
  are_called : forall a, In a order ->
    operation_of (point_of a) = asks (id_of a) /\ called h (id_of a) /\ ~ In (Refuse (id_of a)) h;
  has_replies : forall r x, In (Return r x) h -> exists k o, In (At k (Point r o x)) order;
  keeps_real_time : forall b a, at_or_before b a order -> may_precede h (id_of b) (id_of a);
  (** A read can be inserted before each point that it does not cover. *)
  has_room_for_reads : forall r a, called h r -> In a order -> 0 < index_of a ->
    may_precede h r (id_of a) \/ covers s r (index_of a)
}.

(** A read enters the order only with its reply. *)
Definition reads_returned (h : history) (order : list indexed) : Prop :=
  forall a q, In a order -> operation_of (point_of a) = Read q ->
    In (Return (id_of a) (reply_of (point_of a))) h.

(** The history has a linearization that includes the log up to index [n]. *)
Definition linearized (s : cluster_state P) (h : history) (n : nat) : Prop :=
  exists m order, replays s n m order /\ respects s h order /\ reads_returned h order.

(** * The order and the log *)

Lemma legal_lower i j m order : legal M j m order -> i <= j -> legal M i m order.
Proof.
  induction order as [|[r [c|q] x] rest IH]; cbn; [auto| |tauto].
  intros (k & Above & Legal) Lower. exists k. split; [lia|auto].
Qed.

Lemma replays_legal s n m order :
  replays s n m order -> forall rest, legal M n m rest -> legal M 0 (initial M) (map point_of order ++ rest).
Proof.
  induction 1; intros rest Legal; rewrite ?map_app, <- ?app_assoc.
  - exact Legal.
  - eauto using legal_lower.
  - apply IHreplays. cbn. eauto.
  - apply IHreplays. cbn. auto.
Qed.

(** All state machines are in the same state after an index, by State Machine Safety. *)
Lemma replays_state s n m order : inv s -> replays s n m order -> forall m', state_after M P s n m' -> m' = m.
Proof.
  intros Inv. induction 1 as [|n m order _ IH Applied|n m order r c _ IH Applied|]; intros m' State; auto.
  all: inversion State as [|? ? Before Other|? ? ? Before Other]; subst; auto.
  all: pose proof (applied_agree Safe _ _ _ _ Inv Applied Other) as Same; inversion Same.
  rewrite (IH _ Before). reflexivity.
Qed.

Lemma replays_applied s n m order k : replays s n m order -> 0 < k <= n -> exists e, is_applied P s k e.
Proof.
  induction 1; intros Within; auto; try lia.
  all: destruct (Nat.eq_dec k (S n)) as [->|]; [eauto|apply IHreplays; lia].
Qed.

Lemma replays_index s n m order a : replays s n m order -> In a order -> index_of a <= n.
Proof. induction 1; rewrite ?in_snoc; cbn; intuition (subst; auto). Qed.

Lemma replays_owner s n m order a c :
  replays s n m order -> In a order -> operation_of (point_of a) = Write c -> owns s (id_of a) (index_of a).
Proof. induction 1; rewrite ?in_snoc; cbn; intuition (subst; auto; discriminate). Qed.

(** Each applied command up to [n] is in the order, with the result that any server computes. *)
Lemma replays_write s n m order j before c :
  inv s -> replays s n m order -> state_after M P s j before -> is_applied P s (S j) (Some c) -> j < n ->
  exists r, owns s r (S j) /\ In (write_at (S j) before r c) order.
Proof.
  intros Inv Replay State Applied.
  induction Replay as [|n m order Replay IH Last|n m order r d Replay IH Last|n m order r q Replay IH]; intros Within.
  - lia.
  - destruct (Nat.eq_dec j n) as [->|]; [|apply IH; lia].
    discriminate (applied_agree Safe _ _ _ _ Inv Last Applied).
  - destruct (Nat.eq_dec j n) as [->|].
    + injection (applied_agree Safe _ _ _ _ Inv Last Applied) as ->.
      exists r. rewrite in_snoc, (replays_state _ _ _ _ Inv Replay _ State). auto.
    + destruct IH as (p & Owns & Found); [lia|]. eauto using in_or_app.
  - destruct (IH Within) as (p & Owns & Found). eauto using in_or_app.
Qed.

(** A read of the state after index [j] can be inserted so that only later indices follow it. The
    induction walks back through the order until it reaches [j]. *)
Lemma replays_read s n m order j seen r q :
  inv s -> replays s n m order -> state_after M P s j seen -> j <= n ->
  exists earlier later, order = earlier ++ later /\ (forall a, In a later -> j < index_of a) /\
    replays s n m (earlier ++ read_at j seen r q :: later).
Proof.
  intros Inv Replay State. pose proof Replay as Whole.
  induction Replay; intros [Below| ->]%Nat.le_lteq.
  (* If the order ends at [j], the read goes last. *)
  2, 4, 6, 8: eexists _, []; rewrite app_nil_r, (replays_state _ _ _ _ Inv Whole _ State);
    split; [reflexivity|split; [intros a []|apply replay_read, Whole]].
  1: lia.
  all: destruct (IHReplay Replay) as (earlier & later & -> & Later & Inserted); [lia|].
  1: eauto 6 using replays.
  (* Otherwise the last write or read stays behind it. *)
  all: eexists earlier, (later ++ [_]); split; [symmetry; apply app_assoc|split].
  1, 3: intros a [Old| <-]%in_snoc; auto.
  all: rewrite app_comm_cons, app_assoc; auto using replays.
Qed.

(** * The order and the history *)

(** A request outside the order has not returned, so everything may precede it. Only the points
    behind it restrict its position. *)
Lemma respects_insert s h earlier later new :
  respects s h (earlier ++ later) -> (forall a, In a (earlier ++ later) -> id_of a <> id_of new) ->
  operation_of (point_of new) = asks (id_of new) -> called h (id_of new) -> ~ In (Refuse (id_of new)) h ->
  (forall a, In a later -> may_precede h (id_of new) (id_of a)) ->
  respects s h (earlier ++ new :: later).
Proof.
  intros [Distinct Calls Replies RealTime Room] Fresh Asked Called NotRefused Precedes.
  assert (Pending : forall b, may_precede h b (id_of new)).
  { intros b past x future ->. destruct (Replies _ _ (in_elt _ _ _)) as (k & o & Found).
    destruct (Fresh _ Found eq_refl). }
  split.
  - apply (Permutation_NoDup (Permutation_map _ (Permutation_middle earlier later new))).
    constructor; auto. intros (a & Same & Found)%in_map_iff. apply (Fresh a); auto.
  - intros a [Old| <-]%in_insert; auto.
  - intros r x (k & o & Found)%Replies. exists k, o. apply in_insert. auto.
  - intros b a [Old|[<-|(<- & Behind)]]%at_or_before_insert; auto.
  - intros r a Reader [Old| <-]%in_insert; auto.
Qed.

(** A new event comes after all calls so far, so it cannot violate real time. *)
Lemma respects_event s h order e :
  respects s h order ->
  match e with
  | Call r _ => forall a, In a order -> 0 < index_of a -> covers s r (index_of a)
  | Return r x => exists k o, In (At k (Point r o x)) order
  | Refuse r => forall a, In a order -> id_of a <> r
  end ->
  respects s (h ++ [e]) order.
Proof.
  intros [Distinct Calls Replies RealTime Room] Allowed.
  assert (Still : forall b a, called h b -> may_precede h b a -> may_precede (h ++ [e]) b a).
  { intros b a Called Precedes past x future [(-> & _)|(rest & Old)]%split_snoc; eauto. }
  split.
  - exact Distinct.
  - intros a Found. destruct (Calls a Found) as (? & ? & ?). rewrite !in_snoc. repeat split; auto.
    intros [Old| ->]; auto. apply (Allowed a); auto.
  - intros r x [Old| ->]%in_snoc; auto.
  - intros b a Before. apply Still; auto. eapply Calls, at_or_before_in, Before.
  - intros r a [Old| ->]%in_snoc Found Positive; auto. destruct (Room r a); auto.
Qed.

Lemma reads_returned_event h order e : reads_returned h order -> reads_returned (h ++ [e]) order.
Proof. unfold reads_returned. eauto using in_or_app. Qed.

(** * Each rule of [run] preserves the linearization *)

Notation run := (run M asks P).

Lemma run_inv {s h} : run s h -> inv s.
Proof. induction 1; eauto using (inv_stays Safe). apply (inv_at_first Safe). assumption. Qed.

Lemma run_accepted s h r : run s h -> is_accepted P s r -> called h r.
Proof. induction 1; auto using in_or_app. apply (inv_at_first Safe). assumption. Qed.

Lemma run_refused s h r : run s h -> In (Refuse r) h -> is_refused P s r.
Proof.
  induction 1; [intros []|eauto using (refused_stays Safe)..].
  all: intros [Old|New]%in_snoc; [auto|congruence].
Qed.

(** The next applied command goes last. Its write is not in the order yet, as it owns only one entry. *)
Lemma linearized_next s h n e : run s h -> linearized s h n -> is_applied P s (S n) e -> linearized s h (S n).
Proof.
  intros Run (m & order & Replay & Respects & Reads) Applied. pose proof (run_inv Run) as Inv.
  destruct e as [c|]; [|exists m, order; auto using replays].
  destruct (has_owner Safe _ _ _ Inv Applied) as (r & Owns & Asked).
  destruct (owner_accepted Safe _ _ _ Inv Owns) as (Accepted & NotRefused).
  assert (Fresh : forall a, In a order -> id_of a <> r).
  { intros a Found <-. rewrite <- (proj1 (are_called _ _ _ Respects _ Found)) in Asked.
    pose proof (owns_once Safe _ _ _ _ Inv Owns (replays_owner _ _ _ _ _ _ Replay Found Asked)).
    pose proof (replays_index _ _ _ _ _ Replay Found). lia. }
  eexists _, _. split; [eapply replay_write; eauto|split].
  - apply respects_insert; rewrite ?app_nil_r; cbn; eauto using run_accepted, run_refused. tauto.
  - intros a q [Old| <-]%in_snoc; [eauto|discriminate].
Qed.

(** So the order can be extended to each index that a state machine has reached. *)
Lemma linearized_until {s h n j m} :
  run s h -> linearized s h n -> state_after M P s j m -> exists k, j <= k /\ linearized s h k.
Proof.
  intros Run Linearized. induction 1; [eauto using Nat.le_0_l|..].
  all: destruct IHstate_after as (k & [Beyond| ->]%Nat.le_lteq & Reached); eauto using linearized_next.
Qed.

Lemma linearized_begin s : linearized s [] 0.
Proof.
  exists (initial M), []. split; [constructor|]. split; [|intros a q []].
  split; cbn; try tauto. constructor.
Qed.

(** No leader has accepted a new request, so it covers the whole order. *)
Lemma linearized_call s h n r :
  run s h -> linearized s h n -> ~ called h r -> linearized s (h ++ [Call r (asks r)]) n.
Proof.
  intros Run (m & order & Replay & Respects & Reads) New.
  exists m, order. split; [|split]; auto using reads_returned_event.
  apply respects_event; auto. intros a Found Positive.
  destruct (replays_applied _ _ _ _ (index_of a) Replay) as (e & Applied); eauto using replays_index.
  eapply (new_covers Safe); eauto using run_inv, run_accepted.
Qed.

Lemma linearized_step s s' h n : inv s -> linearized s h n -> next P s s' -> linearized s' h n.
Proof.
  intros Inv (m & order & Replay & [Distinct Calls Replies RealTime Room] & Reads) Step.
  exists m, order. split; [|split; [split|]; auto].
  - clear - Replay Step Safe. induction Replay; eauto using replays, (applied_stays Safe), (owns_stays Safe).
  - intros r a Called Found Positive. destruct (Room r a); eauto using (covers_stays Safe).
Qed.

(** Once the order reaches the index of a write, it contains the write with its reply. *)
Lemma linearized_write s h n r j before c :
  run s h -> linearized s h n ->
  is_written P s r (S j) -> state_after M P s j before -> is_applied P s (S j) (Some c) ->
  exists k, linearized s (h ++ [Return r (snd (execute M before (S j) c))]) k.
Proof.
  intros Run Linearized Written State Applied. pose proof (run_inv Run) as Inv.
  destruct (linearized_until Run Linearized (after_command _ _ _ _ _ _ State Applied))
    as (k & Within & m & order & Replay & Respects & Reads).
  destruct (replays_write _ _ _ _ _ _ _ Inv Replay State Applied Within) as (p & Owns & Found).
  rewrite (written_owns Safe _ _ _ _ Inv Written Owns) in Found.
  exists k, m, order. split; [|split]; auto using reads_returned_event.
  apply respects_event; eauto.
Qed.

(** A read is inserted at the state that it saw. The points behind it are beyond its read index, so it
    does not cover them, and may precede them. *)
Lemma linearized_read s h n r q i j seen :
  run s h -> linearized s h n -> is_pending h r (asks r) -> asks r = Read q ->
  is_readable P s r i -> i <= j -> state_after M P s j seen ->
  exists k, linearized s (h ++ [Return r (answer M seen q)]) k.
Proof.
  intros Run Linearized (Called & NotRefused & NoReply) Asked Readable After State.
  pose proof (run_inv Run) as Inv.
  destruct (linearized_until Run Linearized State) as (k & Within & m & order & Replay & Respects & Reads).
  destruct (replays_read _ _ _ _ _ _ r q Inv Replay State Within) as (earlier & later & -> & Later & Inserted).
  assert (Fresh : forall a, In a (earlier ++ later) -> id_of a <> r).
  { intros a Found <-. eapply NoReply, Reads; auto.
    rewrite (proj1 (are_called _ _ _ Respects _ Found)). apply Asked. }
  assert (Precedes : forall a, In a later -> may_precede h r (id_of a)).
  { intros a Found. specialize (Later a Found).
    destruct (has_room_for_reads _ _ _ Respects r a) as [|Covers]; auto using in_or_app; [lia|].
    pose proof (readable_covers Safe _ _ _ _ Inv Covers Readable). lia. }
  eexists k, m, _. split; [apply Inserted|split].
  - apply respects_event; [apply respects_insert; auto|]. eauto using in_elt.
  - intros a p. rewrite in_snoc, in_insert. intros [Old| <-]; eauto.
Qed.

(** A refused request is not in the order: a write would own an entry, and a read would have a reply. *)
Lemma linearized_refuse s h n r :
  inv s -> linearized s h n -> is_pending h r (asks r) -> is_refused P s r -> linearized s (h ++ [Refuse r]) n.
Proof.
  intros Inv (m & order & Replay & Respects & Reads) (_ & _ & NoReply) Refused.
  exists m, order. split; [|split]; auto using reads_returned_event.
  apply respects_event; auto. intros a Found <-. destruct (operation_of (point_of a)) as [c|q] eqn:Kind.
  - apply (owner_accepted Safe _ _ _ Inv (replays_owner _ _ _ _ _ _ Replay Found Kind)), Refused.
  - eapply NoReply; eauto.
Qed.

Lemma run_linearized s h : run s h -> exists n, linearized s h n.
Proof.
  induction 1; try destruct IHrun as (n & Linearized).
  - eauto using linearized_begin.
  - eauto using linearized_call.
  - eauto using linearized_step, run_inv.
  - eauto using linearized_write.
  - eauto using linearized_read.
  - eauto using linearized_refuse, run_inv.
Qed.

(** Without its indices, the order is the one that [linearizable] asks for. *)
Lemma safe_is_linearizable s h : run s h -> linearizable M h.
Proof.
  intros (n & m & order & Replay & [Distinct Calls Replies RealTime _] & _)%run_linearized.
  exists (map point_of order). unfold call_of. split; [|split; [|split]].
  - rewrite <- (app_nil_r (map point_of order)). eapply replays_legal; cbn; eauto.
  - rewrite map_map. apply Distinct.
  - intros b (a & <- & (-> & Called)%Calls)%in_map_iff. apply Called.
  - intros past r x future Split.
    destruct (Replies r x) as (k & o & (earlier & later & ->)%in_split); [rewrite Split; apply in_elt|].
    exists (map point_of earlier), o, (map point_of later). split; [apply map_app|].
    intros b (a & <- & Before)%(in_map_iff point_of (At k (Point r o x) :: earlier)).
    apply (at_or_before_split _ _ _ later) in Before.
    rewrite (proj1 (Calls a (at_or_before_in _ _ _ Before))). apply (RealTime _ _ Before _ _ _ Split).
Qed.

End Order.

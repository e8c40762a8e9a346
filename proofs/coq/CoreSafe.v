(** The claims that z3 proves imply that each history of [Core.v] is linearizable.

    The claims are a premise of the theorem: Coq does not prove them again. It adds what the solvers
    cannot state, namely facts about two states, and that each command in a log has a write. Together
    they give the conditions of [Order.safe]. *)

From Coq Require Import Lia.
From Quorate Require Import Linearizability Caller Order Epr Core.

Section CoreSafe.
Context {V : vocabulary} {command query : Type}.
Context (command_of : value -> option command) (asks : request -> operation command query).
Notation protocol := (core command_of asks).

(** * Definitions *)

(** Each command that a leader appended is that of a write. *)
Definition has_origins (s : state) : Prop :=
  forall t j c, tlog s t (S j) t -> command_of (tval s t (S j)) = Some c ->
    exists r, origin s r t (S j) /\ asks r = Write c.

(** The applied entry at index [j] was appended for request [r]. *)
Definition owns (s : state) (r : request) (j : nat) : Prop :=
  exists n u v t i, applied s n j u v t i /\ origin s r u j.

(** Index [j] is committed. If the read [r] has arrived, it has recorded this commit. *)
Definition covers (s : state) (r : request) (j : nat) : Prop :=
  exists u i, j <= i /\ chosen s u i /\ (reads s r -> earlier s r u i).

(** * Tactics for printed actions

    They find hypotheses by their form, so a new guard or an unrelated action changes no proof. *)

(** Makes one goal for each action, with its guards and updates as hypotheses. *)
Ltac each_action a Step :=
  destruct a; cbn in Step; destruct Step; unfold add_entry, arrive, asked in *;
  repeat match goal with Both : _ /\ _ |- _ => destruct Both end.

(** Replaces a symbol of the new state by that of the old one, if the action leaves it alone. *)
Ltac frame symbol := try match goal with Same : symbol = _ |- _ => rewrite Same end.

(** Finds the update that determines a value of the new state, and makes it a premise of the goal. *)
Ltac update_of new :=
  match goal with Update : forall _, _ |- _ =>
    let instance := lazymatch new with
      | ?symbol V _ ?a ?b ?c => constr:(Update a b c)
      | ?symbol V _ ?a ?b => constr:(Update a b)
      | ?symbol V _ ?a => constr:(Update a)
      end in
    match type of instance with context [new] => generalize instance end
  end.

(** Proves that a relation only grows: it stays the same, or its update has the form [old \/ _]. *)
Ltac grows symbol :=
  frame symbol; intros Old; try exact Old;
  match goal with Update : context [symbol] |- _ => apply Update; left; exact Old end.

(** * Facts about two states *)

Lemma history_grows s s' a : step s s' a ->
  (forall n j u v t i, applied s n j u v t i -> applied s' n j u v t i) /\
  (forall t i, chosen s t i -> chosen s' t i) /\
  (forall r t j, origin s r t j -> origin s' r t j) /\
  (forall r, refused s r -> refused s' r).
Proof.
  intros Step. each_action a Step.
  all: split; [|split; [|split]]; intros *;
    [grows (applied s')|grows (chosen s')|grows (origin s')|grows (refused s')].
Qed.

(** Four actions change the log of a leader. By [duties], only [append_write] adds a command, and it
    records the origin. *)
Lemma origins_kept s s' a :
  claims s -> step s s' a -> duties command_of asks a -> has_origins s -> has_origins s'.
Proof.
  intros Claims Step Duty Old z x d. specialize (Old z x d).
  pose proof (fun n => clog_term _ Claims n z (S x) z) as Inherited. unfold tlt in Inherited.
  each_action a Step; frame (tlog s'); frame (tval s'); frame (origin s'); try exact Old.
  all: cbn in Duty; update_of (tlog s' z (S x) z); update_of (tval s' z (S x)).
  - (* A new leader inherits only entries of earlier terms, and adds a no-op. *)
    specialize (Inherited n). clear - Old Duty Inherited.
    intros [(-> & [(_ & ->)|(? & _)])|(? & ->)]; [congruence|tauto..].
  - (* An entry without a request. *)
    clear - Old Duty. intros [(_ & ->)|(? & ->)]; [congruence|tauto].
  - (* A configuration. *)
    clear - Old Duty. intros [(_ & ->)|(? & ->)]; [congruence|tauto].
  - (* A write. The entry is the new one, or an old one. *)
    intros [(Position & ->)|(Position & ->)] Log Entry Command.
    + destruct Duty as (c & ? & Asked); auto. exists r. split; [|congruence].
      update_of (origin s' r z (S x)). clear - Position. tauto.
    + destruct Old as (p & Origin & Asked); [clear - Position Log Entry; tauto|auto|].
      exists p. update_of (origin s' p z (S x)). clear - Origin Asked. tauto.
Qed.

(** A read records all commits when it arrives, and keeps them. *)
Lemma earlier_kept s s' a p z x :
  step s s' a -> chosen s z x -> (reads s p -> earlier s p z x) -> reads s' p -> earlier s' p z x.
Proof.
  intros Step. each_action a Step; frame (reads s'); frame (earlier s'); try exact (fun _ old => old).
  all: update_of (earlier s' p z x); try update_of (reads s' p); clear; tauto.
Qed.

(** * What the claims say about requests *)

(** An applied entry is in the log of the leader that created it, by Log Matching. *)
Lemma command_has_owner s j c :
  claims s -> has_origins s -> is_applied protocol s (S j) (Some c) ->
  exists r, owns s r (S j) /\ asks r = Write c.
Proof.
  intros Claims Origins (n & u & v & t & i & Applied & Command).
  destruct (applied_chosen _ Claims _ _ _ _ _ _ Applied) as (_ & _ & Entry & Value).
  destruct (tlog_match _ Claims t (S j) u (S j) u) as (SameTerm & SameValue); auto.
  destruct (Origins u j c) as (r & Origin & Asked); [tauto|congruence|].
  unfold owns. eauto 10.
Qed.

Lemma owner_is_accepted s r j : claims s -> owns s r j -> is_accepted protocol s r /\ ~ refused s r.
Proof.
  intros Claims (n & u & v & t & i & _ & Origin). split.
  - right. apply (origin_entry _ Claims _ _ _ Origin).
  - intros Refused. apply (refusal_is_final _ Claims _ _ _ Refused Origin).
Qed.

Lemma owner_has_one_entry s r j k : claims s -> owns s r j -> owns s r k -> j = k.
Proof.
  intros Claims (? & u & ? & ? & ? & _ & Origin) (? & u' & ? & ? & ? & _ & Origin').
  apply (write_once _ Claims _ _ _ _ _ _ (conj Origin Origin')). reflexivity.
Qed.

Lemma written_is_owner s r p j : claims s -> is_written protocol s r j -> owns s p j -> p = r.
Proof.
  intros Claims (z & y & k & Written) (n & u & v & t & i & Applied & Origin).
  apply (write_once _ Claims p u j r u j); auto.
  split; auto. eapply (write_is_applied _ Claims). eauto.
Qed.

Lemma read_index_covers s r j k : claims s -> covers s r j -> is_readable protocol s r k -> j <= k.
Proof.
  intros Claims (u & i & Within & _ & Recorded) (Readable & Index). enough (i <= rindex s r) by lia.
  apply (read_never_stale _ Claims r u). split; auto.
  apply Recorded, (read_records _ Claims). auto.
Qed.

(** * The theorem *)

(** The cases are the fields of [safe], in their order. *)
Lemma core_is_safe :
  (forall s, reachable s -> claims s) -> safe asks protocol (fun s => reachable s /\ has_origins s) owns covers.
Proof.
  intros Proved. split; cbn; intros s.
  - intros Init. split; [split|].
    + constructor. exact Init.
    + intros t j c (_ & [=] & _)%(nobody_led_after_t0 _ Init).
    + intros r. destruct (there_are_no_requests _ Init) as (_ & _ & Unused & _). specialize (Unused r). tauto.
  - intros s' (Reachable & Origins) (a & Step & Duty). eauto using after, origins_kept.

  - intros s' j e (a & (Grows & _)%history_grows & _) (n & u & v & t & i & Applied%Grows & Command). eauto 8.
  - intros s' r (a & Grows%history_grows & _). apply Grows.
  - intros s' r j (a & (Entries & _ & Origins & _)%history_grows & _) (n & u & v & t & i & Applied & Origin).
    exists n, u, v, t, i. auto.
  - intros s' r j _ (a & Step & _) (u & i & Within & Chosen & Recorded). exists u, i.
    repeat split; [auto|apply (history_grows _ _ _ Step), Chosen|eapply earlier_kept; eauto].

  - intros j e f (Claims%Proved & _) (n & u & v & t & i & One & <-) (n' & u' & v' & t' & i' & Other & <-).
    f_equal. eapply (state_machine_safety _ Claims). eauto.

  - intros j c (Claims%Proved & Origins). apply command_has_owner; assumption.
  - intros r j (Claims%Proved & _). apply owner_is_accepted, Claims.
  - intros r j k (Claims%Proved & _). apply owner_has_one_entry, Claims.
  - intros r p j (Claims%Proved & _). apply written_is_owner, Claims.

  - intros r j e (Claims%Proved & _) New (n & u & v & t & i & Chosen%(applied_chosen _ Claims) & _).
    exists t, i. tauto.
  - intros r j k (Claims%Proved & _). apply read_index_covers, Claims.
Qed.

(** The first premise is the verdict of [quorate prove]. [Print Assumptions] does not list premises. *)
Theorem linearizability reply (M : machine command query reply) s h :
  (forall s, reachable s -> claims s) -> run M asks (core command_of asks) s h -> linearizable M h.
Proof. intros Proved. eapply safe_is_linearizable, core_is_safe, Proved. Qed.

End CoreSafe.

Print Assumptions linearizability.

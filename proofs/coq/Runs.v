(** Runs with replies, which show that the theorems about histories are not vacuous.

    In each protocol, a single server answers a write and a concurrent read of a counter. A client that
    sends a write twice meets both premises of [exactly_once]. *)

From Coq Require Import List Lia Arith Setoid.
From Quorate Require Import Linearizability Caller Histories Sessions Retries.
From Quorate Require Protocol Clients Epr Core.
Import ListNotations.

(** Request 1 is the write, and request 2 is the read. *)
Definition asks (r : request) : operation unit unit := if r =? 2 then Read tt else Write tt.

(** Proves simple facts about a given history, such as [is_pending]. *)
Ltac by_inspection := repeat split; cbn; intuition (auto; discriminate).

Lemma both_called P s : is_initial P s -> run counter asks P s [incr 1; get 2].
Proof.
  intros Init. apply (run_call counter asks _ _ [_] 2); [|by_inspection].
  apply (run_call counter asks _ _ [] 1); [|by_inspection]. apply run_begin, Init.
Qed.

(** The write is the first command in the log, and the read sees it. *)
Lemma both_answered P s j :
  run counter asks P s [incr 1; get 2] -> state_after counter P s j 0 ->
  is_applied P s (S j) (Some tt) -> is_written P s 1 (S j) -> is_readable P s 2 1 ->
  run counter asks P s [incr 1; get 2; Return 1 1; Return 2 1].
Proof.
  intros Run Before Applied Written Readable. pose proof (after_command _ _ _ _ _ _ Before Applied) as After.
  apply (run_read counter asks _ _ [_; _; _] 2 tt 1 (S j) 1); auto with arith; [|by_inspection].
  apply (run_write counter asks _ _ [_; _] 1 j 0 tt); auto. by_inspection.
Qed.

(** * A run of [Clients.v] *)

Module InCoq.
Import Protocol Clients.

#[local] Instance one : cluster :=
  {| server := nat; server_eq_dec := Nat.eq_dec; servers := [0]; founders := [0]; command := unit |}.

Definition empty : state := {|
  term _ := 0; log _ := []; voted _ _ _ := False; candidate _ _ _ := False; leader _ _ := False;
  tlog _ := []; acked _ _ _ := False; chosen _ _ := False; applied _ _ _ _ _ := False
|}.

(** From this state, both requests can be answered. *)
Definition can_finish (s : state) (f : list fact) : Prop :=
  run counter asks (raft asks) (s, f) [incr 1; get 2] ->
  exists final, run counter asks (raft asks) final [incr 1; get 2; Return 1 1; Return 2 1].

Lemma first_step s f s' f' :
  serve asks s f s' f' -> (forall r, asked f' r -> r = 1 \/ r = 2) -> can_finish s' f' -> can_finish s f.
Proof.
  intros Serve Asked Finish Run. apply Finish. eapply run_step; [apply Run|apply Serve|].
  intros r [->| ->]%Asked; cbn; auto.
Qed.

(** Goes through the facts that could make a request [asked]. *)
Ltac each_fact :=
  intros [(? & ? & ? & Found)|(? & ? & Found)];
  repeat (destruct Found as [Found|Found]; [inversion Found; auto|]); destruct Found.

(** Proves a guard in a given state. *)
Ltac guard_holds :=
  hnf; cbn; solve
  [ auto 9 | lia | each_fact | intuition discriminate | eexists; cbn; eauto
  | (* The guards about majorities. *)
    intros ? [<-|[]]; cbn; eauto 9
  | (* The guards about entries. *)
    split; [|eexists]; reflexivity
  | repeat split; unfold term_at; cbn; eauto
  | exists 1; unfold term_at; cbn; eauto
  | (* No term and index has a new command. *)
    intros [|[|?]] [|[|[|?]]] ?; discriminate ].

#[local] Tactic Notation "act" uconstr(action) :=
  eapply first_step; [first [eapply action|apply replication; [eapply action|]]; guard_holds|intro; each_fact|].

Theorem a_run_in_coq : exists s, run counter asks (raft asks) s [incr 1; get 2; Return 1 1; Return 2 1].
Proof.
  enough (Finish : can_finish empty []) by (apply Finish, both_called; by_inspection).
  (* Server 0 wins term 1, and appends the write after its no-op. *)
  act (@become_candidate one _ 0 1).
  act (@become_leader one _ 0 1 [] [0]).
  act (@append_write one _ asks _ _ 1 2 tt 1).
  (* Round 1 confirms the read, with read index 1. *)
  act (@begin_read one _ asks _ _ 1 1 1 2).
  act (@begin_round one _ asks _ _ 1 1).
  act (@echo_round one _ asks _ _ 0 1 1).
  act (@answer_read one _ asks _ _ 2 1 1 1 [0]).
  (* Both entries are committed and applied. *)
  act (@replicate one _ 0 1 0 2).
  act (@commit one _ 1 2 [0]).
  act (@apply one _ 0 1 (1, Noop) 1 2).
  act (@apply one _ 0 2 (1, @Command one tt) 1 2).
  act (@answer_write one _ asks _ _ 1 1 2 1 2).

  intros Run. eexists. apply (both_answered _ _ 1 Run); [| |by_inspection..].
  - apply after_no_op; [apply (after_nothing counter)|]. exists 0, 1, Noop, 1, 2. cbn. tauto.
  - exists 0, 1, (@Command one tt), 1, 2. cbn. tauto.
Qed.

End InCoq.

(** * A run of [Core.v] *)

Module OfTheCore.
Import Epr Core.

(** Value 1 is the command of the write. *)
#[local] Instance one : vocabulary := {|
  node := unit; quorum := unit; value := nat; config := unit;
  member _ _ := True; of _ _ := True; near _ _ := True; conf _ := tt; carries v r := v = 1 /\ r = 1
|}.

Definition command_of (v : value) : option unit := if v =? 1 then Some tt else None.

(** The state after [k] steps. The server leads term 0 from the start. *)
Definition at_step (k : nat) : state :=
  let from n (fact : Prop) := if n <=? k then fact else False in {|
  (* No step changes these. *)
  seen (_ : @node one) t := t = 0; left _ _ := False; voted _ t _ := t = 0; cand _ t := t = 0;
  clog _ _ _ _ := False; cval _ _ _ := 0; cused _ _ _ := False; cend _ _ _ _ := False; vend _ _ _ _ := False;
  started t := t = 0; lead _ := tt; vq _ := tt; cq _ _ := tt; first _ := 0; between _ _ _ := False;
  lval _ i := i; tval _ i := i; round _ := 0; echoed _ _ _ := False;
  rterm _ := 0; rindex _ := 1; rround _ := 1; stale _ := False; gone _ _ := False; refused _ := False;
  (* Step 1 appends the write. *)
  last t := if 1 <=? k then 1 - t else 0;
  tlog t i u := t = 0 /\ u = 0 /\ (i = 0 \/ from 1 (i = 1));
  tused t i := t = 0 /\ (i = 0 \/ from 1 (i = 1));
  reign t i := t = 0 /\ (i = 0 \/ from 1 (i = 1));
  writes r := from 1 (r = 1);
  origin r t j := from 1 (r = 1 /\ t = 0 /\ j = 1);
  (* Step 2 makes it durable. *)
  log _ i u := u = 0 /\ (i = 0 \/ from 2 (i = 1));
  used _ i := i = 0 \/ from 2 (i = 1);
  acked _ t i := from 2 (t = 0 /\ i <= 1);
  (* Steps 3 to 5 commit, apply and answer it. *)
  chosen t i := from 3 (t = 0 /\ i = 1);
  beyond _ t i := from 3 (t = 0 /\ i = 0);
  applied _ j u v t i := from 4 (j = 1 /\ u = 0 /\ v = 1 /\ t = 0 /\ i = 1);
  written r t j u i := from 5 (r = 1 /\ t = 0 /\ j = 1 /\ u = 0 /\ i = 1);
  (* Steps 6 and 7 accept and answer the read. *)
  reads r := from 6 (r = 2);
  earlier r t i := from 6 (r = 2 /\ t = 0 /\ i = 1);
  readable r := from 7 (r = 2)
|}.

Notation reaches k := (run counter asks (core command_of asks) (at_step k) [incr 1; get 2]).

Lemma same_unit : tt = tt <-> True.
Proof. tauto. Qed.

(** Reduces a printed formula about given states to arithmetic. *)
Ltac formula_holds :=
  cbv -[Nat.sub not iff];
  repeat match goal with
  | |- _ /\ _ => split
  | |- forall _, _ => intro
  | x : unit |- _ => destruct x
  end;
  rewrite ?same_unit; try lia; try (exists tt; tauto).

Lemma next_step k a : reaches k -> step (at_step k) (at_step (S k)) a -> duties command_of asks a -> reaches (S k).
Proof.
  intros Run Step Duty. eapply run_step; [apply Run|exists a; auto|]. cbn -[Nat.leb].
  intros r [Accepted|Accepted]; destruct (_ <=? _); subst; cbn; tauto.
Qed.

Ltac act before action := apply (next_step _ action before); [split; try reflexivity; formula_holds|cbn; eauto].

Lemma r0 : reaches 0. Proof. apply both_called. split; formula_holds. Qed.
Lemma r1 : reaches 1. Proof. act r0 (@append_write one 0 1 1 1). Qed.
Lemma r2 : reaches 2.
Proof.
  act r1 (@replicate one tt 0 0 0 1).
  (* The log does not have the entry yet. *)
  right. split; [intros Same; specialize (Same 1 0); lia|formula_holds].
Qed.
Lemma r3 : reaches 3. Proof. act r2 (@commit one 0 1 tt). Qed.
Lemma r4 : reaches 4. Proof. act r3 (@apply one tt 1 0 0 1). Qed.
Lemma r5 : reaches 5. Proof. act r4 (@answer_write one 1 0 1 0 1). Qed.
Lemma r6 : reaches 6.
Proof.
  act r5 (@begin_read one 0 1 1 2).
  (* The read is not stale. *)
  destruct (Nat.eq_dec s 2); [left|tauto]. split; auto. split; [tauto|intros (z & ?); lia].
Qed.
Lemma r7 : reaches 7. Proof. act r6 (@answer_read one 2 tt). Qed.

Theorem a_run_of_the_core :
  exists s, run counter asks (core command_of asks) s [incr 1; get 2; Return 1 1; Return 2 1].
Proof.
  eexists. apply (both_answered _ _ 0 r7).
  - apply (after_nothing counter).
  - exists tt, 0, 1, 0, 1. cbn. tauto.
  - exists 0, 0, 1. cbn. tauto.
  - by_inspection.
Qed.

(** Contradictory claims would make the theorem about the core empty. *)
Lemma claims_can_hold : claims (at_step 7).
Proof. split; formula_holds. all: try (exists 1; intuition lia). all: firstorder lia. Qed.

End OfTheCore.

(** * A retry *)

(** A client registers session 1, and sends operation 7 twice. The first copy is executed, but stays in
    doubt. The second one gets its reply. *)
Theorem a_retry :
  let copy := Write (Once 1 1 0 tt) in
  let h := [Call 0 (Write Register); Return 0 (Registered 1); Call 1 copy; Call 2 copy; Return 2 (Reply 1)] in
  retries (fun _ => 7) h [incr 7; Return 7 1] /\
  linearizable (with_sessions (Limits 1 1 1 (fun _ _ => 1)) counter) h.
Proof.
  intros copy h. subst h. split.
  - (* The rules, from the last event back to the first. *)
    apply (retries_return (fun _ => 7) _ [_] 2 (Write tt)); [|by_inspection..].
    apply (retries_outcome _ [_; _; _; _]); [|discriminate].
    apply (retries_send _ [_; _; _]); [|intros p [= <-]; by_inspection|reflexivity|].
    2: { intros s e _ ([[= _ <-]|[[=]|[[= _ <-]|[]]]] & _ & Payload); [contradiction|]. left. exists (1, 1). auto. }
    apply (retries_send _ [_; _]); [|intros p [= <-]; by_inspection|reflexivity|].
    2: { intros s e _ ([[= _ <-]|[[=]|[]]] & _ & Payload). contradiction. }
    apply (retries_outcome _ [_]); [|discriminate].
    apply (retries_send _ []); [|discriminate|reflexivity|contradiction].
    apply (retries_call _ _ []), retries_begin.
  - linearize [Point 0 (Write Register) (Registered 1); Point 1 copy (Reply 1); Point 2 copy (Reply 1)].
Qed.

Print Assumptions InCoq.a_run_in_coq.
Print Assumptions OfTheCore.a_run_of_the_core.
Print Assumptions a_retry.

(** The beginning of [SessionRuns.v]. Each goal after it is a run of [src/replica/peers/sessions.rs], and says that
    [Sessions.v] gives the same replies. Numbers are binary, because Coq reads them faster. *)

From Coq Require Import List NArith.
From Quorate Require Import Linearizability Sessions.
Open Scope N_scope.
Notation n := N.to_nat.

(** The state machine [Mixer] of the printer. *)
Definition mixer : machine N unit N := {|
  memory := N;
  initial := 0;
  execute m j c := let m := (3 * m + c + N.of_nat j) mod 251 in (m, m);
  answer m _ := m
|}.

(** The bytes of a reply as a varint. Under a limit from the log, [KEPT] and [PIECE] of the Rust code are added. *)
Definition size (limit : option nat) x := n ((if limit then 96 + 24 else 0) + if x <? 128 then 1 else 2).

Definition once id number received (c : N) := Once (n id) (n number) (n received) c.

(** The commands of a run, each with the reply of the Rust code. *)
Inductive steps := Done | Step (c : session_command N) (x : session_reply N) (rest : steps).

(** Different replies have different codes. *)
Definition code (x : session_reply N) :=
  match x with
  | UnknownSession => 0
  | Outdated => 1
  | Reply x => 2 + 2 * x
  | Registered id => 3 + 2 * N.of_nat id
  end.

(** The first index at which the replies differ, with the reply of the Rust code and that of the model. *)
Fixpoint differs L state j run :=
  match run with
  | Done => None
  | Step c x rest =>
      let (state, y) := apply_in_session L mixer state j c in
      if code x =? code y then differs L state (S j) rest else Some (j, x, y)
  end.

Definition agrees sessions replies bytes run :=
  let L := Limits (n sessions) (n replies) (n bytes) size in
  differs L (initial (with_sessions L mixer)) 1 run = None.

Ltac compare_replies :=
  vm_compute;
  lazymatch goal with
  | |- Some (?j, ?x, ?y) = None => fail "the replies differ at index" j "- Rust:" x "- model:" y
  | |- _ => reflexivity
  end.

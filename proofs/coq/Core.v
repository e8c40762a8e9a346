(** The runs that [cargo prove-core] allows the core. A reader has to trust this file, and compare it
    with [proofs/core/harness/trusted/clients.rs].

    States, actions and claims come from [Epr.v], which is printed from [replication.epr] and
    [clients.epr] whenever the proofs are compiled. *)

From Quorate Require Import Linearizability Caller Epr.

Section Core.
Context {V : vocabulary} {command query : Type}.
(** The command in the payload of an entry, if it has one. *)
Context (command_of : value -> option command).
Context (asks : request -> operation command query).

(** The conditions on an action that the [.epr] files cannot state. *)
Definition duties (a : action) : Prop :=
  match a with
  (* The goal [only_a_write_adds_a_command] of the harness. *)
  | become_leader _ _ _ _ _ _ v | leader_append _ _ v | change_configuration _ _ _ v => command_of v = None
  (* The meaning that [proposals_arrive] gives to [carries]. *)
  | append_write _ _ v r => carries v r -> exists c, command_of v = Some c /\ asks r = Write c
  | _ => True
  end.

(** The outcomes have the meaning that [perform_reply] gives them. *)
Definition core : protocol command := {|
  cluster_state := state;
  is_initial := init;
  next s s' := exists a, step s s' a /\ duties a;
  is_accepted s r := reads s r \/ writes s r;
  is_applied s j c := exists n u v t i, applied s n j u v t i /\ command_of v = c;
  is_written s r j := exists t u i, written s r t j u i;
  is_readable s r j := readable s r /\ rindex s r <= j;
  is_refused := refused
|}.

End Core.

(** How the caller of the core turns a run of a protocol into a history. A reader has to trust this
    file, because it states what the theorems assume of the runtime:

    - A request is called before it reaches the core, and gets at most one outcome.
    - A state machine holds the result of the applied entries 1 to n, also after a snapshot.
    - A write gets the result at its index. A read sees a state at or after its index.

    Crashes need no rule: the state of a protocol is durable, and a request may stay pending. *)

From Coq Require Import List.
From Quorate Require Import Linearizability.
Import ListNotations.

Section Caller.
Context {command query reply : Type}.

(** What the caller sees of a protocol. [Core.v] and [Clients.v] each define one. *)
Record protocol := {
  cluster_state : Type;
  is_initial : cluster_state -> Prop;
  next : cluster_state -> cluster_state -> Prop;
  (** A leader has accepted the request. *)
  is_accepted : cluster_state -> request -> Prop;
  (** Some server has applied an entry at this index, with this command or without one. *)
  is_applied : cluster_state -> nat -> option command -> Prop;
  (** The outcomes [Written] and [Readable], with their index. *)
  is_written : cluster_state -> request -> nat -> Prop;
  is_readable : cluster_state -> request -> nat -> Prop;
  (** The outcomes [NotLeader] and [Busy]. *)
  is_refused : cluster_state -> request -> Prop
}.

(** [asks r] is the operation of request [r], after the [Proposer] has prepared it. *)
Context (M : machine command query reply) (asks : request -> operation command query) (P : protocol).

(** [state_after s j m]: a state machine can be in state [m] after index [j]. Each entry may have been
    applied by another server or before a crash, so this includes states from snapshots. *)
Inductive state_after (s : cluster_state P) : nat -> memory M -> Prop :=
| after_nothing :
    state_after s 0 (initial M)
| after_no_op j m :
    state_after s j m -> is_applied P s (S j) None ->
    state_after s (S j) m
| after_command j m c :
    state_after s j m -> is_applied P s (S j) (Some c) ->
    state_after s (S j) (fst (execute M m (S j) c)).

(** [run s h]: the cluster can reach state [s] while its clients see history [h]. Any time may pass
    between a call, its arrival, its outcome and its reply. *)
Inductive run : cluster_state P -> list (event command query reply) -> Prop :=
| run_begin s :
    is_initial P s ->
    run s []
(** A client calls a new request. *)
| run_call s h r :
    run s h -> ~ In (Call r (asks r)) h ->
    run s (h ++ [Call r (asks r)])
(** The protocol takes a step. It accepts only requests that were called. *)
| run_step s s' h :
    run s h -> next P s s' -> (forall r, is_accepted P s' r -> In (Call r (asks r)) h) ->
    run s' h
(** A write gets the result of whichever command was applied at its index. *)
| run_write s h r j m c :
    run s h -> is_pending h r (asks r) ->
    is_written P s r (S j) -> state_after s j m -> is_applied P s (S j) (Some c) ->
    run s (h ++ [Return r (snd (execute M m (S j) c))])
(** A read sees any state at or after its index. *)
| run_read s h r q j k m :
    run s h -> is_pending h r (asks r) -> asks r = Read q ->
    is_readable P s r j -> j <= k -> state_after s k m ->
    run s (h ++ [Return r (answer M m q)])
(** A client learns of a refusal. *)
| run_refuse s h r :
    run s h -> is_pending h r (asks r) -> is_refused P s r ->
    run s (h ++ [Refuse r]).

End Caller.

Arguments protocol : clear implicits.

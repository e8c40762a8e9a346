(** A retried write takes effect at most once, and exactly once if it is answered.

    The replicated log makes the history [h] of the copies linearizable. The sessions then make the
    history [H] of the application linearizable, for any state machine and any limits. *)

From Quorate Require Import Linearizability Caller Sessions Retries SessionsSafe.
From Quorate Require Protocol Clients ClientsSafe Epr Core CoreSafe.

Section ExactlyOnce.
Context {command query reply : Type} (M : machine command query reply) (L : @limits reply).
Context (asks : request -> operation (session_command command) query) (owner : request -> request).

(** For the protocol that the core refines. The first premise is the verdict of [quorate prove]. *)
Theorem retries_of_the_core (V : Epr.vocabulary) command_of s h H :
  (forall s, Epr.reachable s -> Epr.claims s) ->
  run (with_sessions L M) asks (Core.core command_of asks) s h -> retries owner h H -> linearizable M H.
Proof.
  intros Proved Run Rules. eapply exactly_once; [apply Rules|].
  eapply CoreSafe.linearizability; eassumption.
Qed.

(** For the protocol of [Protocol.v], with any servers. *)
Theorem retries_in_coq server eq_dec servers founders
    (C := Protocol.Build_cluster server eq_dec servers founders (session_command command)) s h H :
  run (with_sessions L M) asks (Clients.raft (C := C) asks) s h -> retries owner h H -> linearizable M H.
Proof.
  intros Run Rules. eapply exactly_once; [apply Rules|].
  apply (ClientsSafe.linearizability (C := C) _ _ _ _ _ Run).
Qed.

End ExactlyOnce.

Print Assumptions retries_of_the_core.
Print Assumptions retries_in_coq.

(** The definition of linearizability [HerlihyWing90]. A reader has to trust this file.

    A history is linearizable if a single state machine could have given its replies, by executing
    each request at one instant between its call and its reply. [Histories.v] tests the definition. *)

From Coq Require Import List.

(** A request is identified by a number. *)
Notation request := nat (only parsing).

Section Linearizability.
Context {command query reply : Type}.

(** A deterministic state machine. As in [StateMachine::apply], a command sees its log index. *)
Record machine := {
  memory : Type;
  initial : memory;
  execute : memory -> nat -> command -> memory * reply;
  answer : memory -> query -> reply
}.

Inductive operation :=
| Write (c : command)
| Read (q : query).

(** A history lists the events that clients see, in the order of time. [Refuse] promises that the
    request has no effect. A request in doubt, for example after a crash, has only its [Call]. *)
Inductive event :=
| Call (r : request) (o : operation)
| Return (r : request) (x : reply)
| Refuse (r : request).

(** The request was called, and has no outcome yet. *)
Definition is_pending (h : list event) (r : request) (o : operation) : Prop :=
  In (Call r o) h /\ ~ In (Refuse r) h /\ forall x, ~ In (Return r x) h.

(** A linearization point: the instant at which a request takes effect. *)
Record point := Point { request_of : request; operation_of : operation; reply_of : reply }.

Definition call_of (a : point) : event := Call (request_of a) (operation_of a).

(** A single machine in state [m] gives these replies. Its commands get rising indices above [i]. *)
Fixpoint legal (M : machine) (i : nat) (m : memory M) (order : list point) : Prop :=
  match order with
  | nil => True
  | Point _ (Read q) x :: rest => x = answer M m q /\ legal M i m rest
  | Point _ (Write c) x :: rest =>
      exists j, i < j /\ x = snd (execute M m j c) /\ legal M j (fst (execute M m j c)) rest
  end.

Definition linearizable (M : machine) (h : list event) : Prop :=
  exists order,
    (* A single machine executes some requests, each of them once. *)
    legal M 0 (initial M) order /\ NoDup (map request_of order) /\
    (* They were called, and not refused. *)
    (forall a, In a order -> In (call_of a) h /\ ~ In (Refuse (request_of a)) h) /\
    (* Each reply is that of the machine, and depends only on calls that came before the reply. *)
    forall past r x future, h = past ++ Return r x :: future ->
      exists earlier o later, order = earlier ++ Point r o x :: later /\
        forall a, In a (Point r o x :: earlier) -> In (call_of a) past.

End Linearizability.

Arguments machine : clear implicits.
Arguments operation : clear implicits.
Arguments event : clear implicits.
Arguments point : clear implicits.

(** Printed from the [.epr] files. Do not edit. *)

Class vocabulary := {
  node : Type;
  origin : node;
  serves : node -> Datatypes.nat -> Prop
}.

Section Epr.
Context {V : vocabulary}.

Record state := {
  up : node -> Prop;
  seen : node -> Datatypes.nat;
  done : Prop
}.

Definition behind (Now : state) (n : node) (t : Datatypes.nat) := (Peano.le (seen Now n) t).

Definition learn (Now Next : state) (n : node) (t : Datatypes.nat) := ((seen Next n) = t).

Record init (Now : state) : Prop := {
  served : (forall (r : Datatypes.nat), (serves (origin) r));
  unfinished : (~ (done Now))
}.

Record does_wake (Now Next : state) (n : node) (t : Datatypes.nat) : Prop := {
  _ : (~ (up Now n));
  _ : (behind Now n t);
  _ : (up Next n);
  _ : (learn Now Next n t);
  _ : done Next = done Now
}.

Record does_finish (Now Next : state) : Prop := {
  _ : (done Next);
  _ : up Next = up Now;
  _ : seen Next = seen Now
}.

Inductive action :=
| wake (n : node) (t : Datatypes.nat)
| finish.

Definition step Now Next (A : action) := match A with
| wake n t => does_wake Now Next n t
| finish => does_finish Now Next
end.

Inductive reachable : state -> Prop :=
| at_first Now : init Now -> reachable Now
| after Now Next A : reachable Now -> step Now Next A -> reachable Next.

Record claims (Now : state) : Prop := {
  first : (up Now (origin));
  second : (exists (n : node), (up Now n));
  third : (behind Now (origin) (0));
  fourth : (done Now);
  fifth : (Peano.le (0) (0))
}.

End Epr.

(** The rules for a client, or a forwarding server, that retries. A reader has to trust this file.

    The application calls an operation. The client sends any number of copies, also at the same time
    and after the reply. Each copy is a request of its own, and [owner] gives its operation. So there
    are two histories: the cluster sees the copies [h], and the application sees the operations [H]. *)

From Coq Require Import List.
From Quorate Require Import Linearizability Sessions.
Import ListNotations.

Section Retries.
Context {command query reply : Type} (owner : request -> request).

Notation copy := (operation (session_command command) query).
Notation copies := (list (event (session_command command) query (session_reply reply))).
Notation operations := (list (event command query reply)).

(** The operation of the application in a request. Commands such as [Register] have none. *)
Definition payload (o : copy) : option (operation command query) :=
  match o with
  | Write (Once _ _ _ c | Always c) => Some (Write c)
  | Read q => Some (Read q)
  | _ => None
  end.

(** The session and the sequence number of a write. *)
Definition serial (o : copy) : option (nat * nat) :=
  match o with
  | Write (Once id n _ _) => Some (id, n)
  | _ => None
  end.

Definition same_serial (o e : copy) : Prop := exists k, serial o = Some k /\ serial e = Some k.

Definition is_read (o : copy) : Prop := exists q, o = Read q.

(** Request [r], with content [o], was sent as a copy of operation [a]. *)
Definition is_copy (h : copies) (a r : request) (o : copy) : Prop :=
  In (Call r o) h /\ owner r = a /\ payload o <> None.

(** The outcome of this copy shows that it was not executed. It says nothing about other copies. *)
Definition had_no_effect (h : copies) (r : request) : Prop :=
  In (Refuse r) h \/ In (Return r UnknownSession) h \/ In (Return r Outdated) h.

Inductive retries : copies -> operations -> Prop :=
| retries_begin :
    retries [] []
(** The application calls an operation. A second call under one name offers another form of it, such
    as one with a later time stamp. At most one form takes effect. *)
| retries_call h H a p :
    retries h H ->
    retries h (H ++ [Call a p])
(** The client sends a request. *)
| retries_send h H r o :
    retries h H ->
    (* Its operation was called, and not refused. *)
    (forall p, payload o = Some p -> In (Call (owner r) p) H /\ ~ In (Refuse (owner r)) H) ->
    (* A number belongs to one operation. *)
    (forall s e, In (Call s e) h -> same_serial o e -> owner s = owner r) ->
    (* A write gets a new number only if its earlier copies have had no effect. *)
    (forall s e, payload o <> None -> is_copy h (owner r) s e ->
       same_serial o e \/ (is_read o /\ is_read e) \/ had_no_effect h s) ->
    retries (h ++ [Call r o]) H
(** The cluster answers or refuses a request. *)
| retries_outcome h H e :
    retries h H -> (forall r o, e <> Call r o) ->
    retries (h ++ [e]) H
(** The application gets the reply to any one copy. *)
| retries_return h H r p x :
    retries h H -> is_pending H (owner r) p -> In (Return r (Reply x)) h ->
    retries h (H ++ [Return (owner r) x])
(** A write is refused only if all its copies have had no effect. *)
| retries_refuse h H a p :
    retries h H -> is_pending H a p -> (forall s e, is_copy h a s e -> is_read e \/ had_no_effect h s) ->
    retries h (H ++ [Refuse a]).

End Retries.

(** A model of [Sessions::apply] in [src/replica/peers/sessions.rs]: the client sessions of [Ongaro14 §6.3].

    The model is tested against the code, and not proved equal to it. [SessionRuns.v] is printed from
    runs of the code, and compiles only if the model gives the same replies.

    Here the ids of sessions are 1, 2, 3 and so on. The code encrypts these numbers with a secret. *)

From Coq Require Import List Arith.
From Quorate Require Import Linearizability.
Import ListNotations.

Section Sessions.
Context {command query reply : Type}.

(** * Commands, replies and limits *)

Inductive session_command :=
(** A command with its sequence number in session [id]. The client has all replies up to [received]. *)
| Once (id number received : nat) (c : command)
(** A command outside any session. *)
| Always (c : command)
| Register
| SetSecret
| LimitReplies (bytes : option nat).

Inductive session_reply :=
| Reply (x : reply)
| Registered (id : nat)
(** The session was evicted, or never existed. *)
| UnknownSession
(** The session has dropped the replies up to this number. *)
| Outdated.

Record limits := Limits {
  max_sessions : nat;
  (** The number of replies in one session. *)
  max_replies : nat;
  (** The size of all replies, unless [LimitReplies] has set another limit. *)
  max_bytes : nat;
  (** The size of a reply depends on whether the log has set a limit. *)
  size_of : option nat -> reply -> nat
}.

Context (L : limits) (M : machine command query reply).

(** * The table *)

(** A reply that is kept for retries. *)
Record kept := Kept { number : nat; bytes : nat; content : reply }.

(** All numbers up to [received] are outdated. *)
Record session := Session { received : nat; replies : list kept }.

Record table := Table {
  sessions : nat -> option session;
  (** The ids, beginning with the least recently used one. *)
  by_use : list nat;
  last_id : nat;
  reply_limit : option nat
}.

Definition put (id : nat) (s : option session) (t : table) : table :=
  Table (fun i => if i =? id then s else sessions t i) (by_use t) (last_id t) (reply_limit t).

Definition reorder (ids : list nat) (t : table) : table :=
  Table (sessions t) ids (last_id t) (reply_limit t).

(** Marks a session as the most recently used one. *)
Definition touch (id : nat) (t : table) : table :=
  reorder (filter (fun i => negb (i =? id)) (by_use t) ++ [id]) t.

Definition replies_of (t : table) (id : nat) : list kept :=
  match sessions t id with
  | Some s => replies s
  | None => []
  end.

Definition total_bytes (t : table) : nat := list_sum (map bytes (flat_map (replies_of t) (by_use t))).

Definition byte_limit (t : table) : nat :=
  match reply_limit t with
  | Some limit => limit
  | None => max_bytes L
  end.

(** Drops the replies up to number [n], and makes these numbers outdated. *)
Definition forget (n : nat) (s : session) : session :=
  let outdated := max (received s) n in
  Session outdated (filter (fun k => outdated <? number k) (replies s)).

(** Removes the least recently used session, if the table is full. *)
Definition evict (t : table) : table :=
  match by_use t with
  | unused :: rest => if max_sessions L <=? length (by_use t) then reorder rest (put unused None t) else t
  | [] => t
  end.

(** Adds an empty session with a new id. *)
Definition register (t : table) : table :=
  let id := S (last_id t) in
  put id (Some (Session 0 [])) (Table (sessions t) (by_use t ++ [id]) id (reply_limit t)).

(** Adds a reply. If the session then has too many, it drops the one with the lowest number. *)
Definition keep (k : kept) (s : session) : session :=
  let s := Session (received s) (k :: replies s) in
  let lowest := fold_right min (number k) (map number (replies s)) in
  if max_replies L <? length (replies s) then forget lowest s else s.

(** Drops all replies of a session, if the table is too large. *)
Definition shrink (t : table) (id : nat) : table :=
  let forget_all s := forget (list_max (map number (replies s))) s in
  if total_bytes t <=? byte_limit t then t else put id (option_map forget_all (sessions t id)) t.

(** * The state machine *)

Definition apply_in_session (state : table * memory M) j c : table * memory M * session_reply :=
  let (t, m) := state in
  match c with
  | Register => (register (evict t), m, Registered (S (last_id t)))
  | SetSecret => (t, m, Registered 0)
  | LimitReplies limit => (Table (sessions t) (by_use t) (last_id t) limit, m, Registered 0)
  | Always c => let (m, x) := execute M m j c in (t, m, Reply x)
  | Once id n confirmed c =>
      match option_map (forget confirmed) (sessions t id) with
      | None => (t, m, UnknownSession)
      | Some s =>
          if n <=? received s then (touch id (put id (Some s) t), m, Outdated) else
          match find (fun k => number k =? n) (replies s) with
          | Some k => (touch id (put id (Some s) t), m, Reply (content k))
          | None =>
              let (m, x) := execute M m j c in
              let t := touch id (put id (Some (keep (Kept n (size_of L (reply_limit t) x) x) s)) t) in
              (fold_left shrink (by_use t) t, m, Reply x)
          end
      end
  end.

Definition with_sessions : machine session_command query session_reply := {|
  memory := table * memory M;
  initial := (Table (fun _ => None) [] 0 None, initial M);
  execute := apply_in_session;
  answer state q := Reply (answer M (snd state) q)
|}.

End Sessions.

Arguments session_command : clear implicits.
Arguments session_reply : clear implicits.

(** Tests of the definition of linearizability: it accepts and rejects the right histories of a
    counter, and it implies the usual condition on real time. *)

From Coq Require Import List Lia Arith Bool.
From Quorate Require Import Linearizability.
Import ListNotations.

(** A write adds one. Both operations return the current value. *)
Definition counter : machine unit unit nat :=
  {| memory := nat; initial := 0; execute m _ _ := (S m, S m); answer m _ := m |}.

Notation incr r := (Call r (Write tt)).
Notation get r := (Call r (Read tt)).
Notation history := (list (event unit unit nat)).

(** * A search through all orders

    It succeeds for each linearizable history, so its failure rejects a history. *)

Definition calls (h : history) : list (request * operation unit unit) :=
  flat_map (fun e => match e with Call r o => [(r, o)] | _ => [] end) h.

Definition was_called (h : history) (r : request) : bool := existsb (fun c => fst c =? r) (calls h).

(** All legal orders of at most [n] of these calls, for a counter with value [m]. *)
Fixpoint orders (all : list (request * operation unit unit)) (n m : nat) : list (list (point unit unit nat)) :=
  match n with
  | 0 => [[]]
  | S n =>
      let beginning_with '(r, o) :=
        let m := match o with Write _ => S m | Read _ => m end in
        let others := filter (fun c => negb (fst c =? r)) all in
        map (cons (Point r o m)) (orders others n m) in
      [] :: flat_map beginning_with all
  end.

(** The order gives reply [x] to [r], and all requests up to [r] were called in the past. *)
Fixpoint justified (past : history) (r : request) (x : nat) (order : list (point unit unit nat)) : bool :=
  match order with
  | [] => false
  | a :: rest =>
      was_called past (request_of a) && ((request_of a =? r) && (reply_of a =? x) || justified past r x rest)
  end.

(** The order explains each future event. *)
Fixpoint explains (past future : history) (order : list (point unit unit nat)) : bool :=
  match future with
  | [] => true
  | e :: future =>
      explains (past ++ [e]) future order &&
      match e with
      | Call _ _ => true
      | Return r x => justified past r x order
      | Refuse r => forallb (fun a => negb (request_of a =? r)) order
      end
  end.

Definition search (h : history) : bool := existsb (explains [] h) (orders (calls h) (length (calls h)) 0).

Lemma in_calls h a : In (call_of a) h -> In (request_of a, operation_of a) (calls h).
Proof. intros Called. apply in_flat_map. exists (call_of a). cbn. auto. Qed.

Lemma was_called_complete h a : In (call_of a) h -> was_called h (request_of a) = true.
Proof. intros Called%in_calls. apply existsb_exists. eexists. split; [apply Called|apply Nat.eqb_refl]. Qed.

Lemma orders_complete order : forall all n i m,
  legal counter i m order -> NoDup (map request_of order) -> length order <= n ->
  (forall a, In a order -> In (request_of a, operation_of a) all) -> In order (orders all n m).
Proof.
  induction order as [|[r o x] rest IH]; intros all [|n] i m Legal Distinct Short Calls;
    cbn in Short |- *; auto; [lia|].
  inversion Distinct as [|? ? Fresh Distinct']; subst.
  assert (Others : forall a, In a rest -> In (request_of a, operation_of a) (filter (fun c => negb (fst c =? r)) all)).
  { intros a Found. apply filter_In. split; [apply Calls; right; auto|].
    apply negb_true_iff, Nat.eqb_neq. cbn. intros <-. apply Fresh, in_map, Found. }
  right. apply in_flat_map. exists (r, o). split; [apply (Calls _ (in_eq _ _))|].
  destruct o; [destruct Legal as (j & _ & -> & Legal)|destruct Legal as (-> & Legal)].
  all: apply in_map; eapply IH; eauto; lia.
Qed.

Lemma justified_complete past r o x earlier later :
  (forall a, In a (Point r o x :: earlier) -> In (call_of a) past) ->
  justified past r x (earlier ++ Point r o x :: later) = true.
Proof.
  induction earlier as [|a earlier IH]; intros Calls; cbn [app justified].
  all: rewrite was_called_complete by (apply Calls; cbn; auto); cbn.
  - rewrite !Nat.eqb_refl. reflexivity.
  - rewrite IH; [apply orb_true_r|]. intros b Found. apply Calls. cbn in *. tauto.
Qed.

(** A linearization is among the orders, because it has each call at most once. It explains each event. *)
Lemma search_complete h : linearizable counter h -> search h = true.
Proof.
  intros (order & Legal & Distinct & Calls & Replies). apply existsb_exists. exists order. split.
  - assert (Listed : forall a, In a order -> In (request_of a, operation_of a) (calls h)).
    { intros a Found. apply in_calls, Calls, Found. }
    eapply orders_complete; eauto.
    rewrite <- (map_length request_of), <- (map_length fst (calls h)). apply NoDup_incl_length; auto.
    intros r (a & <- & Found%Listed)%in_map_iff. apply (in_map fst _ _ Found).
  - enough (forall future past, h = past ++ future -> explains past future order = true) by auto.
    induction future as [|e future IH]; auto. intros past Split. cbn.
    rewrite IH by (rewrite <- app_assoc; auto). destruct e as [|r x|r]; cbn; auto.
    + destruct (Replies _ _ _ _ Split) as (earlier & o & later & -> & Past). apply justified_complete, Past.
    + apply forallb_forall. intros a Found. apply negb_true_iff, Nat.eqb_neq. intros <-.
      apply (Calls a Found). rewrite Split. apply in_elt.
Qed.

(** * The check of a given order, with at most three points *)

Ltac each_point :=
  let Found := fresh in
  intros ? Found; repeat destruct Found as [<-|Found]; cbn in *; intuition discriminate.

(** Makes a goal for each reply in the history, and tries each position in the order for it. *)
Ltac each_reply :=
  let past := fresh in
  let Split := fresh in
  intros past ? ? ? Split; repeat (destruct past as [|? past]; try discriminate Split); inversion Split; subst;
  (eexists [], _, _ + eexists [_], _, _ + eexists [_; _], _, _); (split; [reflexivity|each_point]).

Ltac linearize order :=
  exists order; split; [|split; [|split]];
  [ repeat first [split|eexists; split; [apply Nat.lt_succ_diag_r|]]
  | repeat constructor; cbn; intuition discriminate
  | each_point
  | each_reply ].

(** * The tests *)

Theorem wrong_histories : Forall (fun h => ~ linearizable counter h) [
  (* a stale read *)                 [incr 1; Return 1 1; get 2; Return 2 0];
  (* a lost update *)                [incr 1; incr 2; Return 1 1; Return 2 1];
  (* writes against real time *)     [incr 1; Return 1 2; incr 2; Return 2 1];
  (* a read of a future write *)     [get 1; Return 1 1; incr 2];
  (* a write in doubt is undone *)   [incr 1; get 2; Return 2 1; get 3; Return 3 0];
  (* a refused write takes effect *) [incr 1; Refuse 1; get 2; Return 2 1];
  (* a retry takes effect twice *)   [incr 1; incr 1; get 2; Return 2 2];
  (* two replies that differ *)      [incr 1; incr 2; Return 1 1; Return 1 2];
  (* a reply before its call *)      [Return 1 0; get 1] ].
Proof. repeat constructor; intros Found%search_complete; discriminate Found. Qed.

Theorem right_histories : Forall (linearizable counter) [
  (* a write in doubt takes effect late *) [incr 1; get 2; Return 2 0; get 3; Return 3 1];
  (* concurrent writes swap *)             [incr 1; incr 2; Return 1 2; Return 2 1];
  (* a slow read has an old value *)       [get 1; incr 2; Return 2 1; Return 1 0];
  (* a refused write has no effect *)      [incr 1; Refuse 1; get 2; Return 2 0] ].
Proof.
  repeat apply Forall_cons; [..|constructor].
  - linearize [Point 2 (Read tt) 0; Point 1 (Write tt) 1; Point 3 (Read tt) 1].
  - linearize [Point 2 (@Write _ unit tt) 1; Point 1 (Write tt) 2].
  - linearize [Point 1 (Read tt) 0; Point 2 (Write tt) 1].
  - linearize [Point 2 (@Read unit _ tt) 0].
Qed.

(** If [r] returns before [b] is called, [b] comes later in the order [HerlihyWing90]. *)
Theorem real_time {C Q R} (M : machine C Q R) h : linearizable M h ->
  exists order, legal M 0 (initial M) order /\ NoDup (map request_of order) /\
    forall past r x future, h = past ++ Return r x :: future ->
      exists earlier o later, order = earlier ++ Point r o x :: later /\
        forall b, In b order -> ~ In (call_of b) past -> In b later.
Proof.
  intros (order & Legal & Distinct & _ & Replies). exists order. repeat split; auto.
  intros past r x future (earlier & o & later & -> & Past)%Replies. exists earlier, o, later. split; auto.
  intros b. specialize (Past b). rewrite in_app_iff. cbn in *. tauto.
Qed.

Print Assumptions wrong_histories.
Print Assumptions right_histories.
Print Assumptions real_time.

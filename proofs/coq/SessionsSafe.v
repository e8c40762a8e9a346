(** If the copies are linearizable for the machine with sessions, the operations are linearizable for
    the machine itself.

    The proof removes the duplicates from the linearization of the copies. It keeps the first answered
    copy of each write, and the copy of each read whose reply was delivered. All answered copies of a
    write have the same number ([CopiesKept.v]), so the table executes the first one, and repeats its
    reply for the others ([TableKept.v]). *)

From Coq Require Import List Lia Arith Permutation.
From Quorate Require Import Linearizability Order Sessions Retries TableKept CopiesKept.
Import ListNotations.

Section SessionsSafe.
Context {command query reply : Type} (L : @limits reply) (M : machine command query reply).
Context (owner : request -> request).

Notation copy_point := (point (session_command command) query (session_reply reply)).
Notation operation_point := (point command query reply).

Section Deduplication.
Context (delivered : list request).

(** * Definitions *)

(** The point that a copy offers to its operation, if it has a reply that counts. *)
Definition visible (a : copy_point) : option operation_point :=
  let r := request_of a in
  match payload (operation_of a), reply_of a with
  | Some (Write c), Reply x => Some (Point (owner r) (Write c) x)
  | Some (Read q), Reply x => if in_dec Nat.eq_dec r delivered then Some (Point (owner r) (Read q) x) else None
  | _, _ => None
  end.

(** That point, unless the operation already has one. *)
Definition if_first (seen : list operation_point) (a : copy_point) : list operation_point :=
  match visible a with
  | Some b => if in_dec Nat.eq_dec (request_of b) (map request_of seen) then [] else [b]
  | None => []
  end.

(** The linearization of the operations. *)
Definition dedup (order : list copy_point) : list operation_point :=
  fold_left (fun seen a => seen ++ if_first seen a) order [].

(** A copy with serial [k] has had reply [x]. *)
Definition answered (done : list copy_point) (k : nat * nat) (x : reply) : Prop :=
  exists a, In a done /\ serial (operation_of a) = Some k /\ reply_of a = Reply x.

(** The operation of [b] is in the linearization, with the same reply. *)
Definition represented (done : list copy_point) (b : operation_point) : Prop :=
  exists p, In (Point (request_of b) p (reply_of b)) (dedup done).

(** The invariant. The copies [done] lead the machine with sessions to some state [(t, m)], and their
    operations lead the machine itself to [m]. *)
Definition simulates (done rest : list copy_point) : Prop :=
  exists i t m,
    legal (with_sessions L M) i (t, m) rest /\ table_ok (answered done) t /\
    (forall more, legal M i m more -> legal M 0 (initial M) (dedup done ++ more)) /\
    (forall a b, In a done -> visible a = Some b -> represented done b).

(** * Facts about any order *)

Lemma visible_means {a b} : visible a = Some b ->
  payload (operation_of a) = Some (operation_of b) /\ reply_of a = Reply (reply_of b) /\
  request_of b = owner (request_of a) /\ (is_read (operation_of a) -> In (request_of a) delivered).
Proof.
  destruct a as [r [[]|q] []]; unfold visible; cbn; try destruct (in_dec _ _ _); intros [= <-].
  all: repeat split; auto; intros (? & [=]).
Qed.

Lemma dedup_snoc order a : dedup (order ++ [a]) = dedup order ++ if_first (dedup order) a.
Proof. apply fold_left_app. Qed.

Lemma dedup_prefix done rest : exists more, dedup (done ++ rest) = dedup done ++ more.
Proof.
  induction rest as [|a rest (more & IH)] using rev_ind.
  - exists []. rewrite !app_nil_r. reflexivity.
  - rewrite app_assoc, dedup_snoc, IH, <- app_assoc. eauto.
Qed.

Lemma dedup_distinct order : NoDup (map request_of (dedup order)).
Proof.
  induction order as [|a order IH] using rev_ind; [constructor|]. rewrite dedup_snoc. unfold if_first.
  destruct (visible a); [destruct (in_dec _ _ _)|]; rewrite ?app_nil_r; auto.
  rewrite map_app. apply (Permutation_NoDup (Permutation_cons_append _ _)). constructor; auto.
Qed.

Lemma dedup_source order b : In b (dedup order) -> exists a, In a order /\ visible a = Some b.
Proof.
  induction order as [|a order IH] using rev_ind; [intros []|]. rewrite dedup_snoc. unfold if_first.
  intros [(c & ? & ?)%IH|New]%in_app_iff; [eauto using in_or_app|].
  destruct (visible a) eqn:Visible; [destruct (in_dec _ _ _)|]; try contradiction.
  destruct New as [<-|[]]. eauto using in_elt.
Qed.

Lemma answered_snoc done a k x :
  answered (done ++ [a]) k x <-> add_answer (answered done) (operation_of a) (reply_of a) k x.
Proof.
  unfold add_answer, answered. split.
  - intros (b & [Old| <-]%in_snoc & ?); eauto.
  - intros [(b & Old & ?)|New]; eauto using in_or_app, in_elt.
Qed.

(** Commands that manage the table get no [Reply]. *)
Lemma reply_has_payload order r o x :
  forall i m, legal (with_sessions L M) i m order -> In (Point r o (Reply x)) order -> payload o <> None.
Proof.
  induction order as [|[s [c|q] y] rest IH]; intros i (t, m).
  - intros _ [].
  - intros (j & _ & Result & Legal) [[= _ <- ->]|Later]; [destruct c; discriminate|eauto].
  - intros (_ & Legal) [[= _ <- _]|Later]; [discriminate|eauto].
Qed.

(** [apply_ok] in terms of points, and extended to reads. *)
Lemma next_copy done a rest i t m :
  table_ok (answered done) t -> legal (with_sessions L M) i (t, m) (a :: rest) ->
  exists j t' m', legal (with_sessions L M) j (t', m') rest /\ table_ok (answered (done ++ [a])) t' /\
    ((* The machine itself takes the same step, and no number is reused. *)
     (exists b, visible a = Some b /\ (forall k x, serial (operation_of a) = Some k -> ~ answered done k x) /\
        forall more, legal M j m' more -> legal M i m (b :: more)) \/
     (* The machine stays the same, and a visible reply is a repetition. *)
     (i <= j /\ m' = m /\ forall b, visible a = Some b ->
        exists k, serial (operation_of a) = Some k /\ answered done k (reply_of b))).
Proof.
  intros Ok. destruct a as [r [c|q] y]; cbn [legal execute with_sessions].
  - intros (j & Above & -> & Legal). destruct (apply_in_session L M (t, m) j c) as ((t', m'), y) eqn:Apply.
    destruct (apply_ok _ _ _ _ _ _ _ _ _ _ Ok Apply) as (Ok' & Effect).
    exists j, t', m'. split; [exact Legal|]. split; [apply (table_same _ _ _ Ok'), answered_snoc|].
    destruct Effect as [d m' x Payload Result New|y Repeats].
    + left. unfold visible. cbn [operation_of reply_of snd]. rewrite Payload.
      eexists. repeat split; auto. exists j. rewrite Result. auto.
    + right. repeat split; [lia|]. intros b Visible%visible_means. apply Repeats, Visible.
  - intros (-> & Legal). exists i, t, m. split; [exact Legal|split].
    + apply (table_same _ _ _ Ok). intros k x. rewrite answered_snoc. unfold add_answer. intuition discriminate.
    + unfold visible. cbn. destruct (in_dec _ _ _); [left; eexists|right]; repeat split; auto; discriminate.
Qed.

(** * Facts about a linearization of the copies *)

Context h (H : list (event command query reply)) (Copies : copies_ok owner h H delivered).

(** The witness of [linearizable (with_sessions L M) h], and its four conditions. *)
Context (order : list copy_point)
  (Legal : legal (with_sessions L M) 0 (initial (with_sessions L M)) order)
  (Distinct : NoDup (map request_of order))
  (Calls : forall a, In a order -> In (call_of a) h /\ ~ In (Refuse (request_of a)) h)
  (Replies : forall past r x future, h = past ++ Return r x :: future ->
     exists earlier o later, order = earlier ++ Point r o x :: later /\
       forall a, In a (Point r o x :: earlier) -> In (call_of a) past).

Lemma reply_is_unique a y : In a order -> In (Return (request_of a) y) h -> reply_of a = y.
Proof.
  intros Found (past & future & (earlier & o & later & Split & _)%Replies)%in_split.
  rewrite Split, in_insert in Found. destruct Found as [Other|Same]; [|rewrite <- Same; reflexivity].
  rewrite Split, map_app in Distinct. destruct (NoDup_remove_2 _ _ _ Distinct).
  rewrite <- map_app. apply (in_map request_of _ _ Other).
Qed.

(** The client never learns that a visible copy had no effect. *)
Lemma visible_copy {a b} : In a order -> visible a = Some b ->
  is_copy owner h (request_of b) (request_of a) (operation_of a) /\ ~ had_no_effect h (request_of a).
Proof.
  intros Found (Payload & Result & Owner & _)%visible_means. destruct (Calls a Found).
  repeat split; auto; [congruence|].
  intros [?|[Outcome|Outcome]]; auto; apply reply_is_unique in Outcome; congruence.
Qed.

(** So two visible copies of a write have the same number. A read has only one visible copy. *)
Lemma visible_copies_agree a b a' b' :
  In a order -> In a' order -> visible a = Some b -> visible a' = Some b' -> request_of b = request_of b' ->
  request_of a = request_of a' \/ same_serial (operation_of a) (operation_of a').
Proof.
  intros Found Found' Visible Visible' Same.
  destruct (visible_copy Found Visible) as (Copy & ?), (visible_copy Found' Visible') as (Copy' & ?).
  rewrite Same in Copy. destruct (copies_agree _ _ _ _ Copies _ _ _ _ _ Copy Copy') as [?|[?|[(? & ?)|?]]]; try tauto.
  destruct (visible_means Visible) as (_ & _ & ? & ?), (visible_means Visible') as (_ & _ & ? & ?).
  left. apply (delivered_once _ _ _ _ Copies); auto. congruence.
Qed.

(** [dedup] keeps an executed copy: an earlier visible copy would have used its number. *)
Lemma executed_is_first done a rest b :
  order = done ++ a :: rest -> visible a = Some b ->
  (forall k x, serial (operation_of a) = Some k -> ~ answered done k x) ->
  if_first (dedup done) a = [b].
Proof.
  intros Split Visible New. unfold if_first. rewrite Visible. destruct (in_dec _ _ _) as [Seen|]; [exfalso|auto].
  apply in_map_iff in Seen. destruct Seen as (b' & Same & (a' & Earlier & Visible')%dedup_source).
  destruct (visible_copies_agree a b a' b') as [Twice|(k & Serial & Serial')];
    rewrite ?Split; auto using in_or_app, in_elt.
  - rewrite Split, map_app in Distinct. apply (NoDup_remove_2 _ _ _ Distinct).
    rewrite Twice. auto using in_or_app, in_map.
  - apply (New k (reply_of b') Serial). exists a'. apply visible_means in Visible'. tauto.
Qed.

(** A repeated reply comes from an earlier copy with the same number, and so of the same operation. *)
Lemma repeated_is_represented done a rest b k :
  order = done ++ a :: rest -> (forall a b, In a done -> visible a = Some b -> represented done b) ->
  visible a = Some b -> serial (operation_of a) = Some k -> answered done k (reply_of b) ->
  represented done b.
Proof.
  intros Split Represented (_ & _ & Owner & _)%visible_means Serial (a' & Earlier & Serial' & Result).
  assert (Same : owner (request_of a) = owner (request_of a')).
  { apply (serial_owner _ _ _ _ Copies _ (operation_of a) _ (operation_of a')); [..|exists k; auto].
    all: apply Calls; rewrite Split; auto using in_or_app, in_elt. }
  unfold represented. rewrite Owner, Same.
  destruct a' as [r [[]|] y]; try discriminate. cbn in Result. subst y. apply (Represented _ _ Earlier eq_refl).
Qed.

(** So the machine itself takes a step exactly for the copies that [dedup] keeps. *)
Lemma simulates_next done a rest :
  order = done ++ a :: rest -> simulates done (a :: rest) -> simulates (done ++ [a]) rest.
Proof.
  intros Split (i & t & m & Rest & Ok & Prefix & Represented).
  destruct (next_copy _ _ _ _ _ _ Ok Rest) as (j & t' & m' & Rest' & Ok' & Effect).
  exists j, t', m'. split; [exact Rest'|]. split; [exact Ok'|]. unfold represented. rewrite dedup_snoc.
  destruct Effect as [(b & Visible & New & Step)|(Above & -> & Repeats)].
  - rewrite (executed_is_first _ _ _ _ Split Visible New). split.
    + intros more More. rewrite <- app_assoc. apply Prefix, Step, More.
    + intros a' b' [Old| <-]%in_snoc Visible'.
      * destruct (Represented _ _ Old Visible'). eauto using in_or_app.
      * replace b' with b by congruence. destruct b. eexists. apply in_elt.
  - assert (Seen : forall b, visible a = Some b -> represented done b).
    { intros b Visible. destruct (Repeats _ Visible) as (k & ? & ?). eapply repeated_is_represented; eauto. }
    assert (Dropped : if_first (dedup done) a = []).
    { unfold if_first. destruct (visible a) as [b|]; auto. destruct (in_dec _ _ _) as [|[]]; auto.
      destruct (Seen b eq_refl) as (p & Found). apply (in_map request_of _ _ Found). }
    rewrite Dropped, app_nil_r. split; [eauto using legal_lower|].
    intros a' b' [Old| <-]%in_snoc; [apply Represented, Old|apply Seen].
Qed.

Lemma simulates_always done : forall rest, order = done ++ rest -> simulates done rest.
Proof.
  induction done as [|a done IH] using rev_ind; intros rest Split.
  - cbn in Split. rewrite <- Split. eexists 0, _, _. split; [apply Legal|]. split; [|split].
    + split; [intros ? ? ? (? & [] & _)|discriminate].
    + auto.
    + intros ? ? [].
  - rewrite <- app_assoc in Split. apply simulates_next; auto.
Qed.

(** * [dedup order] meets the conditions of [linearizable] *)

Lemma dedup_legal : legal M 0 (initial M) (dedup order).
Proof.
  destruct (simulates_always order []) as (i & t & m & _ & _ & Prefix & _); [symmetry; apply app_nil_r|].
  rewrite <- (app_nil_r (dedup _)). apply Prefix. exact I.
Qed.

(** A refused operation has no visible copy. *)
Lemma dedup_called b : In b (dedup order) -> In (call_of b) H /\ ~ In (Refuse (request_of b)) H.
Proof.
  intros (a & Found & Visible)%dedup_source. destruct (visible_copy Found Visible) as (Copy & Effective).
  destruct (visible_means Visible) as (Payload & _ & Owner & Delivered).
  unfold call_of. rewrite Owner in Copy |- *. split.
  - apply (copy_called _ _ _ _ Copies _ _ _ (proj1 Copy) Payload).
  - intros Refusal. destruct (refused_copies _ _ _ _ Copies _ _ _ Refusal Copy) as [IsRead|]; auto.
    apply (delivered_returned _ _ _ _ Copies _ (Delivered IsRead)), Refusal.
Qed.

(** An operation takes effect at or before its delivered copy. All copies up to that one were sent
    before its reply, so their operations were called before the return. *)
Lemma dedup_replies past a x future : H = past ++ Return a x :: future ->
  exists earlier o later, dedup order = earlier ++ Point a o x :: later /\
    forall b, In b (Point a o x :: earlier) -> In (call_of b) past.
Proof.
  intros (r & before & after & Answer & <- & Delivered & Called)%(reply_source _ _ _ _ Copies).
  destruct (Replies _ _ _ _ Answer) as (front & o & rest & Split & Sent).
  assert (exists p, visible (Point r o (Reply x)) = Some (Point (owner r) p x)) as (p & Visible).
  { assert (payload o <> None) by (apply (reply_has_payload _ r o x _ _ Legal); rewrite Split; apply in_elt).
    unfold visible. cbn. destruct (payload o) as [[|]|]; [|destruct (in_dec _ _ _)|]; eauto; tauto. }

  pose (done := front ++ [Point r o (Reply x)]).
  assert (Done : order = done ++ rest) by (unfold done; rewrite <- app_assoc; exact Split).
  destruct (simulates_always _ _ Done) as (? & ? & ? & _ & _ & _ & Represented).
  destruct (Represented _ _ (in_elt _ _ _) Visible) as (q & (earlier & later & Position)%in_split).
  destruct (dedup_prefix done rest) as (more & Prefix).

  exists earlier, q, (later ++ more). split; [rewrite Done, Prefix, Position, <- app_assoc; reflexivity|].
  intros b Before. unfold call_of.
  destruct (dedup_source done b) as (c & Found%in_snoc & (Payload & _ & -> & _)%visible_means).
  - rewrite Position, in_app_iff. cbn in Before |- *. tauto.
  - eapply Called; eauto. apply Sent. cbn. tauto.
Qed.

End Deduplication.

(** Each operation takes effect at most once, and exactly once if it has a reply: a linearization has
    no request twice, and has each one that returned. *)
Theorem exactly_once h H : retries owner h H -> linearizable (with_sessions L M) h -> linearizable M H.
Proof.
  intros (delivered & Copies)%retries_ok (order & Legal & Distinct & Calls & Replies).
  exists (dedup delivered order). split; [|split; [|split]].
  - eapply dedup_legal; eassumption.
  - apply dedup_distinct.
  - eapply dedup_called; eassumption.
  - eapply dedup_replies; eassumption.
Qed.

End SessionsSafe.

Print Assumptions exactly_once.

(** What the rules of [Retries.v] imply for whole histories.

    Each rule speaks about the moment of one event. [copies_ok] states the same for any two copies,
    whichever was sent first, because the log may order them either way. *)

From Coq Require Import List.
From Quorate Require Import Linearizability Order Sessions Retries.
Import ListNotations.

Section CopiesKept.
Context {command query reply : Type} (owner : request -> request).

Notation copy := (operation (session_command command) query).
Notation copies := (list (event (session_command command) query (session_reply reply))).
Notation operations := (list (event command query reply)).

(** [delivered] lists the copies whose replies the application got. *)
Record copies_ok (h : copies) (H : operations) (delivered : list request) : Prop := {
  copy_called : forall r o p, In (Call r o) h -> payload o = Some p -> In (Call (owner r) p) H;
  serial_owner : forall r o s e, In (Call r o) h -> In (Call s e) h -> same_serial o e -> owner r = owner s;
  (** Two copies of a write that may both have an effect have the same number. *)
  copies_agree : forall a r o s e, is_copy owner h a r o -> is_copy owner h a s e ->
    r = s \/ same_serial o e \/ (is_read o /\ is_read e) \/ had_no_effect h r \/ had_no_effect h s;
  refused_copies : forall a r o, In (Refuse a) H -> is_copy owner h a r o -> is_read o \/ had_no_effect h r;
  delivered_returned : forall r, In r delivered ->
    ~ In (Refuse (owner r)) H /\ exists x, In (Return (owner r) x) H;
  delivered_once : forall r s, In r delivered -> In s delivered -> owner r = owner s -> r = s;
  (** An operation returns the reply to a copy. All copies that were sent before that reply belong to
      operations that were called before the return. *)
  reply_source : forall past a x future, H = past ++ Return a x :: future ->
    exists r before after, h = before ++ Return r (Reply x) :: after /\ owner r = a /\ In r delivered /\
      forall s e p, In (Call s e) before -> payload e = Some p -> In (Call (owner s) p) past
}.

Lemma same_serial_sym (o e : copy) : same_serial o e -> same_serial e o.
Proof. intros (k & ? & ?). exists k. auto. Qed.

Lemma no_effect_stays (h : copies) e r : had_no_effect h r -> had_no_effect (h ++ [e]) r.
Proof. unfold had_no_effect. rewrite !in_snoc. tauto. Qed.

#[local] Hint Resolve same_serial_sym no_effect_stays in_or_app : core.
#[local] Hint Unfold is_copy : core.

(** * One lemma for each rule *)

Lemma call_ok h H delivered a p : copies_ok h H delivered -> copies_ok h (H ++ [Call a p]) delivered.
Proof.
  intros [Called Owner Agree Refused Returned Unique Source]. split; eauto.
  - intros b r o [Old|[=]]%in_snoc. eauto.
  - intros r (NotRefused & x & Answer)%Returned. split; [intros [Old|[=]]%in_snoc|]; eauto.
  - intros past b x future [(_ & [=])|(rest & Old)]%split_snoc. eauto.
Qed.

(** The premises of the rule compare the new copy with each old one. *)
Lemma send_ok h H delivered r o :
  copies_ok h H delivered ->
  (forall p, payload o = Some p -> In (Call (owner r) p) H /\ ~ In (Refuse (owner r)) H) ->
  (forall s e, In (Call s e) h -> same_serial o e -> owner s = owner r) ->
  (forall s e, payload o <> None -> is_copy owner h (owner r) s e ->
     same_serial o e \/ (is_read o /\ is_read e) \/ had_no_effect h s) ->
  copies_ok (h ++ [Call r o]) H delivered.
Proof.
  intros [Called Owner Agree Refused Returned Unique Source] Wanted OwnNumber KeepsNumber. split; auto.
  - intros s e p [Old|[= <- <-]]%in_snoc; [eauto|apply Wanted].
  - intros s e u d [Old|[= <- <-]]%in_snoc [Old'|[= <- <-]]%in_snoc Same; eauto. symmetry. eauto.
  - intros a s e u d ([Old|[= <- <-]]%in_snoc & <- & ?) ([Old'|[= <- <-]]%in_snoc & ? & ?); auto.
    + destruct (Agree (owner s) s e u d) as [?|[?|[?|[?|?]]]]; auto 8.
    + destruct (KeepsNumber s e) as [?|[(? & ?)|?]]; auto 8.
    + destruct (KeepsNumber u d) as [?|[?|?]]; auto 8.
  - intros a s e Refusal ([Old|[= <- <-]]%in_snoc & <- & ?).
    + destruct (Refused _ s e Refusal); auto.
    + destruct (payload o) as [p|]; [destruct (Wanted p)|]; tauto.
  - intros past a x future (s & before & after & -> & ?)%Source.
    eexists s, before, _. rewrite <- app_assoc. cbn. eauto.
Qed.

Lemma outcome_ok h H delivered e :
  copies_ok h H delivered -> (forall r o, e <> Call r o) -> copies_ok (h ++ [e]) H delivered.
Proof.
  intros [Called Owner Agree Refused Returned Unique Source] NoCall.
  assert (Old : forall r o, In (Call r o) (h ++ [e]) -> In (Call r o) h).
  { intros r o [Sent|[]%NoCall]%in_snoc. exact Sent. }
  split; eauto.
  - intros a r o s d (?%Old & ?) (?%Old & ?). destruct (Agree a r o s d) as [?|[?|[?|[?|?]]]]; auto 8.
  - intros a r o Refusal (?%Old & ?). destruct (Refused a r o); auto.
  - intros past a x future (s & before & after & -> & ?)%Source.
    eexists s, before, _. rewrite <- app_assoc. cbn. eauto.
Qed.

(** The operation is pending, so no other reply to it was delivered. *)
Lemma return_ok h H delivered r p x :
  copies_ok h H delivered -> is_pending H (owner r) p -> In (Return r (Reply x)) h ->
  copies_ok h (H ++ [Return (owner r) x]) (r :: delivered).
Proof.
  intros [Called Owner Agree Refused Returned Unique Source] (_ & NotRefused & NoReply) Answer.
  assert (First : forall s, In s delivered -> owner s <> owner r).
  { intros s (_ & y & ?)%Returned Same. apply (NoReply y). congruence. }
  split; eauto.
  - intros b s o [Old|[=]]%in_snoc. eauto.
  - intros s [<-|(? & y & ?)%Returned]; (split; [intros [Old|[=]]%in_snoc|]); eauto using in_elt.
  - intros s u [<-|Old] [<-|Old'] Same; auto; exfalso; eapply First; eauto.
  - intros past b y future [(-> & [= <- <-])|(rest & Old%Source)]%split_snoc.
    + destruct (in_split _ _ Answer) as (before & after & ->). exists r, before, after. cbn. repeat split; eauto.
    + destruct Old as (s & before & after & ?). exists s, before, after. cbn. tauto.
Qed.

Lemma refuse_ok h H delivered a p :
  copies_ok h H delivered -> is_pending H a p ->
  (forall s e, is_copy owner h a s e -> is_read e \/ had_no_effect h s) ->
  copies_ok h (H ++ [Refuse a]) delivered.
Proof.
  intros [Called Owner Agree Refused Returned Unique Source] (_ & _ & NoReply) NoEffect. split; eauto.
  - intros b r o [Old|[= <-]]%in_snoc; eauto.
  - intros r (NotRefused & x & Answer)%Returned. split; [intros [Old|[= ->]]%in_snoc|]; eauto.
    apply (NoReply _ Answer).
  - intros past b x future [(_ & [=])|(rest & Old)]%split_snoc. eauto.
Qed.

Lemma retries_ok h H : retries owner h H -> exists delivered, copies_ok h H delivered.
Proof.
  induction 1; try destruct IHretries as (delivered & Ok).
  - exists []. split; unfold is_copy; cbn; try tauto. intros [|]; discriminate.
  - eauto using call_ok.
  - eauto using send_ok.
  - eauto using outcome_ok.
  - eauto using return_ok.
  - eauto using refuse_ok.
Qed.

End CopiesKept.

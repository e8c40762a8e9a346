(** Each history of [Clients.v] is linearizable. This proof needs no solver.

    Only the reads need a new argument about majorities. Suppose that a later term has a leader when a
    read arrives. Then one such leader had no entry of a later term than the read's. Its configuration
    is near each one that the old leader will ever have ([logs_near]). So each majority that could
    confirm the read has one of its voters, which no longer echoes. *)

From Coq Require Import List Lia Arith.
From Quorate Require Import Protocol Majorities Logs Invariant Configurations Completeness.
From Quorate Require Import VotesKept LogsKept HistoryKept AppliedKept Theorems.
From Quorate Require Import Linearizability Caller Order Clients.
Import ListNotations.

Section ClientsSafe.
Context {C : cluster} {query : Type} (asks : request -> operation command query).
Notation serve := (serve asks).

(** * Definitions *)

(** The invariant. Its parts have the same names as in [proofs/clients.epr], if that has them. *)
Record requests_ok (s : state) (f : list fact) : Prop := {
  is_reachable : reachable s;
  origin_entry : forall r t j, In (Origin r t j) f -> term_at (tlog s t) j t;
  entry_origin : forall t j c, at_index (tlog s t) j = Some (t, Command c) ->
    exists r, In (Origin r t j) f /\ asks r = Write c;
  write_once : forall r t j p u i, In (Origin r t j) f -> In (Origin p u i) f -> (r = p <-> t = u /\ j = i);
  refusal_is_final : forall r t j, In (Refused r) f -> ~ In (Origin r t j) f;
  written_chosen : forall r j, In (Written r j) f ->
    exists t u i, In (Origin r t j) f /\ entry_is_chosen s t j u i;
  echo_begun : forall n t k, In (Echoed n t k) f -> round_has_begun f t k;
  read_records : forall r j, In (Readable r j) f -> exists t k, In (Reads r t j k) f
}.

(** The applied entry at index [j] was appended for request [r]. *)
Definition owns (s : state) (f : list fact) (r : request) (j : nat) : Prop :=
  exists n u v t i, applied s n j (u, v) t i /\ In (Origin r u j) f.

(** A leader of a term after [t] was elected without entries of terms after [t], and a majority of its
    configuration satisfies [Q]. *)
Definition has_successor (s : state) (t : nat) (Q : server -> Prop) : Prop :=
  exists z n l, t < z /\ leader s z n /\ candidate s n z l /\
    (forall i u, term_at l i u -> u <= t) /\ majority (in_force l) Q.

(** No majority will confirm round [k]: the voters of a successor left term [t] without echoing it. *)
Definition blocked (s : state) (f : list fact) (t k : nat) : Prop :=
  started s t /\ has_successor s t (fun m => t < term s m /\ forall l, In (Echoed m t l) f -> l < k).

(** Index [j] is committed, and the read [r] cannot be answered with a lower index. *)
Definition covers (s : state) (f : list fact) (r : request) (j : nat) : Prop :=
  (exists u i, chosen s u i /\ j <= i) /\
  (forall t i k, In (Reads r t i k) f -> j <= i \/ blocked s f t k) /\
  (forall i, In (Readable r i) f -> j <= i).

(** Splits the proof into cases: is a fact the one that the action adds, or an old one? *)
Ltac new_or_old H := try (destruct H as [H|H]; [inversion H; subst; clear H|]).

(** * Clients add no behaviour to [Protocol.v] *)

Lemma serve_step {s f s' f'} : serve s f s' f' -> s' = s \/ step s s'.
Proof. destruct 1; auto. right. eapply leader_append; eauto. discriminate. Qed.

Lemma serve_facts {s f s' f'} : serve s f s' f' -> incl f f'.
Proof. destruct 1; auto using incl_refl, incl_tl. Qed.

Lemma serve_applied s f s' f' n j e t i : serve s f s' f' -> applied s n j e t i -> applied s' n j e t i.
Proof. intros [->|[]]%serve_step; cbn; auto. Qed.

Lemma serve_chosen s f s' f' t i : serve s f s' f' -> chosen s t i -> chosen s' t i.
Proof. intros [->|[]]%serve_step; cbn; auto. Qed.

Lemma serve_entry s f s' f' t j u :
  invariant s -> serve s f s' f' -> started s t -> term_at (tlog s t) j u -> term_at (tlog s' t) j u.
Proof.
  intros Inv [->|Step]%serve_step Started Entry; auto.
  eapply term_at_equal; [apply (tlog_prefix s s' t j)|..]; auto. apply (term_at_within _ _ _ Entry).
Qed.

Lemma has_invariant {s f} : requests_ok s f -> invariant s.
Proof. intros Ok. apply invariant_reachable, Ok. Qed.

Lemma applied_is_chosen {s f n j e t i} :
  requests_ok s f -> applied s n j e t i -> chosen s t i /\ j <= i /\ at_index (tlog s t) j = Some e.
Proof. intros Ok. apply (has_applied_chosen _ (has_applied _ (has_invariant Ok))). Qed.

(** * The invariant holds *)

Lemma requests_ok_at_first s : init s -> requests_ok s [].
Proof.
  intros Init. split; cbn; try tauto; [constructor; auto|].
  destruct Init as (_ & _ & _ & _ & Empty & _). intros t j c. rewrite Empty.
  destruct j as [|[|j]]; discriminate.
Qed.

(** [append_write] adds the entry together with its origin, and leaders only append. *)
Lemma origin_entry_kept s f s' f' r t j :
  requests_ok s f -> serve s f s' f' -> In (Origin r t j) f' -> term_at (tlog s' t) j t.
Proof.
  intros Ok Serve Found. pose proof (has_invariant Ok) as Inv.
  assert (Old : In (Origin r t j) f -> term_at (tlog s' t) j t).
  { intros Entry%(origin_entry _ _ Ok). eapply serve_entry; eauto.
    apply (has_tlog_term _ (has_logs _ Inv) _ _ _ Entry). }
  destruct Serve; new_or_old Found; auto.
  open_guards. subst. exists (Command c). cbn. split_updates; [|congruence].
  rewrite nth_error_app2, Nat.sub_diag; auto.
Qed.

(** No other action adds a command. *)
Lemma entry_origin_kept s f s' f' t j c :
  requests_ok s f -> serve s f s' f' -> at_index (tlog s' t) j = Some (t, Command c) ->
  exists r, In (Origin r t j) f' /\ asks r = Write c.
Proof.
  intros Ok Serve Entry.
  assert (Old : at_index (tlog s t) j = Some (t, Command c) -> exists r, In (Origin r t j) f' /\ asks r = Write c).
  { intros (r & Found%(serve_facts Serve) & Asked)%(entry_origin _ _ Ok). eauto. }
  destruct Serve; auto. cbn in Entry. split_updates; auto.
  apply at_index_last in Entry. destruct Entry as [Entry|(-> & Entry)]; auto.
  inversion Entry. open_guards. subst. exists r. cbn. auto.
Qed.

(** The request and the index of a new origin are both new. *)
Lemma write_once_kept s f s' f' r t j p u i :
  requests_ok s f -> serve s f s' f' -> In (Origin r t j) f' -> In (Origin p u i) f' ->
  (r = p <-> t = u /\ j = i).
Proof.
  intros Ok Serve One Other. pose proof (write_once _ _ Ok) as Old.
  destruct Serve as [| | | | |? ? ? ? _ Next New| |]; new_or_old One; new_or_old Other; auto; [tauto|..].
  all: red in Next; split; [intros ->; destruct New; right; eauto|intros (-> & ->)].
  - apply (origin_entry _ _ Ok), term_at_within in Other. lia.
  - apply (origin_entry _ _ Ok), term_at_within in One. lia.
Qed.

(** Each remaining part repeats a guard of the action that adds its fact. *)
Lemma requests_ok_kept s f s' f' : requests_ok s f -> serve s f s' f' -> requests_ok s' f'.
Proof.
  intros Ok Serve. pose proof (has_invariant Ok) as Inv. pose proof (serve_facts Serve) as Grows. split.
  - destruct (serve_step Serve) as [->|Step]; eauto using after, is_reachable.
  - eauto using origin_entry_kept.
  - eauto using entry_origin_kept.
  - eauto using write_once_kept.
  - intros r t j Refusal Found.
    destruct Serve as [| | | | | | |? NotAppended]; new_or_old Refusal; new_or_old Found.
    all: try apply (refusal_is_final _ _ Ok _ _ _ Refusal Found); auto.
    apply (NotAppended _ _ Found).
  - intros r j Found.
    assert (Before : exists t u i, In (Origin r t j) f /\ entry_is_chosen s t j u i).
    { destruct Serve; new_or_old Found; eauto using written_chosen. }
    destruct Before as (t & u & i & Own & Chosen & Within & Entry). exists t, u, i.
    repeat split; eauto using serve_chosen, serve_entry, chosen_started.
  - intros n t k Found. assert (round_has_begun f t k) as (l & ? & ?).
    { destruct Serve; new_or_old Found; eauto using echo_begun. }
    exists l. auto.
  - intros r j Found. assert (exists t k, In (Reads r t j k) f) as (t & k & ?).
    { destruct Serve; new_or_old Found; eauto using read_records. }
    eauto.
Qed.

(** * Writes *)

(** An applied entry is in the log of the leader that created it, by Log Matching. *)
Lemma command_has_owner s f j c :
  requests_ok s f -> is_applied (raft asks) (s, f) (S j) (Some c) ->
  exists r, owns s f r (S j) /\ asks r = Write c.
Proof.
  intros Ok (n & u & v & t & i & Applied & Value). destruct v; inversion Value; subst.
  destruct (applied_is_chosen Ok Applied) as (_ & _ & Entry).
  destruct (entry_origin _ _ Ok u (S j) c) as (r & Found & Asked); [|unfold owns; eauto 10].
  etransitivity; [|apply Entry]. symmetry. apply (at_index_equal _ _ (S j)); auto.
  apply (has_tlog_match _ (has_logs _ (has_invariant Ok))). eexists. eauto.
Qed.

(** The answered and the applied entry are both committed, so they have the same term and origin. *)
Lemma written_is_owner s f r p j : requests_ok s f -> In (Written r j) f -> owns s f p j -> p = r.
Proof.
  intros Ok Answered (n & u & v & t & i & Applied & Owner).
  destruct (written_chosen _ _ Ok _ _ Answered) as (z & y & k & Own & Chosen & Within & Entry).
  destruct (applied_is_chosen Ok Applied) as (Chosen' & Within' & Entry').
  apply (write_once _ _ Ok _ _ _ _ _ _ Owner Own). split; auto.
  apply (term_at_fun (tlog s t) j); [eexists; eauto|].
  eapply term_at_equal; [apply (choosers_agree s y k t i j (has_invariant Ok))|..]; auto.
Qed.

(** * Reads *)

(** If the leader of [z] was elected with an entry of a term after [t], the induction continues with
    the leader of that term. Otherwise it is the successor, and its voters have left [t]. *)
Lemma first_successor s t z (Q : server -> Prop) :
  invariant s -> (forall m, t < term s m -> Q m) -> started s z -> t < z -> has_successor s t Q.
Proof.
  intros [Votes Logs History _] Left. induction z as [z IH] using lt_wf_ind. intros (n & Leader) Later.
  destruct (has_leader_votes _ History _ _ Leader) as (l & x & Candidate & _ & Majority).
  destruct (Nat.le_gt_cases (last_term l) t) as [Last|Last].
  - exists z, n, l. repeat split; auto.
    + intros i u Entry. pose proof (term_at_within _ _ _ Entry) as Within. enough (u <= last_term l) by lia.
      apply (matches_mono s l i u (length l)); auto; [eapply has_clog_match; eauto| |lia].
      apply last_term_at. intros ->. cbn in Within. lia.
    + revert Majority. apply majority_mono. intros m (Seen%(has_vote_seen _ Votes) & _). apply Left. lia.
  - destruct (has_clog_term _ Logs _ _ _ Candidate (length l) (last_term l)); eauto.
    apply last_term_at. intros ->. cbn in Last. lia.
Qed.

(** The old leader and its successor each have the committed entries of the other's log. So their
    configurations are near, and their majorities intersect. *)
Lemma deposed s t Q q :
  invariant s -> started s t -> has_successor s t Q -> is_quorum (in_force (tlog s t)) q ->
  exists m, Q m /\ In m q.
Proof.
  intros [Votes Logs History _] Started (z & n & l & Later & Leader & Candidate & Terms & Majority) Quorum.
  apply (majorities_meet (in_force l) (in_force (tlog s t))); [|auto|exists q; auto].
  apply (logs_near s); auto; [eapply has_clog_match; eauto|apply Logs|..]; intros u i Chosen Entry _.
  - apply leader_has; eauto using leader_complete.
  - destruct (has_leader_votes _ History _ _ Leader) as (k & x & Candidate' & _ & Voters).
    rewrite (has_cand_once _ Votes _ _ _ _ Candidate Candidate').
    apply (candidate_complete s n z k z); auto using leader_complete.
    + revert Voters. apply majority_mono. tauto.
    + destruct (has_tlog_term _ Logs _ _ _ Entry). lia.
Qed.

(** Terms only grow, and a server echoes no round of a term that it has left. *)
Lemma blocked_kept s f s' f' t k : serve s f s' f' -> blocked s f t k -> blocked s' f' t k.
Proof.
  intros Serve (Started & z & n & l & Later & Leader & Candidate & Terms & Majority).
  pose proof (serve_step Serve) as Step.
  split; [destruct Step as [->|Step]; eauto using started_grows|].
  exists z, n, l. repeat split; auto; [destruct Step as [->|[]]; cbn; auto..|].
  revert Majority. apply majority_mono. intros m (Left & Silent). split.
  - destruct Step as [->|Step]; auto. pose proof (term_grows _ _ m Step). lia.
  - intros j Echo. destruct Serve; new_or_old Echo; auto. open_guards. lia.
Qed.

(** The argument for ReadIndex: a new read covers each commit, or its round is blocked. *)
Lemma new_read_covers s f t j k u i :
  requests_ok s f -> started s t -> index_covers_the_no_op s t j -> index_covers_the_commits s t j ->
  round_is_new f t k -> chosen s u i -> i <= j \/ blocked s f t k.
Proof.
  intros Ok Started (e & Covered & NoOp) Commits NewRound Chosen.
  pose proof (has_invariant Ok) as Inv. pose proof Inv as [_ Logs History _].
  destruct (lt_eq_lt_dec u t) as [[Earlier| ->]|Later].
  - (* A commit of an earlier term precedes the no-op, by Leader Completeness. *)
    pose proof (leader_complete _ _ Logs History Started _ _ Chosen Earlier) as Entry.
    pose proof (has_tlog_mono _ Logs t e t i u NoOp Entry). left. lia.
  - (* The leader knows its own commits. *)
    auto.
  - (* The leader is deposed, and no server has echoed the new round yet. *)
    right. split; auto. apply (first_successor s t u); eauto using chosen_started.
    intros m Left. split; auto. intros l (l' & ? & Begun%NewRound)%(echo_begun _ _ Ok). lia.
Qed.

Lemma blocked_unconfirmed s f t k q :
  invariant s -> blocked s f t k -> echoes_are_a_quorum s t q -> ~ all_echoed s f t k q.
Proof.
  intros Inv (Started & Successor) Quorum Echoes.
  destruct (deposed _ _ _ _ Inv Started Successor Quorum) as (m & (Left & Silent) & Member).
  destruct (Echoes m Member) as [(l & ? & Echo%Silent)|(_ & Stayed)]; open_guards; lia.
Qed.

(** Only [begin_read] and [answer_read] matter, and the last two lemmas cover them. *)
Lemma covers_kept s f s' f' r j : requests_ok s f -> serve s f s' f' -> covers s f r j -> covers s' f' r j.
Proof.
  intros Ok Serve ((u & c & Chosen & Within) & Accepted & Answered). split; [eauto using serve_chosen|split].
  - intros t i k Found. enough (j <= i \/ blocked s f t k) as [?|?]; [auto|eauto using blocked_kept|].
    destruct Serve; new_or_old Found; auto.
    destruct (new_read_covers s f t i k u c); auto. left. lia.
  - intros i Found. destruct Serve as [| | | |? t ? k q IsRead Quorum Echoes| | |]; new_or_old Found; auto.
    destruct (Accepted _ _ _ IsRead) as [|Blocked]; auto.
    destruct (blocked_unconfirmed _ _ _ _ _ (has_invariant Ok) Blocked Quorum Echoes).
Qed.

(** * The theorem *)

(** The cases are the fields of [safe], in their order. *)
Lemma raft_is_safe : safe asks (raft asks) (uncurry requests_ok) (uncurry owns) (uncurry covers).
Proof.
  split; intros (s, f); cbn.
  - intros (Init & ->). split; [apply requests_ok_at_first, Init|].
    intros r [(? & ? & ? & [])|(? & ? & [])].
  - intros (s', f'). apply requests_ok_kept.

  - intros w j e Serve (n & u & v & t & i & Applied & Value). exists n, u, v, t, i. eauto using serve_applied.
  - intros w r Serve. apply (serve_facts Serve).
  - intros (s', f') r j Serve (n & u & v & t & i & Applied & Found%(serve_facts Serve)).
    exists n, u, v, t, i. eauto using serve_applied.
  - intros (s', f'). apply covers_kept.

  - intros j e d Ok (n & u & v & t & i & One & <-) (n' & u' & v' & t' & i' & Other & <-).
    pose proof (state_machine_safety _ (is_reachable _ _ Ok) _ _ _ _ _ _ _ _ _ One Other). congruence.

  - apply command_has_owner.
  - intros r j Ok (n & u & v & t & i & _ & Found). split; [right; eauto|].
    intros Refusal. eapply refusal_is_final; eauto.
  - intros r j k Ok (? & u & ? & ? & ? & _ & One) (? & u' & ? & ? & ? & _ & Other).
    apply (write_once _ _ Ok _ _ _ _ _ _ One Other). reflexivity.
  - apply written_is_owner.

  - intros r j e Ok New (n & u & v & t & i & (Chosen & Within & _)%(applied_is_chosen Ok) & _).
    split; [eauto|split].
    + intros z y k Found. destruct New. left. eauto.
    + intros y (z & k & Found)%(read_records _ _ Ok). destruct New. left. eauto.
  - intros r j k _ (_ & _ & Answered). apply Answered.
Qed.

(** For any cluster, state machine and requests, each history is linearizable. *)
Theorem linearizability reply (M : machine command query reply) s h :
  run M asks (raft asks) s h -> linearizable M h.
Proof. eapply safe_is_linearizable, raft_is_safe. Qed.

End ClientsSafe.

Print Assumptions linearizability.

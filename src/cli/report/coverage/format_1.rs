//! Reads stored coverage files of format version 1: lists the items that their writer knew.
//!
//! Such a file lists only what its runs have reached. Three releases wrote this version, and each
//! has more items than the one before. These lists are final, because later releases write
//! version 2.

use quorate_models::{Coverage, Item, Kind};

/// The items of release 833d06f.
const FIRST: &str = "
    election_timeout heartbeat_timeout deliver duplicate drop sync crash propose read cut heal wipe
    bump_term become_candidate grant_vote become_leader leader_append replicate commit apply
    bump_term.is_a_node bump_term.term_not_left become_candidate.is_a_node
    become_candidate.term_not_seen grant_vote.is_a_node grant_vote.is_candidate
    grant_vote.term_not_left grant_vote.vote_is_free grant_vote.log_is_up_to_date
    become_leader.is_candidate become_leader.not_leader_yet become_leader.votes_are_a_quorum
    become_leader.votes_were_cast leader_append.value_is_given leader_append.term_has_leader
    leader_append.index_is_next replicate.is_a_node replicate.term_has_leader
    replicate.term_not_left replicate.leader_holds_last replicate.previous_not_after_last
    replicate.previous_matches commit.term_has_leader commit.entry_is_of_term
    commit.acknowledgers_are_a_quorum commit.all_acknowledged apply.is_a_node apply.is_chosen
    apply.chosen_term_seen apply.index_not_after_chosen apply.holds_chosen_entry leader_elected
    leader_after_leader two_leaders_at_once two_candidates candidate_gave_way vote_refused_for_vote
    vote_refused_for_log vote_for_shorter_log vote_with_new_term late_vote_ignored
    repeated_vote_ignored leader_stepped_down_higher_term leader_stepped_down_majority_silent
    leader_stepped_down_disk_hung hung_disk_did_not_stand noop_committed command_committed
    older_term_committed commit_by_followers_alone follower_learned_commit follower_applied
    commit_ahead_of_durable entries_truncated suffix_kept repeated_entries_ignored append_rejected
    leader_backed_up late_rejection_ignored late_acknowledgement_ignored stale_append_answered
    batches_pipelined several_unfinished_writes crash_lost_writes crash_lost_entries crash_lost_term
    crash_kept_some crash_kept_unreported crash_of_leader restart_with_vote
    durable_entry_overwritten majority_entry_overwritten write_done write_unknown write_busy
    write_refused write_at_old_leader read_served read_served_after_round read_busy read_refused
    read_failed read_before_noop read_at_old_leader";

/// The items that release 59e9f2e adds.
const SECOND: &str = "
    change transfer compact change_configuration leader_append.configuration_stays
    change_configuration.value_is_given change_configuration.term_has_leader
    change_configuration.index_is_next change_configuration.configuration_is_chosen
    change_configuration.configuration_is_near pre_votes_won pre_vote_refused_for_leader
    pre_vote_named_later_term pre_votes_requested_again read_served_before_later server_replaced
    change_rolled_back leader_removed_itself learner_promoted new_voter_decided leader_handed_over
    snapshot_made snapshot_installed snapshot_replaced_conflict snapshot_replaced_longer_log
    stale_snapshot_ignored append_before_snapshot machine_restored crash_lost_snapshot
    restart_with_snapshot";

/// The items that release 3afe2dd0 adds.
const THIRD: &str = "learner_acknowledged elected_while_joint read_served_while_joint";

/// Returns the items of the earliest release that can have written a file. Only the first release
/// calls its goals witnesses. The other two differ only in the items that a file can name.
pub(super) fn known(coverage: &Coverage, has_witnesses: bool) -> Vec<Item> {
    let is_in = |list: &str, item: &Item| list.split_whitespace().any(|name| name == item.name);
    let releases: &[&str] = if has_witnesses {
        &[FIRST]
    } else if coverage.happened(Kind::Goal).iter().any(|goal| is_in(THIRD, goal)) {
        &[FIRST, SECOND, THIRD]
    } else {
        &[FIRST, SECOND]
    };
    let items = Kind::ALL.into_iter().flat_map(Kind::items);
    items.filter(|item| releases.iter().any(|list| is_in(list, item))).collect()
}

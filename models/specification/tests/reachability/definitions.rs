//! Independent definitions of the goals, to compare with those of the crate.
//!
//! Where possible, they use the servers before and after an action, the history and the waiting
//! requests, instead of the effects of the step.

use super::observations::{
    acting, answer, asked_for_vote, came, confirmed, crashed, elected, ended, follows, grows,
    has_leader, has_no_leader, has_outgoing_voters, installs, is_write, leads, learned, led_before,
    newly_committed, nothing_new, older_leaders, others, overwritten, pre_vote_came, proposes,
    reads, reconfigured, says, sends, snapshot, stands, stepped, stood, takes, term, vote_came,
    whole,
};
use quorate_cluster::{Action, Command, Server, Waiting, WaitingKind};
use quorate_core::{Event, Flow, Index, Message, Outcome, Payload, Role, StepDown};
use quorate_specification::Transition;

type Seen = fn(&Transition<'_>) -> bool;

/// The name and the definition of each goal.
pub(crate) const DEFINITIONS: &[(&str, Seen)] = &[
    ("leader_elected", elected),
    ("leader_after_leader", |t| elected(t) && !older_leaders(t).is_empty()),
    ("two_leaders_at_once", |t| {
        elected(t) && others(t).any(|other| leads(other) && term(other) != term(acting(t)[1]))
    }),
    ("two_candidates", |t| {
        stood(t) && others(t).any(|other| stands(other) && term(other) == term(acting(t)[1]))
    }),
    ("candidate_gave_way", |t| {
        stepped(t, |[was, is]| stands(was) && has_leader(is) && term(was) == term(is))
    }),
    ("vote_refused_for_vote", |t| {
        asked_for_vote(t, |[_, is], asking| {
            is.state.voted_for.is_some_and(|vote| vote != asking.from)
        })
    }),
    ("vote_refused_for_log", |t| {
        asked_for_vote(t, |[_, is], asking| {
            let free = is.state.voted_for.is_none() && has_no_leader(is);
            let end = whole(t, &is.state.log).last().map(|entry| entry.term);
            let Message::RequestVote { last } = asking.message else { return false };
            let mine = (end.unwrap_or_default(), whole(t, &is.state.log).len() as u64);
            free && (last.term, last.index.0) < mine
        })
    }),
    ("vote_for_shorter_log", |t| {
        asked_for_vote(t, |[was, is], asking| {
            let Message::RequestVote { last } = asking.message else { return false };
            let had = term(was) == term(is) && was.state.voted_for.is_some();
            let gave = is.state.voted_for == Some(asking.from) && !had;
            gave && last.index.0 < whole(t, &is.state.log).len() as u64
        })
    }),
    ("vote_with_new_term", |t| {
        stepped(t, |[was, is]| {
            term(was) < term(is) && is.state.voted_for.is_some_and(|vote| vote != is.state.id)
        })
    }),
    ("late_vote_ignored", |t| {
        vote_came(t, |[was, _], vote| stands(was) && vote.term < was.state.current_term)
    }),
    ("repeated_vote_ignored", |t| {
        vote_came(t, |[was, _], vote| match &was.state.role {
            Role::Candidate(candidate) => {
                vote.term == was.state.current_term
                    && candidate.votes.iter().any(|voter| voter == vote.from)
            }
            _ => false,
        })
    }),
    ("leader_stepped_down_higher_term", |t| {
        stepped(t, |[was, is]| leads(was) && term(was) < term(is) && !stands(is))
    }),
    ("leader_stepped_down_majority_silent", |t| {
        says(t, &Event::SteppedDown(StepDown::MajoritySilent))
    }),
    ("leader_stepped_down_disk_hung", |t| says(t, &Event::SteppedDown(StepDown::DiskHung))),
    ("hung_disk_did_not_stand", |t| {
        matches!(t.action, Action::ElectionTimeout(_))
            && stepped(t, |[was, is]| {
                !leads(was) && was.state.disk_lagging && term(was) == term(is)
            })
    }),
    ("pre_votes_won", |t| pre_vote_came(t) && stepped(t, |[was, is]| !stands(was) && stands(is))),
    ("pre_vote_refused_for_leader", |t| {
        came(t, |[was, _], envelope| {
            let knows_leader = match &was.state.role {
                Role::Follower(follower) => {
                    follower.leader.is_some() && follower.pre_votes.is_none()
                }
                role => role.is_leader(),
            };
            let is_request = matches!(envelope.message, Message::RequestPreVote { .. });
            is_request && knows_leader && !sends(t, |_| true)
        })
    }),
    ("pre_vote_named_later_term", |t| {
        pre_vote_came(t) && stepped(t, |[was, is]| term(was) < term(is) && follows(is))
    }),
    ("pre_votes_requested_again", |t| {
        let is_request =
            |message: &Message<Command>| matches!(message, Message::RequestPreVote { .. });
        came(t, |_, envelope| is_request(&envelope.message)) && sends(t, is_request)
    }),
    ("noop_committed", |t| newly_committed(t).any(|(payload, ..)| payload == Payload::NoOp)),
    ("command_committed", |t| {
        newly_committed(t).any(|(payload, ..)| matches!(payload, Payload::Command(_)))
    }),
    ("older_term_committed", |t| newly_committed(t).any(|(_, made, by)| made != by)),
    ("commit_by_followers_alone", |t| {
        let newest = newly_committed(t).count() > 0;
        newest && t.after.history.committed.len() as u64 > acting(t)[1].state.durable.index.0
    }),
    ("follower_learned_commit", learned),
    ("follower_applied", |t| {
        stepped(t, |[was, is]| {
            let restored = snapshot(is).max(was.state.last_applied);
            follows(is) && restored < is.state.last_applied
        })
    }),
    ("commit_ahead_of_durable", |t| {
        learned(t) && stepped(t, |[_, is]| is.state.durable.index < is.state.commit_index)
    }),
    ("entries_truncated", |t| {
        stepped(t, |[was, is]| {
            let (old, new) = (whole(t, &was.state.log), whole(t, &is.state.log));
            !new.starts_with(&old)
        })
    }),
    ("suffix_kept", |t| nothing_new(t, |last, is| last < whole(t, &is.state.log).len())),
    ("repeated_entries_ignored", |t| nothing_new(t, |_, _| true)),
    ("append_rejected", |t| sends(t, |message| matches!(message, Message::AppendRejected { .. }))),
    ("leader_backed_up", |t| {
        answer(t, |message, [was, is]| {
            matches!(message, Message::AppendRejected { .. }) && was.next_index > is.next_index
        })
    }),
    ("late_rejection_ignored", |t| {
        answer(t, |message, [was, is]| {
            matches!(message, Message::AppendRejected { .. })
                && was.next_index == is.next_index
                && was.flow == is.flow
        })
    }),
    ("late_acknowledgement_ignored", |t| {
        answer(t, |message, [was, _]| match message {
            Message::AppendAccepted { match_index, .. } => {
                (1..was.match_index.0).contains(&match_index.0)
            }
            _ => false,
        })
    }),
    ("stale_append_answered", |t| sends(t, |message| matches!(message, Message::StaleTerm { .. }))),
    ("batches_pipelined", |t| {
        stepped(t, |[_, is]| match &is.state.role {
            Role::Leader(leader) => leader.progress.iter().any(|progress| match &progress.flow {
                Flow::Streaming { in_flight } => in_flight.get(1).is_some(),
                _ => false,
            }),
            _ => false,
        })
    }),
    ("several_unfinished_writes", |t| stepped(t, |[_, is]| is.disk.pending_writes.len() >= 2)),
    ("crash_lost_writes", |t| crashed(t, |[was, _], kept| was.disk.pending_writes.len() != kept)),
    ("crash_lost_entries", |t| {
        crashed(t, |[was, is], _| whole(t, &was.state.log).len() > whole(t, &is.state.log).len())
    }),
    ("crash_lost_term", |t| crashed(t, |[was, is], _| term(was) > term(is))),
    ("crash_kept_some", |t| {
        crashed(t, |[was, _], kept| (1..was.disk.pending_writes.len()).contains(&kept))
    }),
    ("crash_kept_unreported", |t| crashed(t, |_, kept| kept != 0)),
    ("crash_of_leader", |t| crashed(t, |[was, _], _| leads(was))),
    ("restart_with_vote", |t| crashed(t, |[_, is], _| is.disk.voted_for.is_some())),
    ("durable_entry_overwritten", |t| !overwritten(t).is_empty()),
    ("majority_entry_overwritten", |t| {
        let disks = || t.before.servers.iter().map(|server| whole(t, &server.disk.log));
        let all = disks().count();
        overwritten(t).into_iter().any(|place| {
            let old = whole(t, &acting(t)[0].disk.log);
            disks().filter(|held| held.get(place) == old.get(place)).count() > all / 2
        })
    }),
    ("write_done", |t| {
        ended(t, |kind, outcome| is_write(kind) && matches!(outcome, Outcome::Written(_)))
    }),
    ("write_unknown", |t| ended(t, |_, outcome| matches!(outcome, Outcome::Unknown))),
    ("write_busy", |t| proposes(t) && ended(t, |_, outcome| matches!(outcome, Outcome::Busy))),
    ("write_refused", |t| proposes(t) && stepped(t, |[was, _]| !leads(was))),
    ("write_at_old_leader", |t| proposes(t) && takes(t) && led_before(t)),
    ("read_served", |t| ended(t, |_, outcome| matches!(outcome, Outcome::Readable(_)))),
    ("read_served_after_round", |t| {
        confirmed(t) && ended(t, |_, outcome| matches!(outcome, Outcome::Readable(_)))
    }),
    ("read_served_before_later", |t| {
        let waits = |waiting: &Waiting| {
            waiting.server == acting(t)[1].state.id
                && matches!(waiting.kind, WaitingKind::Read { .. })
        };
        ended(t, |_, outcome| matches!(outcome, Outcome::Readable(_)))
            && t.after.clients.waiting.values().any(waits)
    }),
    ("read_busy", |t| reads(t) && ended(t, |_, outcome| matches!(outcome, Outcome::Busy))),
    ("read_refused", |t| reads(t) && stepped(t, |[was, _]| !leads(was))),
    ("read_failed", |t| {
        !reads(t) && ended(t, |_, outcome| matches!(outcome, Outcome::ReadFailed(_)))
    }),
    ("read_before_noop", |t| {
        reads(t)
            && takes(t)
            && stepped(t, |[was, _]| {
                let known = was.state.commit_index.0 as usize;
                let committed = whole(t, &was.state.log).into_iter().take(known);
                leads(was)
                    && committed.into_iter().all(|entry| entry.term != was.state.current_term)
            })
    }),
    ("read_at_old_leader", |t| reads(t) && takes(t) && led_before(t)),
    ("server_replaced", |t| {
        reconfigured(t, |_, old, new| {
            let has_left = old.outgoing().iter().any(|server| !new.has_voter(server));
            let has_joined = new.voters().iter().any(|server| !old.outgoing().contains(server));
            !old.outgoing().is_empty() && new.outgoing().is_empty() && has_left && has_joined
        })
    }),
    ("change_rolled_back", |t| {
        stepped(t, |[was, is]| {
            let (old, new) = (whole(t, &was.state.log), whole(t, &is.state.log));
            let last = old.iter().rposition(|entry| entry.payload.membership().is_some());
            let is_lost = last.is_some_and(|last| new.get(last) != old.get(last));
            is_lost && is.state.configuration() != was.state.configuration()
        })
    }),
    ("leader_removed_itself", |t| {
        reconfigured(t, |leader, old, new| old.has_voter(leader) && !new.has_voter(leader))
    }),
    ("learner_promoted", |t| {
        reconfigured(t, |_, old, new| {
            new.voters().iter().any(|voter| old.learners().contains(voter))
        })
    }),
    ("new_voter_decided", |t| {
        let founders = |server: &Server| {
            let votes = server.state.role.leader().expect("a leader").recently_heard;
            let founders = server.state.first_configuration;
            votes.iter().filter(|voter| founders.voters().contains(*voter)).collect()
        };
        elected(t) && stepped(t, |[was, is]| !was.state.configuration().is_quorum(founders(is)))
    }),
    ("leader_handed_over", |t| sends(t, |message| matches!(message, Message::TimeoutNow))),
    ("learner_acknowledged", |t| {
        came(t, |[was, _], envelope| {
            let configuration = was.state.configuration();
            matches!(envelope.message, Message::AppendAccepted { .. })
                && leads(was)
                && envelope.term.0 == term(was)
                && configuration.has_member(envelope.from)
                && !configuration.has_voter(envelope.from)
        })
    }),
    ("elected_while_joint", |t| elected(t) && has_outgoing_voters(t)),
    ("read_served_while_joint", |t| {
        ended(t, |_, outcome| matches!(outcome, Outcome::Readable(_))) && has_outgoing_voters(t)
    }),
    ("snapshot_made", |t| {
        grows(t) && stepped(t, |[was, is]| was.disk.log.snapshot() != is.disk.log.snapshot())
    }),
    ("snapshot_installed", installs),
    ("snapshot_replaced_conflict", |t| {
        installs(t)
            && stepped(t, |[was, is]| {
                !whole(t, &is.state.log).starts_with(&whole(t, &was.state.log))
            })
    }),
    ("snapshot_replaced_longer_log", |t| {
        installs(t)
            && stepped(t, |[was, is]| is.state.log.last_index() < was.state.log.last_index())
    }),
    ("stale_snapshot_ignored", |t| {
        came(t, |[was, is], envelope| {
            let is_snapshot = matches!(envelope.message, Message::InstallSnapshot(_));
            let is_current = envelope.term.0 == term(is) && follows(is);
            is_snapshot && is_current && was.state.log == is.state.log
        })
    }),
    ("append_before_snapshot", |t| {
        came(t, |[was, is], envelope| match &envelope.message {
            Message::AppendEntries { previous, .. } => {
                envelope.term.0 == term(is) && previous.index < snapshot(was)
            }
            _ => false,
        })
    }),
    ("machine_restored", |t| {
        stepped(t, |[was, is]| {
            was.state.last_applied < snapshot(is) && snapshot(is) <= is.state.last_applied
        })
    }),
    ("crash_lost_snapshot", |t| crashed(t, |[was, is], _| snapshot(was) > snapshot(is))),
    ("restart_with_snapshot", |t| crashed(t, |[_, is], _| snapshot(is) > Index::ZERO)),
];

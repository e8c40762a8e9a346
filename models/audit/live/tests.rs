use super::{Finding, LiveAudit};
use crate::split_messages::KEPT;
use crate::testing::{RecordedCluster, n};
use crate::unanswered::{EXACT, with_round};
use crate::{DURABLE_WRITES_SURVIVE, INPUTS_EXPLAIN_STATE, MESSAGES_WERE_SENT};
use quorate_cluster::{Action, Command, Entry, Envelope, NetworkKind, Setup};
use quorate_core::{
    CommitNotice, Configuration, Index, Input, LogPosition, Message, Parameters, Payload,
    RequestId, Round, ServerSet, Term,
};
use quorate_specification::{Scenario, replay};

/// A cluster with an audit.
struct Audited {
    recorded: RecordedCluster,
    audit: LiveAudit,
}

impl Audited {
    /// `kept` is the number of entries that remain when the window of the checker moves.
    fn new(setup: Setup, kept: u64) -> Audited {
        let audit = LiveAudit::of(setup);
        audit.lock().run.keep_in_window(kept);
        let recorders = audit.clone();
        let new_recorder = Box::new(move || recorders.recorder());
        Audited { recorded: RecordedCluster::new(setup, new_recorder), audit }
    }
}

#[test]
fn random_runs_have_no_finding() {
    let (mut committed, mut changes, mut steps_behind) = (0, 0, 0);
    for seed in 0..30 {
        let mut random = fastrand::Rng::with_seed(seed);
        let parameters = Parameters {
            batch: random.usize(1..5),
            window: random.usize(1..5),
            ..Parameters::default()
        };
        let kept = random.u64(1..10);
        let servers = random.u8(1..=5);
        let voters = random.u8(1..=servers);
        let setup = Setup { voters, ..Setup::new(servers, NetworkKind::Faulty, parameters) };
        let mut audited = Audited::new(setup, kept);
        for step in 0..10_000 {
            // For a long time, one server after another receives nothing.
            let isolated = n(1 + step / 2_000);
            audited.recorded.perform_any(&mut random, isolated);
            steps_behind += u32::from(audited.audit.lock().run.has_server_behind());
        }
        audited.recorded.settle();
        let finding = audited.audit.finding();
        assert_eq!(
            finding,
            None,
            "seed {seed}: {}",
            finding.as_ref().map_or("".into(), Finding::to_string)
        );
        let entries = &audited.recorded.cluster.history.committed;
        committed += entries.len();
        changes +=
            entries.iter().filter(|applied| applied.entry.payload.membership().is_some()).count();
    }
    assert!(committed > 5_000, "{committed} entries were committed");
    assert!(changes > 50, "{changes} membership changes were committed");
    assert!(steps_behind > 5_000, "a server was far behind in {steps_behind} steps");
}

/// Limits without pre-votes, with which a leader accepts every safe change.
const PARAMETERS: Parameters = Parameters {
    batch: 64,
    window: 16,
    max_uncommitted: 1_000,
    max_reads: 1_000,
    commit_notice: CommitNotice::Immediate,
    careful_changes: false,
    pre_vote: false,
};

/// Returns a cluster of three with a leader and some entries.
fn with_leader() -> Audited {
    let mut audited = Audited::new(Setup::new(3, NetworkKind::Faulty, PARAMETERS), 64);
    audited.recorded.elect_first();
    assert_eq!(audited.audit.finding(), None);
    audited
}

#[track_caller]
fn assert_finds(audited: &Audited, server: u32, property: &str, why: &str) {
    let finding = audited.audit.finding().expect("the audit finds it");
    assert_eq!((finding.server, finding.violation.property), (n(server), property));
    assert!(finding.violation.why.contains(why), "{finding}");
}

#[test]
fn run_opens_as_scenario() {
    let audited = with_leader();
    let scenario = Scenario::parse(&audited.audit.scenario()).expect("a scenario");
    let run = replay(&scenario).expect("each action is possible");
    assert_eq!(run.as_expected(), Ok(()));
    assert_eq!(run.end.servers, audited.recorded.cluster.servers);
}

#[test]
fn parts_of_a_message_were_sent() {
    let mut audited = with_leader();
    audited.recorded.write_in_parts(|_| ());
    assert_eq!(audited.audit.finding(), None);
}

#[test]
fn split_messages_do_not_accumulate() {
    let mut audited = with_leader();
    for _ in 0..KEPT + 20 {
        audited.recorded.write_in_parts(|_| ());
    }
    assert_eq!(audited.audit.finding(), None);
    assert_eq!(audited.audit.lock().run.messages_in_flight(), KEPT);
}

#[test]
fn message_that_seems_lost_may_arrive_after_many_later_ones() {
    let mut audited = with_leader();
    let requests = vec![audited.recorded.cluster.next_request()];
    audited.recorded.perform(&Action::Propose { server: n(1), requests });
    let in_flight = &audited.recorded.cluster.network.in_flight;
    let late = in_flight.keys().find(|sent| sent.to == n(3)).cloned().expect("a batch");
    audited.recorded.settle_with(|server| server != n(3));

    for _ in 0..KEPT + 20 {
        audited.recorded.write(1);
    }
    audited.recorded.record(n(3), &Input::Receive(late));
    assert_eq!(audited.audit.finding(), None);
}

/// Reads many times, while n3 receives nothing. Returns the first of its lost messages.
fn read_without_third(audited: &mut Audited) -> Envelope {
    let recorded = &mut audited.recorded;
    let mut first = None;
    for _ in 0..3 * EXACT {
        let request = recorded.cluster.next_request();
        recorded.perform(&Action::Read { server: n(1), request });
        let in_flight = &recorded.cluster.network.in_flight;
        first = first.or(in_flight.keys().find(|sent| sent.to == n(3)).cloned());
        recorded.settle_with(|server| server != n(3));
    }
    first.expect("a heartbeat")
}

#[test]
fn messages_to_a_silent_server_do_not_accumulate_and_may_still_arrive() {
    let mut audited = with_leader();
    let late = read_without_third(&mut audited);
    assert!(audited.audit.lock().run.messages_in_flight() < 2 * EXACT);

    audited.recorded.record(n(3), &Input::Receive(late));
    assert_eq!(audited.audit.finding(), None);
}

#[test]
fn invented_round_for_a_silent_server_is_found() {
    let mut audited = with_leader();
    let late = read_without_third(&mut audited);
    audited.recorded.record(n(3), &Input::Receive(with_round(&late, Round(1_000_000))));
    assert_finds(&audited, 3, MESSAGES_WERE_SENT, "n1>n3@1 AppendEntries");
}

#[test]
fn heartbeat_of_a_leader_may_be_repeated_unchanged_or_at_index_zero() {
    let mut audited = with_leader();
    audited.recorded.perform(&Action::HeartbeatTimeout(n(1)));
    let in_flight = &audited.recorded.cluster.network.in_flight;
    let unchanged = in_flight.keys().find(|sent| sent.to == n(2)).cloned().expect("a heartbeat");
    audited.recorded.settle();

    let message = Message::AppendEntries {
        previous: LogPosition::default(),
        entries: Vec::new(),
        commit_index: Index::ZERO,
        round: Round::ZERO,
    };
    let bare = Envelope { from: n(1), to: n(2), term: Term(1), message };
    for copy in [&unchanged, &unchanged, &bare, &bare] {
        audited.recorded.record(n(2), &Input::Receive(copy.clone()));
        assert_eq!(audited.audit.finding(), None);
    }

    audited.recorded.record(n(2), &Input::Receive(Envelope { from: n(3), ..bare }));
    assert_finds(&audited, 2, MESSAGES_WERE_SENT, "n3>n2@1 AppendEntries");
}

#[test]
fn vote_request_arrives_once_more_for_each_request_for_a_pre_vote() {
    let parameters = Parameters { pre_vote: true, ..PARAMETERS };
    let mut audited = Audited::new(Setup::new(3, NetworkKind::Faulty, parameters), 64);
    let recorded = &mut audited.recorded;

    // The log of n3 becomes older than that of n1.
    recorded.perform(&Action::ElectionTimeout(n(1)));
    recorded.settle_with(|server| server != n(3));
    for server in [n(1), n(2)] {
        recorded.perform(&Action::Crash { server, keep: 0 });
    }

    // n1 gets a pre-vote, and becomes a candidate. Its request reaches n3, whose vote is lost.
    recorded.perform(&Action::ElectionTimeout(n(1)));
    recorded.perform(&Action::Drop(first_in_flight(recorded, 1, 3)));
    deliver(recorded, 1, 2);
    deliver(recorded, 2, 1);
    recorded.perform(&Action::Sync { server: n(1), count: 1 });
    let request = deliver(recorded, 1, 3);
    recorded.settle_with(|_| false);

    // n3 asks for a pre-vote, and gets the request again.
    recorded.perform(&Action::ElectionTimeout(n(3)));
    deliver(recorded, 3, 1);
    recorded.record(n(3), &Input::Receive(request.clone()));
    assert_eq!(audited.audit.finding(), None);
    let scenario = Scenario::parse(&audited.audit.scenario()).expect("a scenario");
    assert_eq!(replay(&scenario).expect("each action is possible").as_expected(), Ok(()));

    audited.recorded.record(n(3), &Input::Receive(request));
    assert_finds(&audited, 3, MESSAGES_WERE_SENT, "n1>n3@2 RequestVote");
}

fn first_in_flight(recorded: &RecordedCluster, from: u32, to: u32) -> Envelope {
    let mut in_flight = recorded.cluster.network.in_flight.keys();
    in_flight.find(|sent| (sent.from, sent.to) == (n(from), n(to))).cloned().expect("a message")
}

/// Delivers a message from one server to another, and returns it.
fn deliver(recorded: &mut RecordedCluster, from: u32, to: u32) -> Envelope {
    let message = first_in_flight(recorded, from, to);
    recorded.perform(&Action::Deliver(message.clone()));
    message
}

#[test]
fn read_round_may_overtake_its_message_but_not_its_read() {
    let mut audited = with_leader();
    audited.recorded.perform(&Action::Read { server: n(1), request: RequestId(6) });
    for round in [1, 2].map(Round) {
        assert_eq!(audited.audit.finding(), None);
        let (previous, entries, commit_index) = Default::default();
        let message = Message::AppendEntries { previous, entries, commit_index, round };
        let heartbeat = Envelope { from: n(1), to: n(2), term: Term(1), message };
        audited.recorded.record(n(2), &Input::Receive(heartbeat));
    }
    assert_finds(&audited, 2, MESSAGES_WERE_SENT, "n1>n2@1 AppendEntries");
}

#[test]
fn invented_message_is_found() {
    let mut audited = with_leader();
    let vote = Envelope { from: n(2), to: n(1), term: Term(1), message: Message::VoteGranted };
    audited.recorded.record(n(1), &Input::Receive(vote));
    assert_finds(&audited, 1, MESSAGES_WERE_SENT, "n2>n1@1 VoteGranted");
    // The audit has ended.
    let steps = audited.audit.steps();
    audited.recorded.perform(&Action::ElectionTimeout(n(1)));
    assert_eq!(audited.audit.steps(), steps);
}

#[test]
fn lost_disk_is_found() {
    let mut audited = with_leader();
    audited.recorded.perform_secretly(&Action::Wipe(n(2)));
    audited.recorded.begin(n(2));
    assert_finds(&audited, 2, DURABLE_WRITES_SURVIVE, "restarted in term 0");
}

fn voters<const N: usize>(ids: [u32; N]) -> Configuration {
    let voters: ServerSet = ids.into_iter().map(n).collect();
    Configuration::new(voters).expect("some voters")
}

/// n1 knows only the first of three changes. In the configuration that it knows, the later entries
/// are not on a majority of the disks.
#[test]
fn configuration_outlives_its_entry_in_the_window() {
    let setup = Setup { voters: 3, ..Setup::new(6, NetworkKind::Faulty, PARAMETERS) };
    let mut audited = Audited::new(setup, 4);
    let leader = n(2);
    audited.recorded.perform(&Action::ElectionTimeout(leader));
    audited.recorded.settle();
    for next in [[2, 3, 4], [2, 4, 5], [2, 5, 6]] {
        let state = &audited.recorded.cluster.servers[1].state;
        let next = state.configuration().joint(voters(next).voters()).expect("few servers");
        audited.recorded.perform(&Action::Change { server: leader, next });
        audited.recorded.settle();
    }
    for _ in 0..150 {
        let requests = vec![audited.recorded.cluster.next_request()];
        audited.recorded.perform(&Action::Propose { server: leader, requests });
        audited.recorded.settle();
    }
    assert_eq!(audited.audit.finding(), None);
    assert!(audited.audit.lock().run.has_server_behind());
    // The new servers elect a leader without the old ones.
    audited.recorded.perform(&Action::ElectionTimeout(n(6)));
    audited.recorded.settle();
    assert!(audited.recorded.cluster.servers[5].state.role.is_leader());
    assert_eq!(audited.audit.finding(), None);
}

/// A server restarts, and mistakes the configuration entry for a command.
#[test]
fn configuration_that_a_restart_loses_is_found() {
    let mut audited = with_leader();
    audited.recorded.perform(&Action::Change { server: n(1), next: voters([1, 2]) });
    audited.recorded.settle();
    audited.recorded.perform(&Action::Crash { server: n(2), keep: 0 });
    assert_eq!(audited.audit.finding(), None);
    let state = &mut audited.recorded.cluster.servers[1].state;
    let lost = |entry: &Entry| match entry.payload {
        Payload::Membership(_) => Entry { payload: Payload::Command(Command(0)), ..*entry },
        _ => entry.clone(),
    };
    state.log = state.log.entries().iter().map(lost).collect();
    audited.recorded.begin(n(2));
    assert_finds(&audited, 2, DURABLE_WRITES_SURVIVE, "n1, n2, n3 is in force, and n1, n2 on");
}

#[test]
fn unrecorded_input_is_found() {
    let mut audited = with_leader();
    let timeout = Action::ElectionTimeout(n(3));
    audited.recorded.perform_secretly(&timeout);
    audited.recorded.perform(&Action::HeartbeatTimeout(n(3)));
    assert_finds(&audited, 3, INPUTS_EXPLAIN_STATE, "term: Term(1) in the replay, Term(2)");
}

#[test]
fn violated_property_ends_scenario() {
    let setup = Setup::new(3, NetworkKind::Faulty, Parameters::default());
    let mut audited = Audited::new(setup, 64);
    audited.recorded.perform(&Action::ElectionTimeout(n(1)));
    audited.recorded.settle();
    // The checker has another history, in which n2 has led the term.
    audited.audit.lock().run.assume_leader(Term(1), n(2));
    audited.recorded.perform(&Action::HeartbeatTimeout(n(1)));
    assert_finds(&audited, 1, "LeaderVotes", "n2 became leader of term 1 without its own vote");
    let scenario = audited.audit.scenario();
    assert!(scenario.ends_with("expect violated LeaderVotes\nend\n"), "{scenario}");
}

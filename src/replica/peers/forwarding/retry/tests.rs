//! The transitions that `models/server/forwarding` does not reach, or whose result it leaves open.

use super::*;

const TIMEOUT: Duration = Duration::from_secs(10);
const DONE: RouteResult<SessionReply<u8>> = Ok(SessionReply::Reply(1));

/// A batch at a follower whose session is open.
struct Fixture {
    retry: Retry<String, (), u8>,
    session: OwnSession,
    policy: Policy,
    now: Instant,
}

impl Fixture {
    fn forwarded(requests: Requests<SessionCommand<String>, ()>) -> Fixture {
        let now = Instant::now();
        let mut fixture = Fixture {
            retry: Retry::new(requests, Some(1000), 0, now + TIMEOUT),
            session: OwnSession::default(),
            policy: Policy { timeout: TIMEOUT, awaits_room: true },
            now,
        };
        fixture.session.on_registered(2);
        fixture.step(Input::Start);
        fixture.step(Input::Routed(Route::Remote(ServerId::new(2).unwrap())));
        fixture
    }

    fn with_writes(count: usize, size: usize) -> Fixture {
        Fixture::forwarded(Requests::Writes(vec![SessionCommand::Always("x".repeat(size)); count]))
    }

    fn step(&mut self, input: Input<u8>) -> Effect<String, (), u8> {
        let Fixture { retry, session, policy, now } = self;
        retry
            .step(input, &mut Context { now: *now, policy: *policy, knows_a_leader: true, session })
    }
}

#[test]
fn a_cut_write_does_not_inherit_the_effect_of_an_earlier_one() {
    let lost = Err(RouteError::ReplyUnsendable("why".into()));
    let mut batch = Fixture::with_writes(2, 1);
    let effect = batch.step(Input::Results(vec![lost.clone(), Err(RouteError::Cut { needs: 8 })]));
    assert_eq!(effect, Effect::Return(vec![lost]));
    assert_eq!(batch.retry.state(), State::Paused(Need { least: 9, wanted: 9 }));
}

#[test]
fn replies_outlast_a_retry_and_count_against_the_allowance() {
    let mut batch = Fixture::with_writes(2, 1);
    batch.step(Input::Results(vec![DONE, Err(RouteError::NotLeader)]));
    assert!(batch.retry.allowance() < Some(1000));
    assert_eq!(batch.step(Input::Stop), Effect::Return(vec![DONE, Err(RouteError::Stopping)]));
    assert!(batch.session.is_idle());
}

#[test]
fn the_policy_decides_whether_a_busy_leader_is_asked_again() {
    let busy = vec![Err(RouteError::Busy)];
    for (awaits_room, expected) in [(true, Effect::Forget), (false, Effect::Return(busy.clone()))] {
        let mut batch = Fixture::forwarded(Requests::Reads(vec![()]));
        batch.policy.awaits_room = awaits_room;
        assert_eq!(batch.step(Input::Results(busy.clone())), expected);
    }
}

#[test]
fn an_expired_batch_names_what_it_waited_for() {
    for (error, awaited) in
        [(RouteError::Busy, Awaited::Room), (RouteError::NotLeader, Awaited::Acceptance)]
    {
        let mut batch = Fixture::with_writes(1, 1);
        batch.step(Input::Results(vec![Err(error)]));
        batch.now += TIMEOUT;
        let expired = vec![Err(RouteError::Expired(awaited))];
        assert_eq!(batch.step(Input::Deadline(Vec::new())), Effect::Return(expired));
    }
}

#[test]
fn no_copy_follows_an_attempt_or_an_answer_in_transit() {
    for (size, is_receiving, is_copied) in
        [(1, false, true), (1, true, false), (1 << 20, false, false)]
    {
        let mut batch = Fixture::with_writes(1, size);
        batch.now = batch.retry.timer().unwrap();
        let effect = batch.step(Input::Timer { is_receiving });
        assert_eq!(matches!(effect, Effect::SendCopy(_)), is_copied, "{size} bytes");
        assert!(batch.retry.timer() > Some(batch.now));
    }
}

//! Compares the protocol with one `Abstract` that keeps all facts and whole logs.

use super::{Projection, Protocol};
use crate::header::{Changes, Header, ids, place_of};
use crate::logs::Entry;
use crate::refusal::Refusal;
use crate::step::Step;
use fastrand::Rng;
use quorate_core::{Configuration, Index, Payload, ServerId, ServerSet, Term};
use quorate_specification::{Abstract, GuardFailed};
use std::collections::BTreeSet;

type Attempt = (Step, Result<(), GuardFailed>);

/// Tries a random action on `whole`. Returns the same as a step, and the verdict.
fn attempt(
    whole: &mut Abstract<()>,
    protocol: &mut Protocol,
    server: ServerId,
    random: &mut Rng,
) -> Option<Attempt> {
    let newest = whole.nodes.values().map(|node| node.term.0).max()?;
    let term = Term(newest.saturating_sub(random.u64(..8) / 6));
    let (_, own) = protocol.servers[place_of(server)];
    let led = protocol.leader_log(term);
    let index = Index(random.u64(1..=protocol.logs.last_index(led).0.max(1)));
    let leads = whole.leaders.get(&term).is_some_and(|leader| leader.server == server);
    let those =
        |test: &dyn Fn(ServerId) -> bool| ids(3).filter(|id| test(*id)).collect::<ServerSet>();
    let declared = None;
    Some(match random.u8(..32) {
        0 => (Step::Store { term, vote: None }, whole.bump_term(server, term)),
        1 => {
            let term = Term(term.0 + 1);
            (Step::Store { term, vote: Some(server) }, whole.become_candidate(server, term))
        }
        2..10 => {
            let vote = ids(3).filter(|id| *id != server).nth(random.usize(..2))?;
            (Step::Store { term, vote: Some(vote) }, whole.grant_vote(server, vote, term))
        }
        10..13 if leads && protocol.changes == Changes::OnAppend => {
            let [voters, outgoing] = [(); 2].map(|()| ids(3).filter(|_| random.bool()).collect());
            let next = Configuration::try_from((voters, outgoing, ids(3).collect())).ok()?;
            let entry = Entry { configuration: Some(Box::new(next)), ..Entry::new(term, "") };
            let log = protocol.logs.push(led, &entry);
            let verdict =
                whole.change_configuration(term, protocol.logs.last_index(log), next.into());
            (Step::Lead { term, log, declared }, verdict)
        }
        10..18 => {
            let before = if leads { Some(led) } else { protocol.part(term, server).candidate };
            let log = protocol.logs.push(before.unwrap_or_default(), &Entry::new(term, ""));
            let votes = those(&|id| whole.voted.get(&(term, id)) == Some(&server));
            let verdict = match leads {
                true => whole.leader_append(term, protocol.logs.last_index(log), Payload::NoOp),
                false => whole.become_leader(server, term, votes),
            };
            (Step::Lead { term, log, declared }, verdict)
        }
        18..26 => {
            let log = protocol.logs.prefix(led, index);
            let previous = protocol.logs.common(own, log);
            (previous < protocol.logs.last_index(log)).then_some(())?;
            (Step::Replicate { term, log }, whole.replicate(server, term, previous, index))
        }
        _ => {
            // A leader may repeat what an earlier one has committed, which is no abstract action.
            let is_older = protocol.logs.at(led, index).is_some_and(|entry| entry.term < term);
            let is_repeated = whole.chooser_of(index).is_some_and(|chooser| chooser.term <= term);
            (leads && !(is_older && is_repeated)).then_some(())?;
            let acknowledged = those(&|id| whole.acked_index(term, id) >= index);
            let verdict = whole.commit(term, index, acknowledged);
            let is_early =
                verdict.as_ref().is_err_and(|failed| protocol.is_early_commit(failed, term, index));
            (!is_early).then_some((Step::Commit { term, log: led, index, declared }, verdict))?
        }
    })
}

#[test]
fn projections_change_no_verdict_and_no_state() {
    let header = r#"{"format":"raft-trace","version":1,"voters":[1,2,3]}"#;
    let mut header = Header::parse(header).expect("a header");
    let mut verdicts = BTreeSet::new();
    for seed in 0..160 {
        header.changes = if seed < 60 { Changes::Never } else { Changes::OnAppend };
        let (mut protocol, mut random) = (Protocol::new(&header), Rng::with_seed(seed));
        let mut whole = Abstract::new(header.configuration, ids(3).collect());
        for _ in 0..400 {
            let server = ids(3).nth(random.usize(..3)).expect("a server");
            let Some((step, expected)) = attempt(&mut whole, &mut protocol, server, &mut random)
            else {
                continue;
            };
            let rule = |verdict: &Result<(), Refusal>| match verdict {
                Err(Refusal::Broken(broken)) => broken.rule.clone(),
                other => format!("{other:?}"),
            };
            let expected = expected.map_err(Refusal::from);
            assert_eq!(rule(&protocol.perform(server, &step)), rule(&expected), "{seed}: {step:?}");
            if expected.is_err() {
                protocol.explains = true;
                assert_eq!(protocol.perform(server, &step), expected, "{seed}: {step:?}");
                protocol.explains = false;
            }
            verdicts.insert(rule(&expected));
            let view = protocol.view(Projection::Whole, server, Term::ZERO);
            assert_eq!(view.nodes[&server], whole.nodes[&server], "{seed}: {step:?}");
            let committed = protocol.logs.last_index(protocol.chosen().1);
            let chosen = whole.chosen.values().flat_map(|indices| indices.keys().copied()).max();
            assert_eq!(committed, chosen.unwrap_or_default(), "{seed}: {step:?}");
        }
        assert_eq!(whole.check_safety(), Ok(()));
    }
    assert_eq!(verdicts.len(), 14, "{verdicts:?}");
}

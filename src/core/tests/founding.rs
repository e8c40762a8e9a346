//! Conflicts between servers that cannot belong to the same cluster. The model in
//! `models/checker/tests/founding.rs` covers the bootstrap itself.
#![allow(clippy::unwrap_used, reason = "an invalid value fails the test")]

use quorate_core::{Addresses, Founders, Founding, LogId, Member, ServerId, Stage};

fn member(id: u32, log: u128) -> Member {
    let id = ServerId::new(id).unwrap();
    Member { id, log: LogId(log), addresses: Addresses::default() }
}

fn ids(numbers: &[u32]) -> Vec<ServerId> {
    numbers.iter().map(|number| member(*number, 0).id).collect()
}

#[test]
fn conflicts_explain_themselves() {
    let founders = |members: &[(u32, u128)]| {
        Founders::new(members.iter().map(|(id, log)| member(*id, *log)).collect()).unwrap()
    };
    let gathering = |numbers: &[u32]| Stage::Gathering(ids(numbers));
    let three = founders(&[(1, 10), (2, 20), (3, 30)]);
    let started = Stage::Started(three.clone());
    let recorded = Stage::Recorded(three.clone());
    let others = Stage::Recorded(founders(&[(1, 10), (2, 20)]));
    let cases = [
        // The log of this server, its stage, the other one, its stage, and the conflict.
        (
            20,
            gathering(&[1, 2, 3]),
            member(1, 10),
            gathering(&[1, 2]),
            "n1, n2 there, n1, n2, n3 here",
        ),
        (
            20,
            gathering(&[1, 2, 3]),
            member(1, LogId(10).with_backup(0xb5).0),
            gathering(&[1, 2, 3]),
            "n1 begins with the backup 000000b5, this server with an empty log; restore the same",
        ),
        (20, gathering(&[1, 2]), member(3, 30), started.clone(), "n1, n2, n3 there, n1, n2 here"),
        (21, gathering(&[1, 2, 3]), member(1, 10), started.clone(), "n2 has a new log and cannot"),
        (21, gathering(&[1, 2, 3]), member(1, 10), recorded.clone(), "an earlier log of n2"),
        (20, started.clone(), member(3, 31), gathering(&[1, 2, 3]), "n3 has a new log, and this"),
        (20, recorded, member(1, 10), others, "there by n1, n2, this one by n1, n2, n3"),
    ];
    for (log, stage, from, theirs, text) in cases {
        let mut founding = Founding::new(member(2, log), stage);
        let before = founding.clone();
        let conflict = founding.hear(&from, &theirs).unwrap_err();
        assert!(conflict.to_string().contains(text), "{conflict}");
        assert_eq!(conflict.is_final(), log == 21 && theirs == started, "{conflict}");
        assert_eq!(founding, before, "a conflict changes nothing");
    }
    let conflict = Founding::new(member(4, 40), gathering(&[1, 4])).hear(&member(1, 10), &started);
    let conflict = conflict.unwrap_err();
    assert!(conflict.is_final() && conflict.to_string().contains("initial members are n1, n2, n3"));
}

#[test]
fn identity_of_a_log_names_its_backup() {
    let empty = LogId::new(u128::MAX);
    assert_eq!((empty.backup(), LogId::new(5)), (None, LogId(5)));
    for checksum in [1, 0xb5, u32::MAX] {
        let restored = empty.with_backup(checksum);
        assert_eq!((restored.backup(), LogId::new(restored.0)), (Some(checksum), empty));
    }
    // Zero would mean that there is no backup.
    assert_eq!(empty.with_backup(0).backup(), Some(1));
}

#[test]
fn founders_have_unique_ids_and_logs() {
    for members in [vec![], vec![member(1, 10), member(1, 11)], vec![member(1, 10), member(2, 10)]]
    {
        assert!(Founders::new(members.clone()).is_err(), "{members:?}");
    }
    let founders = Founders::new(vec![member(2, 20), member(1, 10)]).unwrap();
    assert_eq!(founders.to_string(), "n1, n2");
    assert!(
        founders.lists(member(1, 0).id, LogId(10)) && !founders.lists(member(1, 0).id, LogId(20))
    );
}

/// Moves a server to its next stage, and returns that stage.
fn advance(founding: &mut Founding) -> Stage {
    let stage = founding.next().unwrap();
    founding.enter(stage.clone());
    assert_eq!(founding.stage(), &stage);
    stage
}

#[test]
fn smallest_id_proposes_and_all_agree_before_one_starts() {
    let members = [member(1, 10), member(2, 20), member(3, 30)];
    let gathering = Stage::Gathering(ids(&[1, 2, 3]));
    let [mut first, mut second, _] = members.clone().map(|me| Founding::new(me, gathering.clone()));
    assert_eq!((first.missing(), first.next()), (ids(&[2, 3]), None));
    for member in &members {
        first.hear(member, &gathering).unwrap();
        second.hear(member, &gathering).unwrap();
    }
    assert_eq!(second.next(), None);
    let recorded = advance(&mut first);
    second.hear(&members[0], &recorded).unwrap();
    assert_eq!(advance(&mut second), recorded);

    first.hear(&members[1], &recorded).unwrap();
    assert_eq!((first.missing(), first.next()), (ids(&[3]), None));
    first.hear(&members[2], &recorded).unwrap();
    let started = advance(&mut first);
    // One server that has started proves that all have agreed.
    second.hear(&members[0], &started).unwrap();
    assert_eq!(advance(&mut second), started);

    let Stage::Started(founders) = started else { panic!("{started:?}") };
    assert_eq!(founders.members(), members);
    let membership = founders.membership().unwrap();
    assert_eq!(membership.member(members[1].id), Some(&members[1]));
}

#[test]
fn only_a_server_that_has_started_may_have_joined_later() {
    let founders = Founders::new(vec![member(1, 10), member(2, 20)]).unwrap();
    let (recorded, started) = (Stage::Recorded(founders.clone()), Stage::Started(founders));
    let mut founding = Founding::new(member(1, 10), started.clone());
    assert!(founding.hear(&member(3, 30), &started).is_ok());
    assert!(founding.hear(&member(3, 30), &recorded).is_err());
    assert!(founding.hear(&member(2, 21), &started).is_err());
}

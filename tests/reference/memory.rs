//! The worked memory budget, compared with that of a server.

use crate::page::Page;
use quorate_runtime::Budget;

const PAGE: Page = Page(include_str!("../../src/guide/server/reference_memory.md"));
const MIB: u64 = 1 << 20;

#[test]
fn the_shares_of_one_gibibyte_are_those_of_three_servers() {
    let rows = PAGE.rows("share");
    let sizes: Vec<u64> = rows.iter().map(|row| row[1].parse().expect("a number")).collect();
    let rounded = |bytes: u64| (bytes + MIB / 2) / MIB;

    let budget = Budget::with_peers(1024 * MIB, None, 2);
    let Budget { store, log, requests, kept_replies, unassigned, .. } = budget;
    let shares = [store, store, log, requests, requests, requests, 4 * kept_replies];
    assert_eq!(sizes[..shares.len()], shares.map(rounded));
    assert_eq!(sizes.last(), Some(&rounded(unassigned)));

    // The other rows have no field in the budget, so only their sum is compared.
    assert_eq!(sizes.iter().sum::<u64>(), 1024);
}

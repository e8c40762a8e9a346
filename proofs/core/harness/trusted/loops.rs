//! What each loop of the handlers may change, and its invariant. The executor checks both.
//!
//! A rule has no step of its own. Each step that reaches the loop proves that the invariant holds
//! before it, and that an arbitrary round preserves the invariant and changes only these places.

const FLOW: &str = "role.Leader.0.progress.*.flow";
const NEXT: &str = "role.Leader.0.progress.*.next_index";

/// Forgets these parts of the state, and the lists of the effects. Returns their places.
#[splits]
fn changing(parts: _) -> _ {
    let mut places = vec![forget(&mut EFFECTS.reply, "", any::<Replies>())];
    places.push(forget(&mut EFFECTS.send, "", any::<Sent>()));
    places.push(forget(&mut EFFECTS.events, "", any::<Events>()));
    for part in parts {
        places.push(forget(&mut WORLD.state, part, any::<State>()));
    }
    places
}

/// Also forgets a symbol of the abstract state, and the last majority.
#[splits]
fn recording(symbol: &str, parts: _) -> _ {
    let mut places = changing(parts);
    places.push(forget(&mut WORLD.a, symbol, any::<Abstract>()));
    places.push(forget(&mut QUORUM, "", any::<quorum>()));
    places
}

/// Returns the rule for a loop that answers waiting requests.
#[splits]
fn replying(symbol: &str, parts: _, holds: _) -> Loop {
    let changes = move |_| {
        let mut places = recording(symbol, parts);
        places.push(forget(&mut ANSWERED, "", any::<int>()));
        places
    };
    Loop { changes, holds: move |_| holds(WORLD) && replies_are_applied() }
}

/// These loops change only the lists of the effects. Each item is checked when it is added.
#[looping("Step::become_follower")]
#[looping("Step::cast_vote")]
#[looping("Step::request_pre_votes")]
#[looping("Step::notify_followers")]
fn only_effects() -> Loop {
    Loop { changes: |_| changing([]), holds: |_| true }
}

/// These loops also change the flow control, of which nothing is assumed afterwards.
#[looping("Step::on_heartbeat_timeout")]
#[looping("Progress::accepted")]
fn flow_control() -> Loop {
    Loop { changes: |_| changing([FLOW]), holds: |_| true }
}

/// These loops also move next indices, which must stay within reach.
#[looping("Step::replicate_to")]
#[looping(REPLICATE_TO_ALL)]
fn replicating() -> Loop {
    Loop { changes: |_| changing([FLOW, NEXT]), holds: |_| next_is_within_reach(WORLD.state) }
}

/// The reads that still wait keep their part of the coupling.
#[looping(ANSWER_READS)]
fn answering() -> Loop {
    reveal("old.reads_wait_for_the_commits, old.reads_wait_for_a_new_round");
    let holds = |w| reads_wait_for_the_commits(w) && reads_wait_for_a_new_round(w);
    replying("readable", ["role.Leader.0.reads"], holds)
}

/// `last_applied` advances at most to `ready`, and each write that still waits has its entry.
#[looping(APPLY_COMMITTED)]
fn applying_entries() -> Loop {
    let (first, Some(ready)) = (WORLD.state.last_applied, local("ready")) else {
        out_of_scope("ready")
    };
    reveal("old.writes_wait_for_their_entries");
    replying("written", ["last_applied", "role.Leader.0.writes"], move |w| {
        let applied = w.state.last_applied;
        let is_in_range = first <= applied && applied <= max(first, *ready);
        is_in_range && each_write(w, |write| has_its_entry(w, write))
    })
}

/// The first loop of `on_propose` refuses all proposals, and the second one accepts some.
#[looping("Step::on_propose")]
fn proposing(proposals: _) -> Loop {
    let (Some(last), Some(full), Some(entries)) = (local("last"), local("full"), local("entries"))
    else {
        return Loop { changes: |_| recording("refused", []), holds: |_| true };
    };
    let end = memory(WORLD.state).last;
    reveal("old.writes_wait_for_their_entries");
    let changes = move |_| {
        let mut places = recording("refused", ["role.Leader.0.writes"]);
        let any_entries = numbered(any::<Map<int, Entry>>(), end + 1, any::<usize>());
        places.push(forget(last, "", any::<Index>()));
        places.push(forget(entries, "", any_entries));
        places
    };
    let holds = move |k| {
        let is_counted = last.0 == end + entries.len() && (entries.len() == k || *full <= *last);
        is_counted && has_accepted(START, WORLD, *entries, k, proposals.len())
    };
    Loop { changes, holds }
}

/// The loop performs actions, so `appended` gives the exact state after k rounds.
#[looping("Step::append_as_leader")]
fn appending(entries: _) -> Loop {
    let before = WORLD;
    let changes = move |k| {
        let (mut places, after) = (changing([]), appended(START, before, entries, k));
        places.push(forget(&mut WORLD, "state.log.entries", after));
        places.push(forget(&mut WORLD, "state.log.last_membership", after));
        places.push(forget(&mut WORLD, "a", after));
        places
    };
    let holds = move |k| {
        let after = appended(START, before, entries, k);
        let (now, then) = (memory(WORLD.state), memory(after.state));
        let is_indexed = WORLD.state.log.last_membership == after.state.log.last_membership;
        WORLD.a == after.a && now == then && is_indexed
    };
    Loop { changes, holds }
}

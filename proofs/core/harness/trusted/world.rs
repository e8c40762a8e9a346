//! The state of the induction, and the only ways in which it changes outside the core.

/// One server with its disk, and the abstract state of the whole cluster.
struct World {
    state: State,
    disk: Disk,
    a: Abstract,
    /// The abstract request of each request id. Each start of each server has requests of its own.
    request: Map<int, request>,
    /// Auxiliary variables of the invariant. Any choice is sound.
    witness: Witness,
}

/// Writes have consecutive numbers, and image k is the disk before write k. Those before `done` are
/// finished, those before `reported` are reported to the core, and those before `end` are issued.
struct Disk {
    reported: int,
    done: int,
    end: int,
    image: Map<int, Image>,
}

/// A term, a vote and a whole log, which includes the entries up to the end of its `snapshot`.
struct Image {
    term: u64,
    vote: Option<ServerId>,
    snapshot: int,
    last: int,
    entry: Map<int, Entry>,
}

/// What a step began with. `data` are the entries in a received snapshot, `chooser` is the witness
/// of a received message, and `effects` are those of earlier calls of the same step.
struct Start {
    world: World,
    input: Option<Input>,
    data: Map<int, Entry>,
    chooser: Choice,
    effects: Effects,
    /// The proposals, numbered from the end of the log, and the number of each of their requests.
    proposal: Map<int, Proposal>,
    position: Map<request, int>,
}

/// No log reaches this length.
const LONGEST: int = 4_611_686_018_427_387_904;

static mut WORLD: _ = any_world();
static mut START: _ =
    Start { world: any_world(), input: None, effects: Effects::default(), ..named::<Start>("m") };
static mut EFFECTS: _ =
    Effects { send: Sent(0), reply: Replies(0), events: Events(0), ..Effects::default() };

/// Returns any world. Its lists are numbered like logs and writes, which only helps the solver.
fn any_world() -> World {
    let (mut state, disk) = (named::<State>("state"), named::<Disk>("disk"));
    let entries = state.log.entries.items.len();
    let first = state.log.snapshot.last.index.0 + 1;
    state.log.entries = Parts { items: numbered(named::<Map<int, Entry>>("log"), first, entries) };
    let writes = named::<Map<int, PendingWrite>>("pending");
    state.pending_writes = numbered(writes, disk.reported, state.pending_writes.len());
    let request = named::<Map<int, request>>("request");
    World { state, disk, a: named::<Abstract>("a"), request, witness: named::<Witness>("witness") }
}

/// Returns the list of `element(first)`, `element(first + 1)` and so on, with `len` elements.
fn numbered(element: _, first: int, len: int) -> _ {
    list(len, first, move |k| element(k + first))
}

/// Returns the image in memory. The entries of the snapshot are at negative positions of the list.
fn memory(state: &State) -> Image {
    let (snapshot, entries) = (state.log.snapshot.last.index.0, state.log.entries.items);
    let (last, entry) = (snapshot + entries.len(), map(|i| entries[i - (snapshot + 1)]));
    Image { term: state.current_term.0, vote: state.voted_for, snapshot, last, entry }
}

/// The refinement mapping: the abstract server has the term, vote and log of the disk. In term 0,
/// it has voted for a fictitious leader.
fn mapping(w: &World) -> _ {
    let (a, n, disk) = (w.a, w.state.id.0, w.disk.image(w.disk.done));
    let term = |t| a.seen(n, t) == (t <= disk.term) && a.left(n, t) == (t < disk.term);
    let vote = |t, c| a.voted(n, t, c) == (t == disk.term && disk.vote == Some(ServerId(c)));
    let log = is_log(disk, |i| a.used(n, i), |i, u| a.log(n, i, u), |i| a.lval(n, i));
    [
        ("node_has_its_term", forall(|t| implies(0 <= t, term(t)))),
        ("node_has_its_vote", forall(|t, c| implies(0 < t && disk.term <= t, vote(t, c)))),
        ("node_has_its_log", log),
    ]
}

/// Returns whether three symbols of the abstract protocol describe the log of an image.
fn is_log(x: &Image, used: _, has: _, value: _) -> bool {
    let is_held = |i| has(i, x.entry(i).term.0) && value(i) == x.entry(i).payload;
    let is_entry = |i, u| i <= x.last && u == x.entry(i).term.0;
    forall(|i| implies(0 <= i, used(i) == (i <= x.last)))
        && forall(|i| implies(0 <= i && i <= x.last, is_held(i)))
        && forall(|i, u| implies(0 <= i && 0 <= u && has(i, u), is_entry(i, u)))
}

/// Returns the server that performs an action, or `None` if any server may.
fn actor(a: &Abstract, action: &str, arguments: _) -> Option<int> {
    match action {
        "apply" | "answer_read" | "answer_write" | "refuse_request" => None,
        "leader_append" | "change_configuration" | "commit" => Some(a.lead(arguments[0])),
        "append_write" | "begin_read" | "begin_round" => Some(a.lead(arguments[0])),
        _ => Some(arguments[0]),
    }
}

/// Returns the state after an action. The updates of `replicate` only constrain the new `logs`.
fn after(a: &Abstract, action: &str, arguments: _, logs: &Abstract) -> Abstract {
    let Abstract { log, used, lval, .. } = if action == "replicate" { logs } else { a };
    Abstract { log, used, lval, ..successor(a, action, arguments) }
}

/// Performs an action of this server, and proves its guards and updates.
#[splits]
fn perform(chosen: Move) {
    WORLD.a = proved_successor(chosen);
}

/// Performs an action that modifies one symbol. So a loop need not forget the others.
#[splits]
fn record(symbol: &str, action: &str, arguments: _) {
    let next = proved_successor(Move { action, arguments, witnesses: [], logs: WORLD.a });
    forget(&mut WORLD.a, symbol, next);
    goal(text(action, " modifies only ", symbol), same(WORLD.a, next));
}

/// Proves that this server may perform an action, and returns the abstract state after it.
#[splits]
fn proved_successor(Move { action, arguments, witnesses, logs }: Move) -> Abstract {
    let (a, next) = (WORLD.a, after(WORLD.a, action, arguments, logs));
    let is_own = actor(a, action, arguments).is_none_or(|actor| actor == WORLD.state.id.0);
    goal("a server performs its own actions", is_own);
    let enabled = guards(a, action, arguments, witnesses);
    let effects = updates(a, next, action, arguments);
    for part in [enabled, guarantees(action, arguments), duties(action, arguments), effects] {
        for (name, holds) in part {
            goal_from(text(action, ": ", name), holds, attempts_of_guards(action));
        }
    }
    if !same(a.last, next.last) {
        let holds = next.last(K) <= max(a.last(K), memory(WORLD.state).last) + 1;
        goal_from("an abstract log skips no index", holds, ["facts:ground", "facts"]);
    }
    lemmas_of_action(a, action, arguments);
    next
}

/// Adds a write to the queue of the disk. This is the meaning of `Write`.
#[splits]
fn issue(write: Write) {
    let (disk, keep) = (WORLD.disk, write.truncate_to.0);
    let mut kept = Image { last: keep, ..disk.image(disk.end) };
    let attempts = ["facts:ground, disk:ground"];
    goal_from("a write keeps only existing entries", keep <= disk.image(disk.end).last, attempts);
    let State { log, last_applied, .. } = START.world.state;
    goal("a write spares each snapshot", max(log.snapshot.last.index, last_applied).0 <= keep);
    if let Some(snapshot) = write.snapshot {
        let is_received = matches!(START.input, Some(Input::Receive(envelope))
            if envelope.message == Message::InstallSnapshot(snapshot));
        goal("a write installs the received snapshot", is_received);
        goal("a snapshot describes its entries", describes(snapshot, START.data));
        let last = snapshot.last.index.0;
        kept = Image { snapshot: last, last, entry: START.data, ..kept };
    }
    let entry = map(|i| ite(i <= kept.last, kept.entry(i), write.entries[i - (kept.last + 1)]));
    let last = kept.last + write.entries.len();
    let new = Image { term: write.term.0, vote: write.voted_for, last, entry, ..kept };
    let end = disk.end + 1;
    WORLD.disk = Disk { end, image: map(|k| ite(k == end, new, disk.image(k))), ..disk };
    WORLD.witness = witness_of_write(START, WORLD, write);
}

/// `Effects::send`, as a length. Each message must state a fact when it is added.
struct Sent(usize);

impl Sent {
    pub fn push(&mut self, envelope: Envelope) {
        before_sending(envelope);
        let holds = fact(WORLD.a, envelope, chooser(START, WORLD), memory(WORLD.state).entry);
        goal(text(variant(envelope.message), " states a fact"), holds);
        self.0 = self.0 + 1;
    }

    pub fn is_empty(&self) -> bool {
        self.0 == 0
    }

    /// Returns arbitrary messages, because only their number is kept.
    pub fn iter(&self) -> _ {
        any::<Vec<Envelope>>().iter()
    }
}

/// `Effects::events`, as a length. An event only suggests the action that the server performs.
struct Events(usize);

impl Events {
    pub fn push(&mut self, event: Event) {
        if let Some(suggested) = move_of_event(START, WORLD, event, QUORUM) {
            perform(suggested);
        }
        match event {
            Event::Performed(AbstractAction::BecomeLeader { server, term, votes }) => {
                names_its_quorum(votes, |v| WORLD.a.voted(v, term.0, server.0));
            }
            Event::Performed(AbstractAction::Commit { term, index, acknowledged }) => {
                lemmas_of_acknowledgers(WORLD, QUORUM, COLLECTED, index.0);
                names_its_quorum(acknowledged, |v| WORLD.a.acked(v, term.0, index.0));
            }
            _ => {}
        }
        self.0 = self.0 + 1;
    }

    pub fn is_empty(&self) -> bool {
        self.0 == 0
    }
}

/// Proves what the model checker and the audit demand of the servers that an event names.
fn names_its_quorum(servers: ServerSet, agrees: _) {
    let attempts = attempts_of_events();
    let are_named = forall(|v| implies(WORLD.a.member(v, QUORUM), has(servers, v)));
    goal_from("an event names its quorum", are_named, attempts);
    let all_agree = each(servers.0, |v| v == 0 || agrees(v));
    goal_from("an event names only servers that agree", all_agree, attempts);
}

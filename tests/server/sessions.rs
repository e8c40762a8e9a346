//! Checks that each write in a session takes effect once, however the log orders the requests.
//!
//! Two clients send writes. Each request can enter the log again at any later time, even after its
//! reply. One of two servers is restored from a snapshot at any time. Sessions get evicted, because
//! the session limit is low.

use quorate_core::Index;
use quorate_peers::forwarding::{RequestId, SessionCommand, SessionReply, Sessions};
use quorate_runtime::{Frozen, StateMachine};
use stateright::{Checker, Model, Property};
use std::collections::BTreeMap;
use std::io::{self, Read};
use std::sync::Arc;

const CLIENTS: usize = 2;
/// The number of writes of each client.
const WRITES: u64 = 2;
/// The number of times that a request enters the log.
const COPIES: u32 = 2;

/// A counter that remembers which writes it has executed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Counter(Vec<(usize, u64)>);

impl StateMachine for Counter {
    type Command = (usize, u64);
    type Query = ();
    type Reply = usize;

    fn apply(&mut self, _: Index, write: &(usize, u64)) -> usize {
        self.0.push(*write);
        self.0.len()
    }

    fn query(&self, (): &()) -> usize {
        self.0.len()
    }

    fn freeze(&self) -> Option<Frozen> {
        let data = postcard::to_allocvec(&self.0).ok()?;
        Some(Box::new(move |out| out.write_all(&data)))
    }

    fn read(data: &mut dyn Read) -> io::Result<Counter> {
        let mut bytes = Vec::new();
        data.read_to_end(&mut bytes)?;
        Ok(Counter(postcard::from_bytes(&bytes).map_err(io::Error::other)?))
    }
}

/// The log so far, as its effects on two servers.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct World {
    servers: [Sessions<Counter>; 2],
    clients: [Client; CLIENTS],
    /// The requests that were sent, and how often they have entered the log.
    sent: BTreeMap<(usize, RequestId), u32>,
    is_restored: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Client {
    session: Option<u64>,
    /// The number of its last write.
    last: u64,
    /// Its replies, by the numbers of the writes.
    replies: BTreeMap<u64, usize>,
    has_two_replies: bool,
}

impl Client {
    /// Returns the number up to which the client has all replies.
    fn received(&self) -> u64 {
        (1..).take_while(|number| self.replies.contains_key(number)).last().unwrap_or(0)
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Action {
    /// A client begins its session.
    Register(usize),
    /// A client sends its next write, possibly without waiting for a reply.
    Send(usize),
    /// A request enters the log.
    Append(usize, RequestId),
    /// The first server is restored from a snapshot of its state.
    Restore,
}

/// The maximum number of sessions.
struct Limit(usize);

impl Model for Limit {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let server = || Sessions::with_limit(Counter::default(), self.0);
        let (servers, clients) = ([server(), server()], Default::default());
        vec![World { servers, clients, sent: BTreeMap::new(), is_restored: false }]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        for (place, client) in world.clients.iter().enumerate() {
            match client.session {
                None => actions.push(Action::Register(place)),
                Some(_) if client.last < WRITES => actions.push(Action::Send(place)),
                Some(_) => {}
            }
        }
        let again = world.sent.iter().filter(|(_, copies)| **copies < COPIES);
        actions.extend(again.map(|((place, id), _)| Action::Append(*place, *id)));
        if !world.is_restored {
            actions.push(Action::Restore);
        }
    }

    fn next_state(&self, before: &World, action: Action) -> Option<World> {
        let mut world = before.clone();
        match action {
            Action::Register(place) => {
                let SessionReply::Registered(id) = world.append(SessionCommand::Register) else {
                    panic!("no session");
                };
                world.clients[place].session = Some(id);
            }
            Action::Send(place) => {
                let client = &mut world.clients[place];
                client.last += 1;
                let (number, received) = (client.last, client.received());
                let id = RequestId { session: client.session?, number, received };
                world.sent.insert((place, id), 0);
            }
            Action::Append(place, id) => {
                *world.sent.get_mut(&(place, id))? += 1;
                let reply = world.append(SessionCommand::Once(id, (place, id.number)));
                if let SessionReply::Reply(reply) = reply {
                    let client = &mut world.clients[place];
                    let earlier = client.replies.insert(id.number, reply);
                    client.has_two_replies |= earlier.is_some_and(|earlier| earlier != reply);
                }
            }
            Action::Restore => {
                let (mut data, mut frozen) = (Vec::new(), world.servers[0].freeze()?);
                frozen(&mut data).expect("memory does not fail");
                let restored = Sessions::read(&mut &data[..]).expect("it was just written");
                world.servers[0].replace(restored);
                world.is_restored = true;
            }
        }
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Limit>> {
        vec![
            Property::always("each write takes effect once", |_, world: &World| {
                let mut executed = world.servers[1].machine().0.clone();
                executed.sort_unstable();
                executed.windows(2).all(|two| two[0] != two[1])
            }),
            Property::always("each write has one reply", |_, world: &World| {
                !world.clients.iter().any(|client| client.has_two_replies)
            }),
            Property::always("servers agree", |_, world: &World| {
                world.servers[0].machine() == world.servers[1].machine()
            }),
            Property::sometimes("all writes take effect", |_, world: &World| {
                world.servers[0].machine().0.len() as u64 == CLIENTS as u64 * WRITES
            }),
        ]
    }
}

impl World {
    /// Both servers apply a command. Returns the reply.
    fn append(&mut self, command: SessionCommand<(usize, u64)>) -> SessionReply<usize> {
        let ([one, two], command) = (&mut self.servers, Arc::new(command));
        let reply = one.apply(Index(1), &command);
        // Different replies without different states have no effect.
        two.apply(Index(1), &command);
        reply
    }
}

#[test]
fn writes_in_sessions_take_effect_once() {
    for limit in [1, 2] {
        let checker = Limit(limit).checker().spawn_bfs().join();
        let states = checker.unique_state_count();
        assert!(checker.is_done(), "{limit} sessions: ended after {states} states");
        println!("{limit} sessions: {states} states");
        checker.assert_properties();
    }
}

//! The rules by which this runtime differs from a plain loop around `step`, such as `src/thin`.
//!
//! A plain loop passes each input to the core, and performs each effect. Safety depends only on the
//! first rule below. The others keep a cluster in service while a disk, a link or the state machine
//! is slow, memory is short, or a server is gone. To the core, they look like faults or requests that
//! the models include, so a reader who asks about safety can skip them.
//!
//! A rule with a state of its own has a file in this folder, without threads or locks: the driver
//! passes in the state of the core and the time. The last column names functions in `driver`.
//!
//! | rule | without it | the core sees | the driver calls it in |
//! |---|---|---|---|
//! | `membership::replaced_disks`: a member with a new disk is refused | It can vote twice, and committed entries are lost. | no message of that server | `admit` |
//! | `timers`: a candidate waits for slow votes | Each election is overtaken by the next. | late timeouts | `step_timers`, `step_message` |
//! | `timers`: followers give up their leader together | The first server that asks gets no pre-votes. | a fixed timeout, and then a random one | `step_timers` |
//! | `vote_requests`: a candidate repeats a lost request | A quorum stays without a leader during that wait. | a duplicate message | `step_message` |
//! | `slow_disks`: a server that is writing stays out of elections | Terms rise faster than its votes are written. | late timeouts, lost pre-votes | `step_election_timeout`, `step_message` |
//! | `slow_disks`: a slow leader stays unless a quorum is faster | If all disks are slow, no leader stays. | late timeouts | `step_election_timeout` |
//! | `slow_disks`: a follower gives up a leader that commits nothing | Hung followers keep a useless leader in office. | an early timeout, lost messages | `step_message` |
//! | `slow_disks`: a follower answers a growing probe at once | Its leader hears nothing during a sync, and steps down. | a message without entries | `step_message` |
//! | `early_election`: followers elect at once when the leader exits | Each crash costs an election timeout. | moved timeouts, lost or late pre-votes | `step_early_election`, `step_message`, `step_timers` |
//! | `stuck_log`: a leader whose log stays full hands over | It refuses writes, although others have room. | a membership change, and a transfer | `watch_full_log` |
//! | `backlog`: the state machine works in slices | A long command stops heartbeats, or memory grows. | a slow disk, late requests | `apply`, `step_disk`, `step_requests` |
//! | `split_probes`: a heavy probe is repeated only if it is missing | Its copies fill a slow link. | messages without entries | `split_heavy_messages` |
//! | `leaving`: a removed server is cut off after a grace period | It keeps receiving writes. | lost messages | `update_members` |
//! | A heavy message is split. | A slow link, or a follower's memory, takes it only whole. | several shorter messages | `split_heavy_messages` |
//! | A follower whose disk lags by many writes drops messages. | Its pending writes grow without a bound. | lost messages | `step_messages` |
//! | A follower whose memory is full takes no entries. | It runs out of memory. | messages without entries | `trim_to_room` |
//! | A leader without room keeps writes waiting, and then refuses them. | Its memory or its disk fills. | late requests, or none | `refusal`, `step_writes` |
//! | The leader's snapshot reaches the core only once it is loaded. | The log would begin after a state that is missing. | lost messages | `prepare_install` |
//! | A follower echoes a read round only once. | After one read, it answers all entries twice. | a lost message | `step_message` |
//! | A removed server gets no election timeouts. | It asks for votes forever. | no timeouts | `step_timers` |

pub(crate) mod backlog;
pub mod early_election;
pub(crate) mod leaving;
pub(crate) mod slow_disks;
pub(crate) mod split_probes;
pub(crate) mod stuck_log;
pub(crate) mod timers;
pub(crate) mod vote_requests;

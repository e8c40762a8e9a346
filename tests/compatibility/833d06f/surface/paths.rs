//! The paths of Rust items in release 833d06f, without those that the changelog replaces.

mod cluster {
    mod notation {
        use quorate::cluster::notation::{Notation, NotationError, Reader, Written};
    }
    use quorate::cluster::{
        Action, ActionKind, Choices, Clients, Cluster, Command, Committed, Disk, Effects, Entry,
        Envelope, Happening, History, Impossible, Log, Network, NetworkKind, Server, ServerStep,
        Setting, State, SyncGranularity, Waiting, WaitingKind, Write,
    };
}
mod core {
    use quorate::core::{
        AbstractAction, Applied, Candidate, Configuration, Durable, Effects, Entry, Envelope,
        Event, Flow, Follower, Index, Input, InvalidConfiguration, Leader, Log, LogPosition,
        Message, Outcome, Parameters, Payload, Progress, Proposal, Refusal, Reply, RequestId, Role,
        Round, ServerId, ServerSet, Spreading, State, StepDown, Term, Timers, UnfinishedWrite,
        WaitingRead, WaitingWrite, Write, step, step_into,
    };
}
mod kv {
    mod table {
        use quorate::kv::table::{COMMANDS, Row, find};
    }
    use quorate::kv::{
        Bytes, Command, Condition, Connections, Failure, Follower, Host, Info, Limits, Query,
        Reply, Session, Step, Store,
    };
}
mod models {
    mod fast {
        use quorate::models::fast::{
            Comparison, FastAction, FastModel, FastState, Tricks, compare,
        };
    }
    mod inductive {
        use quorate::models::inductive::{
            AllCases, Case, Failure, INVARIANT, Looked, MOST, Outcome, Plan, SIGNS, STEPS, Sign,
            States, Summary, Table, TurnedAway, actions, induct, look_at, look_at_one, make_case,
        };
    }
    mod simulation_minimise {
        use quorate::models::simulation::minimise::minimise;
    }
    mod simulation {
        use quorate::models::simulation::{
            Checks, Failure, Faults, Outcome, Plan, Summary, run_episode, simulate,
        };
    }
    use quorate::models::{
        ANY, ASSERTIONS, BOUNDS, Bound, Bounds, Counterexample, Counts, Coverage, Domain,
        EXPLAINED, Item, Kind, Limits, Mode, NAMED, Named, Options, OutOfDomain, PlainModel,
        PlainState, Progress, Report, SYMMETRY, Search, Spent, Step, StopReason, Stopper, Tracker,
        Verdict, check, counts_line, find, memory_available, memory_peak, property_names,
    };
}
mod net {
    mod frame {
        use quorate::net::frame::{Decoder, FrameError, HEADER, append};
    }
    mod handshake {
        use quorate::net::handshake::{
            HandshakeError, Hello, Identity, MAGIC, REFUSED, Refusal, WELCOME, reason, refusal,
        };
    }
    mod peers {
        use quorate::net::peers::{Config, Event, Mesh, Parcel, PeerStatus, StartError, Timings};
    }
    mod resp {
        use quorate::net::resp::{
            Limits, Protocol, ProtocolError, Request, Requests, Value, decode, parse_integer,
            write_array, write_bulk, write_error, write_integer, write_null, write_simple,
        };
    }
}
mod proofs {
    mod ast {
        use quorate::proofs::ast::{
            Action, Claim, Definition, Description, Expression, Group, Named, Sort, SortName,
            Symbol, Variable, When,
        };
    }
    mod axioms {
        use quorate::proofs::axioms::axioms;
    }
    mod evaluate_abstraction {
        use quorate::proofs::evaluate::abstraction::Abstraction;
    }
    mod evaluate_tables {
        use quorate::proofs::evaluate::tables::{
            BOOL, Element, MOST_ARGUMENTS, MOST_CELLS, MOST_ELEMENTS, Shape, SymbolSorts, Tables,
            TooLarge, Vocabulary,
        };
    }
    mod evaluate_universe {
        use quorate::proofs::evaluate::universe::{NoElement, Universe};
    }
    mod evaluate {
        use quorate::proofs::evaluate::{
            Abstraction, Element, Evaluated, Evaluator, Exception, Formulas, LONGEST_LOGS,
            NoElement, Refusal, Shape, States, Tables, TooLarge, Universe, Vocabulary,
        };
    }
    mod mutation {
        use quorate::proofs::mutation::{FILE, Mutation, mutations, own};
    }
    mod prove {
        use quorate::proofs::prove::{Decided, Outcome, Plan, SEEDS, Verdict, outcome, prove};
    }
    mod queries {
        use quorate::proofs::queries::{About, Query, queries, untouched};
    }
    mod reader {
        use quorate::proofs::reader::{DEEPEST, Kind, Node, Position, Problem, read};
    }
    mod smt {
        use quorate::proofs::smt::{
            assertion, constant, expression, frame, sort, unchanged, vocabulary,
        };
    }
    mod solver {
        use quorate::proofs::solver::{Answer, Attempt, Limits, Solver, ask};
    }
    mod stratification {
        use quorate::proofs::stratification::{Assertion, stratify};
    }
    mod structure {
        use quorate::proofs::structure::{Structure, Table, structure};
    }
    use quorate::proofs::{REPLICATION, describe, parse, questions};
}
mod runtime {
    mod mailbox {
        use quorate::runtime::mailbox::{Closed, Content, Mailbox};
    }
    mod memory {
        use quorate::runtime::memory::{
            Disk, ManualClock, MemoryStorage, MemoryTransport, Network,
        };
    }
    mod sync {
        use quorate::runtime::sync::{Condvar, Guard, Mutex, Thread, spawn};
    }
    use quorate::runtime::{
        Ask, Bell, Client, Clock, Config, DiskFigures, Ended, Error, Figures, FollowerStatus,
        Histogram, Inbox, InvalidConfig, Limits, Notice, Parts, Queues, Recipient, Recovered,
        Request, RequestFigures, RoleName, Server, StartError, StateMachine, Status, StepDowns,
        Storage, StorageError, SystemClock, Ticket, Timer, Timing, Transport,
    };
}
mod server {
    mod http {
        use quorate::server::http::Http;
    }
    use quorate::server::{
        ClientFigures, ClientSettings, Command, Machine, Node, Report, StartError, Watcher,
    };
}
mod spec {
    mod linearizability {
        use quorate::spec::linearizability::{
            Answer, BUDGET, Bytes, Call, CannotRecord, CommandLog, Commands, Contents, History,
            KeyValue, Left, LogOperation, Object, Operation, Refutation, Request, Trace, Verdict,
            bytes, check,
        };
    }
    mod properties {
        use quorate::spec::properties::{
            AppliedKept, ApplyInOrder, CommitKnown, CommitMonotonic, CommittedDurable, END_TO_END,
            ElectionSafety, Integrity, LeaderAppendOnly, LeaderCompleteness, LeaderVotes,
            LogMatching, LogTerms, MatchDurable, MatchMonotonic, NextGtMatch, NoRefusal,
            OneOutcome, Property, PropertyInfo, ReadNeverStale, ServerChange, StateMachineSafety,
            TermMonotonic, VoteOnce, find,
        };
    }
    mod recovery {
        use quorate::spec::recovery::{RECOVERABILITY, recover};
    }
    mod witnesses {
        use quorate::spec::witnesses::{
            Reachability, find, in_set, missing_from, newly_seen, possible_in, seen_in,
        };
    }
    use quorate::spec::{
        ASSERTIONS, Abstract, AbstractStep, COUPLED, COUPLING, ClientHistory, Coupling, Exercised,
        FORMULAS, GUARDS, Guard, GuardFailed, LINEARIZABILITY, Leadership, Lemma, Node, PROPERTIES,
        Performed, Property, PropertyInfo, REFINEMENT, Reachability, Refinement, Replay, Scenario,
        ScenarioError, ServerChange, StepCheck, Transition, Vacuity, Violation, WITNESSES, Watched,
        check_state, check_step, coupled, coupled_server, describe, facts_hold, guarded, is_fact,
        newly_seen, place_of, property_names, record, refine, refine_beside, replay, script,
        seen_in,
    };
}
mod wal {
    mod testing {
        use quorate::wal::testing::{Fault, SimulatedFile, SimulatedFiles, SimulatedLock};
    }
    use quorate::wal::{
        Files, Notes, Options, RealFiles, Recovered, Trimmed, Verdict, Wal, WalError, inspect,
    };
}

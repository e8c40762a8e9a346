//! The guide's recipe for fencing tokens that keep growing after a restore.

use super::program::{block_on, config};
use quorate_replica::{Frozen, Index, Replica, StateMachine};
use serde::{Deserialize, Serialize};
use std::error::Error;
use std::io::{self, Read};
use std::time::UNIX_EPOCH;

#[derive(Clone, Serialize, Deserialize)]
enum Command {
    NextToken,
    RaiseTo(u64),
}

#[derive(Default)]
struct Tokens {
    last_token: u64,
}

impl StateMachine for Tokens {
    type Command = Command;
    type Query = ();
    type Reply = u64;

    fn apply(&mut self, _index: Index, command: &Command) -> u64 {
        match command {
            Command::NextToken => self.last_token += 1,
            Command::RaiseTo(floor) => self.last_token = self.last_token.max(*floor),
        }
        self.last_token
    }

    fn query(&self, (): &()) -> u64 {
        self.last_token
    }

    fn freeze(&self) -> Option<Frozen> {
        let bytes = self.last_token.to_le_bytes();
        Some(Box::new(move |out| out.write_all(&bytes)))
    }

    fn read(data: &mut dyn Read) -> io::Result<Tokens> {
        let mut bytes = [0; 8];
        data.read_exact(&mut bytes)?;
        Ok(Tokens { last_token: u64::from_le_bytes(bytes) })
    }
}

/// Call this once after a restore, before clients return.
fn skip_lost_tokens(tokens: &Replica<Tokens>) -> Result<(), Box<dyn Error>> {
    let microseconds = u64::try_from(UNIX_EPOCH.elapsed()?.as_micros())?;
    tokens.write(Command::RaiseTo(microseconds))?;
    Ok(())
}

#[test]
fn tokens_keep_growing_even_if_one_backup_is_restored_twice() {
    let original = config("fencing");
    let backup = original.data.with_extension("backup");
    let tokens = Replica::open(original, Tokens::default()).expect("it opens");
    let saved = tokens.write(Command::NextToken).expect("it leads");
    block_on(tokens.handle().backup(&backup)).expect("saved");
    let mut greatest = tokens.write(Command::NextToken).expect("it leads");
    drop(tokens);

    for name in ["fencing_restored", "fencing_restored_again"] {
        let restored = config(name);
        Replica::<Tokens>::restore(&restored, &backup).expect("restored");
        let tokens = Replica::open(restored, Tokens::default()).expect("it opens");
        assert_eq!(tokens.read(()).expect("it leads"), saved, "the counter goes back");

        skip_lost_tokens(&tokens).expect("it leads");
        let token = tokens.write(Command::NextToken).expect("it leads");
        assert!(token > greatest, "{token} follows {greatest}");
        greatest = token;
    }
}

//! A shell that seems to have a machine to itself.
//!
//! **Its commands reach no other program's port, and no process outlives it.** It runs in its own
//! namespaces, whose only network interface is loopback. So an example can use the default ports, as
//! a reader would. Its working directory is empty and in memory, so a busy disk causes no timeout.

use crate::page::root;
use quorate_support::{Process, TIMEOUT, try_wait_for};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

/// The options of `unshare`. The shell is process 1, so the kernel ends all others with it.
const NAMESPACES: [&str; 7] =
    ["--user", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];

/// Prepares the namespaces, and starts the shell that reads the commands.
const PREPARE: &str = "ip link set lo up && mkdir home && mount -t tmpfs none home && \
                       cd home && TMPDIR=$PWD exec bash";

/// The programs that `cargo xtask` installs in the repository.
const INSTALLED: [&str; 2] = ["target/promtool/usr/bin", "target/redis-py/bin"];

/// A running bash.
pub(crate) struct Terminal {
    shell: Process,
    /// Keeps the text, the output and the exit code of each command, in numbered files.
    directory: PathBuf,
    commands_entered: usize,
}

/// A command after which the shell has prompted again.
pub(crate) struct Entered {
    pub(crate) code: i32,
    output_file: PathBuf,
}

impl Entered {
    /// Returns standard output and standard error so far. A background job can still add to them.
    pub(crate) fn output(&self) -> String {
        let bytes = fs::read(&self.output_file).expect("the shell has created the file");
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

impl Terminal {
    /// Starts a shell, with its files in an empty directory.
    pub(crate) fn open(directory: PathBuf) -> Terminal {
        let program = Path::new(env!("CARGO_BIN_EXE_quorate"));
        let mut path = vec![program.parent().expect("a folder").to_owned()];
        path.extend(INSTALLED.map(|folder| root().join(folder)));
        path.extend(env::split_paths(&env::var_os("PATH").unwrap_or_default()));

        let shell = Command::new("unshare")
            .args(NAMESPACES)
            .args(["sh", "-c", PREPARE])
            .current_dir(&directory)
            .env_clear()
            .env("PATH", env::join_paths(path).expect("folders without a colon"))
            .env("TERMINAL_FILES", &directory)
            // Makes redis-cli format its replies as on a terminal.
            .env("FAKETTY", "1")
            .stdin(Stdio::piped())
            .spawn()
            .expect("unshare starts");
        Terminal { shell: Process(shell), directory, commands_entered: 0 }
    }

    /// Enters a command, and waits for the next prompt.
    ///
    /// # Errors
    /// The command does not return in time, or the shell has ended.
    pub(crate) fn enter(&mut self, command: &str) -> Result<Entered, String> {
        self.commands_entered += 1;
        let number = self.commands_entered;
        let file = |extension: &str| self.directory.join(format!("{number}.{extension}"));

        // In a file of its own, a command with an open quote cannot swallow the next one.
        fs::write(file("sh"), format!("{command}\n")).expect("a writable folder");
        let stem = format!("\"$TERMINAL_FILES\"/{number}");
        let input = self.shell.0.stdin.as_mut().expect("a pipe");
        writeln!(input, "source {stem}.sh < /dev/null &> {stem}.out; echo $? > {stem}.code")
            .map_err(|error| format!("the shell has ended: {error}"))?;

        let code = try_wait_for(TIMEOUT, || {
            let text = fs::read_to_string(file("code")).unwrap_or_default();
            match text.trim().parse::<i32>() {
                Ok(code) => Ok(Some(code)),
                Err(_) if self.shell.has_ended() => Ok(None),
                Err(_) => Err(format!("no prompt; see {}", file("out").display())),
            }
        })?;
        Ok(Entered { code: code.ok_or("the shell has ended")?, output_file: file("out") })
    }
}

//! Splits a code block into its shell commands, each with the result that the page shows.
//!
//! | line | meaning |
//! |---|---|
//! | `$ COMMAND` | begins a step |
//! | `$ COMMAND <<END` | the same, and the lines up to `END` belong to the command |
//! | `$ COMMAND '`, `$ COMMAND "` | the same, and so do the lines up to the one that ends with the closing quote |
//! | `$ echo $?` | The next line is the exit code of the command above. |
//! | any other | [quotes](crate::quotation) the output of the command above |

/// A command, with the result that the page shows.
pub(crate) struct Step<'a> {
    pub(crate) command: String,
    pub(crate) shown: Vec<&'a str>,
    /// The exit code, if the page states it.
    pub(crate) code: Option<i32>,
}

/// Returns the steps of a block.
///
/// # Errors
/// The block lacks its first command, an exit code, a line `END` or a closing quote.
pub(crate) fn steps<'a>(block: &[&'a str]) -> Result<Vec<Step<'a>>, String> {
    const NO_COMMAND: &str = "a block must begin with a command";

    let mut steps: Vec<Step<'a>> = Vec::new();
    let mut lines = block.iter().copied();
    while let Some(line) = lines.next() {
        match line.strip_prefix("$ ") {
            None => steps.last_mut().ok_or(NO_COMMAND)?.shown.push(line),
            Some("echo $?") => {
                let code = lines.next().and_then(|line| line.parse::<i32>().ok());
                let code = code.ok_or("expected an exit code")?;
                steps.last_mut().ok_or(NO_COMMAND)?.code = Some(code);
            }
            Some(first_line) => {
                let mut command = first_line.to_owned();
                while first_line.ends_with("<<END") && !command.ends_with("\nEND") {
                    command.push('\n');
                    command.push_str(lines.next().ok_or("expected a line END")?);
                }
                for quote in ['\'', '"'] {
                    let opens = first_line.ends_with(&format!(" {quote}"));
                    while opens && command.matches(quote).count() % 2 == 1 {
                        command.push('\n');
                        command.push_str(lines.next().ok_or("expected a closing quote")?);
                    }
                }
                steps.push(Step { command, shown: Vec::new(), code: None });
            }
        }
    }
    Ok(steps)
}

#[test]
fn incomplete_blocks_are_refused() {
    for (block, reason) in [
        ("output\n$ true", "a block must begin with a command"),
        ("$ echo $?\n0", "a block must begin with a command"),
        ("$ false\n$ echo $?\n$ true", "expected an exit code"),
        ("$ sort <<END\na", "expected a line END"),
        ("$ echo '\na", "expected a closing quote"),
        ("$ echo \"\na'", "expected a closing quote"),
    ] {
        let complaint = steps(&Vec::from_iter(block.lines())).err();
        assert_eq!(complaint.as_deref(), Some(reason), "{block}");
    }
}

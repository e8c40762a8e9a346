//! Rewrites the messages of the libraries for users of the command `quorate`.
//!
//! A remedy in a library names a setting as a program that embeds it would. The command passes each
//! such text through [`with_options`] before it shows it.

/// The words of the libraries, and those of the command.
const OPTIONS: [(&str, &str); 8] = [
    ("`Config::cluster`", "--cluster"),
    ("`Config::create`", "--init"),
    ("`Config::id`", "--id"),
    ("`Config::join`", "--join"),
    ("`Config::peers`", "--peer"),
    ("`Limits::max_log_bytes`", "--max-log-bytes"),
    ("restart it with the advertised address", "restart it with --peer-advertise"),
    (
        "restore OLD-DIR...`",
        "restore OLD-DIR... --servers N --id ID --cluster NAME --data NEW-DIR`",
    ),
];

/// Returns a message in which settings are named by the options of the command.
pub fn with_options(message: impl ToString) -> String {
    OPTIONS
        .iter()
        .fold(message.to_string(), |text, (setting, option)| text.replace(setting, option))
}

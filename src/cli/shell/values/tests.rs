use super::*;
use crate::cli::shell::text::{grouped, memory, seconds};
use clap::{Arg, Command};

fn correction<T: fmt::Debug>(parsed: Result<T, Expected>) -> String {
    parsed.expect_err("a wrong value").correction
}

#[test]
fn only_time_limits_have_optional_units() {
    for text in ["90", "90.", "+9e1", "1.5m", "1m30s"] {
        assert_eq!(time_limit(text), Ok(Duration::from_secs(90)), "{text}");
    }
    for text in ["", "-1", "0", "0s", "NaN", "inf", "1e400", "1m30"] {
        assert!(time_limit(text).is_err(), "{text}");
    }
    assert_eq!(duration("1.5 s"), Ok(Duration::from_millis(1_500)));
    for text in ["5", "0ms", "999us"] {
        assert!(duration(text).is_err() && short_duration(text).is_err(), "{text}");
    }
}

#[test]
fn printed_values_are_accepted() {
    let count = number::<u64>(0..=u64::MAX, 1);
    for value in (0..64).flat_map(|shift| [u64::MAX >> shift, 1 << shift]) {
        assert_eq!(count(&grouped(value)), Ok(value));
        assert_eq!(size(&quantity::written_bytes(value)), Ok(value));
        let whole = value.max(1 << 20) >> 20 << 20;
        assert_eq!(size(&memory(whole)), Ok(whole));
        let time = Duration::from_millis(100 * (1 + value % 1_000_000_000));
        for text in [seconds(time), format!("{time:?}"), format!("{}ms", time.as_millis())] {
            assert_eq!((time_limit(&text), duration(&text)), (Ok(time), Ok(time)), "{text}");
        }
    }
    let at = server_at("4=[::1]:7379").expect("valid");
    assert_eq!((server(&at.id.to_string()), server_at(&at.to_string())), (Ok(at.id), Ok(at)));
}

#[test]
fn corrections_keep_what_was_meant() {
    let count = number::<u32>(1..=100_000, 1);
    let counts =
        ["0", "1e6", "10.000", "10 000", "1.5", "many"].map(|text| correction(count(text)));
    assert_eq!(counts, ["1", "100000", "10000", "10000", "", ""]);
    let sizes = ["1", "1G", "1,5M", "lots"].map(size_within::<u64>("1K", "3M")).map(correction);
    assert_eq!(sizes, ["1K", "3M", "1536K", ""]);
    assert_eq!(["10", "5000", "1,5s"].map(duration).map(correction), ["10s", "5000ms", "1.5s"]);
    assert_eq!(["20", "0.1", "soon"].map(short_duration).map(correction), ["20ms", "0.1s", ""]);
    assert_eq!(["1m30", "1,5", "1y"].map(time_limit).map(correction), ["1m30s", "1.5", ""]);
    assert_eq!(["4=db4", "0=db4:1"].map(server_at).map(correction), ["4=db4:7379", ""]);
    assert_eq!([correction(client_address("db1")), correction(server("0"))], ["db1:6379", ""]);
}

#[test]
fn an_omitted_host_depends_on_the_direction() {
    let parsed = [listener(1)(":7"), listener(1)("7"), client_address(":7")];
    assert_eq!(parsed.map(Result::unwrap_or_default), ["0.0.0.0:7", "127.0.0.1:7", "127.0.0.1:7"]);
    assert!(listener(1)("0").is_ok() && peer_address("0").is_err());
}

/// Returns the arguments of a command and of its subcommands that take a value.
fn arguments(command: &Command) -> Vec<Arg> {
    let own = command.get_arguments().filter(|argument| argument.get_action().takes_values());
    own.cloned().chain(command.get_subcommands().flat_map(arguments)).collect()
}

/// Also covers options that are added later, by the names of their values.
#[test]
fn all_options_use_these_grammars() {
    let mut checked = 0;
    for argument in arguments(&crate::cli::command()) {
        let accepts = |text: &str| {
            let only = Arg::new("value").value_parser(argument.get_value_parser().clone());
            let only = only.ignore_case(argument.is_ignore_case_set());
            Command::new("quorate").arg(only).try_get_matches_from(["quorate", text]).is_ok()
        };
        for name in argument.get_possible_values() {
            assert!(accepts(&name.get_name().to_uppercase()), "{argument:?}: {name:?}");
        }
        let kind = argument.get_value_names().and_then(|names| names.first());
        let forms: &[&str] = match kind.map_or("", |name| name.as_str()) {
            "N" | "I" | "N|all" | "N|any" | "PORT" => &["1e0", "3e0", "1,000"],
            "SIZE" => &["1 MiB", "1 GiB"],
            "TIME" => &["1m 30.5 s"],
            "ADDRESS" | "HOST[:PORT]" => &["redis://db1:1/"],
            "ID=ADDRESS" | "NEW=ADDRESS" | "ID=ADDRESS[,CLIENTS]" => &["N4=tcp://db4:1"],
            _ => continue,
        };
        assert!(forms.iter().any(|text| accepts(text)), "{argument:?}: {forms:?}");
        checked += 1;
    }
    assert!(checked > 50, "only {checked} options were found");
}

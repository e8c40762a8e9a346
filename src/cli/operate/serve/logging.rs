//! Writes a server's log output to standard error, as text or JSON.
//!
//! The server never blocks on whoever reads its output. A background thread writes the lines, and
//! lines that do not fit in its queue are dropped. The next line then reports how many.

use crate::cli::shell::escape;
use crate::cli::shell::values::one_of;
use clap::builder::TypedValueParser;
use quorate_core::ServerId;
use quorate_server::with_options;
use std::fmt::{self, Write};
use std::sync::atomic::{AtomicUsize, Ordering};
use tracing::{Event, Subscriber};
use tracing_appender::non_blocking::{ErrorCounter, NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::fmt::format::{Format, Json, JsonFields, Writer};
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// The number of lines that can wait for the writer.
const CAPACITY: usize = 1024;

/// The format of log lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LogFormat {
    /// Timestamp, level, server and message.
    Human,
    /// An object with the keys timestamp, level, server, message, and those of the event.
    Json,
}

pub(crate) fn log_format() -> impl TypedValueParser<Value = LogFormat> {
    one_of([("human", LogFormat::Human), ("json", LogFormat::Json)])
}

pub(crate) fn log_level() -> impl TypedValueParser<Value = LevelFilter> {
    one_of([
        ("error", LevelFilter::ERROR),
        ("warn", LevelFilter::WARN),
        ("info", LevelFilter::INFO),
        ("debug", LevelFilter::DEBUG),
    ])
}

/// Writes all events of this process as log lines of a server. Dropping the guard flushes the
/// remaining lines.
pub(crate) fn start(server: ServerId, format: LogFormat, level: LevelFilter) -> WorkerGuard {
    let builder = NonBlockingBuilder::default().lossy(true).buffered_lines_limit(CAPACITY);
    let (writer, guard) = builder.thread_name("log-lines").finish(std::io::stderr());
    let lines =
        Lines { server, format, dropped: writer.error_counter(), reported: AtomicUsize::new(0) };
    let subscriber = tracing_subscriber::fmt().with_max_level(level).with_writer(writer);
    let subscriber = subscriber.with_ansi(false);
    match format {
        LogFormat::Human => subscriber.event_format(lines).init(),
        LogFormat::Json => {
            subscriber.fmt_fields(JsonFields::new()).event_format(lines).init();
            std::panic::set_hook(Box::new(|panic| tracing::error!("{panic}")));
        }
    }
    guard
}

/// The line format: `tracing-subscriber`'s format plus the server's name.
struct Lines {
    server: ServerId,
    format: LogFormat,
    /// The number of lines that were lost.
    dropped: ErrorCounter,
    /// The number of lost lines that a line has reported.
    reported: AtomicUsize,
}

impl<S, N> FormatEvent<S, N> for Lines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut out: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let (level, server) = (event.metadata().level(), self.server);
        let mut line = String::new();
        match self.format {
            LogFormat::Human => {
                Milliseconds.format_time(&mut Writer::new(&mut line))?;
                write!(line, " {level:5} {server} ")?;
                context.format_fields(Writer::new(&mut line), event)?;
            }
            LogFormat::Json => {
                let format: Format<Json, Milliseconds> = Format::default()
                    .json()
                    .flatten_event(true)
                    .with_target(false)
                    .with_timer(Milliseconds);
                format.format_event(context, Writer::new(&mut line), event)?;
                line.insert_str(1, &format!("\"server\":\"{server}\","));
            }
        }
        let dropped = self.dropped.dropped_lines();
        let lost = dropped.saturating_sub(self.reported.swap(dropped, Ordering::Relaxed));
        match self.format {
            _ if lost == 0 => {}
            LogFormat::Human => write!(line, " lost={lost}")?,
            LogFormat::Json => line.insert_str(1, &format!("\"lost\":{lost},")),
        }
        // A message can contain text of a peer or a client.
        writeln!(out, "{}", escape::line(&with_options(line.trim_end())))
    }
}

/// A timestamp in UTC with milliseconds.
struct Milliseconds;

impl FormatTime for Milliseconds {
    fn format_time(&self, out: &mut Writer<'_>) -> fmt::Result {
        let mut text = String::new();
        SystemTime.format_time(&mut Writer::new(&mut text))?;
        write!(out, "{}Z", text.get(..23).unwrap_or(&text))
    }
}

//! The two formats of `/metrics`: OpenMetrics, and the Prometheus text format 0.0.4.
//!
//! Both have the same samples. They differ in the comments that describe a metric.
//!
//! No document is valid in both. Scrapers ask for OpenMetrics, but tools fed by `curl` do not.

use std::fmt::Write;

/// A format of metrics.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Format {
    OpenMetrics,
    Prometheus,
}

impl Format {
    /// Returns the format for a header field `Accept`. It is OpenMetrics, unless the client gives
    /// `text/plain` a greater weight. `*/*` counts only for `text/plain`, because that is what the
    /// tools behind `curl` read.
    pub(super) fn accepted(field: &str) -> Format {
        let weight = |media_type: &str| {
            let weight_in = |range: &str| {
                let mut parts = range.split(';').map(str::trim);
                parts.next().filter(|name| name.eq_ignore_ascii_case(media_type))?;
                let weight =
                    parts.find_map(|part| part.strip_prefix(['q', 'Q'])?.strip_prefix('='));
                weight.unwrap_or("1").parse().ok()
            };
            field.split(',').filter_map(weight_in).reduce(f32::max)
        };
        let text = weight("text/plain").or_else(|| weight("*/*")).unwrap_or(0.0);
        match text > weight("application/openmetrics-text").unwrap_or(0.0) {
            true => Format::Prometheus,
            false => Format::OpenMetrics,
        }
    }

    /// Returns the media type.
    pub(super) const fn content(self) -> &'static str {
        match self {
            Format::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
            Format::Prometheus => "text/plain; version=0.0.4; charset=utf-8",
        }
    }

    /// Converts OpenMetrics, in which `HELP` precedes `TYPE`, to this format.
    pub(super) fn convert(self, open_metrics: String) -> String {
        if self == Format::OpenMetrics {
            return open_metrics;
        }
        let (mut out, mut help) = (String::new(), "");
        for line in open_metrics.lines() {
            let mut words = line.splitn(4, ' ');
            // Writing to a string cannot fail.
            let _ = match [(); 4].map(|()| words.next().unwrap_or_default()) {
                ["#", "HELP", _, text] => {
                    help = text;
                    Ok(())
                }
                // The text format names a metric like its samples, and lacks the type `info`.
                ["#", "TYPE", name, kind] => {
                    let (suffix, kind) = match kind {
                        "counter" => ("_total", kind),
                        "info" => ("_info", "gauge"),
                        _ => ("", kind),
                    };
                    writeln!(out, "# HELP {name}{suffix} {help}\n# TYPE {name}{suffix} {kind}")
                }
                // `EOF` stays as a plain comment, for scripts that look for it.
                ["#", "UNIT", ..] => Ok(()),
                _ => writeln!(out, "{line}"),
            };
        }
        out
    }
}

#[test]
fn the_weights_of_the_client_choose_the_format() {
    let open_metrics = [
        "",
        "application/openmetrics-text, */*",
        "text/html",
        "text/plain;q=0, */*",
        "text/plain;q=much",
        "text/plain, application/openmetrics-text",
        "application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5,*/*;q=0.1",
    ];
    let prometheus = [
        "*/*",
        "text/plain",
        "Text/Plain; version=0.0.4",
        "application/vnd.google.protobuf;encoding=delimited;q=0.7,text/plain;version=0.0.4;q=0.3",
        "application/openmetrics-text; Q=0.2, text/plain; q=0.5",
    ];
    assert_eq!(open_metrics.map(Format::accepted), [Format::OpenMetrics; 7]);
    assert_eq!(prometheus.map(Format::accepted), [Format::Prometheus; 5]);
}

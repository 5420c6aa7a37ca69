//! Writes Prometheus' text format, with label values that cannot break out of their quotes.

use std::fmt::{Display, Write as _};

pub(super) type Labels<'a> = [(&'a str, &'a str)];

/// A metric whose head is written. The format wants all its samples before the next head.
pub(super) struct Family<'a> {
    text: &'a mut String,
    name: &'a str,
}

impl<'a> Family<'a> {
    pub(super) fn new(text: &'a mut String, name: &'a str, kind: &str, help: &str) -> Self {
        _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
        Self { text, name }
    }

    pub(super) fn sample(&mut self, labels: &Labels<'_>, value: impl Display) {
        self.part("", labels, value);
    }

    /// Of a histogram: `_bucket`, `_sum` or `_count`.
    pub(super) fn part(&mut self, suffix: &str, labels: &Labels<'_>, value: impl Display) {
        let labels = labels.iter().map(|(label, value)| {
            let value = value.replace('\\', r"\\").replace('"', "\\\"");
            format!("{label}=\"{}\"", value.replace('\n', r"\n"))
        });
        let labels = labels.collect::<Vec<_>>().join(",");
        _ = writeln!(self.text, "{}{suffix}{{{labels}}} {value}", self.name);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_stays_within_its_quotes() {
        let mut text = String::new();
        Family::new(&mut text, "m", "gauge", "Help.").sample(&[("a", "\\\"\n"), ("b", "")], 1);
        assert_eq!(text.lines().last(), Some(r#"m{a="\\\"\n",b=""} 1"#));
    }
}

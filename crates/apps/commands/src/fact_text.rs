//! The ledger's facts as people read them.

use crate::command::consortium::evidence::time;

/// The facts that are moments. Others that end in `_ms` are durations.
const MOMENTS: [&str; 8] =
    ["asked", "due", "from", "not_after", "not_before", "now", "ready", "until"];

/// A fact's name and value. A moment is followed by its date and time.
pub(crate) fn fact_text(name: &str, value: &str) -> String {
    let is_moment = name.strip_suffix("_ms").is_some_and(|stem| MOMENTS.contains(&stem));
    match value.parse() {
        Ok(time_ms) if is_moment => format!("{name} {value} = {}", time(time_ms)),
        _ => format!("{name} {value}"),
    }
}

/// The same for each fact of a list such as `until_ms 5, now_ms 9`.
pub(crate) fn with_dates(facts: &str) -> String {
    let dated = facts.split(", ").map(|fact| match fact.split_once(' ') {
        Some((name, value)) => fact_text(name, value),
        None => fact.to_owned(),
    });
    dated.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn moments_gain_their_dates_and_other_facts_stay() {
        assert_eq!(
            with_dates("until_ms 1767225601000, window_ms 60000, of hospital-1"),
            "until_ms 1767225601000 = 2026-01-01 00:00:01.000 UTC, window_ms 60000, of hospital-1"
        );
        assert_eq!(with_dates(""), "");
    }
}

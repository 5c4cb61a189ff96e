//! The ledger's facts as people read them.

use medveil_ledger::Facts;

use crate::command::consortium::evidence::time;

/// A fact's name and value. A moment is followed by its date and time.
pub(crate) fn fact_text(name: &str, value: &str) -> String {
    match value.parse() {
        Ok(time_ms) if Facts::is_moment(name) => format!("{name} {value} = {}", time(time_ms)),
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

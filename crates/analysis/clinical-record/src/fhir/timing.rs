//! Puts the schedule of a dose into words. The period is always spelt out: a weekly dose that is
//! read as a daily one can kill.

use medveil_words::{Words, words};

use super::element::Element;
use super::facts;
use super::vocabulary::{COMMA, describe_concept, join, term, verbatim};

pub(super) fn describe(mut timing: Element<'_>) -> Words {
    let mut parts = vec![describe_concept("timing", &timing.get("code").concept())];
    let mut repeat = timing.get("repeat");
    parts.push(frequency(&mut repeat));
    parts.dedup_by(|one, other| one.en == other.en);
    if let Some(minutes) = amount(&mut repeat, "offset") {
        parts.push(words!("{minutes} minutes", "间隔 {minutes} 分钟"));
    }
    for name in ["when", "dayOfWeek", "timeOfDay"] {
        let codes = repeat.get(name).items().map(Element::text);
        parts.extend(codes.map(|code| term(name, &code).unwrap_or_else(|| verbatim(code))));
    }
    if let Some(length) = amount(&mut repeat, "duration") {
        let Words { en, zh } = duration(&length, &repeat.get("durationUnit").text());
        parts.push(words!("over {en}", "每次持续 {zh}"));
    }
    if let Some(count) = amount(&mut repeat, "count") {
        parts.push(words!("{count}× in all", "共 {count} 次"));
    }
    let course = match repeat.get("boundsDuration").quantity() {
        Some(length) => duration(&length.amount(), length.unit_name()),
        None => verbatim(facts::range(repeat.get("boundsRange"))),
    };
    if !course.en.is_empty() {
        let Words { en, zh } = course;
        parts.push(words!("for {en}", "疗程 {zh}"));
    }
    parts.push(verbatim(facts::period(repeat.get("boundsPeriod"))));
    parts.extend(timing.get("event").items().map(facts::time_text).map(verbatim));
    join(parts, COMMA)
}

fn frequency(repeat: &mut Element<'_>) -> Words {
    let (count, period) = (amount(repeat, "frequency"), amount(repeat, "period"));
    if count.is_none() && period.is_none() {
        return Words::default();
    }
    let (times, times_zh) = match count.as_deref() {
        None => (String::new(), String::new()),
        Some("1") => ("once".to_owned(), "1 次".to_owned()),
        Some("2") => ("twice".to_owned(), "2 次".to_owned()),
        Some(count) => (format!("{count} times"), format!("{count} 次")),
    };
    let Some(period) = period else { return words(times, times_zh) };
    let unit = repeat.get("periodUnit").text();
    let every = match term("unit", &unit).filter(|_| is_one(&period)) {
        Some(Words { en, zh }) if count.is_some() && unit != "h" => words!("a {en}", "每{zh}"),
        Some(Words { en, zh }) => words!("every {en}", "每{zh}"),
        None => {
            let Words { en, zh } = duration(&period, &unit);
            words!("every {en}", "每 {zh}")
        }
    };
    words(format!("{times} {}", every.en).trim(), format!("{} {times_zh}", every.zh).trim())
}

/// A number, or the range that it forms with its sibling, such as `periodMax`.
fn amount(repeat: &mut Element<'_>, name: &str) -> Option<String> {
    let least = Some(repeat.get(name).text()).filter(|least| !least.is_empty())?;
    let most = repeat.get(&format!("{name}Max")).text();
    Some(if most.is_empty() { least } else { format!("{least}–{most}") })
}

fn duration(length: &str, unit: &str) -> Words {
    let plural = if is_one(length) { "" } else { "s" };
    match term("unit", unit) {
        Some(Words { en, zh }) => words!("{length} {en}{plural}", "{length} {zh}"),
        None if unit.is_empty() => words!("{length} (no unit)", "{length}（缺少单位）"),
        None => verbatim(format!("{length} {unit}")),
    }
}

fn is_one(number: &str) -> bool {
    number.parse() == Ok(1.0)
}

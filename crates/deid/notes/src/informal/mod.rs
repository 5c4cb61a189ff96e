//! Dates, places and organisations as doctors abbreviate them: `10.4`, 腊月初八, 协和, 李家沟.
//!
//! None of them has a form of its own, so each rule starts at a [cue](crate::cues) and reads the
//! words around it.

mod calendar;
pub(crate) mod english;
pub(crate) mod places;
mod prose;
pub(crate) mod short_dates;
#[cfg(test)]
pub(crate) mod tests;

use std::sync::LazyLock;

use self::short_dates::Days;
use crate::cues::{Cues, Outline, Phrase, Scanner};
use crate::{Finding, Kind, Reason};

/// Finds the identifier at a cue, if there is one.
type Rule = for<'a> fn(Phrase<'a>) -> Option<Phrase<'a>>;

/// The heading of each list of cues, with its rule and the kind that this finds.
static RULES: [(Cues, Rule, Kind); 20] = [
    (Cues::new("festival"), calendar::festival, Kind::EventDate),
    (Cues::new("doubtful_festival"), calendar::doubtful_festival, Kind::EventDate),
    (Cues::new("lunar_month"), calendar::lunar_month, Kind::EventDate),
    (Cues::new("hospital"), places::well_known, Kind::Institution),
    (Cues::new("hospital_end"), places::hospital, Kind::Institution),
    (Cues::new("doubtful_hospital"), places::doubtful_hospital, Kind::Institution),
    (Cues::new("care_tail"), places::place_of_care, Kind::Institution),
    (Cues::new("employer"), places::well_known, Kind::Institution),
    (Cues::new("employer_end"), places::employer, Kind::Institution),
    (Cues::new("employer_field"), places::field_value, Kind::Institution),
    (Cues::new("work_tail"), places::place_of_work, Kind::Institution),
    (Cues::new("place_end"), places::settlement, Kind::Geography),
    (Cues::new("terrain"), places::hamlet, Kind::Geography),
    (Cues::new("home_field"), places::field_value, Kind::Geography),
    (Cues::new("english_work_lead"), english::employer, Kind::Institution),
    (Cues::new("english_tie"), english::tied_employer, Kind::Institution),
    (Cues::new("english_name"), english::well_known, Kind::Institution),
    (Cues::new("english_name_end"), english::by_ending, Kind::Geography),
    (Cues::new("english_place_lead"), english::town, Kind::Geography),
    (Cues::new("english_lead"), english::place_of_care, Kind::Institution),
];

/// Completes the findings of the other rules, and takes measurements and prose out of them.
pub(crate) fn revise(outline: &Outline<'_>, found: &mut Vec<Finding>) {
    static SCANNER: LazyLock<Scanner<u8>> = LazyLock::new(|| {
        let lists = (0..).zip(&RULES);
        Scanner::new(lists.flat_map(|(at, (cues, ..))| cues.words().map(move |word| (word, at))))
    });
    let text = outline.text;
    let phrase = |finding: &Finding| Phrase::new(text, finding.start..finding.end);
    found.retain(|finding| match (finding.kind, finding.reason) {
        (Kind::EventDate, Reason::Context) => !short_dates::is_measurement(phrase(finding)),
        (_, Reason::Guess { lead }) => !prose::is_prose(phrase(finding), lead),
        _ => true,
    });
    let dates = found.iter().filter(|finding| finding.kind == Kind::EventDate);
    let days = Days::from_texts(dates.map(|date| phrase(date).as_str()));
    found.extend(short_dates::find(outline.digit_runs(), days));
    for &number in &outline.numbers {
        found.extend(calendar::day_or_month(number).map(|date| date.finding(Kind::EventDate)));
        found.extend(
            places::numbered_organisation(number).map(|name| name.finding(Kind::Institution)),
        );
    }
    SCANNER.scan(outline, |cue, at| {
        let (_, rule, kind) = &RULES[usize::from(at)];
        found.extend(rule(cue).map(|identifier| identifier.finding(*kind)));
    });
    found.retain(|finding| {
        let is_inferred = matches!(finding.reason, Reason::Context | Reason::Guess { .. });
        !(finding.kind == Kind::Institution && is_inferred && prose::is_unnamed(phrase(finding)))
    });
}

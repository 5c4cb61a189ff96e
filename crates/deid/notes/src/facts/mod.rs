//! Takes clinical facts back out of the findings: doses, results, thresholds, terms and exposures.
//!
//! The other layers ask whether a piece could identify somebody. This one asks whether its sentence
//! shows it to be medicine. A known name or number is never taken back.

pub(crate) mod ages;
mod exposures;
pub(crate) mod quantities;
mod terms;
#[cfg(test)]
mod tests;

use medveil_identifiers::char_set::CharSet;

use crate::cues::{Phrase, leading, trailing};
use crate::{Finding, Kind, Reason};

/// Drops the findings that are clinical facts, and corrects the kind of a date in brackets.
pub(crate) fn restore(text: &str, found: &mut Vec<Finding>) {
    found.retain_mut(|finding| {
        let phrase = Phrase::new(text, finding.start..finding.end);
        if finding.kind == Kind::Phone
            && let Some(date) = quantities::bracketed_date(phrase)
        {
            *finding = date.finding(Kind::EventDate);
            return true;
        }
        !is_fact(phrase, finding)
    });
}

fn is_fact(phrase: Phrase<'_>, finding: &Finding) -> bool {
    match (finding.kind, finding.reason) {
        (_, Reason::Known) => false,
        (Kind::EventDate, _) => quantities::is_result(phrase),
        (Kind::Occupation, _) => exposures::is_hazardous_work(phrase),
        (_, Reason::Variant) => false,
        (Kind::Age, _) => ages::is_threshold(phrase),
        (Kind::UniqueId, _) => quantities::is_dose(phrase),
        (Kind::Sex, _) => terms::is_in_term(phrase),
        (Kind::PersonName | Kind::Geography | Kind::Institution | Kind::Address, _) => {
            terms::is_medicine(phrase)
                || exposures::is_destination(phrase)
                || phrase.before().ends_with('从') && exposures::is_hazardous_work(phrase)
        }
        _ => false,
    }
}

/// The rest of a phrase's clause, before and after it.
pub(crate) fn clause(phrase: Phrase<'_>) -> [&str; 2] {
    static ENDS: CharSet = CharSet::of("。；！？，.;!?,\n");
    around(phrase, &ENDS)
}

/// The same for its sentence.
fn sentence(phrase: Phrase<'_>) -> [&str; 2] {
    static ENDS: CharSet = CharSet::of("。；！？.;!?\n");
    around(phrase, &ENDS)
}

fn around<'a>(phrase: Phrase<'a>, ends: &CharSet) -> [&'a str; 2] {
    const REACH: usize = 120;
    let goes_on = |c| !ends.contains(c);
    [trailing(phrase.before(), REACH, goes_on), leading(phrase.after(), REACH, goes_on)]
}

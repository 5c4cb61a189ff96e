//! Doses, scores and results that have the form of a date or of a record number.

use medveil_identifiers::code::calendar::{Date, Precision};

use super::clause;
use crate::cues::{Phrase, cues, is_digit, leading, trailing};
use crate::informal::short_dates::{Pair, begins_event};
use crate::terms;

cues!(DOSE_UNIT, RESULT_UNIT, SCORE_LEAD, COUNTED, QUANTITY, NODES, TREND, APGAR);

/// 肝素12500U, but not `MRN 12500U`. A dose of that size is a round number.
pub(super) fn is_dose(number: Phrase<'_>) -> bool {
    let digits = leading(number.as_str(), 7, is_digit);
    let label = number.label();
    DOSE_UNIT.contains(&number.as_str()[digits.len()..])
        && digits.ends_with('0')
        && !label.ends_with(['号', '#'])
        && terms::english(last_word(label)) & terms::NUMBER == 0
}

/// Whether a supposed date has a unit, or is the value of a test or a score.
pub(crate) fn is_result(numbers: Phrase<'_>) -> bool {
    // Text that was copied from a page has line breaks around its numbers.
    let (label, after) = (numbers.label().trim_end(), numbers.after().trim_start());
    let mut parts = numbers.as_str().split(['/', '-', '.']);
    if !parts.all(|part| part.len() <= 2 && part.parse::<u8>().is_ok())
        || numbers.as_str().starts_with('0')
    {
        return false;
    }
    let value = after.trim_start_matches([')', '）', ':', '：', ' ']);
    let dates_value =
        value.starts_with(is_digit) && numbers.after().starts_with([')', '）', ':', '：']);
    let Some(pair) =
        Pair::parse(numbers.text, numbers.start).filter(|it| it.phrase.end == numbers.end)
    else {
        // `Apgar 8/9/10`
        let is_apgar = APGAR.find(clause(numbers)[0]).is_some();
        return SCORE_LEAD.ends(label) && is_apgar && !dates_value;
    };
    if RESULT_UNIT.begins(after.trim_start_matches(['(', '（'])) {
        return true;
    }
    if dates_value || pair.is_padded {
        return false;
    }
    if pair.separator == '.' {
        let is_wrapped = numbers.before().ends_with('\n') && label.ends_with(char::is_alphabetic);
        let closes = after.is_empty() || after.starts_with(['、', '。', '；', ';', '，', ',']);
        return is_wrapped && closes && (QUANTITY.ends(label) || label.ends_with("pH"));
    }
    let is_count = pair.separator == '/'
        && pair.month <= pair.day
        && numbers.before().ends_with(['(', '（'])
        && NODES.ends(label);
    let is_scored =
        SCORE_LEAD.ends(numbers.label()) && !begins_event(after) && !TREND.begins(after);
    is_count || is_scored || COUNTED.begins(numbers.after().trim_start_matches(' '))
}

/// The date in `(2019-04-27`, whose bracket looks like that of an area code.
pub(super) fn bracketed_date(number: Phrase<'_>) -> Option<Phrase<'_>> {
    let date = number.as_str().trim_start_matches(['(', '（']);
    let (day, hour) = date.split_at_checked(10)?;
    let is_date = day.matches(['-', '.']).count() == 2
        && (day.starts_with("19") || day.starts_with("20"))
        && Date::parse(day).is_some_and(|parsed| parsed.precision == Precision::Day)
        && (hour.is_empty() || hour.trim().len() <= 2 && number.after().starts_with([':', '：']));
    let start = number.end - date.len();
    is_date.then(|| Phrase::new(number.text, start..start + day.len()))
}

/// The word in Latin letters with which a text ends.
pub(crate) fn last_word(text: &str) -> &str {
    trailing(text, 24, |c| c.is_ascii_alphabetic())
}

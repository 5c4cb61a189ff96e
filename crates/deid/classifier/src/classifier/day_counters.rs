//! Finds days that are counted from one calendar day for everybody. Unlike the days since a
//! patient's own admission, they are dates (45 CFR 164.514(b)(2)(i)(C)).

use medveil_identifiers::kind::Kind;
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, dates};

use super::readers::Candidate;
use super::weigh::is_identifying;
use crate::draft::Verdict;

const DAYS: &str = "day days 天数 日数";
const SINCE: &str = "since from after 以来 起算";
const EPOCHS: &str = "epoch julian";
/// Events that are the same for all patients, unless each row belongs to another one.
const PUBLIC_EVENTS: &str = "pandemic pan epidemic epi outbreak lockdown 疫情 暴发";

pub(super) fn revise(column: &Candidate<'_>, verdict: &mut Verdict) {
    let header = column.header;
    let counts_days = header.has(DAYS) && column.distinct() >= 3 && column.numbers() >= 90;
    if !counts_days || verdict.column.kind.is_some_and(is_identifying) {
        return;
    }
    let (value_type, kind) = (ValueType::DayNumber, Some(Kind::EventDate));
    if header.has(EPOCHS) || counts_from_calendar(column) {
        verdict.revise(value_type, kind, &[Clue::Header, Clue::Fit]);
    } else if header.has(PUBLIC_EVENTS) {
        verdict.grounds.runner_up = Some(((value_type, kind), vec![Clue::HeaderHint]));
    }
}

/// Whether the header says "since" a year or a month.
fn counts_from_calendar(Candidate { profile, header, .. }: &Candidate<'_>) -> bool {
    let is_year = |digits: &str| {
        matches!(digits.len(), 4 | 8) && (digits.starts_with("19") || digits.starts_with("20"))
    };
    (header.has(SINCE) || header.joined.starts_with(['距', '自']))
        && (profile.finding.name.split(|c: char| !c.is_ascii_digit()).any(is_year)
            || header.words.iter().any(|word| dates::is_month_name(word)))
}

//! Finds by their values the two dates of a stay whose headers do not say so.
//!
//! A shift keeps the days between two dates, and a visitor knows how long a stay was. If these
//! dates were missed, a limit for one visit would leave the length exact.

use medveil_identifiers::code::calendar::{Date, Order};
use medveil_identifiers::kind::Kind;
use medveil_schema::model::Column;
use medveil_schema::{StayEnds, ValueType, dates};

use super::words::words;
use crate::draft::{Draft, Field, Origin};
use crate::profile::ColumnProfile;

/// The number of date columns that are compared.
const MOST_COLUMNS: usize = 12;

/// If the median is more days than this, the dates are those of a follow-up.
const LONGEST_MEDIAN: i32 = 90;

/// The columns that most likely begin and end a stay; `None` if the headers name them.
pub(crate) fn propose(profiles: &[ColumnProfile], fields: &[Field]) -> Option<(usize, usize)> {
    let by_header = StayEnds::default();
    let column = |at: usize| &fields[at].verdict.column;
    if names_stay(fields, false) {
        return None;
    }
    let is_candidate = |at: &usize| {
        column(*at).kind == Some(Kind::EventDate)
            && !fields[*at].header.has(&words().not_a_stay)
            && !fields[*at].header.has(&words().housekeeping)
    };
    let candidates: Vec<usize> =
        (0..fields.len()).filter(is_candidate).take(MOST_COLUMNS).collect();
    if candidates.len() < 2 {
        return None;
    }
    let least_named = if names_stay(fields, true) { 2 } else { 0 };
    let mut best = None;
    for order in [Order::DayFirst, Order::MonthFirst] {
        let read = |at: &usize| (*at, days(&profiles[*at], column(*at).value_type, order));
        let read: Vec<_> = candidates.iter().map(read).collect();
        for (start, firsts) in &read {
            for (end, lasts) in &read {
                let named = u8::from(by_header.is_start(&column(*start).name))
                    + u8::from(by_header.is_end(&column(*end).name, true));
                let hinted = u8::from(fields[*start].header.has(&words().stay_start))
                    + u8::from(fields[*end].header.has(&words().stay_end));
                let Some(lengths) = lengths(firsts, lasts).filter(|_| named >= least_named) else {
                    continue;
                };
                // Of equally complete pairs the widest wins, since the dates within move with it.
                let total: i64 = lengths.iter().copied().map(i64::from).sum();
                best = best.max(Some(((named + hinted, lengths.len(), total), *start, *end)));
            }
        }
    }
    best.map(|(_, start, end)| (start, end))
}

/// Writes each proposal into the schema, unless its table has details of visits, such as
/// prescriptions, or the steward has decided.
pub(super) fn settle(tables: &mut [Draft]) {
    fn columns(draft: &Draft) -> impl Iterator<Item = &Column> {
        draft.fields.iter().map(|field| &field.verdict.column)
    }
    let lists_visits = |draft: &Draft| {
        let is_visit = |kind| matches!(kind, Kind::VisitNumber | Kind::InpatientNumber);
        columns(draft).any(|column| column.primary && column.kind.is_some_and(is_visit))
    };
    let lists_details = |draft: &Draft| {
        let is_detail = |kind| matches!(kind, Kind::Drug | Kind::LaboratoryValue);
        let is_repeated = |link: usize| !draft.fields[link].values.is_unique;
        draft.link.is_some_and(is_repeated) && columns(draft).any(|c| c.kind.is_some_and(is_detail))
    };
    let linked = || tables.iter().filter(|draft| draft.link.is_some());
    let is_single = linked().count() <= 1;
    let has_visits = linked().any(|draft| lists_visits(draft) || names_stay(&draft.fields, false));
    for draft in tables {
        let has_stays = if lists_visits(draft) {
            !names_stay(&draft.fields, true)
        } else {
            !draft.table.reference && (is_single || !has_visits && !lists_details(draft))
        };
        let is_stated = draft.fields.iter().any(|field| field.verdict.column.since.is_some());
        let proposal = draft.stay.filter(|(start, end)| {
            let is_date = |at: usize| draft.fields[at].verdict.column.kind == Some(Kind::EventDate);
            is_date(*start) && is_date(*end) && draft.fields[*end].origin != Origin::Declared
        });
        if let Some((start, end)) = proposal.filter(|_| has_stays && !is_stated) {
            let start = draft.fields[start].verdict.column.name.clone();
            draft.fields[end].verdict.column.since = Some(start);
        }
    }
}

/// Whether the headers name both ends of a stay.
fn names_stay(fields: &[Field], lists_visits: bool) -> bool {
    let by_header = StayEnds::default();
    let columns = fields.iter().map(|field| &field.verdict.column);
    let mut dates = columns.filter(|column| column.kind == Some(Kind::EventDate));
    let is_end = |column: &Column| by_header.is_end(&column.name, lists_visits);
    dates.clone().any(is_end) && dates.any(|date| by_header.is_start(&date.name) && !is_end(date))
}

/// The number of the day in each sampled row.
pub(super) fn days(
    profile: &ColumnProfile,
    value_type: ValueType,
    order: Order,
) -> Vec<Option<i32>> {
    let read = |cell: &str| match value_type {
        ValueType::Date => {
            dates::day(cell).map(|day| Date::parse_as(cell, order).map_or(day, |read| read.date))
        }
        ValueType::UnixTime
        | ValueType::DayNumber
        | ValueType::ShortDate
        | ValueType::DecimalYear => dates::day_of(value_type, cell),
        _ => None,
    };
    let real = |cell: &str| read(cell).filter(|day| !dates::is_placeholder(*day));
    profile.cells.iter().map(|cell| real(cell).map(Date::day_number)).collect()
}

/// The sorted days from the first date of each row to its last, if they look like stays: common,
/// nearly never negative, varied, and short.
fn lengths(firsts: &[Option<i32>], lasts: &[Option<i32>]) -> Option<Vec<i32>> {
    let length = |(first, last): (&Option<i32>, &Option<i32>)| Some((*last)? - (*first)?);
    let mut lengths: Vec<i32> = firsts.iter().zip(lasts).filter_map(length).collect();
    let pairs = lengths.len();
    lengths.retain(|days| *days >= 0);
    lengths.sort_unstable();
    let overnight = &lengths[lengths.partition_point(|days| *days == 0)..];
    let is_stay = pairs * 10 >= firsts.len()
        && lengths.len() * 20 >= pairs * 19
        && lengths.first() != lengths.last()
        && *overnight.get(overnight.len() / 2)? <= LONGEST_MEDIAN;
    is_stay.then_some(lengths)
}

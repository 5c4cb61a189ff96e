//! Joins a person's conditions, and their exposures to an ingredient, into eras.
//!
//! See "Eras" in the conventions of the CDM: <https://ohdsi.github.io/CommonDataModel/cdm54.html>.

use medveil_errors::Message;
use medveil_identifiers::code::calendar::Date;

use super::ddl;
use super::output::Output;

/// The persistence window, in days.
const MAX_GAP: i32 = 30;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Span {
    pub(super) person: u32,
    pub(super) concept: u32,
    pub(super) start: Date,
    pub(super) end: Date,
}

/// Writes `condition_era` or `drug_era`. Their columns have the same order.
pub(super) fn write(table: &str, mut spans: Vec<Span>, output: &Output<'_>) -> Result<(), Message> {
    let columns = Vec::from_iter(ddl::columns(table).iter().map(|column| column.name));
    let mut writer = output.table(table, &columns)?;
    spans.sort_unstable();
    let mut spans = spans.into_iter().peekable();
    for id in 1.. {
        let Some(mut era) = spans.next() else { break };
        let (mut count, mut gaps) = (1, 0);
        let gap = |era: &Span, next: &Span| next.start.day_number() - era.end.day_number();
        while let Some(next) = spans.next_if(|next| {
            (next.person, next.concept) == (era.person, era.concept) && gap(&era, next) <= MAX_GAP
        }) {
            (count, gaps) = (count + 1, gaps + gap(&era, &next).max(0).unsigned_abs());
            era.end = era.end.max(next.end);
        }
        let [id, person, concept, count, gaps] =
            [id, era.person, era.concept, count, gaps].map(|number| number.to_string());
        let (start, end) = (era.start.to_iso(), era.end.to_iso());
        writer.write(&[&id, &person, &concept, &start, &end, &count, &gaps])?;
    }
    writer.finish()
}

//! Decides what each column holds and how tables join, by weighing evidence.
//!
//! ```text
//! readers -> weigh -> neighbours -> dictionaries -> references -> patients -> assess
//! one column          its table     the whole extract
//! ```
//!
//! Each reader looks for one family of kinds, and gives a reading with its
//! [clues](medveil_schema::Clue). The reading with the most points wins. Three rules hold
//! throughout:
//!
//! - What the source declares comes first: a label, a dictionary or a lookup table.
//! - A kind must fit the values. Small numbers are no names, whatever the header says.
//! - A header word never lowers protection. Study content has a fixed, low weight, so any credible
//!   reading of an identifying kind beats it.
//!
//! A close result becomes a [`Doubt`](medveil_schema::Doubt), and so does one that little supports.
//! Only a doubt with one of the `signs` demands an answer on the confirmation sheet, and so does
//! a column that lacks the evidence for `keeping` it.

mod assess;
mod births;
mod code_lists;
mod date_marks;
mod day_counters;
mod derived;
mod dictionaries;
mod distribution;
mod families;
mod keeping;
mod name_parts;
mod neighbours;
mod own_codes;
mod ownership;
mod partial_values;
mod patients;
mod precautions;
mod readers;
mod references;
mod relatives;
mod second_look;
mod signs;
mod sites;
mod stays;
#[cfg(test)]
mod tests;
mod unsupported;
mod weigh;
mod words;

use medveil_detect::answers::asked;
use medveil_identifiers::kind::Kind;
use medveil_schema::evidence::Assessment;
use medveil_schema::header::Header;
use medveil_schema::model::table_name;

use self::neighbours::Neighbours;
use crate::draft::{Draft, Verdict};
use crate::keys::Keys;
use crate::profile::{ColumnProfile, Profile};
use crate::spaces;

pub(crate) use self::date_marks::propose as propose_date_marks;
pub(crate) use self::dictionaries::apply_dictionaries;
pub(crate) use self::distribution::Distribution;
pub(crate) use self::name_parts::adopt_shared_names;
pub(crate) use self::ownership::RowCodes;
pub(crate) use self::signs::note_signs;
pub(crate) use self::sites::names_site;
pub(crate) use self::stays::propose as propose_stay;

pub(crate) fn header(name: &str) -> Header {
    Header::new(name, words::roles())
}

/// In bytes. A longer text is a question or a description, in which any word may occur.
const LONGEST_ITEM_NAME: usize = 48;

/// The identifying kind that the name of an item announces for its results.
pub(crate) fn announced(item: &str) -> Option<Kind> {
    let words = words::words();
    if item.len() > LONGEST_ITEM_NAME {
        return asked(item);
    }
    medveil_schema::screen::announced(item).or_else(|| asked(item)).or_else(|| {
        let header = header(item);
        (header.ends(&words.area) || header.has("census precinct")).then_some(Kind::Geography)
    })
}

/// Judges the columns of a table, each by itself and then beside the others.
pub(crate) fn columns(profile: &Profile) -> (Vec<Header>, Vec<Verdict>) {
    let (table, profiles) = (table_name(&profile.file), &profile.columns);
    let judge = |(at, column): (usize, &ColumnProfile)| {
        let header = header(&column.finding.name);
        if let Some(confirmed) = profile.confirmed_number(at) {
            return (header, Verdict::new(confirmed));
        }
        let mut verdict = weigh::by_name(column, &header);
        let candidate = readers::Candidate::bare(column, &header);
        second_look::revise(&candidate, &mut verdict);
        day_counters::revise(&candidate, &mut verdict);
        if let Some(label) = profile.labels.get(&column.finding.name) {
            weigh::by_label(column, label, &mut verdict);
        }
        (header, verdict)
    };
    let judged = medveil_parallel::map_small(profile.threads, profiles.iter().enumerate(), judge);
    let (headers, mut verdicts): (Vec<Header>, Vec<Verdict>) = judged.into_iter().unzip();
    Neighbours { table, profiles, headers: &headers, verdicts: &mut verdicts }.revise();
    name_parts::revise(profiles, &mut verdicts);
    partial_values::revise(profiles, &mut verdicts, profile.threads);
    precautions::revise(profiles, &headers, &mut verdicts);
    families::share_kinds(profiles, &headers, &mut verdicts);
    (headers, verdicts)
}

/// Finds the keys and the patients of an extract, and assesses every column.
pub(crate) fn relate(tables: &mut [Draft]) -> Vec<Assessment> {
    let mut ambiguous = Vec::new();
    tables.iter_mut().for_each(own_codes::adopt);
    references::adopt_namesakes(tables);
    references::name_renamed_tables(tables);
    let keys = Keys::find(tables, |keys, tables| references::pairs(keys, tables, &mut ambiguous));
    let namesakes = spaces::namesakes(tables);
    code_lists::resolve_items(tables, &keys);
    let keys = code_lists::release_keys(tables, keys);
    patients::link(tables, &keys);
    let keys = relatives::adopt(tables, keys);
    patients::link(tables, &keys);
    patients::complete(tables, &keys);
    keys.apply(tables, &namesakes);
    tables.iter_mut().for_each(Draft::settle);
    code_lists::keep_terms_of_things(tables);
    stays::settle(tables);
    assess::all(tables, &ambiguous)
}

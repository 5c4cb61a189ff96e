//! Classifies the columns of one table, without regard to the others.

use medveil_identifiers::code::calendar::Orders;
use medveil_identifiers::kind::Kind;
use medveil_identifiers::pattern;
use medveil_schema::ValueType;
use medveil_schema::header::Header;
use medveil_schema::model::{Column, Table, table_name};
use medveil_schema::variables::{Notation, Place};

use crate::classifier::{self, Distribution, RowCodes};
use crate::draft::{Draft, Field, Origin, Verdict, is_record_number};
use crate::keys::KeyValues;
use crate::locator::{Clues, has_meaning, spelling};
use crate::profile::{FirstProfile, Profile};
use crate::redcap::Dictionary;
use crate::standards::Standard;

/// All that an [`Inference`](crate::Inference) needs of a profile.
pub struct ClassifiedTable {
    pub(crate) draft: Draft,
    /// The orders of day and month that fit all its dates.
    pub(crate) orders: Option<Orders>,
    /// The notation that each column shows.
    pub(crate) spellings: Vec<Option<Notation>>,
    /// For the search for variables; `None` if they are located already.
    pub(crate) first: Option<(Clues, FirstProfile)>,
    pub(crate) dictionary: Option<Dictionary>,
}

impl ClassifiedTable {
    /// All rows must have been profiled.
    pub fn new(mut profile: Profile) -> ClassifiedTable {
        profile.finish();
        let mut names = Vec::from_iter(profile.columns.iter().map(|column| &*column.finding.name));
        let placed = profile.located.iter().flat_map(|entry| &entry.place).count();
        names.truncate(names.len() - placed);
        let standard = Standard::recognise(&names);

        let (headers, verdicts) = classifier::columns(&profile);
        let columns = verdicts.into_iter().zip(headers).enumerate();
        let described = medveil_parallel::map_small(profile.threads, columns, |(at, judged)| {
            let field = field(&profile, at, standard.filter(|_| at < names.len()), judged);
            let dates = field.verdict.column.is_date().then(|| profile.columns[at].texts());
            let orders = dates.into_iter().flatten().filter_map(Orders::of).reduce(Orders::and);
            (field, orders)
        });
        let (fields, orders): (Vec<Field>, Vec<Option<Orders>>) = described.into_iter().unzip();

        let spellings = spelling::shown_by(&profile.columns);
        let stay = classifier::propose_stay(&profile.columns, &fields);
        let clues = profile.located.is_empty().then(|| clues(&profile, &fields, standard));
        let table = Table {
            file: profile.file,
            standard: standard.map(|standard| standard.name.clone()),
            keep_types: standard.is_some_and(|standard| standard.keep_types),
            ..Table::default()
        };
        let draft = Draft {
            name: table_name(&table.file).to_owned(),
            table,
            is_nameless: false,
            standard,
            fields,
            link: None,
            items: profile.items.found,
            stay,
        };
        let first = FirstProfile { rows: profile.rows, columns: profile.columns };
        ClassifiedTable {
            draft,
            orders: orders.into_iter().flatten().reduce(Orders::and),
            spellings,
            first: clues.map(|clues| (clues, first)),
            dictionary: profile.dictionary,
        }
    }
}

/// Completes the verdict on the column at a position, and keeps what later steps compare of it.
fn field(
    profile: &Profile,
    at: usize,
    standard: Option<&Standard>,
    (mut verdict, header): (Verdict, Header),
) -> Field {
    let values = &profile.columns[at];
    // Sites put source keys into fields that are meant for codes.
    let has_ids = || values.percent(|value| pattern::uuid(value.as_bytes())) >= 50;
    let known = standard.and_then(|standard| standard.column(&verdict.column.name));
    let known = known.filter(|known| is_record_number(known.kind) || !has_ids());
    let mut origin = if known.is_some() { Origin::Standard } else { Origin::Inferred };
    if let Some(known) = known {
        verdict = Verdict::new(complete(known, verdict.column));
    }
    if let Some(entry) = profile.located.get(at) {
        origin = follow_located(profile, entry, &mut verdict).unwrap_or(origin);
    }
    let column = &mut verdict.column;
    column.label = profile.labels.get(&column.name).cloned().or(column.label.take());
    classifier::propose_date_marks(column, &header, values);

    let is_event_date = column.kind == Some(Kind::EventDate);
    let is_compared = column.value_type != ValueType::Number && !is_event_date
        || values.is_unique()
        || classifier::names_site(&header);
    Field {
        values: KeyValues::new(values),
        verdict,
        header,
        origin,
        rows: if is_compared { values.row_hashes() } else { Vec::new() },
        codes: RowCodes::new(values),
        months: is_event_date.then(|| RowCodes::of_months(values)),
        distribution: Distribution::new(values),
        glimpse: values.glimpse(),
    }
}

fn clues(profile: &Profile, fields: &[Field], standard: Option<&Standard>) -> Clues {
    let guesses = profile.dictionary.is_none();
    let mut clues = Clues::new(&profile.columns, fields, guesses);
    // A typed standard defines its own dates in parts, and its items are public concepts.
    if standard.is_some_and(|standard| standard.keep_types) {
        clues.follow_standard(&profile.columns);
    }
    clues
}

/// Gives a verdict what the locator has found. Returns its origin, if that settles its meaning.
fn follow_located(profile: &Profile, entry: &Column, verdict: &mut Verdict) -> Option<Origin> {
    if has_meaning(entry) {
        *verdict = Verdict::new(entry.clone());
        // Inference still has to find the column that a file's name refers to.
        return Some(if entry.place == Some(Place::File) {
            Origin::Inferred
        } else {
            Origin::Declared
        });
    }

    // The classifier knew JSON fields by their own headers.
    let column = &mut verdict.column;
    for name in column.names_mut() {
        if let Some(at) = profile.columns.iter().position(|it| it.finding.name == *name) {
            name.clone_from(&profile.located[at].name);
        }
    }
    column.name.clone_from(&entry.name);
    column.place.clone_from(&entry.place);
    None
}

/// Adds what only the values show to a standard's column.
fn complete(known: Column, inferred: Column) -> Column {
    let is_spelling = known.value_type == ValueType::Date
        && inferred.is_date()
        && inferred.value_type != ValueType::Year;
    let value_type = if is_spelling { inferred.value_type } else { known.value_type };
    let of = inferred.of.filter(|_| value_type == inferred.value_type);
    Column { value_type, of, unit: known.unit.or(inferred.unit), ..known }
}

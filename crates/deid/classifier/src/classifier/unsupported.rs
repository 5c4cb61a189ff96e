//! Finds the choices that no reading contests, but that little supports.
//!
//! A reader doubts only what it has words or forms for, and a new source brings others. So the
//! burden of proof is reversed here. A kept column is doubtful unless its header is recognised or
//! its values can identify nobody. A protected one is doubtful unless its values confirm it.

use medveil_detect::hidden_identifier;
use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, text};

use super::readers::Candidate;
use super::weigh::is_identifying;
use super::words::words;
use crate::draft::{Draft, Field, Meaning, is_record_number};

/// What else a column may be, and why. `joins` tells whether it references, or is referenced.
pub(super) fn alternative(draft: &Draft, at: usize, joins: bool) -> Option<(Meaning, Clue)> {
    let field = &draft.fields[at];
    let (column, clues) = (&field.verdict.column, &field.verdict.grounds.clues);
    // The name of an unknown code follows from that code, and may still be a place.
    let is_settled = |clue: &Clue| match clue {
        Clue::Derived => column.kind.is_some(),
        _ => clue.points() >= Clue::Sibling.points() || *clue == Clue::Label,
    };
    if column.value_type == ValueType::Narrative {
        return Some(((ValueType::Text, Some(Kind::FreeText)), Clue::Screened));
    }
    if clues.iter().any(is_settled) {
        return None;
    }
    let profile = &field.glimpse;
    let values = Candidate::bare(profile, &field.header);
    match column.kind {
        _ if field.values.sample.distinct() == 0 || draft.link == Some(at) => None,
        Some(Kind::FreeText) if field.header.has(&words().remark) => None,
        Some(Kind::FreeText) => Some(((ValueType::Narrative, None), Clue::Typed)),
        kind if is_record_number(kind) => may_be_code(field, &values).filter(|_| !joins),
        Some(kind) if is_identifying(kind) => {
            let content = super::assess::content(column);
            (!confirms(&values, column.value_type, kind)).then_some((content, Clue::Unconfirmed))
        }
        // A label that names nothing identifying is the source's own word.
        _ if draft.table.reference || column.label.is_some() => None,
        // Values that do not fit their header may be written in a way that no reader knows.
        None if values.named.is_some_and(is_identifying) && !profile.all(text::is_flag) => {
            Some(((column.value_type, values.named), Clue::Misfit))
        }
        None | Some(Kind::Measure) if values.numbers() >= 90 => among_numbers(draft, at, &values),
        None | Some(Kind::Measure) => among_texts(field, &values),
        Some(_) => None,
    }
}

/// Whether the values would suggest the kind under any header.
fn confirms(values: &Candidate<'_>, value_type: ValueType, kind: Kind) -> bool {
    let mostly = |test: &dyn Fn(&str) -> bool| values.profile.rough_percent(test) >= 50;
    match kind {
        Kind::PersonName => {
            let is_named = values.header.has(&words().name_part) && values.numbers() == 0;
            is_named && (values.header.words.len() == 1 || values.header.ends("name 姓名"))
                || mostly(&text::is_name)
        }
        Kind::Address if values.has_fractions() => values.within(-180.0, 180.0) == 100,
        Kind::Age => values.within(0.0, 130.0) >= 80 || values.numbers() < 50,
        Kind::BirthDate | Kind::EventDate => value_type == ValueType::Year,
        Kind::Postcode | Kind::DivisionCode => mostly(&|value| value.len() >= 5),
        Kind::Address | Kind::Geography | Kind::Employer => mostly(&|value| {
            let found = text::suspected(value);
            matches!(found, Some(Kind::Address | Kind::Geography | Kind::Employer))
                || values.header.words.len() == 1 && text::number(value).is_none()
        }),
        _ if kind.class() == Class::DirectIdentifier => {
            mostly(&|value| hidden_identifier(value).is_some() || text::count_digits(value) >= 7)
        }
        _ => !values.has_fractions() && values.distinct() <= 100,
    }
}

/// A key that joins nothing and recurs is as often a local code or a count.
fn may_be_code(field: &Field, values: &Candidate<'_>) -> Option<(Meaning, Clue)> {
    let is_own = field.values.is_unique && (field.header.is_key() || field.header.numbers_rows());
    let is_serial = |value: &str| value.len() >= 12 && text::is_token(value);
    let is_long = values.profile.percent(is_serial) >= 80 && field.header.is_key();
    let is_clear = is_own
        || is_long
        || field.header.names_provider()
        || field.header.ends(&words().credential)
        || field.verdict.column.kind != Some(Kind::UniqueId) && field.values.is_unique;
    (!is_clear).then_some(((ValueType::Code, None), Clue::Unjoined))
}

fn among_numbers(draft: &Draft, at: usize, values: &Candidate<'_>) -> Option<(Meaning, Clue)> {
    let field = &draft.fields[at];
    let (header, distinct) = (&field.header, field.values.sample.distinct());
    let age = Some(((ValueType::Number, Some(Kind::Age)), Clue::Possible));
    if header.has(&words().days) && values.within(0.0, 45_000.0) >= 95 {
        return age.filter(|_| values.reaches(15_000.0, 45_000.0));
    }
    let is_published = header.names_code_system() || values.profile.all(text::is_snomed);
    let is_filler = values.within(0.0, 0.0) == 100;
    if values.names_quantity() || values.has_fractions() || is_published || is_filler {
        return None;
    }
    let is_unknown = field.verdict.column.kind.is_none();
    let has_width = |width: usize| {
        let fits = |value: &str| text::integer(value).is_some_and(|digits| digits.len() == width);
        values.profile.percent(fits) >= 80
    };
    // Measurements fill their range, and vary in length where it is wide.
    let span = field.values.range.map_or(u128::MAX, |(low, high)| high - low);
    let is_sparse = span > 8 * u128::from(distinct);
    let is_padded = values.profile.texts().any(|value| value.len() > 1 && value.starts_with('0'));
    let is_enumerated = values.reaches(0.0, 2.0);
    if values.within(1880.0, 2040.0) >= 95 {
        let birth = ((ValueType::Year, Some(Kind::BirthDate)), Clue::Possible);
        values.reaches(1880.0, 1945.0).then_some(birth)
    } else if (4..=20).any(has_width) || has_width(3) && is_sparse || is_padded && distinct > 9 {
        Some(code(field))
    } else if !is_unknown {
        None
    } else if distinct >= 10 && values.within(0.0, 120.0) >= 90 && values.reaches(60.0, 120.0) {
        age
    } else if !values.is_opaque() {
        None
    } else if values.within(1.0, 31.0) == 100 && is_beside_year(draft, at) {
        Some(((ValueType::DatePart, Some(Kind::EventDate)), Clue::Neighbours))
    } else if distinct >= 2 && values.within(13.0, 120.0) >= 80 {
        age
    } else if is_enumerated && distinct > 12 || distinct >= 2 && has_width(3) {
        Some(code(field))
    } else {
        let is_personal = |other: &Field| {
            matches!(other.verdict.column.kind, Some(Kind::Age | Kind::BirthDate | Kind::Sex))
        };
        let is_grouping = is_enumerated && distinct > 2 && draft.fields.iter().any(is_personal);
        is_grouping.then_some(((ValueType::Code, Some(Kind::Ethnicity)), Clue::Opaque))
    }
}

fn is_beside_year(draft: &Draft, at: usize) -> bool {
    let mut neighbours = [at.wrapping_sub(1), at + 1].into_iter();
    let range = |other: usize| draft.fields.get(other)?.values.range;
    neighbours.any(|other| range(other).is_some_and(|(low, high)| low >= 1880 && high <= 2040))
}

fn among_texts(field: &Field, values: &Candidate<'_>) -> Option<(Meaning, Clue)> {
    let (profile, column) = (values.profile, &field.verdict.column);
    let is_code = |value: &str| {
        value.is_ascii() && text::count_digits(value) >= 2 && !value.contains([' ', '_', '/', ':'])
    };
    if profile.all(text::is_flag) || field.header.names_code_system() {
        None
    } else if profile.percent(is_code) >= 60 && column.value_type != ValueType::Number {
        (!values.are_clinical_codes()).then(|| code(field))
    } else if profile.all(medveil_schema::dates::is_time)
        || profile.percent(text::is_measurement) >= 70
        || profile.percent(text::is_plain) >= 70
    {
        None
    } else {
        // A few shared terms under `status` or `type` are a list of choices.
        let is_choice = column.kind.is_some() && column.value_type == ValueType::Category;
        (!is_choice || values.distinct() > 12)
            .then_some(((ValueType::Text, Some(Kind::FreeText)), Clue::UnknownWords))
    }
}

/// Unknown codes may number people if few rows share each, and places otherwise.
fn code(field: &Field) -> (Meaning, Clue) {
    let counts = field.glimpse.values.entries.values();
    let (values, rows) =
        counts.fold((0, 0), |(values, rows), (_, count)| (values + 1, rows + count));
    let meaning = match rows < 5 * values {
        true => (ValueType::Code, Some(Kind::UniqueId)),
        false => (ValueType::Area, Some(Kind::Geography)),
    };
    (meaning, Clue::UnknownCodes)
}

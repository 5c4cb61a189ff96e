//! Finds the cells of a kept column that hold something else: a date, an address, a remark.
//!
//! Each function looks at one row alone, so an auditor can repeat it.

use medveil_detect::{answers, header_kind, hidden_identifier};
use medveil_identifiers::kind::{Class, Kind};
use medveil_identifiers::{cell, pattern};

use crate::header::Header;
use crate::model::Column;
use crate::value_type::ValueType;
use crate::{dates, text};

pub use medveil_notes::has_coordinates;

/// The kind of a cell that does not belong in its column, among the kinds that matter.
pub fn stray(column: &Column, cell: &str, matters: impl Fn(&Kind) -> bool) -> Option<Kind> {
    if column.value_type == ValueType::Public {
        return None;
    }
    let value = &*cell::text(cell);
    if value.len() < 4 || cell::is_missing(value) {
        return None;
    }
    if text::number(value).is_some() {
        return stray_number(column, value).filter(matters);
    }
    if column.value_type == ValueType::Narrative && text::has_finding(value) {
        return Some(Kind::FreeText).filter(&matters).or_else(|| hidden_identifier(value));
    }
    let is_place =
        matches!(column.kind, Some(Kind::Geography | Kind::Institution | Kind::Employer));
    let is_open = matches!(column.value_type, ValueType::Mixed | ValueType::Number)
        && !text::is_measurement(value);
    let is_typed = column.value_type == ValueType::Text;
    let is_remark = || is_open || is_typed && text::suspected(value).is_some();
    let is_serial = || {
        text::is_token(value) && text::count_digits(value) >= 7
            || text::longest_number(value) >= 6 && !value.contains("000")
    };
    let tests: [&dyn Fn() -> Option<Kind>; 9] = [
        &|| hidden_identifier(value),
        &|| has_street(value).then_some(Kind::Address),
        &|| (!is_place && text::has_full_name(value)).then_some(Kind::PersonName),
        &|| dates::mentions_day(value).then_some(Kind::EventDate),
        &|| (text::is_prose(value) && is_remark()).then_some(Kind::FreeText),
        &|| (is_open && text::is_name(value)).then_some(Kind::PersonName),
        &|| (is_open && is_serial() && !dates::is_day(value)).then_some(Kind::UniqueId),
        &|| {
            let is_credible = |kind: &Kind| *kind != Kind::PersonName || !text::is_lone_word(value);
            is_open.then(|| text::suspected(value))?.filter(is_credible)
        },
        &|| (!is_place).then(|| named_in_category(column, value))?,
    ];
    tests.iter().filter_map(|test| test()).find(matters)
}

/// Like [`stray`], but only by a form that clinical terms and codes do not have by chance.
pub fn certainly_stray(
    column: &Column,
    cell: &str,
    matters: impl Fn(&Kind) -> bool,
) -> Option<Kind> {
    let value = &*cell::text(cell);
    if text::number(value).is_some() {
        // Only a check digit tells a person's number from a long code.
        let is_code = column.value_type == ValueType::Code && text::is_digits(value);
        let is_certain = |kind: &Kind| !is_code || *kind == Kind::CnResidentId;
        return hidden_identifier(value).filter(is_certain).filter(matters);
    }
    let has_eponyms = matches!(
        column.kind,
        Some(Kind::Diagnosis | Kind::Procedure | Kind::Drug | Kind::Geography | Kind::Institution)
    );
    let is_legal_form = |word: &str| {
        ["Ltd", "Inc", "Plc", "LLC", "GmbH", "Co"]
            .iter()
            .any(|form| form.eq_ignore_ascii_case(word))
    };
    let names_person = || text::has_full_name(value) && !text::words(value).any(is_legal_form);
    let found = [
        hidden_identifier(value),
        has_street(value).then_some(Kind::Address),
        (!has_eponyms && names_person()).then_some(Kind::PersonName),
        dates::mentions_day(value).then_some(Kind::EventDate),
    ];
    found.into_iter().flatten().find(matters)
}

/// The doctor or hospital in a value that many patients share.
fn named_in_category(column: &Column, value: &str) -> Option<Kind> {
    if !matches!(column.value_type, ValueType::Category | ValueType::Mixed) {
        return None;
    }
    // Herbs, brands and many words of two characters resemble Chinese names.
    let is_chinese_name = column.kind != Some(Kind::Drug)
        && value.len() == "三个字".len()
        && !value.is_ascii()
        && text::is_name(value)
        && text::suspected(value) == Some(Kind::PersonName);
    if is_chinese_name { Some(Kind::PersonName) } else { medveil_notes::named_in_label(value) }
}

fn stray_number(column: &Column, value: &str) -> Option<Kind> {
    let is_coded = column.value_type == ValueType::Code;
    match hidden_identifier(value) {
        // An NDC has as many digits as a mobile number.
        Some(Kind::Phone) if is_coded && column.kind == Some(Kind::Drug) => None,
        Some(_) if text::is_snomed(value) && (is_coded || value.len() == 15) => None,
        None if column.value_type == ValueType::Mixed && dates::is_day(value) => {
            Some(Kind::EventDate)
        }
        found => found,
    }
}

fn has_street(value: &str) -> bool {
    let starts = value.match_indices(' ').map(|(at, _)| at + 1);
    std::iter::once(0).chain(starts).any(|start| {
        let street = pattern::english_address(&value[start..]).map(|n| &value[start..start + n]);
        // In `20 MG DR Tablet` and `2 view chest CT`, the abbreviation means something else.
        street.is_some_and(|street| {
            let is_medical = |word: &str| {
                ["mg", "ml", "mcg", "hr", "way", "view", "lead"].contains(&&*word.to_lowercase())
            };
            !text::words(street).next().is_none_or(is_medical)
                && (street.contains(',')
                    || !text::words(street).any(|word| matches!(word, "DR" | "CT" | "SQ")))
        })
    })
}

/// The identifying kind that an item's name announces for its result: `Home ZIP code`.
pub fn announced(item: &str) -> Option<Kind> {
    let header = Header::plain(item);
    let kind = header_kind(item).filter(|kind| {
        kind.class() == Class::DirectIdentifier
            || matches!(kind, Kind::BirthDate | Kind::Postcode | Kind::Age | Kind::Employer)
            || *kind == Kind::Geography && header.has("city town county birthplace 籍贯 出生地")
    });
    kind.or_else(|| header.ends("name").then_some(Kind::PersonName).filter(|_| item.len() == 4))
}

/// Whether an item announces an address only by the abbreviation that begins it. `RUE sensation`
/// is about an arm, and `LAT view` about a radiograph.
pub fn is_false_address(item: &str) -> bool {
    item.split_once(' ').is_some_and(|(first, rest)| {
        first.len() == 3
            && first.bytes().all(|byte| byte.is_ascii_uppercase())
            && header_kind(first) == Some(Kind::Address)
            && rest.contains(char::is_lowercase)
            && announced(rest).is_none()
    })
}

/// Whether a result can be of the kind that its item announces. `CD4 cell: 350` is no telephone.
pub fn can_be(kind: Kind, result: &str) -> bool {
    use Kind::{Education, Ethnicity, MaritalStatus, Nationality, Occupation, Sex};
    let digits = text::count_digits(result);
    match kind {
        Sex | Ethnicity | Nationality | MaritalStatus | Education | Occupation => {
            answers::is_answer(kind, result)
        }
        _ if cell::is_missing(result) || text::is_flag(result) => false,
        Kind::Age => digits > 0,
        Kind::Address if text::number(result).is_some() => digits >= 5,
        Kind::PersonName | Kind::Address | Kind::Geography | Kind::Employer => {
            !text::is_measurement(result)
        }
        Kind::Email | Kind::Url => result.contains(['@', '/']),
        Kind::Phone => digits >= 7,
        Kind::Postcode => digits >= 2,
        _ => digits >= 4,
    }
}

/// Whether a cell is a range of round quantities, such as the dose `600-1200`. A telephone number
/// of seven digits is rarely round in both halves.
pub fn is_range(cell: &str) -> bool {
    let end = |digits: &str| {
        let is_plain = digits.len() <= 6 && !digits.starts_with('0');
        text::integer(digits)?
            .parse::<u32>()
            .ok()
            .filter(|n| is_plain && (n.is_multiple_of(10) || n.is_multiple_of(25)))
    };
    let ends = cell.split_once(['-', '~', '–']);
    let ends = ends.and_then(|(low, high)| end(low.trim()).zip(end(high.trim())));
    ends.is_some_and(|(low, high)| low < high && high <= 20 * low)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn judged(value_type: ValueType, cell: &str) -> Option<Kind> {
        stray(&Column { value_type, ..Column::default() }, cell, |_| true)
    }

    #[test]
    fn dates_are_found_in_any_spelling() {
        for cell in [
            "03/25/2024",
            "3/25/24 12:00:00 AM",
            "paid 25-APR-2024",
            "25APR2024",
            "since April 5th, 2024",
            "5 Apr 2024",
            "25.03.2024",
            "2024年3月5日复查",
        ] {
            assert_eq!(judged(ValueType::Category, cell), Some(Kind::EventDate), "{cell}");
        }
    }

    #[test]
    fn codes_results_and_drug_names_stay() {
        for cell in ["428191000124101", "8302-2", "0002-3227-30", "E11.900x001", "5-10-15"] {
            assert_eq!(judged(ValueType::Code, cell), None, "{cell}");
        }
        for cell in ["120/80", "<0.05", "Negative", "Never smoker", "1:160", "阴性"] {
            assert_eq!(judged(ValueType::Mixed, cell), None, "{cell}");
        }
        assert_eq!(judged(ValueType::Category, "Omeprazole 20 MG DR Capsule"), None);
    }

    #[test]
    fn addresses_and_names_among_results_are_found() {
        assert_eq!(judged(ValueType::Mixed, "at 18 Linden Road"), Some(Kind::Address));
        assert_eq!(judged(ValueType::Category, "per Dr. Okafor"), Some(Kind::PersonName));
        assert_eq!(announced("Postal code"), Some(Kind::Postcode));
        assert!(!can_be(Kind::Phone, "350"));
        assert!(is_false_address("RUE strength") && !is_false_address("Rue du domicile"));
    }

    #[test]
    fn a_company_is_not_certainly_a_person() {
        let certain = |cell: &str| certainly_stray(&Column::default(), cell, |_| true);
        assert_eq!(certain("syrup (John Smith Ltd)"), None);
        assert_eq!(certain("per Dr. Okafor"), Some(Kind::PersonName));
    }

    #[test]
    fn shared_labels_stay_unless_they_name_a_doctor_or_a_hospital() {
        let check = |kind, cells: &[&str]| {
            for cell in cells {
                assert_eq!(judged(ValueType::Category, cell), kind, "{cell}");
            }
        };
        check(
            None,
            &[
                "Golytely",
                "Jackson Pratt #2",
                "CANDIDA KRUSEI",
                "LONG TERM CARE HOSPITAL",
                "MR Brain",
                "White",
                "金银花",
                "转上级医院",
            ],
        );
        check(
            Some(Kind::PersonName),
            &["Seen by Rzepecki", "Okonkwo, Ada", "Tomasz Rzepecki MD", "per Nguyen", "张建国"],
        );
        check(
            Some(Kind::Institution),
            &["Mercy General Hospital", "Transfer to St. Anne's", "转杭州仁和医院"],
        );
    }
}

//! Reads names, contact details and other identifiers, and the numbers of records.

use medveil_detect::{header_kind, hidden_identifier};
use medveil_identifiers::kind::{Class, Kind};
use medveil_identifiers::pattern;
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, text};

use super::{Candidate, NAMED, Reading};
use crate::classifier::words::{lists, words};
use crate::draft::is_record_number;

pub(super) fn read(column: &Candidate<'_>) -> Option<Reading> {
    let Some(kind) = proposed(column).filter(|kind| fits(column, *kind)) else {
        return person_in_charge(column).or_else(|| record_number(column));
    };
    let clues = match column.profile.finding.confidence {
        _ if column.is_named => NAMED,
        55.. => &[Clue::LikelyForm, Clue::Fit],
        _ => &[Clue::LikelyForm],
    };
    Some(column.reading(ValueType::Text, kind, clues))
}

/// The identifier that a header names although the values do not fit it. It never wins, but a
/// steward should look.
pub(super) fn refuted(column: &Candidate<'_>) -> Option<Reading> {
    let kind = proposed(column).filter(|kind| column.is_named && !fits(column, *kind))?;
    let is_obvious = column.profile.all(text::is_flag) || column.names_quantity();
    (!is_obvious).then(|| column.reading(ValueType::Text, kind, &[Clue::Header, Clue::Misfit]))
}

fn proposed(column: &Candidate<'_>) -> Option<Kind> {
    let identifies = |kind: &Kind| kind.class() == Class::DirectIdentifier;
    column.proposed.filter(identifies).filter(|kind| !is_record_number(Some(*kind)))
}

fn fits(column: &Candidate<'_>, kind: Kind) -> bool {
    let Candidate { profile, header, is_named, .. } = *column;
    let is_small = |value: &str| text::number(value).is_some_and(|n| n.abs() < 1000.0);
    let is_everyday = |value: &str| is_small(value) || text::is_common(value);
    let is_counted = column.names_quantity() && column.within(-1e5, 1e5) >= 90;
    let is_refuted = match kind {
        _ if profile.all(text::is_flag) => !header.has("initial name mi middle"),
        _ if is_counted => true,
        _ if column.is_label
            && profile.all(is_everyday)
            && !header.has("name latitude longitude") =>
        {
            true
        }
        // The key of a user, under a header such as `operator`.
        Kind::PersonName if profile.all(|value| value.len() >= 16 && text::is_token(value)) => true,
        Kind::Address => column.distinct() <= 8 && profile.all(text::is_common),
        Kind::PersonName if !is_named => {
            super::content::tells_origin(column) || profile.rough_percent(text::is_name) < 30
        }
        Kind::PersonName => {
            let are_numbers = column.has_fractions() || column.within(-1e5, 1e5) >= 90;
            header.is_key() || header.is_number() || are_numbers && !header.has("name 姓名")
        }
        Kind::Phone | Kind::BankCard | Kind::CnResidentId if !is_named => {
            let is_sure = |value: &str| hidden_identifier(value).is_some();
            header.names_code_system()
                || profile.percent(text::is_snomed) >= 90
                || (header.is_key() || header.is_code()) && profile.rough_percent(is_sure) < 50
        }
        // A count of contacts, with a few slips of the keyboard among it.
        Kind::Phone if profile.percent(is_small) >= 80 => true,
        Kind::IpAddress if column.within(-1e7, 1e7) == 100 => true,
        Kind::Phone | Kind::MacAddress | Kind::IpAddress | Kind::Biometric | Kind::Url => {
            profile.all(is_everyday)
        }
        _ => false,
    };
    !is_refuted
}

/// A name under a header such as `dept_leader`, whose first word names something else.
fn person_in_charge(column: &Candidate<'_>) -> Option<Reading> {
    // Staff often appear under a Chinese nickname.
    let is_name = |value: &str| {
        text::is_name(value)
            || (2..=3).contains(&value.chars().count())
                && value.chars().all(|letter| ('一'..='鿿').contains(&letter))
                && !text::is_common(value)
    };
    (column.header.ends(&words().in_charge) && column.profile.rough_percent(is_name) >= 60)
        .then(|| column.reading(ValueType::Text, Kind::PersonName, NAMED))
}

/// The number of a patient, a visit or another record.
fn record_number(column: &Candidate<'_>) -> Option<Reading> {
    let Candidate { profile, header, proposed, is_named, .. } = *column;
    let key = |kind: Kind, clues| column.reading(ValueType::Code, kind, clues);
    let is_brief = |value: &str| {
        text::longest_number(value) < 4 && !text::is_token(value) && text::is_plain(value)
    };
    let is_long = || !profile.all(is_brief);
    if column.is_label && header.names_patient() && !column.has_fractions() {
        return Some(key(Kind::PatientId, NAMED));
    }
    // "Visit number" also labels the first, second and third visit.
    if column.is_label && !(is_long() && (header.is_key() || header.is_number())) {
        return None;
    }
    if is_record_number(proposed) && proposed != Some(Kind::UniqueId) {
        // `patient_id_type` and `encounter_class` describe a key.
        let is_worded = |value: &str| text::count_digits(value) == 0 && text::is_plain(value);
        let describes = profile.all(|value| value.len() > 2 && is_worded(value));
        return proposed.filter(|_| !describes || header.is_key()).map(|kind| key(kind, NAMED));
    }
    if profile.percent(|value| pattern::uuid(value.as_bytes())) >= 50 {
        return Some(key(Kind::UniqueId, &[Clue::Form]));
    }
    // `case_code` and `casenum` number episodes. `visit_code` may be `V1`, and `visitnum` recurs.
    let is_episode =
        header.stem().len() < header.joined.len() && lists(&words().episode, header.stem());
    let is_numbered =
        || profile.percent(text::is_token) >= 80 || profile.is_unique() && column.distinct() >= 10;
    if is_episode && !header.is_key() && !header.names_code_system() && is_numbered()
        || header.ends(&words().credential)
            && !profile.all(|value| text::is_flag(value) || text::is_common(value))
    {
        return Some(key(Kind::UniqueId, NAMED));
    }
    if header.names_code_system()
        || header.is_code() && header.is_key()
        || column.has_fractions() && !header.is_key()
        || is_named && proposed.is_some_and(|kind| kind.class() == Class::QuasiIdentifier)
    {
        return None;
    }
    let is_serial =
        profile.is_unique() && column.distinct() >= 10 && proposed == Some(Kind::UniqueId);
    let is_key = if header.is_number() && !header.is_key() {
        is_serial || is_long() && !header.is_result()
    } else {
        header.is_key()
            || proposed == Some(Kind::UniqueId) && is_named && (is_long() || column.distinct() > 2)
            || is_serial && header.numbers_rows()
    };
    if !is_key {
        return numbers_people(column).then(|| key(Kind::UniqueId, &[Clue::HeaderHint, Clue::Fit]));
    }
    // `outcome_id` may hold `ALIVE` and `RECOVERED`.
    let is_choice =
        |value: &str| value.len() > 3 && is_brief(value) && text::count_digits(value) == 0;
    if profile.all(is_choice) && !profile.is_unique() && !header.names_provider() {
        return None;
    }
    let reading = key(Kind::UniqueId, NAMED);
    let may_be_code = header.names_category() && !header.names_provider();
    Some(if may_be_code { reading.unless_shared(ValueType::Code, None) } else { reading })
}

/// Whether numbers stand for the people whom the header ends in: `surgeon`, but not
/// `surgeon_volume`.
fn numbers_people(column: &Candidate<'_>) -> bool {
    let header = column.header;
    let last = header.words.last().map_or("", String::as_str);
    // Chinese has no spaces, and its words for people have two or three characters.
    let start =
        last.char_indices().rev().nth(1).filter(|_| !last.is_ascii()).map_or(0, |(at, _)| at);
    let is_person = |word: &str| header_kind(word) == Some(Kind::PersonName);
    column.proposed == Some(Kind::PersonName)
        && column.is_named
        && column.numbers() >= 90
        && !column.profile.all(text::is_flag)
        && !column.names_quantity()
        && (is_person(&last[start..]) || is_person(last) || header.ends("by code cd 编码 代码"))
}

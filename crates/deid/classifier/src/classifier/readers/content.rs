//! Reads what no other reader claims: demographics, codes, measurements, terms and typed text.

use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, text};

use super::{Candidate, NAMED, Reading};
use crate::classifier::Distribution;
use crate::classifier::words::words;

/// A column without values is what its header says.
pub(super) fn empty(column: &Candidate<'_>) -> Reading {
    match column.proposed {
        Some(kind @ (Kind::BirthDate | Kind::EventDate)) => {
            column.reading(ValueType::Date, kind, NAMED)
        }
        None if column.header.is_key() => column.reading(ValueType::Code, Kind::UniqueId, NAMED),
        kind => column.reading(ValueType::Mixed, kind, NAMED),
    }
}

pub(super) fn read(column: &Candidate<'_>) -> Reading {
    let Candidate { profile, header, .. } = *column;
    let kind = kind(column);
    let is_numeric = profile.percent(text::is_measurement) >= 90;
    if kind.is_some_and(|k| k.class() == Class::QuasiIdentifier || k == Kind::Institution) {
        let value_type = if is_numeric { ValueType::Code } else { ValueType::Category };
        let clues = match profile.finding.confidence {
            _ if column.is_named || kind != column.proposed => NAMED,
            55.. => &[Clue::LikelyForm, Clue::Shared],
            _ => &[Clue::LikelyForm],
        };
        return column.reading(value_type, kind, clues);
    }
    let is_clinical =
        matches!(kind, Some(Kind::Diagnosis | Kind::DiagnosisCode | Kind::Procedure | Kind::Drug));
    // Local codes are short. A long one may be anybody's number.
    let is_known = is_clinical || header.is_key() || header.names_code_system();
    let is_code = |value: &str| {
        (is_known || text::longest_number(value) < 10 || text::is_snomed(value))
            && text::count_digits(value) > 0
            && value.is_ascii()
            && !value.replace(", ", "").contains(' ')
    };
    if (is_clinical || header.is_code()) && profile.percent(is_code) >= 60
        || column.distinct() >= 3 && profile.percent(text::is_snomed) >= 90
        || (header.has(&words().clinical_code) || header.joined.starts_with("diag"))
            && are_clinical_codes(column)
    {
        return kept(column, ValueType::Code, kind);
    }
    if is_serial_number(column, kind) {
        return if header.names_provider() {
            column.reading(ValueType::Code, Kind::UniqueId, &[Clue::HeaderHint, Clue::Fit])
        } else {
            serial_or_code(column, kind)
        };
    }
    if is_numeric && !header.is_result() {
        return kept(column, ValueType::Number, kind);
    }
    let is_note = column.proposed == Some(Kind::FreeText) || header.is_note();
    let is_typed = is_note || profile.percent(text::is_prose) >= 30 && !header.is_result();
    if is_numeric || !is_typed && profile.percent(text::is_measurement) >= 30 {
        return kept(column, ValueType::Mixed, kind);
    }
    terms_or_text(column, kind, is_clinical)
}

/// Study content. Whatever its header says, it has the same low weight.
fn kept(column: &Candidate<'_>, value_type: ValueType, kind: Option<Kind>) -> Reading {
    column.reading(value_type, kind, &[Clue::Unrecognised])
}

/// Tokens that number people or records, unless patients share them.
fn serial_or_code(column: &Candidate<'_>, kind: Option<Kind>) -> Reading {
    let reading = column.reading(ValueType::Code, Kind::UniqueId, &[Clue::Rare]);
    let mut reading = reading.unless_shared(ValueType::Code, kind);
    // Most codes of a classification are rare. That a few recur shows that they number nobody.
    if are_clinical_codes(column) {
        reading.verdict.sharing = 10;
    }
    reading
}

/// Whether the values have the form of ICD-10 or OPCS-4, alone or in lists. Serial numbers of this
/// form would all begin with one letter.
pub(super) fn are_clinical_codes(column: &Candidate<'_>) -> bool {
    let is_code = |code: &str| match code.trim().as_bytes() {
        [b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9', rest @ ..] => {
            let rest = rest.strip_prefix(b".").unwrap_or(rest);
            rest.len() <= 2 && rest.iter().all(|byte| byte.is_ascii_digit() || *byte == b'X')
        }
        [] | [b'-'] => true,
        _ => false,
    };
    let letters =
        column.profile.texts().filter_map(|value| value.bytes().find(|byte| *byte != b'*'));
    let letters = letters.fold(0_u32, |seen, letter| seen | 1 << (letter % 32));
    column.profile.percent(|value| value.split([',', ';', '|', '/', '*']).all(is_code)) >= 80
        && u64::from(letters.count_ones()) >= column.distinct().div_ceil(4).min(3)
}

/// The proposed kind, unless the values refute it.
fn kind(column: &Candidate<'_>) -> Option<Kind> {
    let Candidate { profile, header, .. } = *column;
    let is_number = column.numbers() == 100;
    let is_small = column.within(-99.0, 99.0) == 100;
    let is_worded = || profile.percent(|value| value.contains(char::is_alphabetic)) >= 50;
    let glued = (header.names_diagnosis() && is_worded()).then_some(Kind::Diagnosis);
    let clinical = column.named.filter(|kind| kind.class() == Class::Sensitive).or(glued);
    let holds = |kind: &Kind| match kind {
        Kind::BirthDate | Kind::EventDate | Kind::Age | Kind::FreeText => false,
        Kind::DivisionCode | Kind::Postcode => {
            // Many RxNorm codes are also those of Chinese counties.
            let is_medical =
                clinical.is_some() || header.names_code_system() || header.has("rx med");
            column.is_named || !(is_medical || header.is_code() && header.stem().is_empty())
        }
        Kind::Geography if column.is_named && is_number => {
            !column.has_fractions()
                && !(is_small && (column.is_label || header.has("place location")))
        }
        Kind::Geography if column.is_named => !column.has_fractions() && names_places(column),
        _ if column.is_label && !is_what_the_label_names(column, *kind) => false,
        Kind::MaritalStatus => column.is_named || !profile.all(text::is_flag),
        Kind::Employer if header.has(&words().maker) => false,
        Kind::Employer | Kind::Institution => !is_small && !profile.all(text::is_flag),
        kind => kind.class() != Class::DirectIdentifier,
    };
    // "Disease Free (Months)" and "num_procedures" measure something; they name nothing.
    let is_quantity = |kind: &Kind| {
        matches!(kind, Kind::Diagnosis | Kind::DiagnosisCode | Kind::Procedure)
            && is_number
            && !header.is_code()
            && (header.has(&words().duration)
                || header.has("duration 次数 个数")
                || is_small && header.has("count num number"))
    };
    // A diagnosis-related group is a billing code, although it looks like ICD-9.
    let is_group = |kind: &Kind| {
        matches!(kind, Kind::Diagnosis | Kind::DiagnosisCode)
            && header.has("drg diagnosisgroup relatedgroup")
    };
    let procedure = header.ends("hcpcs hcpcscode hcpcscd").then_some(Kind::Procedure);
    let kind = procedure
        .or(column.proposed.filter(holds))
        .or(clinical)
        .filter(|kind| !is_quantity(kind) && !is_group(kind));
    if matches!(kind, None | Some(Kind::Measure)) && tells_origin(column) {
        Some(Kind::Ethnicity)
    } else {
        kind
    }
}

/// Whether a label names a demographic, as "Race or origin" does, and does not merely mention one,
/// as "Ever had sex" and "Hours worked at main job" do.
fn is_what_the_label_names(column: &Candidate<'_>, kind: Kind) -> bool {
    let most = match kind {
        Kind::Sex => 6,
        Kind::MaritalStatus => 12,
        Kind::Education => 40,
        _ => 1000,
    };
    let words = &column.header.words;
    let start = words.iter().take(2).cloned().collect::<Vec<_>>().join(" ");
    let is_first = medveil_detect::header_kind(&start) == Some(kind);
    let is_question = column.header.has("had have has ever did do does with");
    column.distinct() <= most
        && !column.has_fractions()
        && (is_first || words.len() <= 4 && !is_question)
        && !(is_question && kind == Kind::Sex)
}

/// Whether the column is a flag for a race, or names a language or religion. Acquaintances know
/// these as they know an ethnicity.
pub(super) fn tells_origin(column: &Candidate<'_>) -> bool {
    let Candidate { profile, header, .. } = *column;
    if profile.all(text::is_flag) {
        return header.has("race hispanic latino caucasian")
            || matches!(header.stem(), "white" | "black" | "asian");
    }
    header.ends("language religion 母语 宗教 宗教信仰")
        && profile.all(|value| text::count_digits(value) == 0 && value.chars().count() <= 40)
        && column.distinct() <= 100
        && !profile.is_unique()
}

/// Whether a "state" or "location" is on a map, and not in a body or a hospital.
fn names_places(column: &Candidate<'_>) -> bool {
    let (header, words) = (column.header, words());
    let is_vague = header.has(&words.vague_place);
    let is_everyday = |value: &str| {
        let has_word = || text::words(value).any(|word| word.len() > 3 && text::is_common(word));
        value.len() > 2
            && (text::is_plain(value) || is_vague && value.is_ascii() && has_word())
            && !matches!(
                text::suspected(value),
                Some(Kind::Geography | Kind::Institution | Kind::Address)
            )
    };
    // Patients are admitted from and discharged to kinds of places, many of them abbreviated.
    let enough = if header.has("admission admit discharge") { 50 } else { 70 };
    !header.has(&words.any_place)
        || header.has(&words.town)
        || column.profile.rough_percent(is_everyday) < enough
}

/// Whether the values could number people or records. Quantities vary in length or are round.
fn is_serial_number(column: &Candidate<'_>, kind: Option<Kind>) -> bool {
    let profile = column.profile;
    if profile.percent(text::is_token) < 80 {
        return false;
    }
    if profile.percent(|value| text::integer(value).is_some()) < 80 {
        return true;
    }
    let is_quantity = matches!(kind, Some(Kind::Amount | Kind::LaboratoryValue));
    let is_round = column.distinct() >= 5 && profile.percent(|value| value.ends_with("00")) >= 60;
    let has_width = |width| {
        profile.percent(|value| text::integer(value).is_some_and(|n| n.len() == width)) >= 80
    };

    // Numbers that only cluster like a measurement still tell patients apart, and so stay open.
    let is_measured = Distribution::new(profile).is_some_and(|numbers| {
        let rows: u64 = profile.values.entries.values().map(|(_, count)| count).sum();
        let is_rare = rows * 3 <= profile.values.entries.len() as u64 * 4;
        let clusters =
            numbers.is_peaked && is_rare && !numbers.is_sorted && numbers.usual.1 < 1_000_000_000;
        !numbers.is_assigned() && (column.names_measure() || clusters)
    });
    !is_quantity
        && !is_round
        && !is_measured
        && ((5..8).any(has_width) || column.within(0.0, 1e7) < 50)
}

/// Whether the header names clinical content, and its values are short phrases without any
/// identifier. In a small table even the commonest complaint is rare, so rarity says nothing.
fn is_clinical_phrases(column: &Candidate<'_>) -> bool {
    let (Candidate { profile, header, .. }, words) = (*column, words());
    header.has(&words.clinical_text)
        && !header.has(&words.remark)
        && !header.names_provider()
        && (column.proposed == Some(Kind::FreeText) || profile.percent(text::is_plain) < 90)
        && profile.all(|value| !text::is_prose(value) && !text::has_finding(value))
}

/// Terms from a list, names, or typed text.
fn terms_or_text(column: &Candidate<'_>, kind: Option<Kind>, is_clinical: bool) -> Reading {
    let Candidate { profile, header, .. } = *column;
    // Text that is only cleaned protects less than any identifying kind, so it weighs little.
    let free_text = |clue| column.reading(ValueType::Text, Kind::FreeText, &[clue]);
    let is_note = column.proposed == Some(Kind::FreeText);
    let names_provider = header.names_provider()
        && header.ends("name nam 名称")
        && !header.has("type specialty 类型");
    if is_clinical_phrases(column) && !is_clinical {
        return kept(column, ValueType::Narrative, None).unless_shared(ValueType::Category, kind);
    }
    if is_note && column.is_named && !header.is_description() && !header.has("reason history 史")
        || header.is_note()
        || names_provider && !is_clinical
    {
        return free_text(Clue::Header);
    }
    if header.is_result() && !header.is_description() && !is_note {
        return kept(column, ValueType::Mixed, kind);
    }
    let names = profile.rough_percent(text::is_name);
    if names >= if kind.is_some() { 60 } else { 30 } {
        let clues: &[Clue] =
            if names >= 80 { &[Clue::LikelyForm, Clue::Fit] } else { &[Clue::LikelyForm] };
        return column.reading(ValueType::Text, Kind::PersonName, clues);
    }
    let is_prose = profile.percent(text::is_prose) >= 30;
    if is_clinical || kind.is_some() && !is_prose && profile.rough_percent(text::is_plain) >= 50 {
        return kept(column, ValueType::Text, kind).unless_shared(ValueType::Category, kind);
    }
    let is_short = |value: &str| {
        text::is_lone_word(value) && (value.len() <= 3 || text::count_digits(value) > 0)
    };
    if profile.all(is_short) && column.distinct() > 12 && !profile.all(text::is_common) {
        // Initials, or codes.
        return serial_or_code(column, kind);
    }
    let is_plain =
        |value: &str| is_short(value) || text::is_plain(value) && text::count_digits(value) < 5;
    if !is_prose && !is_note && profile.rough_percent(is_plain) >= 90 {
        return kept(column, ValueType::Mixed, kind).unless_shared(ValueType::Category, kind);
    }
    // A handful of unknown words are treatment arms or the like.
    let is_name = |value: &str| {
        let is_label = column.distinct() <= 6 && text::is_lone_word(value)
            || value.is_ascii()
                && !value.contains(char::is_uppercase)
                && text::count_digits(value) < 5;
        text::suspected(value).is_some_and(|kind| kind == Kind::Geography || !is_label)
    };
    let clue = if is_prose || is_note { Clue::Header } else { Clue::Rare };
    let clue = if is_prose && !is_note { Clue::Prose } else { clue };
    match kind {
        _ if profile.rough_percent(is_name) > 50 => free_text(clue),
        Some(_) if !is_prose => {
            kept(column, ValueType::Mixed, kind).unless_shared(ValueType::Category, kind)
        }
        _ => free_text(clue).unless_shared(ValueType::Category, kind),
    }
}

//! Finds identifiers in cells of columns that hold something else, such as a relative's telephone
//! number after a diagnosis.
//!
//! Kept columns are checked in every row. So only near-certain identifiers count, and a quick check
//! of the bytes skips most cells. Codes of drugs, findings and tests are no identifiers, however
//! many digits they have.

use medveil_identifiers::cell;
use medveil_identifiers::kind_set::KindSet;
use medveil_identifiers::name::is_han;
use medveil_identifiers::{Span, find_spans};

use crate::code::calendar::{Date, Precision};
use crate::code::mainland_phone::{self, Phone, area_code_len};
use crate::kind::{Class, Kind};

/// The identifier within a value, if there is one.
///
/// ```
/// use medveil_detect::hidden_identifier;
/// use medveil_identifiers::kind::Kind;
///
/// assert_eq!(hidden_identifier("肺炎 13800138000"), Some(Kind::Phone));
/// assert_eq!(hidden_identifier("肺炎 J18.900"), None);
/// ```
pub fn hidden_identifier(value: &str) -> Option<Kind> {
    if !may_hide(value.as_bytes()) {
        return None;
    }
    find_spans(value).find(|span| is_certain(value, span)).map(|span| span.kind)
}

/// Whether a value tells a day, alone or among other words.
///
/// ```
/// use medveil_detect::tells_day;
///
/// assert!(tells_day("死亡 2024-04-12"));
/// assert!(!tells_day("2024 年"));
/// ```
pub fn tells_day(value: &str) -> bool {
    const SHORTEST: &str = "2024-1-5";
    let bytes = value.as_bytes();
    let Some(last) = bytes.len().checked_sub(SHORTEST.len()) else { return false };
    let begins = |at: &usize| {
        matches!(bytes[*at..], [b'1', b'9', ..] | [b'2', b'0', ..])
            && (*at == 0 || !matches!(bytes[at - 1], b'.' | b'-' | b'/' | b'0'..=b'z'))
    };
    (0..=last).filter(begins).any(|at| {
        let part = |c: char| c.is_ascii_digit() || "-/.年月日号".contains(c);
        let text = &value[at..];
        let day = &text[..text.find(|c| !part(c)).unwrap_or(text.len())];
        // Without separators, it may be a code.
        let day = day.trim_end_matches(['-', '/', '.']);
        day.contains(|c: char| !c.is_ascii_digit())
            && Date::parse(day).is_some_and(|found| found.precision == Precision::Day)
    })
}

/// The identifier that a cell names for the value beside it, as in `last_name,Walker`.
pub fn labelled_identifier(label: &str) -> Option<Kind> {
    let identifies =
        |kind: &Kind| kind.class() == Class::DirectIdentifier || *kind == Kind::BirthDate;
    crate::header_kind(label).filter(identifies)
}

/// Whether the cells of a column with this name say what the values beside them are: `test`,
/// `项目`.
pub fn names_values(header: &str) -> bool {
    const WORDS: &[&str] = &[
        "attribute",
        "field",
        "field name",
        "item",
        "item name",
        "parameter",
        "question",
        "test",
        "test name",
        "variable",
        "variable name",
        "字段",
        "字段名",
        "指标",
        "指标名称",
        "检验项目",
        "项目",
        "项目名称",
        "问题",
    ];
    is_one_of(header, WORDS)
}

/// Whether a column with this name holds values of several kinds: `result`, `结果`.
pub fn holds_values(header: &str) -> bool {
    const WORDS: &[&str] = &[
        "answer",
        "response",
        "result",
        "test result",
        "value",
        "值",
        "内容",
        "取值",
        "检验结果",
        "答案",
        "结果",
        "结果值",
        "项目结果",
    ];
    is_one_of(header, WORDS)
}

fn is_one_of(header: &str, words: &[&str]) -> bool {
    let header = cell::header(header).to_lowercase().replace(['_', '-', '.'], " ");
    words.contains(&header.trim())
}

/// The number of bytes of the shortest value that [may hide](may_hide) an identifier.
pub const SHORTEST_HIDDEN: usize = 9;

/// Whether a value may contain an identifier. It must be long enough, and have enough digits, an
/// `@`, or text that may name a person.
#[inline]
pub fn may_hide(value: &[u8]) -> bool {
    if value.len() < SHORTEST_HIDDEN {
        return false;
    }
    // A full-width digit has the byte 0xBC. A measurement has a decimal point.
    let count =
        |is: fn(u8) -> bool| value.iter().map(|b| u8::from(is(*b))).fold(0_u8, u8::saturating_add);
    let digits = count(|b| b.is_ascii_digit() | (b == 0xbc));
    let letters = count(|b| b >= 0xe4);
    // A licence plate is a Han character with five letters and digits.
    letters >= 4
        || letters >= 1 && digits >= 4
        || digits >= 7 && !is_decimal(value) && !is_date(value)
        || value.contains(&b'@')
}

fn is_decimal(value: &[u8]) -> bool {
    value.contains(&b'.')
        && value.iter().all(|b| b.is_ascii_digit() || matches!(b, b'.' | b'-' | b'+' | b'e' | b'E'))
}

/// Whether a value is a date alone, in the form `2024-01-05`.
fn is_date(value: &[u8]) -> bool {
    let fits = |(at, byte): (usize, &u8)| {
        if matches!(at, 4 | 7) { *byte == b'-' } else { byte.is_ascii_digit() }
    };
    value.len() == 10 && value.iter().enumerate().all(fits)
}

fn is_certain(value: &str, span: &Span) -> bool {
    /// Numbers that are recognised by the word before them.
    const LABELLED: KindSet = KindSet::of(&[
        Kind::PatientId,
        Kind::MedicalRecordNumber,
        Kind::InpatientNumber,
        Kind::InsuranceNumber,
        Kind::Passport,
        Kind::HmtPermit,
        Kind::BankCard,
    ]);
    let text = &value[span.start..span.end];
    let digits = text.bytes().filter(u8::is_ascii_digit).count();
    match span.kind {
        Kind::CnResidentId | Kind::Email | Kind::SocialSecurityNumber | Kind::LicencePlate => true,
        Kind::Phone => is_telephone(text, text.len() == value.len()),
        Kind::PersonName => text.chars().all(is_han),
        Kind::Address => text.chars().any(is_han) && digits > 0,
        kind => {
            // 国药准字H20040123 is the number of a drug. English words may belong to a description:
            // "office visit 99213".
            let before = value[..span.start].trim_end_matches(|c: char| !c.is_alphabetic());
            let named = before.ends_with(['证', '照', '号', '码', '卡'])
                || before.to_lowercase().ends_with("mrn");
            LABELLED.contains(kind) && digits >= 6 && named
        }
    }
}

/// Whether a number has the groups of a telephone number. Drug codes have as many digits, but other
/// groups.
fn is_telephone(text: &str, alone: bool) -> bool {
    let groups: Vec<&str> =
        text.split(|c: char| !c.is_ascii_digit()).filter(|group| !group.is_empty()).collect();
    let lengths: Vec<usize> = groups.iter().map(|group| group.len()).collect();
    match mainland_phone::parse(text) {
        Some(Phone::Mobile | Phone::International) => true,
        Some(Phone::Landline) if lengths.len() > 1 => {
            groups[0].starts_with("86") || area_code_len(groups[0].as_bytes()) == Some(lengths[0])
        }
        Some(Phone::Landline) => !alone,
        Some(Phone::NorthAmerican) => lengths.ends_with(&[3, 3, 4]),
        Some(Phone::TollFree) => false,
        None => !text.is_ascii(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identifiers_are_found_behind_what_a_column_is_for() {
        for (value, kind) in [
            ("胆囊炎（女儿 15900159000）", Kind::Phone),
            ("胆囊炎 １５９００１５９０００", Kind::Phone),
            ("骨折110105 19491231 002X", Kind::CnResidentId),
            ("门诊，住院号00731925", Kind::InpatientNumber),
            ("hypertension, ask lena@example.org", Kind::Email),
            ("肺炎，家属孙丽", Kind::PersonName),
            ("京A12345车祸伤", Kind::LicencePlate),
            ("骨折 鄂A12345", Kind::LicencePlate),
            ("15900159000", Kind::Phone),
            ("肺炎 0571-87654321", Kind::Phone),
            ("asthma, call 212-555-0123", Kind::Phone),
        ] {
            assert_eq!(hidden_identifier(value), Some(kind), "{value}");
        }
    }

    #[test]
    fn days_are_found_among_other_words() {
        for value in [
            "2024-04-12",
            "死亡 2024-04-12",
            "2024-04-16入院",
            "died 2024/4/6, at home",
            "2024年4月6日",
        ] {
            assert!(tells_day(value), "{value}");
        }
        for value in [
            "",
            "2024",
            "2024-04",
            "国药准字H20040123",
            "20240412",
            "50090-2024-10",
            "E11.900x001",
            "1999.5",
            "42.2024-01-05",
            "肺炎 2024 年复查",
        ] {
            assert!(!tells_day(value), "{value}");
        }
    }

    #[test]
    fn labels_name_identifiers_and_tests_do_not() {
        for label in ["last_name", "dob", "联系人", "Phone number", "MRN", "身份证号"] {
            assert!(labelled_identifier(label).is_some(), "{label}");
        }
        for word in include_str!("../../../base/identifiers/src/words/tests.txt").split([',', '\n'])
        {
            assert_eq!(labelled_identifier(word), None, "{word}");
        }
        assert!(names_values("Field_Name") && holds_values("结果") && !names_values("diagnosis"));
    }

    #[test]
    fn codes_and_measurements_are_no_identifiers() {
        for value in [
            "16114001000119103",
            "900000000000207008",
            "0093-7146-56",
            "00093-7146-56",
            "50090-2869-0",
            "0228-2067-10",
            "02282067100",
            "国药准字H20040123",
            "42.37570000000051",
            "-71.10300000000231",
            "2024-01-05 10:20:33",
            "120/80 mmHg",
            "Office visit 99213 (procedure)",
            "E11.900x001",
            "1000000/1200000",
            "LOINC 2345-7",
            "护理观察：患者安静",
        ] {
            assert_eq!(hidden_identifier(value), None, "{value}");
        }
    }

    #[test]
    fn no_word_of_medicine_is_taken_for_an_identifier() {
        for list in [
            include_str!("../../../base/identifiers/src/words/diagnoses.txt"),
            include_str!("../../../base/identifiers/src/words/drugs.txt"),
            include_str!("../../../base/identifiers/src/words/tests.txt"),
            include_str!("../../../base/identifiers/src/words/departments.txt"),
            include_str!("../../../base/identifiers/src/words/occupations.txt"),
        ] {
            for word in list.split([',', '\n']) {
                assert_eq!(hidden_identifier(word), None, "{word}");
            }
        }
    }
}

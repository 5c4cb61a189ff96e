//! Formats and reading options that the user states, which overrule recognition.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::{Mutex, PoisonError};

use medveil_errors::Coded;
use medveil_table::{Hints, TimeZone};

use crate::format::Format;

/// The format of some files, parsed from `FORMAT` or `PATTERN=FORMAT`, such as `*.txt=text`.
///
/// A pattern matches the name of a file or its path in the input, ignoring ASCII case. `*` stands
/// for any text.
#[derive(Clone, Debug)]
pub struct FormatRule {
    pattern: String,
    declaration: FormatDeclaration,
}

/// A rule that names no known format.
#[derive(Debug, thiserror::Error, Coded)]
#[error("unknown format; expected one of {}", NAMES.map(|(name, _)| name).join(", "))]
#[coded("usage.invalid", "未知格式；可选：{}", NAMES.map(|(name, _)| name).join("、"))]
pub struct UnknownFormat;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FormatDeclaration {
    Format(Format),
    /// The content decides, whatever the extension.
    Auto,
    /// The file is left out.
    Skip,
}

/// States the formats of the files of `input` for all later operations of this process. The first
/// rule that matches a file decides. An empty list withdraws the statement.
pub fn declare_formats(input: PathBuf, rules: Vec<FormatRule>) {
    DECLARED.lock().unwrap_or_else(PoisonError::into_inner).insert(input, rules);
}

/// States how inputs are read in all later operations of this thread. `hints` apply to the parts
/// and quoting of CSV tables, and `zone` to Parquet timestamps that are stored in UTC.
pub fn declare_reading(hints: Hints, zone: Option<TimeZone>) {
    READING.set((hints, zone));
}

/// Like [`declare_reading`], but keeps the zone.
pub fn declare_hints(hints: Hints) {
    READING.with_borrow_mut(|reading| reading.0 = hints);
}

pub(crate) fn reading() -> (Hints, Option<TimeZone>) {
    READING.with_borrow(Clone::clone)
}

pub(super) fn rules(input: &Path) -> Vec<FormatRule> {
    DECLARED.lock().unwrap_or_else(PoisonError::into_inner).get(input).cloned().unwrap_or_default()
}

pub(super) fn find(rules: &[FormatRule], name: &str) -> Option<FormatDeclaration> {
    let path = name.to_ascii_lowercase();
    let file = path.rsplit('/').next().unwrap_or(&path);
    let applies =
        |rule: &&FormatRule| matches(&rule.pattern, file) || matches(&rule.pattern, &path);
    rules.iter().find(applies).map(|rule| rule.declaration)
}

impl FromStr for FormatRule {
    type Err = UnknownFormat;

    fn from_str(text: &str) -> Result<FormatRule, UnknownFormat> {
        let text = text.to_ascii_lowercase();
        let (pattern, format) = text.rsplit_once('=').unwrap_or(("*", &text));
        let (_, declaration) =
            NAMES.iter().find(|(name, _)| *name == format).ok_or(UnknownFormat)?;
        Ok(FormatRule { pattern: pattern.to_owned(), declaration: *declaration })
    }
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = name.strip_prefix(first).and_then(|name| name.strip_suffix(last));
    inner.is_some_and(|inner| {
        middle.split('*').try_fold(inner, |rest, part| Some(rest.split_once(part)?.1)).is_some()
    })
}

const NAMES: [(&str, FormatDeclaration); 9] = [
    ("csv", FormatDeclaration::Format(Format::Csv)),
    ("parquet", FormatDeclaration::Format(Format::Parquet)),
    ("fhir-json", FormatDeclaration::Format(Format::FhirJson)),
    ("fhir-ndjson", FormatDeclaration::Format(Format::FhirNdjson)),
    ("hl7", FormatDeclaration::Format(Format::Hl7)),
    ("dicom", FormatDeclaration::Format(Format::Dicom)),
    ("text", FormatDeclaration::Format(Format::Text)),
    ("auto", FormatDeclaration::Auto),
    ("skip", FormatDeclaration::Skip),
];

thread_local! {
    static READING: RefCell<(Hints, Option<TimeZone>)> = RefCell::default();
}

static DECLARED: Mutex<BTreeMap<PathBuf, Vec<FormatRule>>> = Mutex::new(BTreeMap::new());

//! The steward's table of patients: a trial's subject list, a master patient index, or the
//! crosswalk of an earlier run. It overrules the links in the data, and is never released.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use medveil_errors::Coded;
use sha2::{Digest, Sha256};

use super::{Identifier, Origin};
use crate::cell;
use crate::input::{List, ReadReport, headers};

/// The file of `--patients`.
pub struct Roster {
    path: PathBuf,
    /// The canonical id of each identifier.
    pub(super) rows: BTreeMap<Identifier, Arc<str>>,
    /// The canonical ids, if the table has the column `subject`.
    subjects: BTreeSet<Arc<str>>,
    report: ReadReport,
}

/// The accepted headers of each column.
const HEADERS: [[&str; 2]; 6] = [
    ["identifier", "标识符"],
    ["subject", "受试者编号"],
    ["patient", "患者"],
    ["issuer", "签发机构"],
    ["type", "标识符类型"],
    ["format", "数据格式"],
];

/// A listed patient's part in a trial.
pub(crate) enum Enrolment<'a> {
    Subject(&'a str),
    Excluded,
}

/// The reasons why a table of patients is unusable. They contain none of its values.
#[derive(Debug, thiserror::Error, Coded)]
pub enum RosterError {
    /// The file cannot be read.
    #[error(transparent)]
    Read(#[from] io::Error),
    /// The file exceeds the limit.
    #[error("the table is larger than 1 GiB")]
    #[coded("patients.invalid", "该表超过 1 GiB")]
    TooLarge,
    /// A required column is missing or repeated, or there are no rows.
    #[error("expected CSV with a column `identifier`, a column `subject` or `patient`, and rows")]
    #[coded(
        "patients.invalid",
        "应为非空的 CSV，含一列 `identifier` 和一列 `subject` 或 `patient`"
    )]
    Header,
    /// This row is incomplete or malformed.
    #[error("row {0}: a field is missing, extra or invalid")]
    #[coded("patients.invalid", "第 {_0} 行：字段缺失、多余或无效")]
    Row(usize),
    /// This row contradicts an earlier one.
    #[error("row {0}: the identifier already belongs to another patient; is `issuer` missing?")]
    #[coded("patients.invalid", "第 {_0} 行：该标识符已属于另一名患者；是否缺少 `issuer`？")]
    Conflict(usize),
    /// The subject number in this row cannot be released.
    #[error(
        "row {0}: a subject number has at most 64 letters, digits, `-`, `_` and `.`, and must not \
         contain the identifier"
    )]
    #[coded(
        "patients.invalid",
        "第 {_0} 行：受试者编号最多 64 个字符，只能含英文字母、数字、`-`、`_` 和 `.`，\
         且不得包含原标识符"
    )]
    Subject(usize),
}

impl Roster {
    /// Reads a CSV file or a workbook.
    pub fn open(path: &Path) -> Result<Roster, RosterError> {
        const MAX_BYTES: u64 = 1 << 30;
        if path.metadata()?.len() > MAX_BYTES {
            return Err(RosterError::TooLarge);
        }
        Roster::from_list(&List::open(path, MAX_BYTES)?, path)
    }

    #[cfg(test)]
    pub(crate) fn parse(text: &str) -> Result<Roster, RosterError> {
        Roster::from_list(&List::from_text(text.to_owned()), Path::new(""))
    }

    fn from_list(list: &List, path: &Path) -> Result<Roster, RosterError> {
        // Only titles may stand above the header: a skipped row might have excluded a patient.
        let is_title = |cells: &[String]| cells.iter().filter(|it| !it.is_empty()).count() == 1;
        let mut records = list.rows().skip_while(|(_, cells)| is_title(cells));
        let (_, header) = records.next().ok_or(RosterError::Header)?;
        let (columns, report) = columns(&header, path)?;
        let [identifier, subject, patient, optional @ ..] = columns;
        let required = [identifier, subject.or(patient)];
        if required.contains(&None) {
            return Err(RosterError::Header);
        }
        let mut rows = BTreeMap::new();
        for (row, fields) in records.filter(|(_, fields)| *fields != header) {
            if fields.get(header.len()..).is_none_or(|extra| !extra.concat().is_empty()) {
                return Err(RosterError::Row(row));
            }
            let field = |at: Option<usize>| {
                at.map_or("", |at| fields[at].strip_prefix('\'').unwrap_or(&fields[at]))
            };
            let ([value, label], [issuer, scheme, format]) =
                (required.map(field), optional.map(field));
            let origin = Origin::ALL.into_iter().find(|o| o.name().eq_ignore_ascii_case(format));
            let id = origin.map(|origin| Identifier::new(origin, value, [issuer, ""], scheme));
            let id = id.filter(|id| !id.value.is_empty() && !label.is_empty());
            // A spreadsheet has rounded `1.2E+11`. It would match nobody, and exclude nobody.
            let id = id.filter(|_| {
                !(value.contains('+') && value.contains('.') && value.parse::<f64>().is_ok())
            });
            let id = id.ok_or(RosterError::Row(row))?;
            let patient: Arc<str> = match subject {
                None => cell::identity(label).into(),
                Some(_) if label.eq_ignore_ascii_case(EXCLUDED) => EXCLUDED.into(),
                Some(_) if is_releasable(label, &id.value) => [SUBJECT, label].concat().into(),
                Some(_) => return Err(RosterError::Subject(row)),
            };
            if rows.insert(id, Arc::clone(&patient)).is_some_and(|earlier| earlier != patient) {
                return Err(RosterError::Conflict(row));
            }
        }
        if rows.is_empty() {
            return Err(RosterError::Header);
        }
        let subjects = rows.values().filter(|_| subject.is_some()).cloned().collect();
        Ok(Roster { path: path.to_owned(), rows, subjects, report })
    }

    /// The columns that were used.
    pub fn report(&self) -> &ReadReport {
        &self.report
    }

    /// Its file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether it has the column `subject`.
    pub fn has_subjects(&self) -> bool {
        !self.subjects.is_empty()
    }

    pub(crate) fn enrolment<'a>(&self, patient: &'a str) -> Option<Enrolment<'a>> {
        let subject = self.subjects.contains(patient).then(|| patient.strip_prefix(SUBJECT))?;
        Some(subject.map_or(Enrolment::Excluded, Enrolment::Subject))
    }

    /// A digest of its meaning, whatever the encoding and the order of the rows.
    pub(crate) fn digest(&self) -> [u8; 32] {
        let mut digest = Sha256::new();
        for (id, patient) in &self.rows {
            for field in [&*id.value, &*id.issuer, &*id.scheme, id.origin.name(), &**patient] {
                digest.update((field.len() as u64).to_be_bytes());
                digest.update(field);
            }
        }
        digest.finalize().into()
    }
}

/// The position of each column of [`HEADERS`].
fn columns(
    header: &[String],
    path: &Path,
) -> Result<([Option<usize>; 6], ReadReport), RosterError> {
    let (mut columns, mut taken) = ([None; 6], Vec::new());
    for (at, name) in header.iter().enumerate() {
        if let Some(role) = HEADERS.iter().position(|names| headers::is_one_of(name, names)) {
            if columns[role].replace(at).is_some() {
                return Err(RosterError::Header);
            }
            taken.push((HEADERS[role][0], name.as_str()));
        }
    }
    // `subject` takes the place of `patient`.
    taken.retain(|(role, _)| *role != "patient" || columns[1].is_none());
    let mut report = ReadReport::default();
    report.columns(path.display(), &taken, header.iter().map(String::as_str));
    Ok((columns, report))
}

/// Whether a subject number fits a DICOM Patient ID and a file name, and hides the identifier.
fn is_releasable(subject: &str, identifier: &str) -> bool {
    subject.len() <= 64
        && subject.starts_with(|c: char| c.is_ascii_alphanumeric())
        && subject.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
        && (identifier.len() < 5 || !subject.contains(identifier))
}

/// Begins a subject's canonical id, which so does not depend on the identifiers in a run.
const SUBJECT: &str = "subject:";

const EXCLUDED: &str = "exclude";

//! The reasons why the latest export of a source is not in use.

use std::collections::BTreeSet;
use std::io::{Read as _, Seek as _, SeekFrom};
use std::path::Path;

use medveil_scratch::Content;

use crate::changes::{Snapshot, TableSize, display_name, file_at, has_lines};
use crate::classes::columns::classify;
use crate::fhir_source::without_quotation;
use crate::layout::{Layout, SchemaFile};
use crate::reason::Reason;

/// Why an export is not in use. Releases go on from the last good version.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SourceFault {
    /// The name for programs.
    pub(crate) name: &'static str,
    /// The text for the log.
    pub(crate) message: String,
    /// The text for the steward. It may have headers, which in a damaged file are patient data.
    pub(crate) details: String,
}

impl From<Reason> for SourceFault {
    fn from(reason: Reason) -> Self {
        let details = reason.to_string();
        SourceFault { name: reason.name(), message: without_quotation(&details).into(), details }
    }
}

const INCOMPLETE: &str = "custodian.source_incomplete";
const UNCLASSIFIED: &str = "custodian.source_unclassified";
const RENUMBERED: &str = "custodian.source_renumbered";
const NOISE: &str = "custodian.source_noise";

/// The fewest lost records that make a table much smaller, if they are over a quarter of it.
const MANY: u64 = 5;

impl SourceFault {
    /// Whether the same export would have this fault again.
    pub(crate) fn follows_from_content(&self) -> bool {
        self.name.starts_with("custodian.source") && self.name != "custodian.source_unsteady"
    }

    /// Whether the export is readable, and only a new one or the steward ends the fault.
    pub(crate) fn waits_for_steward(&self) -> bool {
        [INCOMPLETE, UNCLASSIFIED, RENUMBERED, NOISE].contains(&self.name)
    }

    /// The fault of an export that has lost something. Only the steward sees the `names`.
    pub(crate) fn incomplete(finding: &str, names: &str) -> Self {
        let message = format!("the export waits for the steward: {finding}");
        SourceFault { name: INCOMPLETE, details: format!("{message} ({names})"), message }
    }

    /// The reasons for which a readable export waits for the steward, if there are any.
    pub(crate) fn of_export(
        (old, new): (Snapshot<'_>, Snapshot<'_>),
        sizes: &[TableSize],
        patient: &str,
        redraws_noise: bool,
        renumbering: Option<String>,
    ) -> Option<Self> {
        let shrunk = sizes.iter().filter(|size| {
            let lost = size.before.saturating_sub(size.after);
            size.after == 0 || lost >= MANY && lost > size.before / 4
        });
        let mut findings: Vec<String> = shrunk
            .map(|TableSize { name, before, after }| {
                format!("`{name}` has {after} records instead of {before}")
            })
            .collect();
        let cut = new.schema.iter().filter(|file| is_cut_off(old, new, file));
        findings.extend(cut.map(|file| format!("`{}` ends within a line", display_name(file))));
        let is_incomplete = !findings.is_empty();
        let columns = new_columns_without_class(old, new, patient);
        if !columns.is_empty() {
            findings.push(format!("new columns without a data class: {}", columns.len()));
        }
        if redraws_noise {
            let finding = "other columns or file names would give a release fresh noise, which its \
                           recipient could average with the earlier one";
            findings.push(finding.to_owned());
        }
        let is_renumbered = renumbering.is_some();
        findings.extend(renumbering);
        if findings.is_empty() {
            return None;
        }
        let name = match (is_incomplete, columns.is_empty()) {
            _ if is_renumbered => RENUMBERED,
            (true, _) => INCOMPLETE,
            (false, false) => UNCLASSIFIED,
            (false, true) => NOISE,
        };
        let message = format!("the export waits for the steward: {}", findings.join("; "));
        let details = match columns.is_empty() {
            true => message.clone(),
            false => format!("{message} ({})", columns.join(", ")),
        };
        Some(SourceFault { name, message, details })
    }
}

/// Whether a file lacks the final line break that it had before.
fn is_cut_off(old: Snapshot<'_>, new: Snapshot<'_>, file: &SchemaFile) -> bool {
    file.layout().is_some_and(has_lines)
        && file_at(old.schema, &file.path).is_some()
        && ends_with_line_break(&old.folder.join(&file.path))
        && !ends_with_line_break(&new.folder.join(&file.path))
}

fn ends_with_line_break(path: &Path) -> bool {
    let mut last = [0];
    let read = Content::open(path).and_then(|mut file| {
        file.seek(SeekFrom::End(-1))?;
        file.read_exact(&mut last)
    });
    read.is_ok() && b"\r\n".contains(&last[0])
}

fn new_columns_without_class(old: Snapshot<'_>, new: Snapshot<'_>, patient: &str) -> Vec<String> {
    let is_table = |file: &&SchemaFile| file.layout().is_some_and(Layout::is_table);
    let known: BTreeSet<&str> =
        old.schema.iter().filter(is_table).flat_map(SchemaFile::column_names).collect();
    let mut found = Vec::new();
    for file in new.schema.iter().filter(is_table) {
        let names = file.column_names().filter(|name| !known.contains(name));
        let names = names.filter(|name| classify(file, name, patient).is_none());
        found.extend(names.map(|name| format!("`{name}` in `{}`", file.path)));
    }
    found
}

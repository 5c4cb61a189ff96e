//! Notes, as plain text or in a container. Each file is one record.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;

use medveil_deid_core::csv::encoding::{note_text, text_of};
use medveil_deid_core::detect::{self, ColumnFinding, TableScanner, Thoroughness, header_kind};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::merkle::{self, Builder};
use medveil_deid_core::study::{Prf, Suite};
use medveil_documents::{Container, MAX_SIZE};
use medveil_notes::{Cleaner, Scope};
use medveil_scratch::Content;
use medveil_table::Written;
use medveil_table::csv::are_column_names;

use super::contract::{Extent, Facts, FileFormat};
use super::documents::{self, OpenDocument};
use super::recognise::UnknownFile;
use super::{FormatError, cda};
use crate::error::DatasetError;
use crate::source::Source;
use crate::source_error::SourceError;

/// The format, for receipts and reports.
pub const FORMAT: &str = "text";

/// The same of a text that was extracted from a document.
const EXTRACTED: &str = "text (extracted)";

/// Plain text.
#[derive(Debug)]
pub(super) struct TextFiles;

impl FileFormat for TextFiles {
    fn facts(&self) -> &'static Facts {
        const FACTS: Facts = Facts {
            name: "plain text",
            endings: &["txt"],
            extent: Extent::Single,
            has_places: false,
            is_doubtful: true,
            as_table: "a plain text as a table",
            ..Facts::USUAL
        };
        &FACTS
    }

    fn recognises(&self, file: &UnknownFile<'_>) -> Result<bool, SourceError> {
        Ok(!file.text().starts_with(b"[") && is_note(file))
    }

    fn is_described(&self, description: &str) -> bool {
        [FORMAT, EXTRACTED, cda::FORMAT].contains(&description)
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        let OpenDocument { bytes, text, .. } = open(source, job)?;
        let findings =
            if cda::is_cda(source) { cda::scan(&text, options)? } else { scan(&text, options) };
        (job.progress)(bytes.len() as u64);
        Ok((description(source).to_owned(), findings))
    }

    fn hash(
        &self,
        source: &Source,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(Some(hash(&read_whole(source, job)?, leaves, suite)))
    }
}

pub fn description(source: &Source) -> &'static str {
    match source.container {
        None => FORMAT,
        Some(Container::Cda) => cda::FORMAT,
        Some(_) => EXTRACTED,
    }
}

/// The text of a note; `None` if it cannot be read, which its release reports.
pub fn text(source: &Source, job: &Job<'_>) -> Option<String> {
    open(source, job).ok().map(|opened| opened.text)
}

/// Fails as a run would, if the text cannot be had.
pub fn check_readable(source: &Source, job: &Job<'_>) -> Result<(), DatasetError> {
    let in_file = |error: FormatError| error.in_file(source.path.display().to_string());
    let OpenDocument { text, .. } = open(source, &source.job(job)).map_err(in_file)?;
    if cda::is_cda(source) {
        cda::scan(&text, detect::Options::default()).map_err(|error| in_file(error.into()))?;
    }
    Ok(())
}

pub fn open(source: &Source, job: &Job<'_>) -> Result<OpenDocument, FormatError> {
    if let Some(container) = source.container {
        return Ok(documents::open(source, container, job)?);
    }
    let bytes = read(source.content()?, job.max_record).map_err(TableError::new)?;
    let text = note_text(&bytes, job.hints.encoding)?;
    Ok(OpenDocument { bytes, text, omitted: 0, has_hidden: false })
}

/// The bytes of a source or of its release, which tags and escapes may have made longer.
pub fn read_whole(file: &Source, job: &Job<'_>) -> Result<Vec<u8>, FormatError> {
    let limit = job.max_record.max(MAX_SIZE).saturating_mul(8).min(usize::MAX / 2);
    Ok(read(file.content()?, limit).map_err(TableError::new)?)
}

fn read(input: Content, limit: usize) -> Result<Vec<u8>, Trouble> {
    let mut bytes = Vec::new();
    input.take(limit as u64 + 1).read_to_end(&mut bytes).map_err(Trouble::Read)?;
    if bytes.len() > limit { Err(Trouble::TooLong { limit }) } else { Ok(bytes) }
}

/// Gives a finding the kind that the format defines.
pub(super) fn with_kind(mut finding: ColumnFinding, kind: Kind) -> ColumnFinding {
    (finding.kind, finding.confidence) = (Some(kind), 100);
    finding.alternatives.clear();
    // The name of the column is ours, and tells nothing of the values.
    finding.evidence.clear();
    finding
}

/// Scans a text, and gives the finding of a single column. Its lines take the place of cells.
fn scan(text: &str, options: detect::Options) -> Vec<ColumnFinding> {
    /// The most that is looked at, unless all is asked for. It is enough to see what a text holds.
    const SAMPLE: usize = 1 << 20;
    let seen = match options.thoroughness {
        Thoroughness::Sample => &text[..text.floor_char_boundary(SAMPLE)],
        Thoroughness::Full => text,
    };
    let mut scanner = TableScanner::new(&[COLUMN], options);
    text.lines().for_each(|line| scanner.row(&[line]));
    let mut findings = scanner.finish();
    let mut lines: BTreeMap<Kind, BTreeSet<usize>> = BTreeMap::new();
    let ends: Vec<usize> = seen.match_indices('\n').map(|(end, _)| end).collect();
    for found in Cleaner::of(Scope::Value).find(seen, &[]) {
        let line = ends.partition_point(|end| *end < found.start);
        lines.entry(found.kind).or_default().insert(line);
    }
    for finding in &mut findings {
        let share =
            |lines: &BTreeSet<usize>| lines.len() as f64 / seen.lines().count().max(1) as f64;
        finding.also_contains = lines.iter().map(|(kind, at)| (*kind, share(at))).collect();
    }
    findings.into_iter().map(|finding| with_kind(finding, Kind::FreeText)).collect()
}

/// Records, bytes and root of a text. An empty one has no record.
pub fn hash(bytes: &[u8], leaves: &Prf, suite: Suite) -> Side {
    let mut tree = Builder::new(suite);
    if !bytes.is_empty() {
        tree.push(merkle::leaf(leaves, bytes));
    }
    Side::new(&tree, tree.count(), bytes.len() as u64)
}

/// Whether a file is named as a text and holds sentences.
pub(super) fn is_note(file: &UnknownFile<'_>) -> bool {
    file.ends_in(TextFiles.facts().endings) && is_prose(file.head)
}

/// Whether the first bytes of a file are sentences, and no table. A list of words or numbers has
/// lines without spaces.
fn is_prose(head: &[u8]) -> bool {
    let lines = first_lines(head);
    let is_list = lines.len() > 1
        && lines.iter().all(|line| !line.trim().contains([' ', '，', '。', '：', '、', ':']));
    !lines.is_empty() && !is_list && !are_rows(&lines)
}

/// Whether the first bytes of a file are a table of several columns.
pub(crate) fn is_delimited(head: &[u8]) -> bool {
    let lines = first_lines(head);
    !lines.iter().any(|line| line.contains('\0')) && are_rows(&lines)
}

/// Whether this delimiter parts the first line into names, and most other lines into as many cells.
pub(crate) fn has_columns(head: &[u8], delimiter: u8) -> bool {
    let lines = if head.contains(&delimiter) { first_lines(head) } else { Vec::new() };
    let ([header, rows @ ..], delimiter) = (&lines[..], char::from(delimiter)) else {
        return false;
    };
    // Some exports end each row with a delimiter.
    let columns = header.split(delimiter).count();
    let fits = |row: &&String| (columns..=columns + 1).contains(&row.split(delimiter).count());
    !is_narrative(header, delimiter) && rows.iter().filter(fits).count() * 4 > rows.len() * 3
}

fn first_lines(head: &[u8]) -> Vec<String> {
    const LINES: usize = 40;
    // The last line may be cut off, even within a letter.
    let whole = head.iter().rposition(|byte| *byte == b'\n').map_or(head.len(), |at| at + 1);
    let text = text_of(head).or_else(|_| text_of(&head[..whole])).unwrap_or_default();
    let lines = text.split(['\n', '\r']).filter(|line| !line.trim().is_empty());
    lines.take(LINES).map(str::to_owned).collect()
}

/// Whether most lines have the same number of delimiters, or the first names columns. A comma
/// before a blank belongs to a sentence, and a tab at the start of a line indents it.
fn are_rows(lines: &[String]) -> bool {
    let [first, others @ ..] = lines else { return false };
    let delimiters = |line: &str, delimiter: char| {
        let mut parts = line.trim_start().split(delimiter).skip(1);
        match delimiter {
            ',' => parts.filter(|next| !next.starts_with(' ')).count(),
            _ => parts.by_ref().count(),
        }
    };
    let is_table = |delimiter: char| {
        let mut numbers: BTreeMap<usize, usize> = BTreeMap::new();
        for line in lines {
            *numbers.entry(delimiters(line, delimiter)).or_default() += 1;
        }
        let usual = numbers.iter().max_by_key(|(_, lines)| **lines);
        let usual = usual.filter(|(n, same)| **n > 0 && **same * 5 >= lines.len() * 3);
        let top =
            usual.and_then(|(n, _)| lines.iter().find(|line| delimiters(line, delimiter) == *n));
        !others.is_empty() && top.is_some_and(|line| !is_narrative(line, delimiter))
    };
    let names_columns = |delimiter: char| {
        let names: Vec<&str> =
            first.split(delimiter).map(|name| name.trim_matches([' ', '"'])).collect();
        let has_rows =
            others.first().is_some_and(|line| line.split(delimiter).count() == names.len());
        names.iter().filter(|name| header_kind(name).is_some()).count() > 1
            && !is_narrative(first, delimiter)
            && (has_rows || are_column_names(&names))
    };
    ['\t', ';', '|', ',']
        .into_iter()
        .any(|delimiter| is_table(delimiter) || names_columns(delimiter))
}

/// Whether a line with delimiters is a sentence, or a heading of labelled values: `MRN: 123`.
fn is_narrative(line: &str, delimiter: char) -> bool {
    let parts: Vec<&str> =
        line.split(delimiter).map(str::trim).filter(|part| !part.is_empty()).collect();
    let is_labelled = |part: &&&str| {
        part.split_once([':', '：']).is_some_and(|(label, _)| label.ends_with(char::is_alphabetic))
    };
    let is_clause = |part: &&str| part.split(' ').count() > 3;
    let is_sentence = matches!(delimiter, ',' | ';')
        && (line.contains('。') || line.trim_end().ends_with('.') && parts.iter().any(is_clause));
    // A questionnaire has long headers too, but beside short ones such as `id`.
    let is_paragraph = parts.iter().all(|part| word_count(part) > 3)
        && parts.iter().any(|part| word_count(part) > 15);
    parts.len() < 2
        || is_sentence
        || is_paragraph
        || parts.iter().filter(is_labelled).count() * 2 >= parts.len()
}

/// Two Chinese characters count as one word.
fn word_count(text: &str) -> usize {
    text.split_whitespace().count().max(text.chars().filter(|c| *c >= '\u{4e00}').count() / 2)
}

/// The place of all that a note says, as if it were the column of a table.
pub const COLUMN: &str = "text";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_are_told_from_tables() {
        for text in [
            "患者张建国，电话13812345678。\n主诉：咳嗽三天。\n",
            "患者张建国，电话13812345678。",
            "Mrs. Novak was seen today, with fever, cough and pain.\n\nNo surgery planned, see her \
             again.\n",
            "DISCHARGE SUMMARY\n\nName: Jane Doe\nDOB: 1/2/1950\n\nThe patient, a nurse, came with \
             pain.\n",
            "Seen after surgery with her son Tom Reyes, back at the hospital, no pain.",
            "Name: Tom Reyes\tMRN: 551\nAge: 61\tSex: M\n",
            "患者因胸痛入院,诊断为心梗,已行手术。\n术后平稳,无发热,予以出院。\n",
            "|张建国的咳嗽怎样治|张建国三天前受凉后咳嗽，起初没有在意，\
             后来越来越重，夜里也睡不好|\n\
             |发热怎么办|多喝水|\n",
            "现病史\n患者三天前受凉后咳嗽。\n查体\n双肺呼吸音清。\n",
        ] {
            assert!(is_prose(text.as_bytes()), "{text}");
            let (wide, _, _) = encoding_rs::GB18030.encode(text);
            assert!(is_prose(&wide), "{text}");
        }
        for text in [
            "a,b\n1,2\n",
            "patient_id\tsex\n1\tF\n2\tM\n",
            "姓名|性别|诊断\n张三|男|肺炎\n",
            "Visits of 2024\n\npatient_id;sex\n1;F\n2;M\n3;F\n",
            "patient_id, sex, diagnosis\n1, F, \"pain, fever\"\n2, M, cough\n",
            "patient_id\n1001\n1002\n",
            "",
        ] {
            assert!(!is_prose(text.as_bytes()), "{text}");
        }
    }
}

//! Notes in a run, as plain text or in a container. Each file is one record.
//!
//! The first rule for `free-text` decides about it. Its patient comes from the plan's `[notes]`, or
//! from the other files of the run. Only then can its dates move with those of the tables.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read as _;
use std::sync::Arc;

use medveil_decisions::fields::{Duty, FieldReader};
use medveil_decisions::{ContentTally, Withheld};
use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::assess::{Assessor, Spec};
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::csv::encoding::{note_text, text_of};
use medveil_deid_core::detect::{ColumnFinding, TableScanner, Thoroughness, header_kind};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::merkle::Builder;
use medveil_deid_core::plan::{Invalid, Unmatched};
use medveil_deid_core::relabel::{Labeller, is_waiting};
use medveil_deid_core::study::{Prf, Record, Suite};
use medveil_deid_core::{detect, merkle};
use medveil_documents::{Container, DocumentError, MAX_SIZE};
use medveil_notes::{Cleaner, Scope};
use medveil_report::Warning;
use medveil_scratch::Content;
use medveil_table::Written;
use medveil_table::csv::are_column_names;

use super::cda::{self, CdaDocuments};
use super::cda_reader::CdaReader;
use super::contract::{Extent, Facts, FileFormat, FormatReading, Records};
use super::documents::{self, OpenDocument};
use super::kind_rules::{COLUMN, DocumentRules, NoteRules};
use super::note_reader::NoteReader;
use super::recognise::UnknownFile;
use super::text_patients::TextPatients;
use super::{FormatError, content_report};
use crate::error::DatasetError;
use crate::recoding::RecodableFormat;
use crate::records::{FormatPatients, RecordFormat, SourceChanges, SourceTask, ValuesByRule};
use crate::request::Request;
use crate::source::{Source, SourceError};

/// The format, for receipts and reports.
const FORMAT: &str = "text";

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

    fn begin(
        &self,
        request: &Request<'_>,
        _: &Job<'_>,
    ) -> Result<Option<Box<dyn RecordFormat>>, DatasetError> {
        Ok(Some(Box::new(TextRun::new(request)?)))
    }

    fn reading(
        &self,
        request: &Request<'_>,
        sources: &[&Source],
        job: &Job<'_>,
    ) -> Result<Option<Box<dyn FormatReading>>, DatasetError> {
        let mut notes = NoteRules::new(request)?;
        notes.follow_dates(request, sources);

        let mut documents = None;
        if sources.iter().copied().any(cda::is_cda) {
            let rules = documents.insert(DocumentRules::new(request)?);
            rules.rebind(request, request.plan.recodes_locally())?;
        }
        let patients = TextPatients::new(request, sources, job);
        Ok(Some(Box::new(TextReading { notes, documents, patients, hints: job.hints })))
    }
}

/// The plan, bound for checking texts.
struct TextReading {
    notes: NoteRules,
    /// `None` if no source is CDA.
    documents: Option<DocumentRules>,
    patients: TextPatients,
    hints: Hints,
}

impl FormatReading for TextReading {
    fn records<'a>(
        &'a self,
        file: &'a Source,
        job: &'a Job<'a>,
    ) -> Result<Records<'a>, FormatError> {
        let record = Some(read_whole(file, job)?).filter(|bytes| !bytes.is_empty());
        Ok(Box::new(record.into_iter().map(Ok)))
    }

    fn fields<'a>(&'a self, source: &'a Source) -> Box<dyn FieldReader + 'a> {
        let encoding = source.hints(self.hints).encoding;
        match self.documents.as_ref().filter(|_| cda::is_cda(source)) {
            Some(rules) => Box::new(CdaReader::new(rules, &self.patients, source, encoding)),
            None => Box::new(NoteReader::new(&self.notes, &self.patients, source, encoding)),
        }
    }
}

/// The texts of a run.
struct TextRun {
    rules: NoteRules,
    patients: Arc<TextPatients>,
    cda: Option<CdaDocuments>,
    labeller: Option<Labeller>,
    /// Whether each rule decided about something.
    met: Vec<bool>,
}

impl TextRun {
    fn new(request: &Request<'_>) -> Result<TextRun, DatasetError> {
        Ok(TextRun {
            rules: NoteRules::new(request)?,
            patients: Arc::default(),
            cda: None,
            labeller: None,
            met: vec![false; request.plan.rules.len()],
        })
    }

    fn release_text(
        &self,
        task: &SourceTask<'_>,
        job: &Job<'_>,
    ) -> Result<SourceChanges, DatasetError> {
        let (source, rule) = (task.source, self.rules.rule.as_ref());
        let OpenDocument { bytes, text, omitted, has_hidden } =
            open(source, job).map_err(|error| error.in_file(source.path.display().to_string()))?;
        if bytes.is_empty() {
            return Err(fault(source, Trouble::Empty));
        }
        let record = task.keys.noise.record(0, merkle::leaf(&task.keys.input_leaves, &bytes));
        record.tell(|| self.patients.identifiers(source));

        let (mut new, mut unreadable) = (String::new(), Vec::new());
        let released = match self.reason_to_withhold(task, &text) {
            Some(reason) => Err(reason),
            None => match self.apply(source, &text, &record, &mut new) {
                Ok(Effect::Kept) if source.container.is_some() => Ok(text.as_bytes()),
                Ok(Effect::Kept) => Ok(bytes.as_slice()),
                Ok(Effect::Replaced) if !new.is_empty() => Ok(new.as_bytes()),
                Ok(_) if self.rules.duty() == Duty::Clean => Err(Withheld::Unusable),
                Ok(_) => Err(Withheld::Rule),
                Err(refusal)
                    if task.request.plan.head.invalid == Invalid::Fail || refusal.stops() =>
                {
                    return Err(fault(source, Trouble::Undecided(refusal)));
                }
                Err(_) => {
                    unreadable.extend(rule.map(|rule| rule.index));
                    Err(Withheld::Unusable)
                }
            },
        };

        let reader = NoteReader::new(&self.rules, &self.patients, source, job.hints.encoding);
        let reader = reader.with_text(text.clone());
        let (warning, advice) = source.unanswered_text(has_hidden).unzip();
        let (rules, _) = visit(task, reader, (&record, &bytes), released, &unreadable)?;
        Ok(SourceChanges {
            notes: Vec::from_iter(advice),
            rules,
            loss: rule.and_then(|rule| rule.loss),
            warnings: documents::omission(omitted).into_iter().chain(warning).collect(),
            ..write(task, description(source), &bytes, released.unwrap_or_default(), job)?
        })
    }

    fn reason_to_withhold(&self, task: &SourceTask<'_>, text: &str) -> Option<Withheld> {
        let patient = self.patients.id(task.source);
        match patient.and_then(|id| absence(task.request, self.labeller.as_ref(), id)) {
            Some(reason) => Some(reason),
            None if self.rules.drops(task.source, text) => Some(Withheld::Rule),
            None if text.is_empty() => Some(Withheld::Empty),
            None => task.removes_notes.then_some(Withheld::Omitted),
        }
    }

    fn apply(
        &self,
        note: &Source,
        text: &str,
        record: &Record<'_>,
        out: &mut String,
    ) -> Result<Effect, Refusal> {
        let subject = self.patients.id(note).map(Secret);
        let cell = Cell { value: Secret(text), subject, record, occurrence: 0 };
        match self.rules.action(note) {
            Some(action) => action.apply(&cell, out),
            None if self.rules.duty() == Duty::Keep => Ok(Effect::Kept),
            None => Ok(Effect::Removed),
        }
    }
}

impl RecordFormat for TextRun {
    fn prepare(
        &mut self,
        request: &Request<'_>,
        sources: &[&Source],
        job: &Job<'_>,
    ) -> Result<(), DatasetError> {
        self.patients = Arc::new(TextPatients::new(request, sources, job));
        self.cda = CdaDocuments::new(request, sources, &self.patients)?;
        self.rules.follow_dates(request, sources);
        Ok(())
    }

    fn set_labeller(&mut self, labeller: Labeller) {
        if let Some(documents) = &mut self.cda {
            documents.labeller = Some(labeller.clone());
        }
        self.labeller = Some(labeller);
    }

    fn recodable(&mut self) -> Option<&mut dyn RecodableFormat> {
        Some(self.cda.as_mut()?)
    }

    fn release(
        &mut self,
        task: &SourceTask<'_>,
        job: &Job<'_>,
    ) -> Result<SourceChanges, DatasetError> {
        let changes = match self.cda.as_mut().filter(|_| cda::is_cda(task.source)) {
            Some(documents) => documents.release(task, job)?,
            None => self.release_text(task, job)?,
        };
        changes.rules.iter().filter_map(|(rule, _)| *rule).for_each(|rule| self.met[rule] = true);
        Ok(changes)
    }

    fn warnings(&self) -> Vec<Warning> {
        let documents = self.cda.iter();
        documents
            .filter_map(|documents| content_report::losses("CDA", &documents.content))
            .collect()
    }

    fn finish(mut self: Box<Self>) -> FormatPatients {
        self.rules.filters.mark_used(&mut self.met);
        if let Some(documents) = self.cda {
            return documents.finish(self.met);
        }
        let nobody = Spec::as_it_stands(Vec::new(), Vec::new(), Vec::new(), 1);
        FormatPatients {
            name: "texts",
            path: COLUMN,
            format: FORMAT,
            assessment: Assessor::new(nobody).finish(),
            met: self.met,
        }
    }
}

/// The reason why all records of a patient stay behind, if they do.
pub(super) fn absence(
    request: &Request<'_>,
    labeller: Option<&Labeller>,
    patient: &str,
) -> Option<Withheld> {
    let refusers = request.study.refusers();
    if refusers.has_withdrawn(patient) {
        Some(Withheld::Withdrawn)
    } else if refusers.is_dropped(patient) {
        Some(Withheld::Followed)
    } else {
        is_waiting(labeller, patient).then_some(Withheld::Waiting)
    }
}

/// Shows the visitor a file that is one record, and returns the counts of its rules and its
/// content. `unreadable` has the rule of each value that its action has refused.
pub(super) fn visit(
    task: &SourceTask<'_>,
    reader: impl FieldReader,
    (record, source): (&Record<'_>, &[u8]),
    released: Result<&[u8], Withheld>,
    unreadable: &[usize],
) -> Result<(ValuesByRule, ContentTally), DatasetError> {
    let mut account = task.account();
    let mut visitor = account.visitors()(Box::new(reader));
    match released {
        Err(reason) => visitor.withheld(record, source, reason),
        // The source was read before, so this can only be a release beyond the limits of XML.
        Ok(released) => visitor.released(record, [source, released], Vec::new()).map_err(|_| {
            let file = task.source.path.display().to_string();
            DatasetError::File { file, error: DocumentError::TooLarge.into() }
        })?,
    }
    account.add(visitor.take());
    let content = *account.content();

    // The visitor sees that a value is gone, but not why.
    let mut rules = account.finish().to_list();
    for (rule, counts) in &mut rules {
        let refused = unreadable.iter().filter(|index| Some(**index) == *rule).count();
        counts.invalid = counts.removed.min(refused as u64);
        counts.removed -= counts.invalid;
    }
    Ok((rules, content))
}

/// Writes and hashes a file that is one record. The caller adds what the rules did.
pub(super) fn write(
    task: &SourceTask<'_>,
    format: &'static str,
    input: &[u8],
    released: &[u8],
    job: &Job<'_>,
) -> Result<SourceChanges, DatasetError> {
    let output = task.write(false, job, |_, mut outgoing, _| {
        let leaves: Vec<_> = (!released.is_empty())
            .then(|| merkle::leaf(&task.keys.output_leaves, released))
            .into_iter()
            .collect();
        let ends: Vec<_> = leaves.iter().map(|_| released.len()).collect();
        let written = outgoing.records(released, &ends, &leaves, &[]);
        written.and_then(|()| outgoing.finish()).map_err(|e| fault(task.source, Trouble::Write(e)))
    })?;
    (job.progress)(input.len() as u64);
    Ok(SourceChanges {
        format,
        input: hash(input, &task.keys.input_leaves, task.request.study.suite()),
        dropped: 1 - output.records,
        output,
        dropped_records: Vec::new(),
        origins: None,
        losses: Vec::new(),
        rules: Vec::new(),
        otherwise: match task.request.plan.head.unmatched {
            Unmatched::Keep => ("no rule", "keep"),
            Unmatched::Drop => ("no rule", "drop"),
        },
        loss: None,
        warnings: Vec::new(),
        notes: Vec::new(),
    })
}

pub(super) fn fault(source: &Source, trouble: Trouble) -> DatasetError {
    DatasetError::Table { file: source.path.display().to_string(), error: TableError::new(trouble) }
}

fn description(source: &Source) -> &'static str {
    match source.container {
        None => FORMAT,
        Some(Container::Cda) => cda::FORMAT,
        Some(_) => EXTRACTED,
    }
}

/// The text of a note; `None` if it cannot be read, which its release reports.
pub(crate) fn text(source: &Source, job: &Job<'_>) -> Option<String> {
    open(source, job).ok().map(|opened| opened.text)
}

/// Fails as a run would, if the text cannot be had.
pub(crate) fn check_readable(source: &Source, job: &Job<'_>) -> Result<(), DatasetError> {
    let in_file = |error: FormatError| error.in_file(source.path.display().to_string());
    let OpenDocument { text, .. } = open(source, &source.job(job)).map_err(in_file)?;
    if cda::is_cda(source) {
        cda::scan(&text, detect::Options::default()).map_err(|error| in_file(error.into()))?;
    }
    Ok(())
}

fn open(source: &Source, job: &Job<'_>) -> Result<OpenDocument, FormatError> {
    if let Some(container) = source.container {
        return Ok(documents::open(source, container, job)?);
    }
    let bytes = read(source.content()?, job.max_record).map_err(TableError::new)?;
    let text = note_text(&bytes, job.hints.encoding)?;
    Ok(OpenDocument { bytes, text, omitted: 0, has_hidden: false })
}

/// The bytes of a source or of its release, which tags and escapes may have made longer.
fn read_whole(file: &Source, job: &Job<'_>) -> Result<Vec<u8>, FormatError> {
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
fn hash(bytes: &[u8], leaves: &Prf, suite: Suite) -> Side {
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

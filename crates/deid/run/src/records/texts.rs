//! Releases notes, and reads them for the checker.
//!
//! The first rule for `free-text` decides about a note. Its patient comes from the plan's
//! `[notes]`, or from the other files of the run. Only then can its dates move with those of the
//! tables.

use std::sync::Arc;

use medveil_decisions::fields::{Duty, FieldReader};
use medveil_decisions::{ContentTally, Withheld};
use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};
use medveil_deid_core::assess::{Assessor, Spec};
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_deid_core::merkle;
use medveil_deid_core::plan::{Invalid, Unmatched};
use medveil_deid_core::relabel::{Labeller, is_waiting};
use medveil_deid_core::study::Record;
use medveil_documents::DocumentError;
use medveil_intake::error::DatasetError;
use medveil_intake::formats::documents::{self, OpenDocument};
use medveil_intake::formats::texts::{COLUMN, FORMAT, description, hash, open, read_whole};
use medveil_intake::formats::{FormatError, cda};
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_report::Warning;

use super::cda_documents::CdaDocuments;
use super::cda_reader::CdaReader;
use super::content_report;
use super::kind_rules::{DocumentRules, NoteRules};
use super::note_reader::NoteReader;
use super::text_patients::TextPatients;
use crate::recoding::RecodableFormat;
use crate::records::reading::{FormatReading, Records};
use crate::records::{FormatPatients, RecordFormat, SourceChanges, SourceTask, ValuesByRule};

/// The plan, bound for checking texts.
pub(crate) struct TextReading {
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
pub(crate) struct TextRun {
    rules: NoteRules,
    patients: Arc<TextPatients>,
    cda: Option<CdaDocuments>,
    labeller: Option<Labeller>,
    /// Whether each rule decided about something.
    met: Vec<bool>,
}

impl TextRun {
    pub(crate) fn new(request: &Request<'_>) -> Result<TextRun, DatasetError> {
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

impl TextReading {
    pub(super) fn new(
        request: &Request<'_>,
        sources: &[&Source],
        job: &Job<'_>,
    ) -> Result<Self, DatasetError> {
        let mut notes = NoteRules::new(request)?;
        notes.follow_dates(request, sources);

        let mut documents = None;
        if sources.iter().copied().any(cda::is_cda) {
            let rules = documents.insert(DocumentRules::new(request)?);
            rules.rebind(request, request.plan.recodes_locally())?;
        }
        let patients = TextPatients::new(request, sources, job);
        Ok(TextReading { notes, documents, patients, hints: job.hints })
    }
}

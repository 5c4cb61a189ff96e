//! Files of HL7 v2 messages.
//!
//! A record is a message with the text around it. It is one leaf, so it can only be released as a
//! whole, and must belong to one patient.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_decisions::ContentTally;
use medveil_decisions::fields::FieldReader;
use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::cell::identity;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::order::Outgoing;
use medveil_deid_core::plan::Unmatched;
use medveil_deid_core::relabel::Labeller;
use medveil_deid_core::study::{Prf, Suite};
use medveil_hl7::{
    Executor, FORMAT, Letters, MessageFields, Notices, Reading, Recoder, Rules, Terms,
};
use medveil_report::{IDENTIFIERS_REMOVED, Warning};
use medveil_scratch::Content;
use medveil_table::Written;
use medveil_words::{Words, counted};

use super::contract::{Facts, FileFormat, FormatReading, Records, Structure};
use super::layout::{InMemory, Layout, MAX_RECORD, Placed, RecordAccess, RecordFault, RecordIndex};
use super::recognise::UnknownFile;
use super::{FormatError, content_report};
use crate::account::assessor_of_patients;
use crate::error::DatasetError;
use crate::recoding::RecodableFormat;
use crate::records::{FormatPatients, RecordFormat, SourceChanges, SourceTask};
use crate::request::Request;
use crate::source::{Source, SourceError, content};

/// HL7 v2.
#[derive(Debug)]
pub(super) struct MessageFiles;

impl FileFormat for MessageFiles {
    fn facts(&self) -> &'static Facts {
        const FACTS: Facts = Facts {
            name: "HL7 v2",
            endings: &["hl7"],
            structure: Structure::Places,
            may_mix_patients: true,
            counts_for_suppression: false,
            as_table: "HL7 v2 as a single table",
            ..Facts::USUAL
        };
        &FACTS
    }

    fn recognises(&self, file: &UnknownFile<'_>) -> Result<bool, SourceError> {
        Ok(medveil_hl7::is_message(file.head) || file.ends_in(self.facts().endings))
    }

    fn is_described(&self, description: &str) -> bool {
        description == FORMAT
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_hl7::scan(source.content()?, letters(job), options, job)?)
    }

    fn hash(
        &self,
        source: &Source,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(Some(medveil_hl7::hash(leaves, source.content()?, suite, job)?))
    }

    fn begin(
        &self,
        request: &Request<'_>,
        job: &Job<'_>,
    ) -> Result<Option<Box<dyn RecordFormat>>, DatasetError> {
        Ok(Some(Box::new(MessageRun::new(request, job)?)))
    }

    fn reading(
        &self,
        request: &Request<'_>,
        _: &[&Source],
        job: &Job<'_>,
    ) -> Result<Option<Box<dyn FormatReading>>, DatasetError> {
        let rules = Rules::new(request.plan, request.study, request.plan.recodes_locally())?;
        Ok(Some(Box::new(MessageReading { rules, letters: letters(job) })))
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

impl RecordAccess for MessageFiles {
    fn index(&self, _: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        InMemory::read(path, medveil_hl7::split, |file, _| patients(&file.bytes, &file.records))
    }

    fn patient(&self, _: Layout, _: Option<&[u8]>, record: &[u8], _: &str) -> Option<String> {
        patient(record).ok()?
    }

    /// A message has several lines, so the end of a line proves nothing.
    fn has_more(
        &self,
        old: &Source,
        new: &Source,
        boundary: Option<bool>,
    ) -> Result<Option<bool>, RecordFault> {
        if boundary.is_none() {
            return Ok(None);
        }
        Ok(are_whole(&medveil_scratch::read(&new.path)?, old.size as usize).then_some(true))
    }

    /// Checks that the batches of messages are whole. A release has only parts of them, and cannot.
    fn check_whole(&self, path: &Path) -> Result<(), RecordFault> {
        let job = Job {
            threads: std::num::NonZeroUsize::MIN,
            memory: MAX_RECORD,
            max_record: MAX_RECORD,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        medveil_hl7::check_batches(Content::open(path)?, &job)
            .map_err(|error| RecordFault::Content(error.to_string()))
    }

    fn places(&self, record: &[u8]) -> Option<Placed> {
        let all = Reading::open(record, None).ok()?.components().into_iter();
        Some(all.map(|(place, value)| (place.to_string(), value.to_vec())).collect())
    }
}

/// The plan as the checker applies it to messages.
struct MessageReading {
    rules: Rules,
    letters: Option<Letters>,
}

impl FormatReading for MessageReading {
    fn records<'a>(
        &'a self,
        file: &'a Source,
        job: &'a Job<'a>,
    ) -> Result<Records<'a>, FormatError> {
        let records = medveil_hl7::records(file.content()?, job);
        Ok(Box::new(records.map(|record| record.map_err(FormatError::Hl7))))
    }

    fn fields<'a>(&'a self, _: &'a Source) -> Box<dyn FieldReader + 'a> {
        Box::new(MessageFields::new(&self.rules, self.letters))
    }
}

/// The messages of a run.
struct MessageRun {
    executor: Executor,
    patients: Assessor,
    /// Whether each rule of the plan has governed anything.
    met: Vec<bool>,
    content: ContentTally,
}

impl MessageRun {
    fn new(request: &Request<'_>, job: &Job<'_>) -> Result<MessageRun, DatasetError> {
        let executor = Executor::new(request.plan, request.study, letters(job))?;
        let in_parts = request.settled.values().any(|settled| !settled.positions.is_empty());
        Ok(MessageRun {
            executor: if in_parts { executor.for_parts() } else { executor },
            patients: assessor_of_patients(medveil_hl7::spec(), request),
            met: vec![false; request.plan.rules.len()],
            content: ContentTally::default(),
        })
    }
}

impl RecodableFormat for MessageRun {
    fn attributes(&self) -> Vec<(&'static str, Kind)> {
        medveil_hl7::recoded_attributes()
    }

    fn rebind(&mut self, request: &Request<'_>, is_recoded: bool) -> Result<(), DatasetError> {
        Ok(self.executor.rebind(request.plan, request.study, is_recoded)?)
    }

    fn set_recoder(&mut self, recoder: Option<Recoder>) {
        self.executor.set_recoder(recoder);
    }

    fn set_sink(&mut self, sink: Option<Sink>) {
        self.executor.set_sink(sink);
    }

    fn dry_run(
        &self,
        request: &Request<'_>,
        source: &Source,
        keys: &FileKeys,
        job: &Job<'_>,
    ) -> Result<bool, DatasetError> {
        let (suite, mut sink) = (request.study.suite(), std::io::sink());
        let terms = Terms { executor: &self.executor, suite, keys, order: None };
        let (outgoing, mut patients) =
            (Outgoing::new(&mut sink, suite), Assessor::new(medveil_hl7::spec()));
        medveil_hl7::deidentify(content(source)?, outgoing, &terms, &mut patients, None, job)
            .map(|_| true)
            .map_err(|error| DatasetError::Hl7 { file: source.path.display().to_string(), error })
    }
}

impl RecordFormat for MessageRun {
    fn set_labeller(&mut self, labeller: Labeller) {
        self.executor.set_labeller(labeller);
    }

    fn recodable(&mut self) -> Option<&mut dyn RecodableFormat> {
        Some(self)
    }

    fn release(
        &mut self,
        task: &SourceTask<'_>,
        job: &Job<'_>,
    ) -> Result<SourceChanges, DatasetError> {
        let (executor, patients) = (&self.executor, &mut self.patients);
        let done = task.write(true, job, |input, outgoing, order| {
            let (suite, keys) = (task.request.study.suite(), task.keys);
            let terms = Terms { executor, suite, keys, order };
            let account = Some(task.account());
            medveil_hl7::deidentify(input, outgoing, &terms, patients, account, job).map_err(
                |error| DatasetError::Hl7 { file: task.source.path.display().to_string(), error },
            )
        })?;
        self.content.add(&done.content);

        let counted = done.rules.iter().filter_map(|(rule, _)| rule.as_ref());
        for rule in counted.chain(&done.notices.used_rules) {
            self.met[*rule] = true;
        }
        let unmatched = match task.request.plan.head.unmatched {
            Unmatched::Keep => "keep",
            Unmatched::Drop => "drop",
        };
        Ok(SourceChanges {
            format: FORMAT,
            rules: done.rules,
            otherwise: ("no rule", unmatched),
            loss: done.notices.loss(),
            input: done.input,
            output: done.output,
            dropped: done.dropped,
            dropped_records: done.dropped_records,
            origins: None,
            losses: Vec::new(),
            warnings: misplaced(&done.notices).into_iter().chain(repeated(executor)).collect(),
            notes: no_segments(&done.notices).into_iter().collect(),
        })
    }

    fn warnings(&self) -> Vec<Warning> {
        Vec::from_iter(content_report::losses("HL7 v2", &self.content))
    }

    fn finish(self: Box<Self>) -> FormatPatients {
        FormatPatients {
            name: "hl7 patients",
            path: "PID",
            format: FORMAT,
            assessment: Assessment {
                identified: self.executor.kept_identifiers(),
                ..self.patients.finish()
            },
            met: self.met,
        }
    }
}

/// The note that lines were removed under `invalid = "redact"`. One of them may have been a PID.
fn no_segments(notices: &Notices) -> Option<Words> {
    let lines = notices.stray_lines;
    (lines > 0).then(|| Words {
        en: format!(
            "{} removed: a text has unescaped line breaks, or a segment has other separators than \
             its MSH; `invalid = \"fail\"` names the line",
            counted(lines, "line is no segment and was", "lines are no segments and were")
        ),
        zh: format!(
            "有 {lines} 行不是段，已删除：文本中的换行未转义，或段的分隔符与其 MSH 不同；\
             `invalid = \"fail\"` 可指出行号"
        ),
    })
}

/// The warning that values were removed although the plan keeps their fields.
fn misplaced(notices: &Notices) -> Option<Warning> {
    const SHOWN: usize = 40;
    let shown = notices.misplaced.iter().take(SHOWN);
    let mut fields: Vec<String> = shown.map(|(place, n)| format!("{place} ({n})")).collect();
    if notices.misplaced.len() > SHOWN {
        fields.push("..".to_owned());
    }
    let words = Words {
        en: format!(
            "values were removed from kept fields, since they hold an identifier or are too long \
             for a code: {}; a rule for the place, such as hl7 = \"PV2-3\", keeps them",
            fields.join(", ")
        ),
        zh: format!(
            "保留的字段中有取值含标识符，或过长而不像代码，已删除：{}；按位置写规则（如 hl7 = \
             \"PV2-3\"）可予保留",
            fields.join("、")
        ),
    };
    (!fields.is_empty()).then_some(Warning { code: IDENTIFIERS_REMOVED, words })
}

/// The warning that kept fields repeated an identifier.
fn repeated(executor: &Executor) -> Option<Warning> {
    let fields: Vec<_> = executor.take_repeats().iter().map(ToString::to_string).collect();
    let words = Words {
        en: format!(
            "kept fields repeated an identifier, and got its pseudonym: {}; a `keep` rule for the \
             field prevents this",
            fields.join(", ")
        ),
        zh: format!(
            "保留的字段重复了某个标识符，已换成其假名：{}；为该字段写 `keep` 规则可予保留",
            fields.join("、")
        ),
    };
    (!fields.is_empty()).then_some(Warning { code: IDENTIFIERS_REMOVED, words })
}

/// The encoding that the user names, for messages that name none.
pub(crate) fn letters(job: &Job<'_>) -> Option<Letters> {
    job.hints.encoding.and_then(|encoding| Letters::from_label(encoding.name()))
}

/// The patient of a message; `None` if it names none.
fn patient(message: &[u8]) -> Result<Option<String>, String> {
    let reading = Reading::open(message, None).map_err(|fault| fault.to_string())?;
    // A patient without a number still counts as a person, and no consent can cover them.
    let patients: BTreeSet<String> =
        reading.patients().iter().map(|patient| identity(patient).into_owned()).collect();
    let mut patients = patients.into_iter();
    match (patients.next(), patients.next()) {
        (patient, None) => Ok(patient.filter(|id| !id.is_empty())),
        _ => Err("a message of several patients is one record, which goes as a whole or not at \
            all: leave it out of the source"
            .into()),
    }
}

/// The patient of each message of a file.
fn patients(bytes: &[u8], messages: &[Range<usize>]) -> Result<Vec<Option<String>>, String> {
    let of = |(range, number): (&Range<usize>, u64)| {
        let message = &bytes[range.clone()];
        // In a part, it would run into whichever message comes next.
        let is_open = range.end < bytes.len() && !matches!(message.last(), Some(b'\r' | b'\n'));
        let found = match is_open {
            true => Err("the next message begins in its last line".to_owned()),
            false => patient(message),
        };
        found.map_err(|fault| format!("message {number}: {fault}"))
    };
    messages.iter().zip(1..).map(of).collect()
}

/// Whether the first `before` bytes of a file are whole messages, after which only others follow.
fn are_whole(bytes: &[u8], before: usize) -> bool {
    let mut ends = medveil_hl7::split(bytes).into_iter().map(|message| message.end);
    ends.find(|end| *end >= before).is_some_and(|end| bytes[before..end].trim_ascii().is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(text: &str) -> Result<Vec<Option<String>>, String> {
        patients(text.as_bytes(), &medveil_hl7::split(text.as_bytes()))
    }

    #[test]
    fn a_message_is_of_its_one_patient_or_refused() {
        let found =
            of("MSH|^~\\&|A\rPID|1||P1\rPID|2||P1\rMSH|^~\\&|A\rMSA|AA\rMSH|^~\\&|A\rPID|1");
        assert_eq!(found.unwrap(), [Some("P1".to_owned()), None, None]);
        for other in ["PID|2||P2", "PID|2"] {
            let said = of(&format!("MSH|^~\\&|A\rMSH|^~\\&|A\rPID|1||P1\r{other}\r")).unwrap_err();
            assert!(said.starts_with("message 2: a message of several") && !said.contains("P1"));
        }
        assert!(of("PID|1||P1\r").unwrap_err().starts_with("message 1: "));
        let joined = of("MSH|^~\\&|A\rPID|1||P1\u{feff}MSH|^~\\&|A\rPID|1||P2\r").unwrap_err();
        assert!(joined.contains("begins in its last line"), "{joined}");
    }

    #[test]
    fn further_messages_are_told_from_a_last_one_that_goes_on() {
        let old = "MSH|^~\\&|A\rPID|1||P1\r";
        let whole = |more: &str| are_whole(format!("{old}{more}").as_bytes(), old.len());
        assert!(whole("MSH|^~\\&|A\rPID|1||P2\r") && whole("\nMSH|^~\\&|A\r") && whole("\n"));
        assert!(!whole("OBX|1\r") && !whole("OBX|1\rMSH|^~\\&|A\r"));
    }
}

//! Releases files of HL7 v2 messages, and reads them for the checker.

use medveil_decisions::ContentTally;
use medveil_decisions::fields::FieldReader;
use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::order::Outgoing;
use medveil_deid_core::plan::Unmatched;
use medveil_deid_core::relabel::Labeller;
use medveil_hl7::{Executor, FORMAT, Letters, MessageFields, Notices, Recoder, Rules, Terms};
use medveil_intake::error::DatasetError;
use medveil_intake::formats::FormatError;
use medveil_intake::formats::messages::letters;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, content};
use medveil_report::{IDENTIFIERS_REMOVED, Warning};
use medveil_words::{Words, counted};

use super::content_report;
use crate::account::assessor_of_patients;
use crate::recoding::RecodableFormat;
use crate::records::reading::{FormatReading, Records};
use crate::records::{FormatPatients, RecordFormat, SourceChanges, SourceTask};

/// The plan as the checker applies it to messages.
pub(crate) struct MessageReading {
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
pub(crate) struct MessageRun {
    executor: Executor,
    patients: Assessor,
    /// Whether each rule of the plan has governed anything.
    met: Vec<bool>,
    content: ContentTally,
}

impl MessageRun {
    pub(crate) fn new(request: &Request<'_>, job: &Job<'_>) -> Result<MessageRun, DatasetError> {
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

impl MessageReading {
    pub(super) fn new(request: &Request<'_>, job: &Job<'_>) -> Result<Self, DatasetError> {
        let rules = Rules::new(request.plan, request.study, request.plan.recodes_locally())?;
        Ok(MessageReading { rules, letters: letters(job) })
    }
}

//! Files of HL7 v2 messages in a run.

use medveil_deid::assess::Assessor;
use medveil_deid::report::{IDENTIFIERS_REMOVED, Warning, Words};
use medveil_deid::table::Job;
use medveil_hl7::{Executor, FORMAT, Letters, Tally, Terms};

use super::deidentify::Request;
use super::error::DatasetError;
use super::records::{Changes, Patients, RecordFormat, Task};

/// The messages of a run.
pub(super) struct Messages {
    executor: Executor,
    patients: Assessor,
    tally: Tally,
}

impl Messages {
    pub(super) fn new(request: &Request<'_>, job: &Job<'_>) -> Result<Messages, DatasetError> {
        let executor = Executor::new(request.plan, request.study, letters(job))?;
        let in_parts = request.settled.values().any(|settled| !settled.positions.is_empty());
        Ok(Messages {
            executor: if in_parts { executor.for_parts() } else { executor },
            patients: Assessor::new(medveil_hl7::spec()),
            tally: Tally::default(),
        })
    }
}

impl RecordFormat for Messages {
    fn release(&mut self, task: &Task<'_>, job: &Job<'_>) -> Result<Changes, DatasetError> {
        let (executor, patients) = (&self.executor, &mut self.patients);
        let done = task.write(true, job, |input, outgoing, order| {
            let (suite, keys) = (task.request.study.suite(), task.keys);
            let terms = Terms { executor, suite, keys, order };
            medveil_hl7::deidentify(input, outgoing, &terms, patients, job).map_err(|error| {
                DatasetError::Hl7 { file: task.source.path.display().to_string(), error }
            })
        })?;
        self.tally.add(&done.tally);
        Ok(Changes {
            format: FORMAT,
            rules: done.rule_counts(),
            otherwise: ("no rule", "drop"),
            loss: done.tally.loss(),
            input: done.input,
            output: done.output,
            dropped: done.dropped,
            dropped_records: done.dropped_records,
            origins: None,
            warnings: misplaced(&done.tally).into_iter().collect(),
            notes: Vec::new(),
        })
    }

    fn finish(self: Box<Self>) -> Patients {
        Patients {
            name: "hl7 patients",
            path: "PID",
            format: FORMAT,
            assessment: self.patients.finish(),
            met: self.tally.met,
        }
    }
}

/// The warning that values were removed although the plan keeps their fields.
fn misplaced(tally: &Tally) -> Option<Warning> {
    const SHOWN: usize = 40;
    let shown = tally.misplaced.iter().take(SHOWN);
    let mut fields: Vec<String> = shown.map(|(place, n)| format!("{place} ({n})")).collect();
    if tally.misplaced.len() > SHOWN {
        fields.push("..".to_owned());
    }
    let words = Words {
        en: format!(
            "values were removed from kept fields, since they hold an identifier or are too long for a code: {}; a rule for the place, such as hl7 = \"PV2-3\", keeps them",
            fields.join(", ")
        ),
        zh: format!(
            "保留的字段中有取值含标识符，或过长而不像代码，已删除：{}；按位置写规则（如 hl7 = \"PV2-3\"）可予保留",
            fields.join("、")
        ),
    };
    (!fields.is_empty()).then_some(Warning { code: IDENTIFIERS_REMOVED, words })
}

/// The encoding that the user names, for messages that name none.
pub(super) fn letters(job: &Job<'_>) -> Option<Letters> {
    job.hints.encoding.and_then(|encoding| Letters::from_label(encoding.name()))
}

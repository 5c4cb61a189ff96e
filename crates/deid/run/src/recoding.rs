//! Brings the patients of FHIR, HL7 v2 and DICOM into the local recoding of a run.
//!
//! A first pass applies the rules, writes nothing, and collects the attributes of each patient.
//! They are recoded as one more table, whose labels the release looks up by patient and attributes.
//!
//! A format that has ages passes the released date of its record as one more value. It gets back
//! the label of the patient's first age there, from which later ones follow.

mod facts;
mod spans;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_fhir::recode::Recoder;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_intake::terms::FileTerms;
use medveil_recoding::{Generalisation, Observations};
use medveil_report::Warning;
use medveil_words::Words;

use self::facts::Preparation;

pub(crate) use self::spans::Spans;

/// A format whose patients can be recoded.
pub(super) trait RecodableFormat {
    /// The names and kinds of the values that the recoder gets.
    fn attributes(&self) -> Vec<(&'static str, Kind)>;

    /// The columns of its flattened table of patients.
    fn measured_attributes(&self) -> Vec<(&'static str, Kind)> {
        self.attributes()
    }

    /// Sets the receiver of its flattened records.
    fn set_sink(&mut self, sink: Option<Sink>);

    /// Lets dry runs skip the rows that have neither a patient's first day nor the last year.
    fn want_only_extremes(&mut self, _only: bool) {}

    /// Binds the rules for the attributes again. If `is_recoded`, they release what only the
    /// recoder makes safe, such as the births of the oldest.
    fn rebind(&mut self, request: &Request<'_>, is_recoded: bool) -> Result<(), DatasetError>;

    /// Sets the function that gets every released patient after the rules.
    fn set_recoder(&mut self, recoder: Option<Recoder>);

    /// Shows the patients of a source to the recoder, and its rows to the sink. It writes nothing,
    /// and returns whether the source has clinical events too.
    fn dry_run(
        &self,
        request: &Request<'_>,
        source: &Source,
        keys: &FileKeys,
        job: &Job<'_>,
    ) -> Result<bool, DatasetError>;
}

/// A patient's raw identifier, and the attributes after the rules.
type PatientRow = (String, Vec<String>);

/// The patients of all sources of one format.
pub(super) struct PatientTable {
    attributes: Vec<(&'static str, Kind)>,
    preparations: Vec<Preparation>,
    spans: Spans,
    /// The attributes that are recoded. The others are removed.
    columns: Vec<usize>,
    /// Sorted, so that the result does not depend on the threads.
    rows: BTreeSet<PatientRow>,
    /// Whether the format has clinical events too.
    pub(super) has_events: bool,
}

/// What the recoding did to the patients of one format.
pub(super) struct RecodedPatients {
    /// Whether no patient has an attribute left.
    pub(super) is_blank: bool,
    /// They are reported with the first file.
    pub(super) warnings: Vec<Warning>,
}

impl PatientTable {
    /// `spans` are filled by the sinks of all formats, and `sees_all_dates` if no other source has
    /// any dates.
    pub(super) fn collect<'a>(
        format: &mut dyn RecodableFormat,
        request: &Request<'_>,
        sources: impl Iterator<Item = &'a Source>,
        spans: Spans,
        sees_all_dates: bool,
        job: &Job<'_>,
    ) -> Result<PatientTable, DatasetError> {
        let rows = Arc::new(Mutex::new(BTreeSet::<PatientRow>::new()));
        let shared = Arc::clone(&rows);
        let collector: Recoder = Arc::new(move |patient: &str, values: &mut [String]| {
            let row = (patient.to_owned(), values.to_vec());
            shared.lock().unwrap_or_else(PoisonError::into_inner).insert(row);
        });
        install(Some(collector), format, request)?;
        let has_events = dry_run(format, request, sources, job)?;
        install(None, format, request)?;
        let rows = std::mem::take(&mut *rows.lock().unwrap_or_else(PoisonError::into_inner));
        let attributes = format.attributes();
        let preparations = Vec::from_iter(
            attributes.iter().map(|own| Preparation::new(request, *own, sees_all_dates)),
        );
        let is_used = |at: &usize| {
            let filled = rows.iter().filter(|(_, values)| !values[*at].is_empty()).count();
            // An age takes precedence over the birth date, so most patients must have one.
            filled > if attributes[*at].1 == Kind::Age { rows.len() / 2 } else { 0 }
        };
        let columns = (0..attributes.len()).filter(is_used).collect();
        Ok(PatientTable { attributes, preparations, spans, columns, rows, has_events })
    }

    /// The table to recode; `None` if no patient has an attribute.
    pub(super) fn observations(&self, name: &str) -> Option<Observations> {
        let columns: Vec<_> = self.columns.iter().map(|at| self.attributes[*at]).collect();
        let mut table =
            (!columns.is_empty()).then(|| Observations::for_patients(name, &columns))?;
        for row in &self.rows {
            let facts = self.facts(row);
            table.push(&row.0, &Vec::from_iter(facts.iter().map(String::as_str)));
            table.push_day(self.day(row));
        }
        Some(table)
    }

    /// The values of the recoded attributes.
    fn facts(&self, (patient, values): &PatientRow) -> Vec<String> {
        let span = self.spans.get(patient);
        self.columns.iter().map(|at| self.preparations[*at].fact(&values[*at], span)).collect()
    }

    /// The released day of a row's age, or else of the patient's first event.
    fn day(&self, (patient, values): &PatientRow) -> Option<i32> {
        match self.age().and(values.get(self.attributes.len())) {
            Some(date) => spans::day(date),
            None => self.spans.get(patient).first_day,
        }
    }

    /// The place of the age among the attributes, if it is recoded.
    fn age(&self) -> Option<usize> {
        self.columns.iter().copied().find(|at| self.attributes[*at].1 == Kind::Age)
    }

    /// Makes the format write the labels. Without any, it removes all attributes.
    pub(super) fn apply(
        self,
        found: Option<&Generalisation>,
        format: &mut dyn RecodableFormat,
        request: &Request<'_>,
    ) -> Result<RecodedPatients, DatasetError> {
        let labels = self.labels(found);
        let is_changed = |at: &usize| labels.iter().any(|((_, old), new)| old[*at] != new[*at]);
        let changed: Vec<usize> = (0..self.attributes.len()).filter(is_changed).collect();
        let kept = |at: usize| labels.values().any(|new| !new[at].is_empty());
        let is_blank = !(0..self.attributes.len()).any(kept);
        let names = |is_kept: bool| -> Vec<&str> {
            let own = changed.iter().filter(|at| kept(**at) == is_kept);
            own.map(|at| self.attributes[*at].0).collect()
        };
        let warnings = vec![warning(&names(true), &names(false))];
        install_labels(labels, format, request)?;
        Ok(RecodedPatients { is_blank, warnings })
    }

    /// Gives flattened rows the labels of a trial recoding. A format may have respelled their
    /// values or added some, so the patient's first labels serve for an unknown row.
    pub(super) fn trial_recoder(&self, found: Option<&Generalisation>) -> Recoder {
        let (labels, count) = (self.labels(found), self.attributes.len());
        let age = self.age();
        Arc::new(move |patient: &str, values: &mut [String]| {
            let first = labels.range((patient.to_owned(), Vec::new())..).next();
            let first = first.filter(|((id, _), _)| id == patient).map(|(_, labels)| labels);
            if let Some(new) = labels.get(&(patient.to_owned(), values[..count].to_vec())).or(first)
            {
                values[..count].clone_from_slice(&new[..count]);
                if let Some((age, first)) = age.zip(new.get(count)) {
                    values[age].clone_from(first);
                }
            }
        })
    }

    fn labels(&self, found: Option<&Generalisation>) -> BTreeMap<PatientRow, Vec<String>> {
        let mut all = Vec::with_capacity(self.rows.len());
        for (record, row) in self.rows.iter().enumerate() {
            let mut new = vec![String::new(); row.1.len()];
            for (column, (at, fact)) in self.columns.iter().zip(self.facts(row)).enumerate() {
                let label = found.map(|found| found.label(record, column).unwrap_or(&fact));
                new[*at] = self.preparations[*at].written(label.unwrap_or_default());
            }
            all.push((row.clone(), new));
        }
        if let Some(age) = self.age() {
            for own in all.chunk_by_mut(|(a, _), (b, _)| a.0 == b.0) {
                let ages = own.iter().map(|(_, new)| &new[age]);
                let first = ages.min_by_key(|age| order_of_age(age)).cloned().unwrap_or_default();
                for (_, new) in own {
                    new[self.attributes.len()..].fill(first.clone());
                }
            }
        }
        all.into_iter().collect()
    }
}

/// Sorts the labels of ages from the youngest to the missing.
fn order_of_age(label: &str) -> (bool, usize, &str) {
    (label.is_empty(), label.len(), label)
}

/// Applies the rules to the sources of a format. Returns whether any has clinical events.
fn dry_run<'a>(
    format: &dyn RecodableFormat,
    request: &Request<'_>,
    mut sources: impl Iterator<Item = &'a Source>,
    job: &Job<'_>,
) -> Result<bool, DatasetError> {
    let job = &Job { progress: &|_| (), ..*job };
    sources.try_fold(false, |has_events, source| {
        let terms = FileTerms::new(request, source, job);
        Ok(format.dry_run(request, source, &terms.keys, &terms.job(job))? || has_events)
    })
}

fn relabel(labels: &BTreeMap<PatientRow, Vec<String>>, patient: &str, values: &mut [String]) {
    match labels.get(&(patient.to_owned(), values.to_vec())) {
        Some(new) => values.clone_from_slice(new),
        // The first pass did not count this record.
        None => values.fill(String::new()),
    }
}

// INVARIANT: a format is bound for recoding only while it has a recoder.
fn install(
    recoder: Option<Recoder>,
    format: &mut dyn RecodableFormat,
    request: &Request<'_>,
) -> Result<(), DatasetError> {
    format.rebind(request, recoder.is_some())?;
    format.set_recoder(recoder);
    Ok(())
}

fn install_labels(
    labels: BTreeMap<PatientRow, Vec<String>>,
    format: &mut dyn RecodableFormat,
    request: &Request<'_>,
) -> Result<(), DatasetError> {
    let recoder: Recoder =
        Arc::new(move |patient: &str, values: &mut [String]| relabel(&labels, patient, values));
    install(Some(recoder), format, request)
}

fn warning(recoded: &[&str], removed: &[&str]) -> Warning {
    let mut en = "local recoding removes what repeats a patient's attributes, such as further \
                  addresses and ages at events, and results that state race, education or other \
                  demographics"
        .to_owned();
    let mut zh = "局部重编码会删除重复患者属性的内容，如其他地址和事件发生时的年龄，\
                  以及记有民族、文化程度等人口学信息的结果"
        .to_owned();
    if !recoded.is_empty() {
        en += &format!("; generalised or suppressed by class: {}", recoded.join(", "));
        zh += &format!("；按等价类泛化或抑制：{}", recoded.join("、"));
    }
    if !removed.is_empty() {
        en += &format!("; removed for all patients: {}", removed.join(", "));
        zh += &format!("；对全部患者删除：{}", removed.join("、"));
    }
    Warning { code: "patients-recoded", words: Words { en, zh } }
}

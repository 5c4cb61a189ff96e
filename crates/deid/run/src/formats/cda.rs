//! CDA documents in a run. Each file is one record, and the rules for kinds apply to its values.

use std::collections::BTreeMap;
use std::io;

use medveil_deid_core::assess::{Assessment, Assessor, ColumnSpec, Part, Spec, Whose};
use medveil_deid_core::detect::{self, ColumnFinding, TableScanner};
use medveil_deid_core::error::Trouble;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::merkle;
use medveil_documents::cda::{ATTRIBUTES, Cda, People, number_rank};
use medveil_documents::{Container, Reading};
use medveil_fhir::recode::Recoder;

use super::cda_content::Content;
use super::cda_rules::{Outcome, Rules};
use super::{documents, text_names, texts};
use crate::error::DatasetError;
use crate::recoding::Recodable;
use crate::records::{Changes, Patients, Task};
use crate::request::Request;
use crate::source::Source;

/// The format, for receipts and reports.
pub(super) const FORMAT: &str = "cda r2";

type Number = (Kind, String);

/// The CDA documents of a run.
pub(super) struct CdaDocuments {
    rules: Rules,
    recoder: Option<Recoder>,
    /// For a number, the better one that some document has beside it. In WS/T 500 only the front
    /// page has the record number, and all documents of a stay must shift by the same offset.
    better: BTreeMap<Number, Number>,
    /// For a best number, the patient whom other files know by a number of one of its documents.
    known: BTreeMap<Number, String>,
    patients: Assessor,
    pub(super) content: Content,
    identified: Vec<String>,
    count: u64,
}

impl CdaDocuments {
    /// Binds the plan; `None` if no source is CDA.
    pub(super) fn new(
        request: &Request<'_>,
        sources: &[&Source],
        job: &Job<'_>,
    ) -> Result<Option<Self>, DatasetError> {
        if !sources.iter().copied().any(is_cda) {
            return Ok(None);
        }
        let mut better: BTreeMap<Number, Number> = BTreeMap::new();
        let sources = sources.iter().take_while(|_| job.check().is_ok());
        let (reading, mut linked) = (documents::reading(request), Vec::new());
        for source in sources {
            let Some(people) = people(source, reading, job) else { continue };
            let Some((best, others)) = people.numbers.split_first() else { continue };
            linked
                .extend(source.patient.as_ref().map(|found| (best.clone(), found.number.clone())));
            for number in others.iter().filter(|other| other.0 != best.0 && is_link(other)) {
                let known = better.entry(number.clone()).or_insert_with(|| best.clone());
                if (number_rank(best.0), &best.1) < (number_rank(known.0), &known.1) {
                    known.clone_from(best);
                }
            }
        }
        let best =
            |(number, patient): (Number, String)| (best_number(&better, &number).clone(), patient);
        let known = linked.into_iter().filter(|(number, _)| is_link(number)).map(best).collect();
        let (rules, patients) = (Rules::new(request)?, Assessor::new(spec()));
        Ok(Some(Self {
            rules,
            recoder: None,
            better,
            known,
            patients,
            content: Content::default(),
            identified: Vec::new(),
            count: 0,
        }))
    }

    pub(super) fn release(
        &mut self,
        task: &Task<'_>,
        job: &Job<'_>,
    ) -> Result<Changes, DatasetError> {
        let (bytes, outcome) = self.apply(task.request, task.source, task.keys, job)?;
        let mut part = Part::new(&spec());
        let released = (!outcome.xml.is_empty()).then_some(|at: usize| outcome.after[at].as_str());
        part.row_of(&outcome.patient, self.count, |at| outcome.before[at].as_str(), released);
        self.patients.absorb(part);
        self.count += 1;
        self.content.absorb(outcome.content);
        self.identified.extend(outcome.identified);
        self.identified.sort();
        self.identified.dedup();
        Ok(Changes {
            rules: outcome.counts.into_iter().collect(),
            loss: outcome.loss,
            warnings: documents::omission(outcome.omitted, documents::reading(task.request))
                .into_iter()
                .collect(),
            ..texts::write(task, FORMAT, &bytes, outcome.xml.as_bytes(), job)?
        })
    }

    pub(super) fn finish(self, met: Vec<bool>) -> Patients {
        let assessment = Assessment { identified: self.identified, ..self.patients.finish() };
        Patients { name: "cda patients", path: PATIENT, format: FORMAT, assessment, met }
    }

    fn apply(
        &self,
        request: &Request<'_>,
        source: &Source,
        keys: &FileKeys,
        job: &Job<'_>,
    ) -> Result<(Vec<u8>, Outcome), DatasetError> {
        let unreadable =
            |error| DatasetError::File { file: source.path.display().to_string(), error };
        let reading = documents::reading(request);
        let opened = documents::open(source, Container::Cda, reading, job).map_err(unreadable)?;
        let document = Cda::parse(&opened.text).map_err(|error| unreadable(error.into()))?;
        let document = document.with_reading(reading);
        let (people, leaf) = (document.people(), merkle::leaf(&keys.input_leaves, &opened.bytes));
        let number = people.numbers.first().map(|number| best_number(&self.better, number));
        let found = source.patient.as_deref();
        let known = found.map(|found| &found.number).or_else(|| self.known.get(number?));
        let by_path = request.plan.notes.map(|n| (n.kind, text_names::patient(n, source)));
        // A document without a number counts as a patient of its own.
        let patient = by_path.as_ref().or(number).map_or(&source.name, |(_, number)| number);
        let patient = request.study.patient(known.unwrap_or(patient));
        let record = keys.noise.record(0, leaf);
        let elsewhere = found.into_iter().flat_map(|found| &found.identifiers);
        record.tell(|| people.everybody.iter().chain(&by_path).chain(elsewhere).cloned().collect());
        let outcome = self.rules.apply(&document, &people, patient, &record, self.recoder.as_ref());
        let outcome =
            outcome.map_err(|refusal| texts::fault(source, Trouble::Undecided(refusal)))?;
        Ok((opened.bytes, outcome))
    }
}

impl Recodable for CdaDocuments {
    fn attributes(&self) -> Vec<(&'static str, Kind)> {
        ATTRIBUTES.into()
    }

    fn set_recoder(&mut self, recoder: Option<Recoder>) {
        self.recoder = recoder;
    }

    fn dry_run(
        &self,
        request: &Request<'_>,
        source: &Source,
        keys: &FileKeys,
        job: &Job<'_>,
    ) -> Result<(), DatasetError> {
        if is_cda(source) { self.apply(request, source, keys, job).map(drop) } else { Ok(()) }
    }
}

pub(crate) fn is_cda(source: &Source) -> bool {
    source.container == Some(Container::Cda)
}

fn best_number<'a>(better: &'a BTreeMap<Number, Number>, number: &'a Number) -> &'a Number {
    // INVARIANT: each step leads to a better kind, so the chain ends.
    std::iter::successors(Some(number), |number| better.get(number)).last().unwrap_or(number)
}

/// Whether a number ties documents together. Placeholders such as `000000` would tie strangers.
pub(crate) fn is_link((_, number): &Number) -> bool {
    let mut digits = number.bytes().filter(u8::is_ascii_digit);
    number.len() >= 4 && digits.next().is_some_and(|first| digits.any(|digit| digit != first))
}

/// The people of a CDA source. Faults are left to the release, which reports them.
pub(crate) fn people(source: &Source, reading: Reading, job: &Job<'_>) -> Option<People> {
    let opened =
        is_cda(source).then(|| documents::open(source, Container::Cda, reading, job))?.ok()?;
    Some(Cda::parse(&opened.text).ok()?.with_reading(reading).people())
}

/// The places of a document, as if they were columns.
pub(super) fn scan(xml: &str, options: detect::Options) -> io::Result<Vec<ColumnFinding>> {
    let mut places = BTreeMap::new();
    Cda::parse(xml)?.visit(&mut |field| {
        if let Some(kind) = field.kind {
            let entry = places.entry((field.place.join("/"), kind));
            entry.or_insert_with(Vec::new).push(field.value.to_owned());
        }
    });
    let mut findings = Vec::new();
    for ((place, kind), values) in places {
        let mut scanner = TableScanner::new(&[place.as_str()], options);
        values.iter().for_each(|value| scanner.row(&[value.as_str()]));
        findings
            .extend(scanner.finish().into_iter().map(|finding| texts::with_kind(finding, kind)));
    }
    Ok(findings)
}

/// The patients' attributes as a table, to measure risk.
fn spec() -> Spec {
    let column = |(name, kind): (&str, Kind)| ColumnSpec {
        name: name.to_owned(),
        kind: Some(kind),
        action: "cda".to_owned(),
        released: true,
    };
    Spec {
        columns: ATTRIBUTES.map(column).into(),
        quasi_identifiers: (0..ATTRIBUTES.len()).collect(),
        whose: Whose::Given(PATIENT),
        ..medveil_hl7::spec()
    }
}

const PATIENT: &str = "recordTarget";

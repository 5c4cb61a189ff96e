//! Releases CDA documents. The rules for kinds apply to their values.

use std::sync::Arc;

use medveil_decisions::{ContentTally, Withheld};
use medveil_deid_core::assess::{Assessment, Assessor, ColumnSpec, Part, Spec, Whose};
use medveil_deid_core::error::Trouble;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::merkle;
use medveil_deid_core::relabel::{Labeller, VisitLabels};
use medveil_deid_core::study::Record;
use medveil_documents::Container;
use medveil_documents::cda::{ATTRIBUTES, Cda};
use medveil_fhir::recode::Recoder;
use medveil_intake::error::DatasetError;
use medveil_intake::formats::cda::{FORMAT, is_cda};
use medveil_intake::formats::documents;
use medveil_intake::request::Request;
use medveil_intake::source::Source;

use super::cda_reader::CdaReader;
use super::cda_rules::{CdaOutcome, CdaRules};
use super::text_patients::TextPatients;
use super::{cda_labels, texts};
use crate::account::assessor_of_patients;
use crate::recoding::RecodableFormat;
use crate::records::{FormatPatients, SourceChanges, SourceTask};

/// The CDA documents of a run.
pub(crate) struct CdaDocuments {
    rules: CdaRules,
    recoder: Option<Recoder>,
    pub(super) labeller: Option<Labeller>,
    sink: Option<Sink>,
    owners: Arc<TextPatients>,
    patients: Assessor,
    pub(super) content: ContentTally,
    identified: Vec<String>,
    count: u64,
}

impl CdaDocuments {
    /// Binds the plan; `None` if no source is CDA.
    pub(super) fn new(
        request: &Request<'_>,
        sources: &[&Source],
        owners: &Arc<TextPatients>,
    ) -> Result<Option<Self>, DatasetError> {
        if !sources.iter().copied().any(is_cda) {
            return Ok(None);
        }
        let (rules, patients) = (CdaRules::new(request)?, assessor_of_patients(spec(), request));
        Ok(Some(Self {
            rules,
            recoder: None,
            labeller: None,
            sink: None,
            owners: Arc::clone(owners),
            patients,
            content: ContentTally::default(),
            identified: Vec::new(),
            count: 0,
        }))
    }

    pub(super) fn release(
        &mut self,
        task: &SourceTask<'_>,
        job: &Job<'_>,
    ) -> Result<SourceChanges, DatasetError> {
        let (bytes, record, outcome) = self.apply(task.request, task.source, task.keys, job)?;
        let mut part = Part::new(&spec());
        let released = (!outcome.xml.is_empty()).then_some(|at: usize| {
            let first_age = outcome.first_age.as_ref().filter(|_| ATTRIBUTES[at].1 == Kind::Age);
            first_age.unwrap_or(&outcome.after[at]).as_str()
        });
        part.row_of(&outcome.patient, self.count, |at| outcome.before[at].as_str(), released);
        self.patients.absorb(part);
        self.count += 1;
        self.identified.extend(outcome.identified);
        self.identified.sort();
        self.identified.dedup();

        let reader =
            CdaReader::new(&self.rules.bound, &self.owners, task.source, job.hints.encoding);
        let released = match texts::absence(task.request, self.labeller.as_ref(), &outcome.patient)
        {
            Some(reason) => Err(reason),
            None if outcome.xml.is_empty() => Err(Withheld::Rule),
            None => Ok(outcome.xml.as_bytes()),
        };
        let (rules, content) =
            texts::visit(task, reader, (&record, &bytes), released, &outcome.unreadable)?;
        self.content.add(&content);
        let (warning, advice) = task.source.unanswered_text(outcome.has_hidden).unzip();
        Ok(SourceChanges {
            notes: Vec::from_iter(advice),
            rules,
            loss: outcome.loss,
            warnings: documents::omission(outcome.omitted).into_iter().chain(warning).collect(),
            ..texts::write(task, FORMAT, &bytes, outcome.xml.as_bytes(), job)?
        })
    }

    pub(super) fn finish(self, mut met: Vec<bool>) -> FormatPatients {
        self.rules.bound.filters.mark_used(&mut met);
        let assessment = Assessment { identified: self.identified, ..self.patients.finish() };
        FormatPatients { name: "cda patients", path: PATIENT, format: FORMAT, assessment, met }
    }

    /// The bytes of a document, its record, and what the plan makes of it.
    fn apply<'k>(
        &self,
        request: &Request<'_>,
        source: &Source,
        keys: &'k FileKeys,
        job: &Job<'_>,
    ) -> Result<(Vec<u8>, Record<'k>, CdaOutcome), DatasetError> {
        let unreadable =
            |error| DatasetError::File { file: source.path.display().to_string(), error };
        let opened = documents::open(source, Container::Cda, job).map_err(unreadable)?;
        let document = Cda::parse(&opened.text).map_err(|error| unreadable(error.into()))?;
        let document = document.reading_hidden(source.reads_hidden_text());
        let (people, leaf) = (document.people(), merkle::leaf(&keys.input_leaves, &opened.bytes));
        let patient = self.owners.id(source).unwrap_or(&source.name);
        let record = keys.noise.record(0, leaf);
        record.tell(|| [people.everybody.clone(), self.owners.identifiers(source)].concat());
        let outcome = self.rules.apply(&document, &people, patient, &record, self.recoder.as_ref());
        let mut outcome =
            outcome.map_err(|refusal| texts::fault(source, Trouble::Undecided(refusal)))?;
        if texts::absence(request, self.labeller.as_ref(), patient).is_some() {
            outcome.xml.clear();
        }
        if let Some(labeller) = self.labeller.as_ref().filter(|_| !outcome.xml.is_empty()) {
            let labels = VisitLabels { labeller, keys: [patient, outcome.flat.visit()] };
            outcome.xml = cda_labels::relabel(&outcome.xml, labels)
                .map_err(|error| unreadable(error.into()))?;
        }
        if let Some(sink) = self.sink.as_ref().filter(|_| !outcome.xml.is_empty()) {
            let cells = Vec::from_iter(outcome.before.iter().zip(&outcome.after).map(Into::into));
            sink(&std::mem::take(&mut outcome.flat).into_rows(patient, &cells));
        }
        Ok((opened.bytes, record, outcome))
    }
}

impl RecodableFormat for CdaDocuments {
    fn attributes(&self) -> Vec<(&'static str, Kind)> {
        ATTRIBUTES.into()
    }

    fn rebind(&mut self, request: &Request<'_>, is_recoded: bool) -> Result<(), DatasetError> {
        self.rules.bound.rebind(request, is_recoded)
    }

    fn set_recoder(&mut self, recoder: Option<Recoder>) {
        self.recoder = recoder;
    }

    fn set_sink(&mut self, sink: Option<Sink>) {
        self.sink = sink;
    }

    fn dry_run(
        &self,
        request: &Request<'_>,
        source: &Source,
        keys: &FileKeys,
        job: &Job<'_>,
    ) -> Result<bool, DatasetError> {
        if is_cda(source) {
            self.apply(request, source, keys, job).map(|_| true)
        } else {
            Ok(false)
        }
    }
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

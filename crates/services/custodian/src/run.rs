//! Hands the records of a release's patients to the pipeline of `medveil deid`. Of the other
//! records it gets only the identifiers, to remove them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use medveil_decisions::{Decision, Decisions, DecisionsError, Emptied};
use medveil_deid_core::assess::{Assessment, Measurement};
use medveil_deid_core::delivery::{DeliveryTerms, OtherStudy, Sealed};
use medveil_deid_core::detect::Language;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::needs::{Impasse, Remedy, UnmetNeeds};
use medveil_deid_core::plan::{Knowledge, Knows, Plan};
use medveil_deid_core::receipt::ENGINE;
use medveil_deid_core::record_set::RecordSet;
use medveil_deid_core::study::Handover;
use medveil_errors::Message;
use medveil_ledger::{Digest, ReleaseId, Slug};
use medveil_report::{FileReport, Report, unmet_needs};
use medveil_run as dataset;
use medveil_run::{DatasetError, Format, Released, Request, Settled};
use medveil_schema::Identifiers;
use medveil_scratch::{SealedNames, Storage};
use medveil_table::{Hints, Job};
use serde::{Deserialize, Serialize};

use crate::amendments::Amendments;
use crate::classes::scope::Scope;
use crate::error::JobError;
use crate::keys::ReleaseKeys;
use crate::layout::SchemaFile;
use crate::linkage::pins::Pins;
use crate::linked_codes::Codes;
use crate::models::{Facts, Models};
use crate::omissions::{self, Omitted};
use crate::plans::{omits_entries, suppression_limit};
use crate::reason::{NEEDED_COLUMN_LOST, Reason};
use crate::record_patients::RecordPatients;
use crate::records::images::MAX_IMAGE;
use crate::records::{MAX_RECORD, Records, positions};
use crate::selection::evaluate::{self, Evaluation};
use crate::selection::refusal::Stop;
use crate::selection::ways_out::WayOut;
use crate::settings::Settings;
use crate::source::Dataset;
use crate::stated_shifts::StatedShifts;

/// The private part of a release, which is not released. It is needed to open rows for an auditor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Private {
    /// For each file, the numbers of the source records that the plan was applied to, counted
    /// from 0.
    pub(crate) given: BTreeMap<String, RecordSet>,
    /// For each file, the positions among them of the records that the plan dropped.
    pub(crate) dropped: BTreeMap<String, Vec<u64>>,
    /// For each released image, in the order of the new names, the number of its source record.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) images: Vec<u64>,
    /// The list of known people as it was, since its file may change before an audit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) known: Option<String>,
    #[serde(default, skip_serializing_if = "Amendments::is_empty")]
    pub(crate) amendments: Amendments,
    /// Medveil 0.4 has stored them among its lookups.
    #[serde(default, alias = "lookups", skip_serializing_if = "StatedShifts::is_empty")]
    pub(crate) group_shifts: StatedShifts,
    /// The patients whose linked pseudonyms do not follow from this version of the source.
    #[serde(default, skip_serializing_if = "Pins::is_empty")]
    pub(crate) pins: Pins,
}

impl Private {
    /// The numbers of a file's source records that the plan has released, in ascending order.
    pub(crate) fn kept(&self, file: &str) -> impl Iterator<Item = u64> {
        let given = self.given.get(file).into_iter().flat_map(RecordSet::iter);
        let dropped = self.dropped.get(file).map_or(&[][..], Vec::as_slice);
        let kept = (0..).zip(given).filter(|(place, _)| dropped.binary_search(place).is_err());
        kept.map(|(_, record)| record)
    }
}

/// The result of a run.
pub(crate) struct RunResult {
    pub(crate) root: Digest,
    pub(crate) decisions_root: Option<Hash>,
    /// The number of patients that remain after the plan.
    pub(crate) patients: u64,
    pub(crate) records: u64,
    pub(crate) suppressed: u64,
    pub(crate) risk_ppm: u32,
    /// The share of patients who were found. It exceeds `risk_ppm` where classes understate it.
    pub(crate) found_ppm: u32,
    /// The same with the knowledge that the plan states. Of a public release, more is assumed.
    pub(crate) found_as_stated_ppm: u32,
    pub(crate) utility_ppm: u32,
    pub(crate) epsilon: u64,
    pub(crate) private: Private,
    /// For the next delivery, if labels are frozen.
    pub(crate) register: Option<Sealed>,
    /// Whether the risk covers all other projects of the recipient.
    pub(crate) covers_other_projects: bool,
}

/// What the pipeline leaves with its study.
pub(crate) struct Findings {
    measurement: Measurement,
    register: Option<Sealed>,
    covers_other_studies: bool,
}

/// The labels that the recipient already has.
#[derive(Default)]
pub(crate) struct Held {
    /// Those of the project's earlier deliveries, if they are frozen.
    pub(crate) register: Option<Sealed>,
    /// Its other projects, the one with the latest delivery first.
    pub(crate) others: Vec<OtherStudy>,
    /// Whether each project that shares patients with this one is among `others`.
    pub(crate) is_complete: bool,
    pub(crate) is_first: bool,
}

/// The patients of a dataset's records, and those of them who are released.
pub(crate) struct Patients<'a> {
    pub(crate) of: &'a RecordPatients,
    pub(crate) members: &'a BTreeSet<String>,
    /// Whether records without a patient are released too.
    pub(crate) everyone: bool,
}

/// The records of a release, as files for the pipeline.
#[derive(Default)]
struct Input {
    settled: BTreeMap<String, Settled>,
    /// For each file, the numbers of its records in the source.
    given: BTreeMap<String, Arc<RecordSet>>,
    facts: Facts,
}

/// The release that a run makes.
pub(crate) struct Purpose<'a> {
    pub(crate) release: ReleaseId,
    pub(crate) version: u64,
    pub(crate) plan: &'a Plan,
    pub(crate) models: &'a Models,
    pub(crate) scope: Scope<'a>,
    pub(crate) keys: &'a ReleaseKeys,
    /// The patients' codes, if the plan links.
    pub(crate) codes: Option<&'a Codes>,
    /// The time of the selection, according to the ledger. Ages refer to its year.
    pub(crate) time_ms: u64,
    /// For the report; `None` if the result does not leave.
    pub(crate) handover: Option<&'a Handover>,
}

/// The software's name and version, as releases contain them.
pub(crate) fn engine() -> Slug {
    Slug::new(&ENGINE.replace([' ', '.'], "-")).expect("name and version are of a slug's alphabet")
}

/// Applies a plan to the records of some patients, and writes the folder `out`, as a whole or not
/// at all. `identifiers` are those of the whole dataset.
pub(crate) fn run(
    dataset: &Dataset,
    patients: &Patients<'_>,
    purpose: &Purpose<'_>,
    identifiers: Option<Arc<Identifiers>>,
    held: Held,
    out: &Path,
    settings: &Settings,
) -> Result<RunResult, Stop> {
    let work =
        tempfile::Builder::new().prefix("run-").tempdir_in(&settings.folder).map_err(failed)?;
    let Input { settled, given, facts } =
        write_input(dataset, patients, purpose, work.path(), settings)?;
    let (knows_all_projects, stands_alone) = (held.is_complete, held.others.is_empty());
    let facts = Facts { identifiers: identifiers.clone(), held, ..facts };
    let unmet = facts.unmet.clone();
    let (released, Findings { measurement, register, covers_other_studies }) =
        deidentify(work.path(), &settled, facts, purpose, out, settings)
            .map_err(|reason| explain(reason, &unmet, purpose.scope))?;
    let group_shifts = identifiers.map(|all| StatedShifts::take(&all.group_shifts));
    check_selected_numbers(&released, purpose, out)?;
    let given = given.into_iter().map(|(name, records)| (name, Arc::unwrap_or_clone(records)));
    let given = given.collect();
    let private =
        Private { given, group_shifts: group_shifts.unwrap_or_default(), ..Private::default() };
    let mut result = measure(&released, purpose.plan, &measurement, private);
    if let Some(images) = dataset.files.iter().find(|file| file.layout.format().is_folder()) {
        note_images(images, &released.image_origins, &mut result.private);
    }
    note_withheld_files(dataset, &released, &mut result.private);
    let drops = purpose.plan.rules.iter().any(|rule| rule.action.drops_records());
    let counted =
        || dataset.files.iter().filter(|file| file.layout.format().facts().counts_for_suppression);
    let given = counted().filter_map(|file| result.private.given.get(&file.name));
    let (tables, given) = (counted().count(), given.map(RecordSet::len).sum::<u64>());
    let lists = dataset.schema.iter().filter(|file| omits_entries(purpose.plan, file));
    let omitted: usize =
        lists.filter_map(|file| result.private.dropped.get(&file.path)).map(Vec::len).sum();
    let allowed = suppression_limit(purpose.plan, tables, given) + omitted as u64;
    // With a single table, the search respects the limit.
    if tables > 1 && !drops && result.suppressed > allowed {
        let fault = format!("{} of {given} records would be left out", result.suppressed);
        return Err(Reason::PlanRefused { fault }.into());
    }
    result.register = register;
    result.covers_other_projects = knows_all_projects && (stands_alone || covers_other_studies);
    result.patients = released_patients(dataset, patients.of, &result.private);
    Ok(result)
}

/// Gives a refusal its ways out, if it is about a variable that the application lists.
fn explain(reason: Reason, unmet: &UnmetNeeds, scope: Scope<'_>) -> Stop {
    let Impasse { conflicts, ways } = unmet.take();
    let listed = conflicts
        .into_iter()
        .find(|conflict| WayOut::new(scope, &conflict.variable, None).is_some());
    let (Reason::PlanRefused { .. }, Some(need)) = (&reason, listed) else { return reason.into() };
    tracing::info!("{reason}");

    // An entry on the ledger has room for one change.
    let ways = ways.into_iter().filter_map(|way| match &way.remedies[..] {
        [Remedy::Precision(name, coarser)] => WayOut::new(scope, name, Some(coarser.clone())),
        [Remedy::Omit(name)] => WayOut::new(scope, name, None),
        _ => None,
    });
    Stop::Unmet(need.variable, ways.collect())
}

/// Writes the records that consents, classes and the selection admit into the folder `to`.
fn write_input(
    dataset: &Dataset,
    patients: &Patients<'_>,
    purpose: &Purpose<'_>,
    to: &Path,
    settings: &Settings,
) -> Result<Input, JobError> {
    let scope = purpose.scope;
    scope.check_filters(purpose.plan)?;

    let filter = scope.selection.map(|selection| {
        let is_filtered = |file: &SchemaFile| selection.filters_rows(file);
        let inputs = evaluate::Input::read(dataset, patients.of, patients.members, is_filtered);
        Evaluation::new(selection, inputs, purpose, settings)
    });
    let filter = filter.transpose()?;
    let (mut input, mut uncovered, mut omitted) = (Input::default(), 0, Vec::new());
    let (mut chosen, mut are_covered) = (Vec::new(), Vec::new());
    for (at, (records, schema)) in dataset.files.iter().zip(&dataset.schema).enumerate() {
        let is_member = |patient: Option<&str>| match patient {
            Some(patient) => patients.members.contains(patient),
            None => patients.everyone && scope.covers_unattributed(schema),
        };
        let covered = scope.records(schema, records)?;
        uncovered += covered.iter().filter(|covered| !**covered).count();
        let given: RecordSet = (patients.of.runs(at))
            .filter(|(_, patient)| is_member(*patient))
            .flat_map(|(records, _)| records)
            .filter(|record| covered[*record as usize])
            .filter(|record| filter.as_ref().is_none_or(|filter| filter.has_row(schema, *record)))
            .collect();
        chosen.push(given);
        are_covered.push(covered.contains(&true));
    }
    crate::shared_drugs::add(dataset, scope, &mut chosen)?;
    let mut hidden = SealedNames::new(to).map_err(failed)?;
    for (at, given) in chosen.into_iter().enumerate() {
        let (records, schema) = (&dataset.files[at], &dataset.schema[at]);
        if given.is_empty() {
            let (patients, is_covered) = (patients.of.distinct_in(at), are_covered[at]);
            omitted.push(Omitted { file: schema, patients, is_covered });
            continue;
        }
        add_owners((records, at), patients.of, purpose, &mut input.facts)?;
        let path = place(records, to, &mut hidden).map_err(failed)?;
        let mut listed = Vec::with_capacity(given.len() as usize);
        listed.extend(given.iter());
        records.write_part(&listed, &path, &Storage::Temporary)?;
        let given = Arc::new(given);
        if !records.layout.format().is_folder() {
            // The run takes the positions from the set. One of them still marks the file as a part.
            listed.truncate(1);
        }
        input.facts.selected.insert(records.name.clone(), Arc::clone(&given));
        let file = Settled {
            format: Some(records.layout.format()),
            hints: records.layout.hints(),
            kinds: schema.kinds(),
            patient: Some(scope.patient.to_owned()),
            positions: positions(records.layout, listed.into()),
            recoded: Vec::new(),
        };
        input.settled.insert(records.name.clone(), file);
        input.given.insert(records.name.clone(), given);
    }
    hidden.finish(&Storage::Temporary).map_err(failed)?;
    let columns: usize = scope.withheld().values().map(BTreeSet::len).sum();
    if uncovered + columns > 0 {
        let release = purpose.release;
        tracing::info!(%release, records = uncovered, columns, "withheld: not granted");
    }
    if input.given.is_empty() {
        return Err(Reason::Empty.into());
    }
    input.facts.omitted = omissions::explain(&omitted, scope, patients.of);
    Ok(input)
}

/// Where a file of the input is written. Images are numbered, so their folder names nobody.
fn place(records: &Records, to: &Path, hidden: &mut SealedNames) -> std::io::Result<PathBuf> {
    match records.layout.format().is_folder() {
        true => Ok(to.join(&records.name)),
        false => hidden.place(&records.name),
    }
}

/// Tells the run the patients of a table that names only a visit or another key. The table that
/// links the two may not be among its input.
fn add_owners(
    (records, at): (&Records, usize),
    patients: &RecordPatients,
    purpose: &Purpose<'_>,
    facts: &mut Facts,
) -> Result<(), Reason> {
    let Purpose { models, scope, .. } = purpose;
    let Some((link, key)) = models.through(&records.name) else {
        if scope.schema[at].through(scope.patient).is_none() {
            return Ok(());
        }
        let (path, patient) = (&records.name, scope.patient);
        let fault = format!("{path}: without a column `{patient}`, its rows reach no patient");
        return Err(Reason::Source { fault });
    };
    let mut record = 0;
    records.each_patient(&link.name, |cell| {
        if let Some((cell, patient)) = cell.zip(patients.get(at, record)) {
            facts.owners.insert(link, cell, &key.identity(patient));
        }
        record += 1;
    })
}

fn failed(error: impl std::fmt::Display) -> Reason {
    Reason::PlanFailed { fault: error.to_string() }
}

/// Refuses a selection that reads a table with numbers which another table changes. It has seen
/// them unchanged, so its result would reveal them.
fn check_selected_numbers(
    released: &Released,
    purpose: &Purpose<'_>,
    out: &Path,
) -> Result<(), Reason> {
    let Purpose { release, version, keys, scope, .. } = *purpose;
    let Some((selection, root)) = scope.selection.zip(released.receipt.decisions_root) else {
        return Ok(());
    };
    let study = keys.deciding(keys.study(release, released.receipt.suite), release, version);
    let file = std::fs::File::open(out.join(medveil_decisions::FILE_NAME)).map_err(failed)?;
    let decisions = Decisions::open(file, &study, &root.0).map_err(failed)?;

    let read = scope.schema.iter();
    let read = read.filter(|file| selection.decides_by(file) || selection.filters_rows(file));
    for SchemaFile { path, .. } in read {
        if let Some(column) = repeating_column(&decisions, path).map_err(failed)? {
            let fault = format!(
                "{path}: `{column}` repeats numbers that the plan changes in another table, and \
                 the selection reads this one; give the column a rule"
            );
            return Err(Reason::PlanRefused { fault });
        }
    }
    Ok(())
}

/// A column of a table in which the run has replaced a number because another table changes it.
fn repeating_column(decisions: &Decisions, path: &str) -> Result<Option<String>, DecisionsError> {
    for record in decisions.records(path)? {
        for decision in record?.decisions {
            if let Decision::Copied { place, .. }
            | Decision::Emptied { place, reason: Emptied::Repeated } = decision
            {
                return Ok(Some(place));
            }
        }
    }
    Ok(None)
}

/// Notes what became of the images. `origins` count those that the plan was given.
fn note_images(images: &Records, origins: &[u64], private: &mut Private) {
    let Some(given) = private.given.get(&images.name) else { return };
    private.images = origins.iter().filter_map(|at| given.get(*at)).collect();
    let released: BTreeSet<u64> = origins.iter().copied().collect();
    let dropped: Vec<u64> = (0..given.len()).filter(|at| !released.contains(at)).collect();
    if dropped.is_empty() {
        return;
    }
    tracing::warn!(images = dropped.len(), "images are withheld; `deid` on the source names them");
    private.dropped.insert(images.name.clone(), dropped);
}

/// Notes all records of a file as dropped if it has stayed behind with its patient.
fn note_withheld_files(dataset: &Dataset, released: &Released, private: &mut Private) {
    let written: BTreeSet<&str> =
        released.receipt.files.iter().map(|file| file.path.as_str()).collect();
    for file in dataset.files.iter().filter(|file| !file.layout.format().is_folder()) {
        if !written.contains(file.name.as_str())
            && let Some(given) = private.given.get(&file.name)
        {
            private.dropped.insert(file.name.clone(), (0..given.len()).collect());
        }
    }
}

/// The number of patients with a record that remains after the plan.
fn released_patients(dataset: &Dataset, patients: &RecordPatients, private: &Private) -> u64 {
    let mut released = BTreeSet::new();
    for (file, records) in dataset.files.iter().enumerate() {
        let mut kept = private.kept(&records.name).peekable();
        for (run, patient) in patients.runs(file) {
            let in_run = std::iter::from_fn(|| kept.next_if(|record| run.contains(record)));
            let count = in_run.count();
            released.extend(patient.filter(|_| count > 0));
        }
    }
    released.len() as u64
}

/// Applies a plan to the files of a folder.
pub(crate) fn deidentify(
    input: &Path,
    settled: &BTreeMap<String, Settled>,
    facts: Facts,
    purpose: &Purpose<'_>,
    out: &Path,
    settings: &Settings,
) -> Result<(Released, Findings), Reason> {
    with_request(input, settled, facts, purpose, settings, |request, job| {
        let outcome = dataset::deidentify_and_approve(request, out, true, job, &mut |_, _| Ok(()));
        let outcome = outcome.map_err(|error| match error {
            DatasetError::Refused { reasons, report, .. } => refusal(&reasons, &report, request),
            other @ (DatasetError::Repeated { .. } | DatasetError::NoPopulation { .. }) => {
                Reason::PlanRefused { fault: other.to_string() }
            }
            DatasetError::Study(reason) if reason.code() == "study.recipient" => {
                Reason::OtherProject
            }
            other => failed(other),
        })?;
        let findings = Findings {
            measurement: outcome.measurement,
            covers_other_studies: outcome
                .delivered
                .as_ref()
                .is_some_and(|own| own.covers_other_studies),
            register: outcome.delivered.map(|delivered| delivered.register),
        };
        Ok((outcome.released, findings))
    })
}

/// Gives `work` the request for the files of a folder. The owner's run and the auditor's check
/// thus have the same study and the same dictionary.
pub(crate) fn with_request<T>(
    input: &Path,
    settled: &BTreeMap<String, Settled>,
    mut facts: Facts,
    purpose: &Purpose<'_>,
    settings: &Settings,
    work: impl FnOnce(&Request<'_>, &Job<'_>) -> T,
) -> T {
    let Purpose { release, version, plan, models, scope, keys, codes, time_ms, handover } =
        *purpose;
    let suite = plan.head.suite;
    let key = codes.map_or_else(|| keys.master(), |it| keys.master().with_codes(it.table()));
    let (Held { register, others, is_first, .. }, unmet) =
        (std::mem::take(&mut facts.held), facts.unmet.clone());
    let terms =
        DeliveryTerms { other_studies: others.into(), is_first, ..DeliveryTerms::default() };
    let extract = models.extract(|file| settled.contains_key(file), scope, facts);
    let extract = extract.with_comments_withheld(!scope.covers_notes());
    let inputs = [PathBuf::from(input)];
    let request = Request {
        inputs: &inputs,
        plan,
        key: &key,
        study: &keys
            .deciding(keys.study_under(&key, release, suite), release, version)
            .in_year_of(time_ms / 1_000)
            .following(models.precedent())
            .with_register(register)
            .with_delivery_terms(terms)
            .with_unmet_needs(unmet)
            .with_extract(extract.with_withheld(scope.withheld()).with_waived(scope.waived(plan))),
        folder: None,
        output_leaf_key: keys.output_leaf_key(release, suite, version),
        earlier: &[],
        time: "",
        language: Language::Zh,
        settled,
        trial: None,
    };
    request.study.set_handover(handover.cloned().unwrap_or_default());
    let has_images = settled.values().any(|file| file.format.is_some_and(Format::is_folder));
    let job = Job {
        threads: settings.threads,
        memory: if has_images { MAX_IMAGE } else { settings.memory_mib.get() << 20 },
        max_record: MAX_RECORD,
        hints: Hints::default(),
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    work(&request, &job)
}

/// Gives the reasons in English, the language of the log.
fn refusal(reasons: &[Message], report: &Report, request: &Request<'_>) -> Reason {
    let mut faults = Vec::from_iter(reasons.iter().map(Message::to_string));
    if let Some(privacy) = &request.plan.privacy
        && !unmet_needs(&privacy.for_study(request.study), &report.files).is_empty()
    {
        faults.insert(0, NEEDED_COLUMN_LOST.to_owned());
    }
    Reason::PlanRefused { fault: faults.join("; ") }
}

/// The share of patients who are found with some knowledge. Of a draft's range it is the lower end,
/// to which contracts' limits apply.
fn found(report: &Report, measurement: &Measurement, knows: Knowledge) -> Option<f64> {
    let identifies = report.files.iter().any(FileReport::identifies);
    measurement.grade(knows).map(|grade| if identifies { 1.0 } else { grade.guess })
}

fn stated_knowledge(plan: &Plan, assumed: Knowledge) -> Knowledge {
    match plan.privacy.as_ref().and_then(|privacy| privacy.knows) {
        _ if assumed != Knowledge::Everything => assumed,
        None | Some(Knows::Demographics) => Knowledge::Demographics,
        Some(Knows::OneVisit) => Knowledge::OneVisit,
        Some(Knows::EveryVisit) => Knowledge::EveryVisit,
    }
}

/// That share, with the knowledge that the plan assumes. Where it was not measured, or the plan
/// does not bound it, it is the risk of the smallest class.
fn risk(report: &Report, measurement: &Measurement) -> f64 {
    let measurement = Some(measurement).filter(|all| all.limit.is_some());
    let measured = measurement.and_then(|all| Some((found(report, all, all.assumed)?, &all.files)));
    let files = report.files.iter().filter(|file| {
        measured.is_none_or(|(_, searched)| file.has_output() && !searched.contains(&file.path))
    });
    let of_files = files.filter_map(|file| file.assessment.as_ref()?.after.as_ref());
    let joins = report.linked.iter().filter(|joined| measured.is_none() && joined.min_class > 0);
    let of_classes = of_files
        .map(|after| after.prosecutor.maximum)
        .chain(joins.map(|joined| 1.0 / joined.min_class as f64));
    of_classes.fold(measured.map_or(0.0, |(guess, _)| guess), f64::max)
}

/// The figures of a release.
fn measure(
    released: &Released,
    plan: &Plan,
    measurement: &Measurement,
    mut private: Private,
) -> RunResult {
    let (receipt, report) = (&released.receipt, &released.report);
    let assessed: Vec<&Assessment> =
        report.files.iter().filter_map(|file| file.assessment.as_ref()).collect();
    let kept: Vec<f64> = assessed
        .iter()
        .flat_map(|table| &table.utility.columns)
        .filter_map(|column| column.entropy_kept)
        .map(|kept| kept.clamp(0.0, 1.0))
        .collect();
    let records: u64 = receipt.files.iter().map(|file| file.output.records).sum();
    let dropped: u64 = receipt.files.iter().map(|file| file.dropped).sum();
    let others = receipt.files.iter();
    let others =
        others.filter(|file| Format::described(&file.format).is_none_or(counts_as_suppressed));
    let suppressed: u64 = others.map(|file| file.dropped).sum();
    let utility = match kept.len() {
        // No table was measured, so the utility is the share of remaining records.
        0 => records as f64 / (records + dropped).max(1) as f64,
        columns => kept.iter().sum::<f64>() / columns as f64,
    };
    // A mean would hide that the age or the sex is gone.
    let utility = report.least_retained().map_or(utility, |share| share.clamp(0.0, 1.0));
    private.dropped = released
        .dropped
        .iter()
        .filter(|(_, all)| !all.is_empty())
        .map(|(name, all)| (name.clone(), all.clone()))
        .collect();
    let found_ppm = |knows| ppm_up(found(report, measurement, knows).unwrap_or(0.0)) as u32;
    RunResult {
        root: Digest(receipt.output_root),
        decisions_root: receipt.decisions_root.map(|root| root.0),
        patients: 0,
        records,
        suppressed,
        risk_ppm: ppm_up(risk(report, measurement)) as u32,
        found_ppm: found_ppm(measurement.assumed),
        found_as_stated_ppm: found_ppm(stated_knowledge(plan, measurement.assumed)),
        // Rounded to twentieths. With exact figures, two versions would reveal the values of a
        // patient who has left, in columns that were changed.
        utility_ppm: (utility * 20.0).round() as u32 * 50_000,
        epsilon: ppm_up(report.record_loss.epsilon),
        private,
        register: None,
        covers_other_projects: false,
    }
}

/// Whether the withheld records of a format are among the posted number. An auditor finds for each
/// image or resource whether it had to be withheld, so they need no limit.
pub(crate) fn counts_as_suppressed(format: Format) -> bool {
    !format.is_folder() && !matches!(format, Format::FhirJson | Format::FhirNdjson)
}

/// Converts to millionths and rounds up, so that a limit is never exceeded by rounding. Errors in
/// the last bits are ignored.
fn ppm_up(share: f64) -> u64 {
    (share * 1e6 - 1e-6).ceil().max(0.0) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::project::continuation::{engine_name, mark, mark_patient_index};

    #[test]
    fn a_risk_is_rounded_up_and_a_whole_number_is_kept() {
        assert_eq!(
            (ppm_up(1.0 / 11.0), ppm_up(0.2), ppm_up(0.0), ppm_up(1.0)),
            (90_910, 200_000, 0, 1_000_000)
        );
        assert_eq!((ppm_up(3.0), ppm_up(0.1 + 0.2)), (3_000_000, 300_000));
    }

    #[test]
    fn the_engine_s_name_is_read_back_from_its_marked_slug() {
        assert_eq!(engine_name(&mark(mark_patient_index(engine()))), ENGINE);
    }
}

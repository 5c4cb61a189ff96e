//! Applies a plan to the records of a release's patients. The plan gets no other data of the
//! dataset.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::assess::Assessment;
use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::ENGINE;
use medveil_deid_core::study::Prf;
use medveil_errors::{Message, recall};
use medveil_ledger::{Digest, ReleaseId, Slug};
use medveil_report::{Report, unmet_needs};
use medveil_run::{self as dataset, DatasetError, Format, Released, Request, Settled};
use medveil_table::{Hints, Job};
use serde::{Deserialize, Serialize};

use crate::amendments::Amendments;
use crate::classes::scope::Scope;
use crate::error::JobError;
use crate::keys::ReleaseKeys;
use crate::layout::Layout;
use crate::linked_codes::Codes;
use crate::models::Models;
use crate::omissions::{self, Omitted};
use crate::plans::{omits_entries, suppression_limit};
use crate::reason::{NEEDED_COLUMN_LOST, Reason};
use crate::records::images::MAX_IMAGE;
use crate::records::{MAX_RECORD, Records, positions};
use crate::selection::evaluate::{Evaluation, Input};
use crate::settings::Settings;
use crate::source::Dataset;

/// The private part of a release, which is not released. It is needed to open rows for an auditor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Private {
    /// For each file, the numbers of the source records that the plan was applied to, counted
    /// from 0.
    pub(crate) given: BTreeMap<String, Vec<u64>>,
    /// For each file, the positions among them of the records that the plan dropped.
    pub(crate) dropped: BTreeMap<String, Vec<u64>>,
    /// For each file, the columns that a search generalised.
    pub(crate) generalised: BTreeMap<String, Vec<String>>,
    /// For each released image, in the order of the new names, the number of its source record.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) images: Vec<u64>,
    /// The names of the images that the plan withheld or dropped, for the steward.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) withheld: Vec<String>,
    /// The list of known people as it was, since its file may change before an audit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) known: Option<String>,
    #[serde(default, skip_serializing_if = "Amendments::is_empty")]
    pub(crate) amendments: Amendments,
}

/// The result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RunResult {
    pub(crate) root: Digest,
    /// The number of patients that remain after the plan.
    pub(crate) patients: u64,
    pub(crate) records: u64,
    pub(crate) suppressed: u64,
    pub(crate) risk_ppm: u32,
    pub(crate) utility_ppm: u32,
    pub(crate) epsilon: u64,
    pub(crate) private: Private,
}

/// The patients of a dataset's records.
pub(crate) struct Patients<'a> {
    /// The column of tables that identifies them.
    pub(crate) column: &'a str,
    /// For each file, the patient of each record.
    pub(crate) of: &'a [Vec<Option<String>>],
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
}

/// The software's name and version, as releases contain them.
pub(crate) fn engine() -> Slug {
    Slug::new(&ENGINE.replace([' ', '.'], "-")).expect("name and version are of a slug's alphabet")
}

/// Applies a plan to the records of some patients, and writes the folder
/// `out`, as a whole or not at all. With `everyone`, records without a patient are included.
pub(crate) fn run(
    dataset: &Dataset,
    patients: &Patients<'_>,
    members: &BTreeSet<String>,
    everyone: bool,
    purpose: &Purpose<'_>,
    out: &Path,
    settings: &Settings,
) -> Result<RunResult, JobError> {
    let failed = |error: std::io::Error| Reason::PlanFailed { fault: error.to_string() };
    let work =
        tempfile::Builder::new().prefix("run-").tempdir_in(&settings.folder).map_err(failed)?;
    purpose.scope.check_filters(purpose.plan)?;
    let filter = purpose.scope.selection.map(|selection| {
        let inputs =
            Input::read(dataset, patients.of, members, |file| selection.filters_rows(file));
        Evaluation::new(selection, inputs, purpose, settings)
    });
    let filter = filter.transpose()?;
    let (mut uncovered, mut omitted) = (0, Vec::new());
    let (mut private, mut settled) = (Private::default(), BTreeMap::new());
    for ((records, schema), whose) in dataset.files.iter().zip(&dataset.schema).zip(patients.of) {
        let of_member = |patient: &Option<String>| match patient {
            Some(patient) => members.contains(patient),
            None => everyone && purpose.scope.covers_unattributed(schema),
        };
        let covered = purpose.scope.records(schema, records)?;
        uncovered += covered.iter().filter(|covered| !**covered).count();
        let given: Vec<u64> = (0..)
            .zip(whose)
            .filter(|(record, patient)| covered[*record as usize] && of_member(patient))
            .map(|(record, _)| record)
            .filter(|record| filter.as_ref().is_none_or(|filter| filter.has_row(schema, *record)))
            .collect();
        if given.is_empty() {
            let is_covered = covered.contains(&true);
            omitted.push(Omitted { file: schema, patients: whose, is_covered });
            continue;
        }
        let path = work.path().join(&records.name);
        if let Some(folder) = path.parent() {
            std::fs::create_dir_all(folder).map_err(failed)?;
        }
        records.write_part(&given, &path)?;
        let file = Settled {
            format: Some(records.layout.format()),
            hints: records.layout.hints(),
            kinds: schema.kinds(purpose.plan),
            patient: Some(patients.column.to_owned()),
            positions: positions(records.layout, &given),
        };
        settled.insert(records.name.clone(), file);
        private.given.insert(records.name.clone(), given);
    }
    let columns: usize = purpose.scope.withheld().values().map(BTreeSet::len).sum();
    if uncovered + columns > 0 {
        let release = purpose.release;
        tracing::info!(%release, records = uncovered, columns, "withheld: not granted");
    }
    if private.given.is_empty() {
        return Err(Reason::Empty.into());
    }
    let omitted = omissions::explain(&omitted, purpose.scope, patients.of);
    let released = deidentify(work.path(), &settled, omitted, purpose, out, settings)?;
    check_read_back(&released, out)?;
    let mut result = measure(&released, private);
    if let Some(images) = dataset.files.iter().find(|file| file.layout.format().is_folder()) {
        note_images(images, &released.image_origins, &mut result.private);
    }
    let drops = purpose.plan.rules.iter().any(|rule| rule.action.drops_records());
    let counted =
        || dataset.files.iter().filter(|file| file.layout.format().facts().counts_for_suppression);
    let given = counted().filter_map(|file| result.private.given.get(&file.name));
    let (tables, given) = (counted().count(), given.map(|given| given.len() as u64).sum::<u64>());
    let lists = dataset.schema.iter().filter(|file| omits_entries(purpose.plan, file));
    let omitted: usize =
        lists.filter_map(|file| result.private.dropped.get(&file.path)).map(Vec::len).sum();
    let allowed = suppression_limit(purpose.plan, tables, given) + omitted as u64;
    // With a single table, the search respects the limit.
    if tables > 1 && !drops && result.suppressed > allowed {
        let fault = format!("{} of {given} records would be left out", result.suppressed);
        return Err(Reason::PlanRefused { fault }.into());
    }
    result.patients = released_patients(dataset, patients, &result.private);
    Ok(result)
}

/// Checks that released records can be told apart as they were written. Otherwise an auditor could
/// not be shown them.
fn check_read_back(released: &Released, out: &Path) -> Result<(), Reason> {
    let receipt = &released.receipt;
    let key = Prf::new(receipt.suite, &receipt.output_leaf_key);
    for file in &receipt.files {
        let layout = Layout::of_source(&file.format);
        let Some(layout) = layout.filter(|it| it.format().facts().may_run_together) else {
            continue;
        };
        let records = Records::read(&out.join(&file.path), &file.path, layout)?;
        if records.tree(receipt.suite, &key)?.root() != file.output.root {
            let fault = format!("{}: the released messages run into each other", file.path);
            return Err(Reason::PlanFailed { fault });
        }
    }
    Ok(())
}

/// Notes what became of the images. `origins` count those that the plan was given.
fn note_images(images: &Records, origins: &[u64], private: &mut Private) {
    let Some(given) = private.given.get(&images.name) else { return };
    private.images = origins.iter().filter_map(|at| given.get(*at as usize).copied()).collect();
    let released: BTreeSet<u64> = origins.iter().copied().collect();
    let dropped: Vec<u64> = (0..given.len() as u64).filter(|at| !released.contains(at)).collect();
    if dropped.is_empty() {
        return;
    }
    tracing::warn!(images = dropped.len(), "images are withheld; the private notes name them");
    let withheld = dropped.iter().filter_map(|at| images.image(given[*at as usize]));
    private.withheld = withheld.map(|image| image.name.clone()).collect();
    private.dropped.insert(images.name.clone(), dropped);
}

/// The number of patients with a record that remains after the plan.
fn released_patients(dataset: &Dataset, patients: &Patients<'_>, private: &Private) -> u64 {
    let mut released = BTreeSet::new();
    for ((records, _), patients) in dataset.files.iter().zip(&dataset.schema).zip(patients.of) {
        let given = private.given.get(&records.name).map_or(&[][..], Vec::as_slice);
        let dropped = private.dropped.get(&records.name).map_or(&[][..], Vec::as_slice);
        let kept = (0_u64..).zip(given).filter(|(at, _)| dropped.binary_search(at).is_err());
        released.extend(kept.filter_map(|(_, record)| patients.get(*record as usize)?.as_deref()));
    }
    released.len() as u64
}

/// Applies a plan to the files of a folder. The report names the `omitted` tables.
pub(crate) fn deidentify(
    input: &Path,
    settled: &BTreeMap<String, Settled>,
    omitted: Vec<(String, Message)>,
    purpose: &Purpose<'_>,
    out: &Path,
    settings: &Settings,
) -> Result<Released, Reason> {
    let Purpose { release, version, plan, models, scope, keys, codes, time_ms } = *purpose;
    let suite = plan.head.suite;
    let key = codes.map_or_else(|| keys.master(), |it| keys.master().with_codes(it.table()));
    let extract = models.extract(|file| settled.contains_key(file)).with_withheld(scope.withheld());
    let inputs = [PathBuf::from(input)];
    let request = Request {
        inputs: &inputs,
        plan,
        key: &key,
        study: &keys
            .study_under(&key, release, suite)
            .in_year_of(time_ms / 1_000)
            .with_extract(extract.with_omitted(omitted).with_waived(scope.waived(plan))),
        folder: None,
        output_leaf_key: keys.output_leaf_key(release, suite, version),
        earlier: &[],
        time: "",
        language: Language::Zh,
        settled,
    };
    let has_images = settled.values().any(|file| file.format.is_some_and(Format::is_folder));
    let job = Job {
        threads: settings.threads,
        memory: if has_images { MAX_IMAGE } else { settings.memory_mib.get() << 20 },
        max_record: MAX_RECORD,
        hints: Hints::default(),
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    dataset::deidentify(&request, out, true, &job).map_err(|error| match error {
        DatasetError::Refused { reasons, report } => refusal(&reasons, &report, &request),
        other @ (DatasetError::Repeated { .. } | DatasetError::NoPopulation { .. }) => {
            Reason::PlanRefused { fault: other.to_string() }
        }
        other => Reason::PlanFailed { fault: other.to_string() },
    })
}

/// Gives the reasons in English, the language of the log.
fn refusal(reasons: &[String], report: &Report, request: &Request<'_>) -> Reason {
    let mut faults = Vec::from_iter(reasons.iter().map(|reason| String::from(recall(reason))));
    if let Some(privacy) = &request.plan.privacy
        && !unmet_needs(&privacy.for_study(request.study), &report.files).is_empty()
    {
        faults.insert(0, NEEDED_COLUMN_LOST.to_owned());
    }
    Reason::PlanRefused { fault: faults.join("; ") }
}

/// The figures of a release.
fn measure(released: &Released, mut private: Private) -> RunResult {
    let (receipt, report) = (&released.receipt, &released.report);
    let assessed: Vec<&Assessment> =
        report.files.iter().filter_map(|file| file.assessment.as_ref()).collect();
    let of_tables = assessed
        .iter()
        .filter_map(|table| table.after.as_ref())
        .map(|after| after.prosecutor.maximum);
    let of_joined = report
        .linked
        .iter()
        .filter(|joined| joined.min_class > 0)
        .map(|joined| 1.0 / joined.min_class as f64);
    let risk = of_tables.chain(of_joined).fold(0.0, f64::max);
    let kept: Vec<f64> = assessed
        .iter()
        .flat_map(|table| &table.utility.columns)
        .filter_map(|column| column.entropy_kept)
        .map(|kept| kept.clamp(0.0, 1.0))
        .collect();
    let records: u64 = receipt.files.iter().map(|file| file.output.records).sum();
    let dropped: u64 = receipt.files.iter().map(|file| file.dropped).sum();
    // An auditor finds for each image whether it had to be withheld, so they need no limit.
    let others = receipt
        .files
        .iter()
        .filter(|file| !Format::described(&file.format).is_some_and(Format::is_folder));
    let suppressed: u64 = others.map(|file| file.dropped).sum();
    let utility = match kept.len() {
        // No table was measured, so the utility is the share of remaining records.
        0 => records as f64 / (records + dropped).max(1) as f64,
        columns => kept.iter().sum::<f64>() / columns as f64,
    };
    private.dropped = released
        .dropped
        .iter()
        .filter(|(_, all)| !all.is_empty())
        .map(|(name, all)| (name.clone(), all.clone()))
        .collect();
    for file in &receipt.files {
        let columns = file.search.iter().flat_map(|search| &search.columns);
        let coarser: Vec<String> =
            columns.filter(|column| column.level > 0).map(|column| column.column.clone()).collect();
        if !coarser.is_empty() {
            private.generalised.insert(file.path.clone(), coarser);
        }
    }
    RunResult {
        root: Digest(receipt.output_root),
        patients: 0,
        records,
        suppressed,
        risk_ppm: ppm_up(risk) as u32,
        // Rounded to twentieths. With exact figures, two versions would reveal the values of a
        // patient who has left, in columns that were changed.
        utility_ppm: (utility * 20.0).round() as u32 * 50_000,
        epsilon: loss_of(released),
        private,
    }
}

/// The highest privacy loss from noise of a record, in millionths of epsilon.
pub(crate) fn loss_of(released: &Released) -> u64 {
    ppm_up(released.report.record_loss.epsilon)
}

/// Converts to millionths and rounds up, so that a limit is never exceeded by rounding. Errors in
/// the last bits are ignored.
fn ppm_up(share: f64) -> u64 {
    (share * 1e6 - 1e-6).ceil().max(0.0) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_risk_is_rounded_up_and_a_whole_number_is_kept() {
        assert_eq!(
            (ppm_up(1.0 / 11.0), ppm_up(0.2), ppm_up(0.0), ppm_up(1.0)),
            (90_910, 200_000, 0, 1_000_000)
        );
        assert_eq!((ppm_up(3.0), ppm_up(0.1 + 0.2)), (3_000_000, 300_000));
    }

    #[test]
    fn the_engine_s_name_is_a_slug_that_an_auditor_repeats() {
        assert!(engine().as_str().starts_with("medveil-"));
        assert!(medveil_deid_core::receipt::repeats(engine().as_str()));
    }
}

//! A run: applies the plan to every file, measures risk and utility, and atomically writes the
//! release with its receipt and report.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use medveil_deid_core::assess::{Assessment, required_class};
use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::detect::{ColumnFinding, Language};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::merkle::Hash;
use medveil_deid_core::plan::{Knows, Plan, Privacy};
use medveil_deid_core::receipt::{Draft, FileReceipt, Receipt};
use medveil_deid_core::rules::Rules;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_errors::{Coded, Message, phrase};
use medveil_report::{Document, FileReport, Report, Verdict, Warning, unmet_needs};
use medveil_table::{Beside, Protection, TableOutcome};
use medveil_words::Words;

use crate::earlier::EarlierReleases;
use crate::error::DatasetError;
use crate::formats::{Format, idle_rules, text_names};
use crate::linked::{Compared, Comparison};
use crate::listing::Listing;
use crate::place::Place;
use crate::records::{Changes, RecordFormats, Task};
use crate::source::{Source, Sources};
use crate::stage::Stage;
use crate::terms::FileTerms;
use crate::together::Together;
use crate::{cluster, dictionary, identity, linked, notes, review, schema, tables};

/// The input of a run.
pub struct Request<'a> {
    /// Files and folders.
    pub inputs: &'a [PathBuf],
    pub plan: &'a Plan,
    pub key: &'a MasterKey,
    /// The study: keys, suite and seed.
    pub study: &'a Study,
    /// The folder of the plan's hierarchy files; `None` if the plan came without a folder.
    pub folder: Option<&'a Path>,
    /// The key of the output's leaves. It is published in the receipt.
    pub output_leaf_key: Hash,
    /// The folders of earlier releases to the same recipient.
    pub earlier: &'a [PathBuf],
    /// The time for the report, as text. The engine reads no clock.
    pub time: &'a str,
    /// The language in which the report opens.
    pub language: Language,
    /// Facts about the whole file, by file name, if the inputs are parts of larger files.
    pub settled: &'a BTreeMap<String, Settled>,
}

impl Request<'_> {
    /// The behaviour that the plan selects, or that the receipt of a repeated run records.
    pub(super) fn rules(&self) -> Rules {
        Rules::of_run(self.plan, self.study)
    }
}

/// Facts about a whole file that are known before a run. With them, each record of a part is
/// released as it would be with the whole file.
#[derive(Clone, Debug, Default)]
pub struct Settled {
    /// The format, which the first records of a part may not reveal.
    pub format: Option<Format>,
    /// The dialect of CSV.
    pub hints: Hints,
    /// The kinds of the columns of a table, by their names.
    pub kinds: Arc<BTreeMap<String, Option<Kind>>>,
    /// The column that identifies the patients, as the holder of the whole file knows it.
    pub patient: Option<String>,
    /// The positions of the part's records in the whole file, counted from 0. Empty if the file is
    /// whole.
    pub positions: Arc<[u64]>,
}

impl Settled {
    /// The hints for reading the inputs again, taken from the receipt of the run. So nobody has to
    /// repeat them.
    pub(super) fn of_receipt(receipt: &Receipt) -> BTreeMap<String, Settled> {
        let settled = |file: &FileReceipt| {
            let hints = Dialect::of_source(&file.format)?.hints();
            Some((file.path.clone(), Settled { hints, ..Settled::default() }))
        };
        receipt.files.iter().filter_map(settled).collect()
    }
}

/// The results of a run.
pub struct Released {
    pub receipt: Receipt,
    /// The report for the steward, with exact figures. The release contains [its published
    /// form](Report::leaving).
    pub report: Report,
    /// The exact figures that the receipt gives in steps. They are for the steward as well.
    pub figures: Figures,
    /// Files of the inputs that are not released: those without data, and those that were withheld
    /// as unreadable. [`notes`](Released::notes) has the reason for each of the latter.
    pub skipped: Vec<String>,
    /// Notes on each table for the steward, by file.
    pub notes: Vec<(String, Vec<Words>)>,
    /// The numbers of the dropped records by file, if the files are parts of larger ones.
    pub dropped: BTreeMap<String, Vec<u64>>,
    /// For each released image, in the order of the new names, the number of the image that it was
    /// made of: counted from 0, in the order of [`Source::images`].
    pub image_origins: Vec<u64>,
    /// Indexes of the plan's rules that matched nothing in the whole run. Most likely such a rule
    /// is misspelt, or its data is missing.
    pub unused: Vec<usize>,
}

/// Exact figures of a run that are not published.
pub struct Figures {
    /// The changes of each file.
    pub files: Vec<FileReceipt>,
    /// Figures of risk, by file.
    pub risk: serde_json::Value,
    /// Figures of utility, by file.
    pub utility: serde_json::Value,
}

/// De-identifies all inputs into the folder `out`.
///
/// # Errors
/// The first fault in the order of the file names. `out` is then as it was before.
pub fn deidentify(
    request: &Request<'_>,
    out: &Path,
    overwrite: bool,
    job: &Job<'_>,
) -> Result<Released, DatasetError> {
    deidentify_and_deliver(request, out, overwrite, job, &mut |_, _| Ok(()))
}

/// As [`deidentify`]. Before the release is put in place, `deliver` gets its receipt and the folder
/// in which it lies, and can refuse it with a reason.
///
/// # Errors
/// As [`deidentify`], and [`DatasetError::Undelivered`].
pub fn deidentify_and_deliver(
    request: &Request<'_>,
    out: &Path,
    overwrite: bool,
    job: &Job<'_>,
    deliver: &mut dyn FnMut(&Receipt, &Path) -> Result<(), String>,
) -> Result<Released, DatasetError> {
    let run = request.study.day();
    if let Some(place) = request.plan.stale(run) {
        return Err(DatasetError::Stale { place, run: run.to_iso() });
    }
    if let Some(model) = request.plan.population_model() {
        return Err(DatasetError::NoPopulation { model: model.to_owned() });
    }
    identity::check_plan(request)?;
    let crosswalk = identity::files::prepare(request, out, overwrite)?;
    let sources = crate::prepare::for_run(request, job)?;
    let stage = Stage::new(out, request.inputs, overwrite)?;
    let mut released = crate::withhold::release_readable(request, sources, stage.path(), job)?;
    if let Some(first) = released.report.files.first_mut() {
        first.warnings.extend(crate::omitted::warnings(request.study));
    }
    if let Some(reason) = request.study.workload().and_then(|trial| trial.failure()) {
        return Err(DatasetError::Undelivered { reason });
    }
    let text = released.receipt.to_text();
    let report = Document::new(&released.report, request.study).leaving();
    for (name, content) in [
        ("receipt.json", text.as_bytes()),
        ("report.json", report.to_json_text().as_bytes()),
        ("report.html", report.to_html(request.language).as_bytes()),
    ] {
        let path = stage.path().join(name);
        std::fs::write(&path, content).map_err(|error| DatasetError::File {
            file: out.join(name).display().to_string(),
            error,
        })?;
    }
    if let Some(codes) = request.key.codes() {
        // The codes are stored before the release appears. Otherwise nobody could trace the release
        // back.
        codes.save().map_err(|error| DatasetError::File {
            file: phrase!("code table", "随机码对照表").into(),
            error,
        })?;
    }
    crosswalk.map(identity::files::CrosswalkFile::save).transpose()?;
    deliver(&released.receipt, stage.path())
        .map_err(|reason| DatasetError::Undelivered { reason })?;
    stage.publish()?;
    Ok(released)
}

/// The part of a run that `verify` repeats: writes the outputs, the receipt and the report, but
/// does not put them in place.
pub(super) fn deidentify_into(
    request: &Request<'_>,
    sources: &mut Sources,
    folder: &Path,
    job: &Job<'_>,
) -> Result<Released, DatasetError> {
    cluster::check(&sources.files)?;
    crate::kinds::settle(request, &mut sources.files, job)?;
    let extract = Arc::new(schema::prepare(request, &sources.files, job)?);
    let (study, identities) = identity::resolve(request, &sources.files, extract.schema(), job)?;
    let as_stored = sources.files.iter().any(|source| source.as_stored);
    let study =
        &study.for_receipt().reading_tables_as_stored(as_stored).with_extract(Arc::clone(&extract));
    if study.patients().is_some() {
        // The folders of notes are named after pseudonyms, which links may have changed.
        text_names::rename(sources, request.plan, study)?;
    }
    let request = &Request { study, ..*request };
    let mut review = review::Review::new(request.plan, &extract);
    let mut dictionary =
        dictionary::Dictionary::new(request.plan, extract.schema(), request.language);
    let mut listing = Listing::new(sources.files.len());
    let mut formats = RecordFormats::new(request, &sources.files, job)?;
    let mut columns: BTreeSet<(String, Option<Kind>)> = BTreeSet::new();
    let (mut dropped, mut notes, mut image_origins) =
        (BTreeMap::new(), BTreeMap::new(), Vec::new());
    let earlier = EarlierReleases::read(request.earlier, request.key, job)?;
    let mut followed = BTreeMap::new();
    // With a single table it is enough to know the highest number of records of one patient.
    let alone = has_noise(request.plan) && !compares(request) && sources.files.len() == 1;
    let privacy = request.plan.privacy.as_ref();
    let knows = privacy.and_then(|privacy| privacy.knows);
    let has_joins =
        sources.files.len() + request.earlier.len() > 1 || knows == Some(Knows::EveryVisit);
    let follows = compares(request) && has_joins || has_noise(request.plan) && !alone;
    let ties = follows.then_some(earlier.ties.as_slice());
    let mut most_records = None;
    let mut used = BTreeSet::new();
    let mut together = Together::new(request, &sources.files, job)?;
    let mut recoding = together.recode(request, &sources.files, &mut formats, job)?;
    for at in together.order() {
        let (source, place) = (&sources.files[at], Place(folder));
        let terms = FileTerms::new(request, source, job);
        if let Some(trial) = study.workload() {
            trial.begin_table();
        }
        let outcome = if let Some(format) = formats.of(source.format) {
            let task = Task { request, source, keys: &terms.keys, place };
            Outcome::Records(Box::new(format.release(&task, &terms.job(job))?))
        } else {
            let beside = Beside { counted: alone, ..together.beside(at, source) };
            let generalisation = recoding.as_mut().and_then(|all| all.take(&source.name));
            let protection = Protection { generalisation, ties };
            let mut done =
                tables::release(request, source, &terms, beside, protection, place, job)?;
            together.alike.leave_out(std::mem::take(&mut done.left_out));
            Outcome::Table(Box::new(done))
        };
        let (mut report, receipt) = match outcome {
            Outcome::Table(mut outcome) => {
                most_records = outcome.most_records;
                if let Some(trial) = study.workload() {
                    trial.finish_table(&source.name);
                }
                if let (Some(columns), Some(persons)) =
                    (outcome.patients.clone(), outcome.persons.take())
                {
                    let name = || source.name.clone();
                    followed.insert(at, ((name(), columns), (name(), persons)));
                }
                dropped.insert(source.name.clone(), std::mem::take(&mut outcome.dropped_records));
                let hidden = notes::of_hidden(&source.hidden);
                let told = notes::of_table(&source.name, &outcome, &together.alike);
                notes.insert(at, (source.name.clone(), [hidden.clone(), told.clone()].concat()));
                let found = |finding: &ColumnFinding| (finding.name.clone(), finding.kind);
                columns.extend(outcome.columns.iter().map(|(column, _)| found(&column.finding)));
                used.extend(outcome.columns.iter().filter_map(|(column, _)| column.rule));
                let mut report = FileReport::of_table(&source.name, request.plan, &outcome);
                report.warnings.extend(crate::intake::parts::warnings(source));
                report
                    .warnings
                    .extend(hidden.into_iter().map(|words| Warning { code: "hidden", words }));
                if request.plan.infers_schema() {
                    report
                        .warnings
                        .extend(told.into_iter().map(|words| Warning { code: "note", words }));
                }
                (report, tables::receipt(request.plan, source, &outcome))
            }
            Outcome::Records(mut changes) => {
                let recoded = together.recoded.get_mut(source.format.facts().name);
                changes.warnings.extend(recoded.and_then(|recoded| recoded.warning.take()));
                dropped.insert(source.name.clone(), std::mem::take(&mut changes.dropped_records));
                notes.insert(at, (source.name.clone(), std::mem::take(&mut changes.notes)));
                image_origins.extend(changes.origins.take().unwrap_or_default());
                (changes.report(request.plan, source), changes.receipt(request.plan, source))
            }
        };
        review.add_warnings(&receipt, &mut report);
        dictionary.add(&receipt);
        listing.push(at, report, receipt);
    }
    if !extract.schema().tables().is_empty() {
        let text = dictionary.markdown();
        std::fs::write(folder.join(dictionary::FILE), text)
            .map_err(|error| DatasetError::File { file: dictionary::FILE.to_owned(), error })?;
    }
    let (mut reports, files) = listing.finish();
    if let Some(first) = reports.first_mut() {
        first.warnings.extend(identities);
    }
    if let Some((crosswalk, index)) = study.crosswalk().zip(study.patients()) {
        crosswalk.complete(index);
    }
    earlier.warn_of_changed_pseudonyms(request, &mut reports);
    let assessed = |file: &FileReport| Some((file.path.clone(), file.assessment.clone()?));
    let mut figures: Vec<_> = reports.iter().filter_map(assessed).collect();
    let mut others = formats.finish();
    for (name, patients) in &mut others {
        if together.recoded.get(name).is_some_and(|recoded| recoded.is_blank)
            && patients.assessment.identified.is_empty()
        {
            // Like a table without quasi-identifiers, these patients form no classes.
            patients.assessment.after = None;
        }
        if patients.assessment.records > 0 {
            let report = patients.report(request.plan);
            figures
                .extend(report.assessment.clone().map(|found| (patients.name.to_owned(), found)));
            reports.push(report);
        }
    }
    let mut unused = idle_rules(request.plan, Vec::from_iter(columns), &others);
    unused.retain(|rule| !used.contains(rule));
    let report = Report::new(request.plan, request.study.id(), reports).at(request.time);
    let linkage = request.plan.links().then(|| request.study.linked_patients());
    let report = Report { linkage, ..report.with_idle_rules(request.plan, &unused) };
    let (tables, mut patients): (Vec<_>, Vec<_>) = followed.into_values().unzip();
    let losses = report.files.iter().filter_map(|file| Some((file.path.clone(), file.loss?)));
    let comparison = Comparison {
        tables,
        joins: recoding.is_none() && compares(request),
        earlier: earlier.into_outlines(&mut patients),
        losses: losses.collect(),
        record_loss: report.record_loss,
        contributions: privacy.and_then(|privacy| privacy.contributions),
        required: privacy.and_then(required_class),
        knows,
    };
    let Compared { loss, mut linked, earlier } =
        comparison.run(patients, cluster::of(&sources.files)).map_err(cluster::failed)?;
    linked.extend(recoding.as_ref().and_then(|recoding| recoding.joined().cloned()));
    let of_one = |records| linked::loss_of_one(&report.files, records, comparison.contributions);
    let report = match most_records.map_or(loss, of_one) {
        Some(loss) => report.of_persons(loss),
        None => report,
    };
    let mut report = report.joined(linked.clone(), earlier.clone(), request.plan);
    if let Some((recoding, privacy)) = recoding.as_ref().zip(privacy) {
        let refusals = match recoding.refusals() {
            [] => unmet_needs(&privacy.for_study(request.study), &report.files),
            refusals => refusals.to_vec(),
        };
        for refusal in refusals {
            report.reasons.push(refusal);
            report.verdict = Verdict::Breached;
        }
    }
    let of_files = report.files.iter().flat_map(|file| {
        let said = |reason: &Words| {
            Message::from(reason.clone()).located(&file.path).into_string(request.language)
        };
        file.reasons.iter().map(said).collect::<Vec<_>>()
    });
    let of_all = report
        .reasons
        .iter()
        .map(|reason| Message::from(reason.clone()).into_string(request.language));
    let reasons: Vec<String> = of_files.chain(of_all).collect();
    if !reasons.is_empty() {
        return Err(DatasetError::Refused { reasons, report: Box::new(report) });
    }
    let all = |part: &dyn Fn(&Assessment) -> serde_json::Value| {
        figures
            .iter()
            .map(|(name, figures)| (name.clone(), part(figures)))
            .collect::<serde_json::Map<_, _>>()
            .into()
    };
    let (risk, utility) = (all(&Assessment::risk_json), all(&Assessment::utility_json));
    let figures = Figures { files, risk, utility };
    let release: String =
        request.output_leaf_key.iter().map(|byte| format!("{byte:02x}")).collect();
    let leaving = |file: &FileReceipt| {
        file.leaving(&request.study.prf(&["input-checkpoints", &release, &file.path]))
    };
    let receipt = Draft {
        plan: request.plan,
        key: request.key,
        study: request.study,
        output_leaf_key: request.output_leaf_key,
        files: figures.files.iter().map(leaving).collect(),
        risk: all(&|found| found.leaving().risk_json()),
        utility: all(&|found| found.leaving().utility_json()),
        linked,
        earlier,
    }
    .seal();
    let report = report.bound_to(receipt.input_root, receipt.output_root);
    crate::residual::check(
        &extract,
        &sources.files,
        folder,
        (&receipt, &report),
        request.language,
    )?;
    Ok(Released {
        receipt,
        report,
        figures,
        skipped: sources.skipped.clone(),
        notes: notes.into_values().collect(),
        dropped,
        image_origins,
        unused,
    })
}

/// Whether patients must be followed over several tables, because the plan requires it or earlier
/// releases are compared.
fn compares(request: &Request<'_>) -> bool {
    !request.earlier.is_empty()
        || request.plan.privacy.as_ref().is_some_and(Privacy::asks)
            && !request.plan.recodes_locally()
}

/// Whether numbers get noise, whose privacy loss is added up by patient.
fn has_noise(plan: &Plan) -> bool {
    plan.rules.iter().any(|rule| rule.action.epsilon().is_some())
}

/// The release of one source.
enum Outcome {
    Table(Box<TableOutcome>),
    Records(Box<Changes>),
}

pub(super) fn open(source: &Source) -> Result<File, DatasetError> {
    source
        .input()
        .map_err(|error| DatasetError::File { file: source.path.display().to_string(), error })
}

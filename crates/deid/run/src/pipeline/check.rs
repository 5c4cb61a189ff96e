//! Stage 7: judges the written release as a whole, and refuses it if a requirement is not met.

use std::path::Path;

use medveil_decisions::Recorded;
use medveil_deid_core::assess::{Assessment, Earlier, Joined, Measurement};
use medveil_deid_core::delivery::Delivered;
use medveil_deid_core::plan::required_class;
use medveil_deid_core::receipt::FileReceipt;
use medveil_drafting::check::objections;
use medveil_drafting::meaning::messages::{DERIVED, TellingColumns};
use medveil_errors::{Coded, Message};
use medveil_intake::cluster;
use medveil_intake::dictionary_entries::reads_file_name;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_recoding::LocalRecoding;
use medveil_report::{FileReport, Report, Verdict, Warning, unmet_needs};
use medveil_schema::Table;
use medveil_study::needs::lost::Delivery;
use medveil_words::Words;

use super::release::{Release, ReleaseDetails, ReleasedPatients, compares_tables};
use super::schema::Schema;
use crate::earlier::EarlierReleases;
use crate::linked::{self, ComparisonResult, PatientComparison};
use crate::measurement::holds_at_upper_end;

/// A release that meets its plan's requirements, with its report.
pub(super) struct Check<'a> {
    pub(super) schema: &'a Schema<'a>,
    pub(super) folder: &'a Path,
    pub(super) report: Report,
    pub(super) files: Vec<FileReceipt>,
    pub(super) assessments: Vec<(String, Assessment)>,
    pub(super) linked: Vec<Joined>,
    pub(super) earlier: Option<Earlier>,
    pub(super) details: ReleaseDetails,
    pub(super) measurement: Measurement,
    pub(super) delivered: Option<Delivered>,
    pub(super) decisions: Recorded,
}

impl<'a> Check<'a> {
    pub(super) fn new(release: Release<'a>) -> Result<Self, DatasetError> {
        let lost_needs = lost_needs(&release);
        let Release {
            schema, folder, mut reports, files, mut assessments, details, recoding, ..
        } = release;
        let request = &schema.request();
        let recoding = recoding.as_ref();
        let telling = telling_columns(schema, recoding);
        if let Some(first) = reports.first_mut() {
            first.warnings.extend(telling.warnings());
            first.warnings.extend(release.succession.scope(request));
            first.warnings.extend(Warning::idle_filters(request.plan, &details.unused_rules));
        }
        let report = new_report(request, reports, &details.unused_rules);
        let ComparisonResult { loss, linked, mut earlier } =
            compare_patients(schema, &report, release.patients, release.earlier, recoding)?;
        let mut measurement = release.measurement.clone();
        let figures = (&mut measurement, earlier.as_mut());
        let empties_too_late = release.succession.risk_with_earlier_columns.is_some();
        let doubt = medveil_intake::layouts::hidden::absence_in_doubt(&schema.sources.files);
        let delivered =
            release.succession.finish(request, figures, (folder, &files), doubt, schema.job)?;
        let report = match loss {
            Some(loss) => report.of_persons(loss),
            None => report,
        };
        let report = report.joined(linked.clone(), earlier.clone(), request.plan);
        let mut report = test_dictionary(schema, &details, report)?;
        if let Some(recoding) = recoding {
            judge_patients_files(schema, recoding, &mut report);
            add_recoding_refusals(request, recoding, &mut report);
        }
        if report.reasons.is_empty() {
            lost_needs.into_iter().for_each(|reason| add_breach(&mut report, Some(reason)));
        }
        // A refusal would not take back what the recipient has, and would delay the deletions.
        let exceeds_alone = release.measurement.excess().is_some();
        if empties_too_late || measurement != release.measurement {
            raise_found(&measurement, &mut report, &mut assessments);
        }
        let excess = match exceeds_alone && !empties_too_late {
            true => medveil_report::excess_risk(&measurement, &report),
            false => medveil_report::excess_risk_of_deliveries(&measurement),
        };
        let is_proven = holds_at_upper_end(&measurement, request.plan);
        // The excess of records that the plan cannot recode is only stated.
        let refuses = exceeds_alone && !release.formats_exceed_limit;
        let (refused, stated) = match refuses {
            true => (excess.filter(|_| report.reasons.is_empty()), None),
            false => (None, excess),
        };
        if refused.is_some() {
            add_breach(&mut report, refused);
            add_ways_out(schema, &telling, &mut report);
        }
        let mut report = refuse_if_breached(report, &measurement)?;
        add_breach(&mut report, stated);
        if report.verdict == Verdict::NotMeasured && schema.extract.open_questions().is_some() {
            withdraw_unmeasured(&mut report, &mut assessments);
        }
        if !is_proven && matches!(report.verdict, Verdict::Met | Verdict::MetWithoutUse) {
            report.verdict = Verdict::NotMeasured;
            withdraw_acceptance(&mut report);
        }
        Ok(Check {
            schema,
            folder,
            report,
            files,
            assessments,
            linked,
            earlier,
            details,
            measurement,
            delivered,
            decisions: release.decisions,
        })
    }
}

fn lost_needs(release: &Release<'_>) -> Vec<Words> {
    let delivery = Delivery {
        request: release.schema.request(),
        model: release.schema.extract.schema(),
        variables: &release.measurement.variables,
        reports: &release.reports,
        receipts: &release.files,
        succession: &release.succession,
    };
    delivery.lost_needs()
}

fn telling_columns<'a>(
    schema: &'a Schema<'a>,
    recoding: Option<&'a LocalRecoding>,
) -> TellingColumns<'a> {
    TellingColumns {
        plan: schema.request().plan,
        schema: schema.extract.schema(),
        recoding,
        sources: &[],
    }
}

fn new_report(request: &Request<'_>, files: Vec<FileReport>, unused_rules: &[usize]) -> Report {
    let report = Report::new(request.plan, request.study.id(), files).at(request.time);
    let linkage = request.plan.links().then(|| request.study.linked_patients());
    Report { linkage, ..report.with_idle_rules(request.plan, unused_rules) }
}

/// Measures each patient's risk and privacy loss over all tables and earlier releases.
fn compare_patients(
    schema: &Schema<'_>,
    report: &Report,
    released: ReleasedPatients,
    earlier: EarlierReleases,
    recoding: Option<&LocalRecoding>,
) -> Result<ComparisonResult, DatasetError> {
    let request = &schema.request();
    let privacy = request.plan.privacy.as_ref();
    let contributions = privacy.and_then(|privacy| privacy.contributions);
    let (tables, mut patients): (Vec<_>, Vec<_>) = released
        .tables
        .into_values()
        .map(|(name, columns, persons)| ((name.clone(), columns), (name, persons)))
        .unzip();
    let losses = report.files.iter().filter_map(|file| Some((file.path.clone(), file.loss?)));
    let comparison = PatientComparison {
        tables,
        joins: recoding.is_none() && compares_tables(request),
        earlier: earlier.into_outlines(&mut patients),
        losses: losses.collect(),
        record_loss: report.record_loss,
        contributions,
        required: privacy.and_then(required_class),
        knows: privacy.and_then(|privacy| privacy.knows),
    };
    let mut compared =
        comparison.run(patients, cluster::of(&schema.sources.files)).map_err(cluster::failed)?;
    compared.linked.extend(recoding.and_then(|recoding| recoding.joined().cloned()));
    if let Some(records) = released.most_records {
        compared.loss = linked::loss_of_one(&report.files, records, contributions);
    }
    Ok(compared)
}

/// Holds the confirmed entries against what was written.
fn test_dictionary(
    schema: &Schema<'_>,
    details: &ReleaseDetails,
    mut report: Report,
) -> Result<Report, DatasetError> {
    let mut disputes = objections::in_written_rows(&schema.extract);
    disputes.extend(details.broken_joins.iter().chain(&schema.findings.disputes).cloned());
    let dictionary = schema.extract.schema();
    objections::record_overrulings(dictionary, &disputes, &mut report.files);
    let reasons = objections::refusals(dictionary, &disputes);
    if reasons.is_empty() {
        return Ok(report);
    }
    report.verdict = Verdict::Breached;
    let reasons = reasons.into_iter().map(Message::from).collect();
    Err(DatasetError::Refused { reasons, report: Box::new(report), measurement: None })
}

/// With a file for each patient, no table has classes of its own. Those of all files then decide.
fn judge_patients_files(schema: &Schema<'_>, recoding: &LocalRecoding, report: &mut Report) {
    let has_labels = |table: &Table| {
        reads_file_name(table) && table.columns.iter().any(|it| it.is_demographic() && !it.remove)
    };
    if report.verdict == Verdict::NotMeasured
        && recoding.joined().is_some_and(|joined| !joined.breaches())
        && schema.extract.schema().tables().iter().any(has_labels)
    {
        report.verdict = Verdict::Met;
    }
}

fn add_recoding_refusals(request: &Request<'_>, recoding: &LocalRecoding, report: &mut Report) {
    medveil_study::needs::ways_out::note(request.study, recoding.conflicts());
    let Some(privacy) = &request.plan.privacy else { return };
    let refusals = match recoding.refusals() {
        [] => unmet_needs(&privacy.for_study(request.study), &report.files),
        refusals => refusals.to_vec(),
    };
    refusals.into_iter().for_each(|refusal| add_breach(report, Some(refusal)));
}

/// A refusal is for the steward alone, so it names the tables as the input does.
fn add_ways_out(schema: &Schema<'_>, telling: &TellingColumns<'_>, report: &mut Report) {
    let telling = TellingColumns { sources: &schema.sources.files, ..*telling };
    report.reasons.extend(telling.ways_out());
    let items = schema.identity_warnings.iter().filter(|warning| warning.code == DERIVED);
    report.reasons.extend(items.map(|warning| warning.words.clone()));
}

fn add_breach(report: &mut Report, reason: Option<Words>) {
    if let Some(reason) = reason {
        report.reasons.push(reason);
        report.verdict = Verdict::Breached;
    }
}

/// Brings the figures of each table, in the report and the receipt, up to those of the release.
fn raise_found(
    measurement: &Measurement,
    report: &mut Report,
    assessments: &mut [(String, Assessment)],
) {
    let Some(grade) = measurement.stated_grade() else { return };
    let of_report = report.files.iter_mut().flat_map(|file| &mut file.assessment);
    let all = of_report.chain(assessments.iter_mut().map(|(_, assessment)| assessment));
    for found in all.filter_map(|assessment| assessment.found.as_mut()) {
        found.guess = found.guess.max(grade.guess);
        found.certain = found.certain.max(grade.certain);
    }
}

/// Without quasi-identifiers nothing is breached and the attack finds nobody, which is no result.
fn withdraw_unmeasured(report: &mut Report, assessments: &mut [(String, Assessment)]) {
    withdraw_acceptance(report);
    let of_report = report.files.iter_mut().flat_map(|file| &mut file.assessment);
    for assessment in of_report.chain(assessments.iter_mut().map(|(_, assessment)| assessment)) {
        assessment.found.take_if(|found| found.certain == 0.0);
    }
}

fn withdraw_acceptance(report: &mut Report) {
    for file in &mut report.files {
        file.evaluation.iter_mut().for_each(|evaluation| evaluation.acceptable = false);
    }
}

fn refuse_if_breached(report: Report, measurement: &Measurement) -> Result<Report, DatasetError> {
    let of_files = report.files.iter().flat_map(|file| {
        file.reasons.iter().map(|reason| Message::from(reason.clone()).located(&file.path))
    });
    let of_run = report.reasons.iter().cloned().map(Message::from);
    let reasons: Vec<Message> = of_files.chain(of_run).collect();
    if reasons.is_empty() {
        Ok(report)
    } else {
        Err(DatasetError::refused(reasons, report, measurement))
    }
}

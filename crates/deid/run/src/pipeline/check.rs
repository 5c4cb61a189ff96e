//! Stage 7: judges the written release as a whole, and refuses it if a requirement is not met.

use std::cmp::Reverse;
use std::path::Path;

use medveil_decisions::Recorded;
use medveil_deid_core::assess::{Assessment, Earlier, Joined, Measurement};
use medveil_deid_core::delivery::Delivered;
use medveil_deid_core::needs::{Conflict, Impasse};
use medveil_deid_core::plan::required_class;
use medveil_deid_core::receipt::FileReceipt;
use medveil_drafting::check::objections;
use medveil_drafting::meaning::messages::{DERIVED, TellingColumns};
use medveil_errors::{Coded, Message};
use medveil_intake::cluster;
use medveil_intake::dictionary_entries::reads_file_name;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_recoding::{LocalRecoding, WaitingGroup};
use medveil_report::{
    FileReport, Flow, FlowStep, Report, Verdict, WaitingShare, Warning, unmet_needs,
};
use medveil_schema::Table;
use medveil_study::needs::conflicts;
use medveil_study::needs::lost::Delivery;
use medveil_words::{Words, words};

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
            schema,
            folder,
            mut reports,
            files,
            mut assessments,
            mut details,
            recoding,
            ..
        } = release;
        let (request, recoding) = (&schema.request(), recoding.as_ref());
        let (telling, waiting) = (telling_columns(schema, recoding), waiting_groups(recoding));
        let flow = flow(schema, release.succession.waiting().len());
        if let Some(first) = reports.first_mut() {
            first.warnings.extend(telling.warnings());
            first.warnings.extend(release.succession.scope(request));
            first.warnings.extend(Warning::idle_filters(request.plan, &details.unused_rules));
            first.warnings.extend(selection_warnings(flow.as_ref(), &waiting));
        }
        let report = Report {
            flow,
            waiting,
            risk_shares: std::mem::take(&mut details.risk_shares),
            ..new_report(request, reports, &details.unused_rules)
        };
        let ComparisonResult { loss, linked, mut earlier } =
            compare_patients(schema, &report, release.patients, release.earlier, recoding)?;
        let mut measurement = release.measurement.clone();
        let figures = (&mut measurement, earlier.as_mut());
        let empties_too_late = release.succession.risk_with_earlier_columns.is_some();
        let borrowed_labels = release.succession.borrowed_labels();
        let doubt = medveil_intake::layouts::hidden::absence_in_doubt(&schema.sources.files);
        let delivered =
            release.succession.finish(request, figures, (folder, &files), doubt, schema.job)?;
        let report = loss.into_iter().fold(report, Report::of_persons);
        let report = report.joined(linked.clone(), earlier.clone(), request.plan);
        let mut report = test_dictionary(schema, &details, report)?;
        let mut conflicts = add_conflicts(schema, recoding, lost_needs, &mut report);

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
        let (refused, stated) = match exceeds_alone && !release.formats_exceed_limit {
            true => (excess.filter(|_| report.reasons.is_empty()), None),
            false => (None, excess),
        };
        if let Some(cause) = refused {
            let (needs, model) = (request.plan.needs(), schema.extract.schema());
            conflicts.push(conflicts::of_excess(&needs, model, cause.clone().into()));
            add_breach(&mut report, Some(cause));
            explain_excess(schema, &telling, &mut report);
        }
        request.study.unmet_needs().set(Impasse { conflicts, ways: Vec::new() });
        let mut report = refuse_if_breached(report, borrowed_labels, &measurement)?;
        add_breach(&mut report, stated);
        withdraw_unproven(schema, is_proven, &mut report, &mut assessments);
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

/// Adds the reasons for which the recoding has failed, or else the needs that it has lost.
fn add_conflicts(
    schema: &Schema<'_>,
    recoding: Option<&LocalRecoding>,
    lost_needs: Vec<Conflict>,
    report: &mut Report,
) -> Vec<Conflict> {
    let (request, mut conflicts) = (&schema.request(), Vec::new());
    if let Some(recoding) = recoding {
        judge_patients_files(schema, recoding, report);
        conflicts = conflicts::of_recoding(&request.plan.needs(), recoding);
        add_recoding_refusals(request, recoding, &conflicts, report);
    }
    // What a failed recoding has written says nothing about the other needs.
    if !report.reasons.is_empty() {
        return conflicts;
    }
    for conflict in &lost_needs {
        add_breach(report, Some(conflict.cause.clone().into()));
    }
    lost_needs
}

/// Takes back a verdict that open questions or unconfirmed columns could overturn.
fn withdraw_unproven(
    schema: &Schema<'_>,
    is_proven: bool,
    report: &mut Report,
    assessments: &mut [(String, Assessment)],
) {
    if report.verdict == Verdict::NotMeasured && schema.extract.open_questions().is_some() {
        withdraw_unmeasured(report, assessments);
    }
    if !is_proven && matches!(report.verdict, Verdict::Met | Verdict::MetWithoutUse) {
        report.verdict = Verdict::NotMeasured;
        withdraw_acceptance(report);
    }
}

fn selection_warnings(flow: Option<&Flow>, groups: &[WaitingShare]) -> Vec<Warning> {
    let all = [flow.and_then(Flow::doubt), WaitingShare::summary(groups, 3)].into_iter().flatten();
    all.map(|words| Warning { code: Warning::STUDY_RECORD, words }).collect()
}

fn lost_needs(release: &Release<'_>) -> Vec<Conflict> {
    let delivery = Delivery {
        request: release.schema.request(),
        model: release.schema.extract.schema(),
        variables: &release.measurement.variables,
        reports: &release.reports,
        receipts: &release.files,
        succession: &release.succession,
        is_draft: release.measurement.is_draft(),
    };
    delivery.conflicts()
}

/// The most affected first.
fn waiting_groups(recoding: Option<&LocalRecoding>) -> Vec<WaitingShare> {
    let groups = recoding.into_iter().flat_map(|recoding| &recoding.waiting).cloned();
    let mut all =
        Vec::from_iter(groups.map(|WaitingGroup { column, value, waiting, patients }| {
            WaitingShare { column, value, waiting, patients }
        }));
    all.sort_by_key(|group| Reverse((group.percent(), group.patients)));
    all
}

/// The flow of the selection, which ends with those who wait.
fn flow(schema: &Schema<'_>, waiting: usize) -> Option<Flow> {
    let mut flow = schema.flow.clone()?;
    if waiting > 0 {
        let reason = words!("wait for a later delivery", "暂缓交付");
        flow.steps.push(FlowStep { reason, excluded: waiting as u64 });
    }
    Some(flow)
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

fn add_recoding_refusals(
    request: &Request<'_>,
    recoding: &LocalRecoding,
    conflicts: &[Conflict],
    report: &mut Report,
) {
    let Some(privacy) = &request.plan.privacy else { return };
    let mut refusals = match recoding.refusals() {
        [] => unmet_needs(&privacy.for_study(request.study), &report.files),
        refusals => refusals.to_vec(),
    };

    // A conflict is told with its line in the study's file.
    refusals.retain(|refusal| recoding.conflicts().iter().all(|own| own.cause != *refusal));
    refusals.extend(conflicts.iter().map(|conflict| conflict.cause.clone().into()));
    refusals.into_iter().for_each(|refusal| add_breach(report, Some(refusal)));
}

/// A refusal is for the steward alone, so it names the tables as the input does.
fn explain_excess(schema: &Schema<'_>, telling: &TellingColumns<'_>, report: &mut Report) {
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

/// `cause` is a further reason for any refusal.
fn refuse_if_breached(
    report: Report,
    cause: Option<Message>,
    measurement: &Measurement,
) -> Result<Report, DatasetError> {
    let of_files = report.files.iter().flat_map(|file| {
        file.reasons.iter().map(|reason| Message::from(reason.clone()).located(&file.path))
    });
    let of_run = report.reasons.iter().cloned().map(Message::from);
    let reasons: Vec<Message> = of_files.chain(of_run).collect();
    if reasons.is_empty() {
        Ok(report)
    } else {
        Err(DatasetError::refused(reasons.into_iter().chain(cause).collect(), report, measurement))
    }
}

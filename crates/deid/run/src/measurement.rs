//! Puts the measured risk of a release into the figures of its files.

use medveil_deid_core::assess::{Grade, Knowledge, Measurement, convention};
use medveil_deid_core::plan::Plan;
use medveil_report::FileReport;
use medveil_risk::Linker;

use crate::request::Request;

/// Measures the released tables. Unless the rules have their own estimate for each table, `reports`
/// and with them the receipt get the figures for the plan's assumption.
pub(super) fn of_tables(
    linker: &Linker,
    request: &Request<'_>,
    reports: &mut [FileReport],
) -> Measurement {
    let mut measurement = linker.measure();
    let states_knowledge = request.plan.privacy.as_ref().is_some_and(|all| all.knows.is_some());
    if request.rules().limits_measured_risk && states_knowledge {
        reports.iter_mut().for_each(|report| report.adopt(&measurement));
    }
    // A reference table has no patients, so nothing in it is left unmeasured.
    let tables = request.study.extract().into_iter().flat_map(|all| all.schema().tables());
    measurement
        .files
        .extend(tables.filter(|table| table.reference).map(|table| table.file.clone()));
    measurement
}

/// Adds the patients of a format other than tables. Only their demographics are measured.
pub(super) fn add_format(measurement: &mut Measurement, patients: &FileReport, plan: &Plan) {
    let Some(risk) = patients.assessment.as_ref().and_then(|all| all.after.as_ref()) else {
        return;
    };
    let average = risk.prosecutor.average;
    measurement.add(Grade {
        knows: Knowledge::Demographics,
        guess: average.value,
        interval: [average.low, average.high].map(|bound| bound.unwrap_or(average.value)),
        certain: risk.uniques.value,
        highest: risk.prosecutor.maximum,
        exposed: risk.share_above(convention(plan.head.release_model).threshold).value,
        sought: risk.persons,
        complete: risk.exact,
    });
}

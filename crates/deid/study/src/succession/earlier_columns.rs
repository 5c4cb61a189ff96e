//! Adds what a recipient knows from the columns of earlier deliveries to the measured risk.

use std::collections::BTreeSet;

use medveil_deid_core::assess::{Grade, Measurement};
use medveil_deid_core::plan::Knowledge;

/// Adds the searches that use columns which only earlier deliveries have. Whoever knows more can
/// make each of these searches too.
pub(super) fn add_earlier_columns(measurement: &mut Measurement, with_columns: &Measurement) {
    let all = measurement.grades.iter().chain(&with_columns.grades);
    let stated: BTreeSet<Knowledge> = all.map(|grade| grade.knows).collect();
    let with_stronger = |grade: &Grade| {
        let stronger = stated.iter().filter(|knows| exceeds_knowledge(**knows, grade.knows));
        Vec::from_iter(stronger.map(|&knows| Grade { knows, ..*grade }).chain([*grade]))
    };
    with_columns.grades.iter().flat_map(with_stronger).for_each(|grade| measurement.add(grade));
    measurement.upper_grades.extend(with_columns.upper_grades.iter().flat_map(with_stronger));
}

/// Whether `more` has all of `less`, and something else.
fn exceeds_knowledge(more: Knowledge, less: Knowledge) -> bool {
    use Knowledge::{Chart, Demographics, EveryVisit, Everything, OneVisit, TwoDates};
    more != less
        && matches!(
            (more, less),
            (Everything, _)
                | (Chart | EveryVisit, Demographics | OneVisit)
                | (OneVisit | TwoDates, Demographics)
        )
}

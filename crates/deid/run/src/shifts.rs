//! Tells what the date shifts of a release hide, and what that costs.

use medveil_deid_core::action::Change;
use medveil_deid_core::extract::Extract;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Study;
use medveil_report::{FileReport, Warning};
use medveil_words::words;

/// `None` if no shifted date is released.
pub(crate) fn warning(
    plan: &Plan,
    study: &Study,
    extract: &Extract,
    files: &[FileReport],
) -> Option<Warning> {
    let has_shifted = |file: &FileReport| {
        let mut items = file.items.iter().filter(|it| Change::of(&it.action) == Change::Shifted);
        items.any(|item| item.counts.changed > 0 && !file.is_emptied(&item.place))
    };
    if !files.iter().any(has_shifted) {
        return None;
    }
    let words = match plan.truncation().zip(extract.index().period()) {
        Some((days, period)) => {
            let share = period.loss;
            words!(
                "dates shifted to within {days} days of either end of the extract's period were \
                 truncated, which removes about {share} % of dates. That shortens follow-up and \
                 biases survival; `research-cohort` keeps every date. Later deliveries narrow the \
                 shifts, which the stated risk does not cover",
                "平移后距数据起止时间不足 {days} 天的日期已被截断，约 {share}% 的日期因此被删除。\
                 随访时间因此缩短，生存分析会有偏倚；`research-cohort` 方案保留全部日期。\
                 后续交付会缩小平移量的范围，所述风险未计入这一点"
            )
        }
        None if plan.relies_on_shift(study) => words!(
            "dates were not truncated, which takes `truncate` and tables with a long enough \
             period. So the period narrows the shifts. The stated risk of tables covers that, but \
             not what later deliveries add",
            "日期未截断（截断须设置 `truncate`，且表格数据的时间跨度足够长），\
             因此数据的起止时间会缩小平移量的范围。表格的风险已计入这一点，但未计入后续交付的影响"
        ),
        None => return Some(Warning::known_shift()),
    };
    Some(Warning { code: "date-shift", words })
}

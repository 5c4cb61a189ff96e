//! What a reader who cannot see the rows must know: about the design, and about protection.
//!
//! A note follows from the query and the published figures, or from a statistic that has the same
//! noise as the answer.

use medveil_words::{Words, words};
use serde::Serialize;

use crate::sheet::Sheet;

/// An entry of an answer's `notes`.
#[derive(Clone, Serialize)]
pub(crate) struct Note {
    /// A stable name.
    code: &'static str,
    #[serde(flatten)]
    text: Words,
}

impl Note {
    pub(crate) fn sheet(notes: &[Note]) -> Option<Sheet> {
        let mut sheet =
            Sheet::new(words("Before you use these figures", "使用结果前请注意"), Vec::new());
        sheet.notes.extend(notes.iter().map(|note| note.text.clone()));
        (!notes.is_empty()).then_some(sheet)
    }

    pub(crate) fn hospitals_differ() -> Note {
        let text = words(
            "The outcome differs between hospitals, which can pass for an effect. To compare \
             patients within hospitals, fit the predictors with baseline = \"hospital\".",
            "各医院的结局水平不同，这种差异可能被误当作效应。\
             如需在医院内部比较，请在含自变量的模型中设置 baseline = \"hospital\"。",
        );
        Note { code: "hospitals-differ", text }
    }

    pub(crate) fn curves_pool_hospitals() -> Note {
        let text = words(
            "The rate of events differs between hospitals. The curves and the log-rank test pool \
             them, so that can pass for an effect. Only the Cox model compares within hospitals.",
            "各医院的事件率不同。生存曲线和对数秩检验合并了各医院的数据，这种差异可能被误当作效应。\
             只有 Cox 模型是在医院内部比较的。",
        );
        Note { code: "curves-pool-hospitals", text }
    }

    pub(crate) fn patients_repeat() -> Note {
        let text = words(
            "Patients have several records, which count as independent, so the intervals may be \
             too narrow. Set standard-errors = \"clustered\" in [model].",
            "同一患者的多条记录被视为相互独立，置信区间可能过窄。\
             请在 [model] 中设置 standard-errors = \"clustered\"。",
        );
        Note { code: "patients-repeat", text }
    }

    pub(crate) fn sparse_hospitals(names: &[&str]) -> Note {
        let text = words!(
            "These hospitals have few or no selected patients with all of the model's values, and \
             are not listed as contributors: {}.",
            "以下医院中符合条件且变量齐全的患者很少或没有，故未列为数据来源：{}。",
            names.join(", ")
        );
        Note { code: "sparse-hospitals", text }
    }

    pub(crate) fn few_events() -> Note {
        let text = words(
            "At one hospital or more, few or no patients have the outcome. A hospital with none \
             adds nothing to a ratio that is estimated within hospitals.",
            "至少有一家医院发生结局的患者很少或没有。无人发生结局的医院对院内估计的比值没有贡献。",
        );
        Note { code: "few-events", text }
    }

    pub(crate) fn empty_groups(column: &str, groups: &[String]) -> Note {
        let text = words!(
            "These groups of {column} have few or no patients, and no estimate: {}.",
            "{column} 的以下分组患者很少或没有，因此没有估计值：{}。",
            groups.join(", ")
        );
        Note { code: "empty-groups", text }
    }

    pub(crate) fn single_group(column: &str) -> Note {
        let text = words!(
            "Only one group of {column} is in the model, so there is nothing to compare.",
            "模型中 {column} 只有一个分组，无法比较。"
        );
        Note { code: "single-group", text }
    }

    pub(crate) fn points_withheld() -> Note {
        let text = words(
            "Some points of the curves are left out: beside an earlier answer, they could reveal \
             a few patients.",
            "生存曲线上的部分点未予公开：与此前的答复对照，它们可能泄露少数患者的信息。",
        );
        Note { code: "points-withheld", text }
    }

    pub(crate) fn rounded_means(columns: &[&str], uncounted: u64) -> Option<Note> {
        let text = words!(
            "Exact means of these columns could give a small count, such as that of the missing \
             values: {}. Means and standard deviations are rounded, and in a sum up to \
             {uncounted} missing values count as the mean.",
            "以下各列的精确均值可能泄露缺失人数等较小的计数：{}。\
             其均值和标准差已作舍入，总和中至多有 {uncounted} 个缺失值按均值计入。",
            columns.join(", ")
        );
        (!columns.is_empty()).then_some(Note { code: "rounded", text })
    }

    pub(crate) fn rounded_test() -> Note {
        let text = words(
            "The log-rank statistic is rounded down, because its exact value could give the \
             events at times that the curves leave out.",
            "对数秩检验的统计量已向下舍入，以免由精确值推算出曲线未公开的时间点上的事件数。",
        );
        Note { code: "rounded", text }
    }

    /// It names every column that could be capped, because one patient can decide whether it is.
    pub(crate) fn capped(columns: &[&str]) -> Option<Note> {
        let text = words!(
            "In these columns, any far outliers are capped, for up to four patients at each end: \
             {}. The figures describe the capped values, and do not show whether any was \
             extreme. A mean also limits the weight of the patients with the most records.",
            "以下各列如有极端值，已作缩尾处理，每端至多四名患者：{}。\
             结果反映的是缩尾后的取值，不表明是否存在极端值。\
             计算均值时，记录最多的几名患者的权重也受到限制。",
            columns.join(", ")
        );
        (!columns.is_empty()).then_some(Note { code: "capped", text })
    }

    pub(crate) fn distorted() -> Note {
        let text = words(
            "Capping or clipping may have changed this result materially, and its intervals do \
             not allow for that. It does not describe the original values.",
            "缩尾或裁剪可能已明显改变本结果，置信区间未计入这一影响。本结果不能代表原始取值。",
        );
        Note { code: "distorted", text }
    }

    pub(crate) fn bounded(records: usize) -> Note {
        let text = words!(
            "Of each patient's records, at most {records} count, chosen at random. A value beyond \
             its range counts as the limit.",
            "每名患者至多随机计入 {records} 条记录。超出 range 的取值按界限计。"
        );
        Note { code: "bounded", text }
    }

    pub(crate) fn bounds_reached(share: f64) -> Note {
        let percent = (100.0 * share).round();
        let text = words!(
            "About {percent} % of the patients are missing from one of their cells, or have a \
             value beyond its range. Raise records in [privacy], or widen the range.",
            "约 {percent} % 的患者未计入其所属的某个单元格，或有取值超出范围。\
             请增大 [privacy] 中的 records，或放宽 range。"
        );
        Note { code: "bounds-reached", text }
    }

    /// `share` is that of the patients whose gradients were clipped, if it exceeds the noise.
    pub(crate) fn clipped(clip: f64, share: Option<f64>) -> Note {
        let mut text = words!(
            "Gradients are clipped to a length of {clip:.2}, which can bias predicted risks.",
            "梯度长度被裁剪至 {clip:.2} 以内，可能使预测风险产生偏倚。"
        );
        if let Some(percent) = share.map(|share| (100.0 * share).ceil()) {
            let more = words!(
                " That affected about {percent} % of the patients. Raise clip in [learning].",
                "约 {percent} % 的患者受到影响。请增大 [learning] 中的 clip。"
            );
            text = words(text.en + &more.en, text.zh + &more.zh);
        }
        Note { code: "clipped", text }
    }
}

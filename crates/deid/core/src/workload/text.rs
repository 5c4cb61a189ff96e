//! The results of a workload in words.

use medveil_detect::Language;
use medveil_words::Words;

use crate::kind::Text;
use crate::utility::WorkloadReport;
use crate::workload::TableWorkload;

impl TableWorkload {
    /// The sample, the results and the failures, one line each.
    pub fn lines(&self) -> Vec<Words> {
        let records = self.report.records;
        let Text { en, zh } = if self.report.complete {
            Text::new("all", "全部")
        } else {
            Text::new("a sample of", "抽样的")
        };
        let mut lines = vec![Words {
            en: format!("analyses of {en} {records} records, before and after"),
            zh: format!("对{zh} {records} 条记录比较处理前后的分析结果"),
        }];
        let [en, zh] =
            [Language::En, Language::Zh].map(|language| workload_lines(&self.report, language));
        lines.extend(en.into_iter().zip(zh).map(|(en, zh)| Words { en, zh }));
        lines.extend(self.failures.iter().map(|reason| Words {
            en: format!("not measured: {reason}"),
            zh: format!("未度量：{reason}"),
        }));
        lines
    }
}

/// The results of the analyses, one line each.
pub fn workload_lines(workload: &WorkloadReport, language: Language) -> Vec<String> {
    let say = |en: &'static str, zh: &'static str| language.say(en, zh);
    let (raw, released) = (say("raw", "原始"), say("released", "发布"));
    let mut lines = Vec::new();
    for task in &workload.classification {
        let target = task.target.escape_debug();
        for method in &task.methods {
            lines.push(format!(
                "{} `{target}` ({:?}): {raw} {:.4}, {released} {:.4}, {} {:.4}",
                say("accuracy of predicting", "预测准确率"),
                method.method,
                method.raw,
                method.released,
                say("always the most frequent value", "始终取最常见值"),
                task.baseline
            ));
        }
    }
    for task in &workload.associations {
        lines.push(format!(
            "{}: {:.4} ({} {:.4}, {} {})",
            say("strength of associations, mean absolute loss", "关联强度的平均绝对损失"),
            task.mean_absolute_loss,
            say("at most", "最大"),
            task.largest_loss,
            task.pairs.len(),
            say("pairs", "对")
        ));
    }
    for task in &workload.regression {
        lines.push(format!(
            "{} `{}`: {} {:.3}, {} {:.3}",
            say("regression of", "回归"),
            task.outcome.escape_debug(),
            say("mean overlap of confidence intervals", "置信区间平均重叠"),
            task.mean_overlap,
            say("share of coefficients with the same conclusion", "结论相同的系数占比"),
            task.same_conclusion
        ));
    }
    for task in &workload.survival {
        let largest = task
            .curve
            .as_ref()
            .map_or_else(|| "-".to_owned(), |curve| format!("{:.4}", curve.largest));
        lines.push(format!(
            "{} `{}`: {largest}",
            say("survival curve, largest distance", "生存曲线最大距离"),
            task.time.escape_debug()
        ));
    }
    lines
}

//! What a researcher can change after a query has failed.
//!
//! The ledger has only the kind of a fault, since its details could describe patients. So each text
//! names the usual causes of its kind.

use medveil_words::Text;

use super::job::{Job, JobEnd, JobFault};

impl Job {
    /// The advice for each fault of the job or of one of its hospitals, without repetition.
    pub fn advice(&self) -> Vec<Text> {
        let own = if let Some(JobEnd::Failed(fault)) = self.end { Some(fault) } else { None };
        let faults = Vec::from_iter(self.dropped.values().copied().chain(own));
        let known = JobFault::ALL.iter().filter(|fault| faults.contains(fault));
        known.filter_map(|fault| fault.advice()).collect()
    }
}

impl JobFault {
    /// What to change in the query; `None` if no change helps.
    pub fn advice(self) -> Option<Text> {
        Some(match self {
            JobFault::BadMessage => Text::new(
                "If a hospital runs an earlier version of Medveil, upgrade it and submit the query \
                 again.",
                "若有医院仍在使用旧版 Medveil，请升级后重新提交查询。",
            ),
            JobFault::Question => Text::new(
                "Use each column in one role only, so that the outcome is no predictor. A Cox \
                 model over several hospitals needs a baseline for each hospital.",
                "每一列只能有一种用途，结局不能同时作为自变量。\
                 多家医院的 Cox 模型须为每家医院设置各自的基线。",
            ),
            JobFault::NoTable | JobFault::NoColumn => Text::new(
                "Spell tables and columns as the catalogue does, and apply for the class of data \
                 that each column belongs to.",
                "表名和列名须与数据目录一致，且申请的数据类别须涵盖所用的每一列。",
            ),
            JobFault::Identifies => Text::new(
                "Leave out names, numbers and free text.",
                "请去掉姓名、编号和自由文本等列。",
            ),
            JobFault::Type => Text::new(
                "Means and outcomes need numbers. For a column of words or codes, list the values \
                 that count as the event. Declare units and date orders if hospitals differ.",
                "均值和结局须为数值；如为文字或编码列，请列出代表事件的取值。\
                 各医院的单位或日期顺序不同时，请在查询中声明。",
            ),
            JobFault::TooLarge => {
                Text::new("Use fewer groups, measures or predictors.", "请减少分组、指标或自变量。")
            }
            JobFault::Disclosure => Text::new(
                "Too few patients may be in a group or have the event. Write codes in full, as the \
                 data do (E11.900, not E11), join small groups, or select more patients.",
                "某个分组或发生事件的患者可能过少。请按数据中的写法给出完整编码\
                 （如 E11.900，而非 E11）、合并小的分组，或放宽筛选条件。",
            ),
            JobFault::NoSolution => Text::new(
                "Leave out a predictor that repeats another, or that alone decides the outcome.",
                "请去掉与其他自变量重复、或单独即可决定结局的自变量。",
            ),
            JobFault::Budget => Text::new(
                "Add differential privacy to the query, with an epsilon that the budget covers.",
                "请为查询启用差分隐私，且 epsilon 不得超出预算。",
            ),
            // No change of the query helps.
            JobFault::Silent
            | JobFault::FewPatients
            | JobFault::Source
            | JobFault::FewHospitals
            | JobFault::Attempts
            | JobFault::NotGranted => return None,
        })
    }
}

//! The output's side of the check: compares what the actions did, and words the result.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::Change;
use medveil_deid_core::study::Study;
use medveil_intake::source::Source;
use medveil_report::{FileReport, Warning};
use medveil_schema::Table;
use medveil_table::{Fate, TableOutcome};
use medveil_words::{Text, Words, counted, words};

use super::concern::ColumnConcern;
use super::doubt::{ColumnDoubt, DoubtSubject, DoubtsByColumn};
use super::objections::DisputedColumn;
use super::question::{MAX_QUESTIONS, Question};
use super::treatment::released;

/// What the check has found. It holds patient data.
#[derive(Default)]
pub struct CheckFindings {
    /// Whether the tables were sampled. A run with a complete schema has nothing to compare.
    pub(super) is_checked: bool,
    pub(super) doubts: DoubtsByColumn,
    /// The most urgent first.
    pub(super) questions: Vec<Question>,
    /// What the samples show against confirmed entries, whether overruled or not.
    pub disputes: Vec<DisputedColumn>,
    pub(super) joins: Vec<ObservedJoin>,
    /// The changes that the check has made, and the guesses, each with its file.
    pub(super) warnings: Vec<(String, Warning)>,
    /// The findings that stop a run until the steward has answered.
    pub(super) refusals: Vec<Words>,
    /// The names of the columns that were emptied as durations to or from a common day.
    pub emptied_durations: BTreeSet<String>,
}

/// A column whose values another column includes.
pub(super) struct ObservedJoin {
    pub(super) child: JoinSide,
    pub(super) parent: JoinSide,
    /// Whether the plan treats both alike. This decides where no released values can be compared.
    pub(super) is_planned: bool,
    /// Whether a confirmed entry declares it, and both sides leave.
    pub(super) is_required: bool,
    /// The number of the child's values that were looked up, and of those that the parent lacks.
    pub(super) compared: usize,
    pub(super) missing: usize,
    /// Whether the child has further values.
    pub(super) is_sampled: bool,
}

pub(super) struct JoinSide {
    pub(super) file: String,
    pub(super) column: usize,
    pub(super) header: String,
    /// The header, safe for a terminal.
    name: String,
    qualified: String,
    /// Values that both sides have, as this side spells them.
    values: Vec<String>,
}

/// What the release makes of the joins.
pub struct JoinOutputs {
    /// The indexes of the joins in which each file takes part.
    by_file: BTreeMap<String, BTreeSet<usize>>,
    /// The released values of each join's child and parent, by the index of the join.
    outputs: BTreeMap<usize, [KeyOutput; 2]>,
}

/// What the release has in place of the shared values.
#[derive(Default, PartialEq)]
enum KeyOutput {
    #[default]
    Unknown,
    Unchanged,
    Nothing,
    Values(Vec<String>),
}

impl JoinSide {
    pub(super) fn new(table: &Table, column: usize, values: Vec<String>) -> JoinSide {
        let name = &table.columns[column].name;
        JoinSide {
            file: table.file.clone(),
            column,
            header: name.clone(),
            name: name.escape_debug().to_string(),
            qualified: table.qualify(name).escape_debug().to_string(),
            values,
        }
    }
}

impl JoinOutputs {
    pub fn new(found: &CheckFindings) -> JoinOutputs {
        let mut by_file = BTreeMap::<String, BTreeSet<usize>>::new();
        for (at, join) in found.joins.iter().enumerate() {
            for side in [&join.child, &join.parent] {
                by_file.entry(side.file.clone()).or_default().insert(at);
            }
        }
        JoinOutputs { by_file, outputs: BTreeMap::new() }
    }

    /// Passes the values of a table's joins through the very actions that released them.
    pub fn observe(
        &mut self,
        found: &CheckFindings,
        file: &str,
        done: &TableOutcome,
        study: &Study,
    ) {
        for &at in self.by_file.get(file).into_iter().flatten() {
            let join = &found.joins[at];
            let sides = [&join.child, &join.parent].into_iter().enumerate();
            for (index, side) in sides.filter(|(_, side)| side.file == file) {
                if let Some((column, _)) = done.columns.get(side.column) {
                    self.outputs.entry(at).or_default()[index] =
                        KeyOutput::new(side, &column.fate, study);
                }
            }
        }
    }

    fn holds(&self, at: usize, join: &ObservedJoin) -> bool {
        match self.outputs.get(&at) {
            Some([KeyOutput::Nothing, _] | [_, KeyOutput::Nothing]) => false,
            Some([KeyOutput::Unknown, _] | [_, KeyOutput::Unknown]) | None => join.is_planned,
            Some([child, parent]) => child == parent,
        }
    }
}

impl KeyOutput {
    fn new(side: &JoinSide, fate: &Fate, study: &Study) -> KeyOutput {
        match fate {
            Fate::Keep => KeyOutput::Unchanged,
            Fate::Apply { action, transform, .. } if Change::of(action) != Change::Removed => {
                let values = side.values.iter().map(|value| released(&**transform, study, value));
                let values: Option<Vec<String>> = values.collect();
                values.filter(|all| !all.is_empty()).map_or(KeyOutput::Unknown, KeyOutput::Values)
            }
            Fate::Apply { .. } | Fate::Drop => KeyOutput::Nothing,
        }
    }
}

impl CheckFindings {
    /// The questions to ask now.
    pub fn questions(&self) -> &[Question] {
        &self.questions[..self.questions.len().min(MAX_QUESTIONS)]
    }

    /// The number of open questions; `None` if nothing was checked.
    pub fn open_questions(&self) -> Option<usize> {
        self.is_checked.then(|| self.questions().len())
    }

    /// The confirmed joins that the release has broken.
    pub fn broken_joins(&self, outputs: &JoinOutputs) -> Vec<DisputedColumn> {
        let joins = self.joins.iter().enumerate();
        let broken = joins.filter(|(at, join)| join.is_required && !outputs.holds(*at, join));
        let dispute = |ObservedJoin { child, parent, .. }: &ObservedJoin| {
            let other = &parent.qualified;
            let evidence = words!(
                "would no longer join {other}, because the two columns are treated differently",
                "与 {other} 的处理方式不同，两者将无法关联"
            );
            (child.file.clone(), child.header.clone(), evidence)
        };
        broken.map(|(_, join)| dispute(join)).collect()
    }

    /// Adds the findings to the reports. They replace the verdicts on the schema's own joins.
    pub fn add_warnings(&self, outputs: &JoinOutputs, reports: &mut [FileReport]) {
        if !self.is_checked || reports.is_empty() {
            return;
        }
        // The index has counted all rows of the schema's joins, so its figures are the better ones.
        let mut counted = Vec::with_capacity(reports.len());
        for FileReport { warnings, .. } in &mut *reports {
            warnings.retain(|warning| warning.code != "join-lost");
            let whole = warnings.extract_if(.., |warning| warning.code == Warning::JOIN_CHECKED);
            counted.push(whole.collect::<Vec<_>>());
        }
        let index: BTreeMap<String, usize> =
            reports.iter().enumerate().map(|(at, report)| (report.path.clone(), at)).collect();
        // In a run of very many files, similar ones share a report.
        let position = |file: &str| index.get(file).copied().unwrap_or(0);
        for (at, join) in self.joins.iter().enumerate() {
            // Local recoding empties keys on purpose, and the report names them.
            let is_emptied = [&join.child, &join.parent]
                .iter()
                .any(|side| reports[position(&side.file)].is_emptied(&side.header));
            let warnings = &mut reports[position(&join.child.file)].warnings;
            let arrow = format!("{} -> {}", join.child.name, join.parent.qualified);
            let is_own = |warning: &Warning| warning.words.en.starts_with(&format!("{arrow}:"));
            if is_emptied {
                warnings.retain(|warning| !is_own(warning));
            } else if !outputs.holds(at, join) {
                warnings.retain(|warning| !is_own(warning));
                warnings.push(lost_join(join));
            } else if !warnings.iter().any(is_own) {
                let whole = counted[position(&join.child.file)].iter().find(|whole| is_own(whole));
                warnings.push(whole.cloned().unwrap_or_else(|| compared_join(join, &arrow)));
            }
        }
        for (file, warning) in &self.warnings {
            reports[position(file)].warnings.push(warning.clone());
        }
        for question in self.questions() {
            let warning = Warning { code: Warning::QUESTION, words: describe(question) };
            reports[position(&question.file)].warnings.push(warning);
        }
        let summary = self.summary().map(|words| Warning { code: Warning::QUESTIONS_OPEN, words });
        reports[0].warnings.extend(summary);
    }

    /// Says how many questions are open, if any is.
    pub(crate) fn summary(&self) -> Option<Words> {
        let open = self.questions().len();
        let questions = counted(open, "question about columns is", "questions about columns are");
        let Text { en, zh } = match self.questions.len() > open {
            true => Text::new(", and weaker ones follow", "，其后还有较次要的问题"),
            false => Text::default(),
        };
        (open > 0).then(|| {
            words!(
                "{questions} open{en}; the steward answers with `medveil review`",
                "有 {open} 个关于列的问题尚待确认{zh}；请数据管理员用 `medveil review` 回答"
            )
        })
    }
}

/// A question in one sentence, without its sample values.
pub(super) fn describe(question: &Question) -> Words {
    let (columns, columns_zh) = (question.columns.join(", "), question.columns.join("、"));
    let (Words { en, zh }, Words { en: now, zh: now_zh }) =
        (&question.evidence, &question.meanwhile);
    words!("{columns}: {en}; for now {now}", "{columns_zh}：{zh}；目前{now_zh}")
}

/// Says no more of a join than its samples show.
fn compared_join(join: &ObservedJoin, arrow: &str) -> Warning {
    let ObservedJoin { compared, missing, .. } = join;
    let words = match (missing, join.is_sampled) {
        (0, false) => words!("{arrow}: all rows match", "{arrow}：全部匹配"),
        (0, true) => words!(
            "{arrow}: all {compared} sampled values match",
            "{arrow}：抽样的 {compared} 个取值全部匹配"
        ),
        _ => words!(
            "{arrow}: {missing} of {compared} compared values have no match in the input",
            "{arrow}：比对的 {compared} 个取值中有 {missing} 个在输入中无法匹配"
        ),
    };
    Warning { code: if *missing == 0 { Warning::JOIN_CHECKED } else { "join-orphans" }, words }
}

fn lost_join(join: &ObservedJoin) -> Warning {
    let (name, other) = (&join.child.name, &join.parent.qualified);
    let words = words!(
        "{name} no longer joins {other}; give both columns the same key and action",
        "{name} 与 {other} 不再能关联；请对两列使用同一关联键和处理方式"
    );
    Warning { code: "join-lost", words }
}

/// The doubts of questions that are not yet grouped.
pub(super) fn doubts(questions: &[Question], sources: &[Source]) -> DoubtsByColumn {
    let files: BTreeMap<_, _> = sources.iter().map(|it| (it.input_name(), &it.name)).collect();
    let mut doubts = DoubtsByColumn::new();
    for question in questions {
        let subject = match question.concern {
            ColumnConcern::BrokenJoin | ColumnConcern::LooseKey => DoubtSubject::Join,
            ColumnConcern::Loss | ColumnConcern::LostText | ColumnConcern::Pseudonymised => {
                DoubtSubject::Other
            }
            ColumnConcern::Uncompared | ColumnConcern::Attribute => DoubtSubject::Other,
            _ => DoubtSubject::Leak,
        };
        // An answer that joins a column declares the parent too, without closing its questions.
        let declared = question.answers.iter().flat_map(|answer| &answer.declarations);
        let parents = declared.filter(|(_, column)| !column.reviewed);
        let parents = parents.map(|(file, column)| (file.clone(), column.name.clone())).collect();
        let doubt = ColumnDoubt { subject, parents, evidence: question.evidence.clone() };
        for (file, column) in &question.content {
            let file = files.get(file.as_str()).copied().unwrap_or(file);
            doubts.insert((file.clone(), column.name.clone()), doubt.clone());
        }
    }
    doubts
}

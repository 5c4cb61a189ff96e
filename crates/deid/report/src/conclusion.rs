//! What a release means, in the same words wherever it is shown: who can find how many patients,
//! what a study loses, what is open, and what to do next.

use std::collections::BTreeSet;
use std::ops::Not;

use medveil_deid_core::account::Variable;
use medveil_deid_core::assess::{Analysis, Grade, LinkedFigure, Measurement, convention};
use medveil_deid_core::plan::{Knowledge, Plan, ReleaseModel};
use medveil_words::{Text, Words, counted, words};
use serde::{Deserialize, Serialize};

use crate::{FileReport, Report, Verdict, Warning};

/// The conclusion on a whole release.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Conclusion {
    /// What nobody has confirmed, if the release is a draft.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub draft: Option<Draft>,
    /// The knowledge that the plan assumes of a recipient.
    pub knows: Knowledge,
    /// The share of patients whom such a recipient finds; `None` if it was not measured.
    pub guess: Option<f64>,
    /// In a draft, `guess` counts unconfirmed columns as known, and this share does not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lower_guess: Option<f64>,
    /// The plan's limit on that share.
    pub limit: Option<f64>,
    /// The same for each knowledge that the release has columns for.
    pub grades: Vec<Grade>,
    /// What the release does to analyses across tables.
    pub usefulness: Vec<LinkedFigure>,
    /// What became of each needed, demographic or recoded variable. It stays with the steward.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub variables: Vec<Variable>,
    /// The source and name of each needed variable that has lost most of its information, or a
    /// variable that is written in it. It stays with the steward.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub lost_needed: BTreeSet<(String, String)>,
    /// The number of columns that lost most of their information.
    pub lost_columns: usize,
    /// The files in which no visit was searched for.
    pub not_measured: Vec<String>,
    pub open_questions: usize,
    pub next_steps: Vec<NextStep>,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub keeps_identifiers: bool,
    /// Whether the plan is for a protected environment.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub enclave: bool,
}

/// The numbers of unconfirmed entries in the source dictionary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draft {
    pub tables: usize,
    pub columns: usize,
}

impl Draft {
    /// The sentence that comes first wherever a draft is shown.
    pub fn notice(self) -> Words {
        let Draft { tables, columns } = self;
        let open = match columns {
            0 => words(
                format!("the patients and joins of {}", counted(tables, "table", "tables")),
                format!("{tables} 张表的患者列和关联"),
            ),
            _ => words(counted(columns, "column", "columns"), format!("{columns} 列")),
        };
        words(
            format!("Draft: nobody has confirmed {}.", open.en),
            format!("草稿：有 {}尚未确认。", open.zh),
        )
    }
}

/// What the steward should do with a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NextStep {
    /// It does not satisfy its plan.
    Withhold,
    /// It is personal data, and needs a contract.
    RequireControls,
    /// It is meant for anybody, and patients can be found in it.
    JudgePublication,
    /// It is public, and has lost much.
    UseNoisyTables,
    /// It has changed the histories.
    UseResearchCohort,
}

impl Conclusion {
    pub(crate) fn new(report: &Report, measurement: &Measurement) -> Conclusion {
        let mut grades = measurement.stated_grades();
        if report.files.iter().any(FileReport::identifies) {
            for grade in &mut grades {
                let [guess, certain, highest, exposed] = [1.0; 4];
                *grade = Grade { guess, certain, highest, exposed, interval: [1.0; 2], ..*grade };
                grade.lower_guess = grade.lower_guess.and(Some(1.0));
            }
        }
        let files = report.files.iter().filter(|file| file.has_output());
        let files = files.map(|file| file.path.clone());
        let measured = BTreeSet::from_iter(&measurement.files);
        let assumed = grades.iter().find(|grade| grade.knows == measurement.assumed);
        let unconfirmed = &measurement.unconfirmed;
        let columns = unconfirmed.columns.values().map(|names| names.len()).sum();
        let mut conclusion = Conclusion {
            draft: measurement
                .is_draft()
                .then_some(Draft { tables: unconfirmed.tables.len(), columns }),
            knows: measurement.assumed,
            guess: assumed.map(|grade| grade.guess),
            lower_guess: assumed.and_then(|grade| grade.lower_guess),
            limit: measurement.limit,
            grades,
            usefulness: measurement.usefulness.clone(),
            variables: measurement.variables.clone(),
            lost_needed: report.lost_needed(&measurement.variables),
            lost_columns: report.lost(&measurement.variables).values().map(Vec::len).sum::<usize>()
                + report.warnings(Warning::FACT_LOST).count(),
            not_measured: files.filter(|file| !measured.contains(file)).collect(),
            open_questions: report.warnings(Warning::QUESTION).count(),
            next_steps: Vec::new(),
            keeps_identifiers: report.keeps_identifiers(),
            enclave: report.plan.release_model == ReleaseModel::Enclave,
        };
        conclusion.next_steps = conclusion.steps(report);
        conclusion
    }

    /// What must be feared of a release that nobody has measured: every patient is found.
    pub(crate) fn worst_case(plan: &Plan) -> Conclusion {
        let knows = Knowledge::assumed_by(plan);
        let known = BTreeSet::from([knows, knows.max(Knowledge::OneVisit), Knowledge::Everything]);
        let grades = known.into_iter().map(|knows| Grade {
            knows,
            guess: 1.0,
            lower_guess: None,
            interval: [0.0, 1.0],
            certain: 1.0,
            highest: 1.0,
            exposed: 1.0,
            sought: 0,
            complete: true,
        });
        let step = match plan.head.release_model {
            ReleaseModel::Public => NextStep::JudgePublication,
            ReleaseModel::Controlled | ReleaseModel::Enclave => NextStep::RequireControls,
        };
        Conclusion {
            draft: None,
            knows,
            guess: Some(1.0),
            lower_guess: None,
            limit: plan.privacy.as_ref().and_then(|privacy| privacy.max_risk),
            grades: grades.collect(),
            usefulness: Vec::new(),
            variables: Vec::new(),
            lost_needed: BTreeSet::new(),
            lost_columns: 0,
            not_measured: Vec::new(),
            open_questions: 0,
            next_steps: vec![step],
            keeps_identifiers: false,
            enclave: plan.head.release_model == ReleaseModel::Enclave,
        }
    }

    fn steps(&self, report: &Report) -> Vec<NextStep> {
        let model = report.plan.release_model;
        let is_exposed = |grade: &Grade| grade.exceeds(convention(model).threshold);

        // No contract or judgement makes a draft fit to share.
        let is_personal = !self.is_draft()
            && (self.grades.iter().any(is_exposed) || !self.not_measured.is_empty());
        let has_changed = self.usefulness.iter().any(|figure| figure.changed);
        let (is_public, is_limited) = (model == ReleaseModel::Public, self.limit.is_some());
        if report.verdict == Verdict::Breached {
            return vec![NextStep::Withhold];
        }
        let steps = [
            (NextStep::RequireControls, !is_public && is_personal),
            (NextStep::JudgePublication, is_public && is_personal),
            (
                NextStep::UseNoisyTables,
                is_public && is_limited && (has_changed || self.lost_columns > 0),
            ),
            (
                NextStep::UseResearchCohort,
                !is_public && has_changed && self.knows == Knowledge::OneVisit,
            ),
        ];
        steps.into_iter().filter_map(|(step, applies)| applies.then_some(step)).collect()
    }

    pub fn is_draft(&self) -> bool {
        self.draft.is_some()
    }

    pub fn grade(&self, knows: Knowledge) -> Option<&Grade> {
        self.grades.iter().find(|grade| grade.knows == knows)
    }

    /// The conclusion that leaves with the release: shares rounded up, and no results on the input.
    #[must_use]
    pub fn leaving(self) -> Conclusion {
        self.rounded_up(1)
    }

    /// Likewise, with shares in steps of so many percentage points.
    #[must_use]
    pub fn rounded_up(mut self, step: u32) -> Conclusion {
        let up = |share: f64| f64::from(of_hundred(share).next_multiple_of(step)) / 100.0;
        let down = |share: f64| f64::from((share * 100.0) as u32 / step * step) / 100.0;
        (self.guess, self.lower_guess) = (self.guess.map(up), self.lower_guess.map(up));
        for grade in &mut self.grades {
            let [guess, certain, highest, exposed] =
                [grade.guess, grade.certain, grade.highest, grade.exposed].map(up);
            let interval = [down(grade.interval[0]), up(grade.interval[1])];
            let lower_guess = grade.lower_guess.map(up);
            *grade = Grade { guess, lower_guess, interval, certain, highest, exposed, ..*grade };
        }
        self.variables.clear();
        self.lost_needed.clear();
        self.usefulness.iter_mut().for_each(|figure| (figure.before, figure.after) = (None, None));
        self
    }

    /// How many patients can be found under the plan's assumption.
    pub fn risk(&self) -> Words {
        let Text { en: knows, zh: knows_zh } = knowledge(self.knows);
        let Some(found) = self.grade(self.knows).map(|grade| found(grade, self.limit)) else {
            if self.grade(Knowledge::Everything).is_some() && self.not_measured.is_empty() {
                return Words {
                    en: format!("A recipient who knows {knows} has no recognised column to match."),
                    zh: format!("未识别出可供掌握{knows_zh}的接收方比对的列。"),
                };
            }
            return Words {
                en: format!("The risk from a recipient who knows {knows} was not measured."),
                zh: format!("未能度量接收方掌握{knows_zh}时的风险。"),
            };
        };
        let limit = match self.limit.map(limit_of_hundred) {
            Some(limit) => words!("; the plan allows {limit}", "；方案允许 {limit} 名"),
            None => words!("; the plan sets no limit", "；方案未设上限"),
        };
        let scope = self.scope();
        Words {
            en: format!(
                "A recipient who knows {knows} can find {} of 100 patients{}{}.",
                found.en, scope.en, limit.en
            ),
            zh: format!(
                "接收方若掌握{knows_zh}，每 100 名患者中{}{}{}。",
                found.zh, scope.zh, limit.zh
            ),
        }
    }

    /// What must follow any claim on risk. Unmeasured files can reveal more, so with them a figure
    /// does not bound the release.
    pub fn scope(&self) -> Text {
        match self.not_measured.is_empty() {
            true => Text::new("", ""),
            false => Text::new(" (in the measured data only)", "（仅限已度量的数据）"),
        }
    }

    /// The least further knowledge with which clearly more patients are found.
    pub fn further_grade(&self) -> Option<&Grade> {
        let assumed = self.grade(self.knows).map_or(0.0, lower_end);
        let is_worse =
            |grade: &&Grade| grade.knows != self.knows && lower_end(grade) > assumed + 0.1;
        self.grades.iter().find(is_worse)
    }

    /// That grade in words.
    pub fn further_risk(&self) -> Option<Words> {
        self.further_grade().map(|grade| self.risk_from(grade))
    }

    pub(crate) fn risk_from(&self, grade: &Grade) -> Words {
        let (Text { en, zh }, found) = (knowledge(grade.knows), found(grade, None));
        let scope = self.scope();
        Words {
            en: format!("Someone who knows {en} can find {} of 100{}.", found.en, scope.en),
            zh: format!("若掌握{zh}，则{}{}。", found.zh, scope.zh),
        }
    }

    /// What the upper ends assume, if any figure is a range.
    pub fn ranges(&self) -> Option<Words> {
        self.grades.iter().find_map(range).map(|_| {
            words(
                "The upper ends assume that they also know every unconfirmed column.",
                "区间的上限假定对方还掌握所有未确认的列。",
            )
        })
    }

    /// The sentences on risk.
    pub fn risks(&self) -> impl Iterator<Item = Words> {
        [Some(self.risk()), self.further_risk(), self.ranges(), self.gaps()].into_iter().flatten()
    }

    /// What a study loses, in columns and in analyses; `None` if neither was measured.
    pub fn losses(&self) -> Option<Words> {
        let is_measured = self.not_measured.is_empty() && !self.grades.is_empty();
        let columns = match self.lost_columns {
            0 => is_measured.then(|| Words {
                en: "No column loses most of its information.".to_owned(),
                zh: "没有哪一列丢失大部分信息。".to_owned(),
            }),
            lost => Some(Words {
                en: counted(lost, "column loses most of its", "columns lose most of their")
                    + " information.",
                zh: format!("有 {lost} 列丢失大部分信息。"),
            }),
        };
        columns.into_iter().chain(self.analyses()).reduce(|first, second| Words {
            en: format!("{} {}", first.en, second.en),
            zh: first.zh + &second.zh,
        })
    }

    /// `None` if the input allows no analysis across tables.
    fn analyses(&self) -> Option<Words> {
        let unchanged = || {
            let (en, zh) = names(self.usefulness.iter());
            Words {
                en: format!("These analyses give about the same results as on the input: {en}."),
                zh: format!("以下分析的结果与原始数据基本一致：{zh}。"),
            }
        };
        changed_analyses(&self.usefulness).or_else(|| (!self.usefulness.is_empty()).then(unchanged))
    }

    /// What the figures do not cover.
    pub fn gaps(&self) -> Option<Words> {
        let files = self.not_measured.len();
        let first = self.not_measured.first()?;
        let more = if files > 1 { ", …" } else { "" };
        Some(Words {
            en: format!(
                "Visits, dates and texts were not measured in {} ({first}{more}), so the true risk \
                 can be higher.",
                counted(files, "file", "files")
            ),
            zh: format!(
                "有 {files} 个文件（{first}{more}）未度量就诊、日期和文本，实际风险可能更高。"
            ),
        })
    }

    /// The sentences on risk, on needs, and on the analyses whose results change.
    pub fn findings(&self) -> impl Iterator<Item = Words> {
        self.risks().chain(self.needs()).chain(changed_analyses(&self.usefulness))
    }

    /// The findings and all next steps, for a place without the headline.
    pub fn sentences(&self) -> Vec<Words> {
        self.findings().chain(self.next_steps.iter().map(|step| Words::from(step.text()))).collect()
    }
}

fn lower_end(grade: &Grade) -> f64 {
    grade.lower_guess.unwrap_or(grade.guess)
}

/// The two ends of a draft's figure in percent, unless they are equal.
fn range(grade: &Grade) -> Option<[u32; 2]> {
    Some([grade.lower_guess?, grade.guess].map(of_hundred)).filter(|[lower, upper]| lower < upper)
}

/// The percentage of patients who are found, without its sign: `17`, or `17–96` in a draft. Show
/// it only beside its [`knowledge`].
pub fn percent_found(grade: &Grade) -> String {
    match range(grade) {
        Some([lower, upper]) => format!("{lower}–{upper}"),
        None => of_hundred(grade.guess).to_string(),
    }
}

fn limit_of_hundred(limit: f64) -> f64 {
    (limit * 1000.0).round() / 10.0
}

/// Shares are rounded up, but not beyond a `limit` that they meet.
fn found(grade: &Grade, limit: Option<f64>) -> Words {
    let figure = |share: f64| {
        let met = limit.filter(|limit| share <= limit + 1e-9);
        f64::from(of_hundred(share)).min(met.map_or(f64::MAX, limit_of_hundred))
    };
    if let Some(lower) = range(grade).and(grade.lower_guess) {
        let [lower, upper] = [lower, grade.guess].map(figure);
        let about = if grade.complete { Text::new("", "") } else { Text::new("about ", "约") };
        return words(
            format!("{}{lower} to {upper}", about.en),
            format!("{}可找出 {lower} 至 {upper} 名", about.zh),
        );
    }
    let [found, most] = [grade.guess, grade.interval[1]].map(figure);
    if most <= found {
        return Words { en: format!("up to {found}"), zh: format!("最多可找出 {found} 名") };
    }
    Words {
        en: format!("about {found} (at most {most})"),
        zh: format!("约可找出 {found} 名（至多 {most} 名）"),
    }
}

impl NextStep {
    pub fn text(self) -> Text {
        match self {
            NextStep::Withhold => Text {
                en: "Do not share this release under its plan.",
                zh: "请勿依据该方案共享此发布包。",
            },
            NextStep::RequireControls => Text {
                en: "The release is still personal data. Its contract must name the users and the \
                     purpose, forbid re-identification, linkage and passing on, and require access \
                     control, audits and deletion.",
                zh: "发布的数据仍属个人信息。协议须明确使用人和用途，禁止重标识、关联和转交，\
                     并要求访问控制、审计和到期删除。",
            },
            NextStep::JudgePublication => Text {
                en: "The release is not shown to be anonymous, even if it follows a legal rule. \
                     Before you publish it, consider who may know these facts.",
                zh: "即使符合法规条款，此发布包也未被证明是匿名的。\
                     公开前请评估谁可能掌握上述信息。",
            },
            NextStep::UseNoisyTables => Text {
                en: "Records keep little detail when anybody may read them. For counts and \
                     regressions, publish noisy tables instead (`medveil job run`).",
                zh: "面向公众的个体记录只能保留很少的细节。若需计数或回归结果，\
                     请改为发布加噪统计表（`medveil job run`）。",
            },
            NextStep::UseResearchCohort => Text {
                en: "For a study that follows patients over time, use the plan `research-cohort`.",
                zh: "若研究需要随访患者，请改用 `research-cohort` 方案。",
            },
        }
    }
}

/// A share as patients in a hundred, rounded up.
pub fn of_hundred(share: f64) -> u32 {
    (share * 100.0 - 1e-6).ceil().max(f64::from(share > 0.0)) as u32
}

/// What a recipient knows, as the object of a sentence.
pub fn knowledge(knows: Knowledge) -> Text {
    match knows {
        Knowledge::Demographics => Text::new("a patient's demographics", "患者的人口学信息"),
        Knowledge::NamedColumns => Text::new("the plan's quasi-identifiers", "方案指定的准标识符"),
        Knowledge::OneVisit => Text::new("demographics and one visit", "人口学信息和一次就诊"),
        Knowledge::TwoDates => Text::new("demographics and two dates", "人口学信息和两个事件日期"),
        Knowledge::Chart => Text::new("one visit with its chart", "一次就诊及其完整病历"),
        Knowledge::EveryVisit => Text::new("demographics and every visit", "人口学信息和每次就诊"),
        Knowledge::Everything => Text::new("every released value", "发布的全部取值"),
    }
}

pub(crate) fn analysis(analysis: Analysis) -> Text {
    match analysis {
        Analysis::Cohorts => Text::new("cohorts by diagnosis", "按诊断划分的队列"),
        Analysis::Returns => Text::new("returns within 30 days", "30 天内再次就诊"),
        Analysis::CodesPerPatient => Text::new("diagnoses per patient", "人均诊断数"),
        Analysis::DaysToDrug => Text::new("days from diagnosis to drug", "确诊至用药的天数"),
        Analysis::Survival => Text::new("survival times", "生存时间"),
        Analysis::Trend => Text::new("trends of results", "检验结果的趋势"),
    }
}

fn names<'a>(figures: impl Iterator<Item = &'a LinkedFigure>) -> (String, String) {
    let titles = figures.map(|figure| analysis(figure.analysis));
    let (en, zh): (Vec<_>, Vec<_>) = titles.map(|title| (title.en, title.zh)).unzip();
    (en.join(", "), zh.join("、"))
}

/// Names the analyses whose results the release changes; `None` if there are none.
pub fn changed_analyses(figures: &[LinkedFigure]) -> Option<Words> {
    let (en, zh) = names(figures.iter().filter(|figure| figure.changed));
    (!en.is_empty()).then(|| Words {
        en: format!("Do not use it for these analyses, whose results change: {en}."),
        zh: format!("不可用于以下分析，其结果已改变：{zh}。"),
    })
}

/// The breach, if more patients are found than the plan allows, and what would help.
pub fn excess_risk(measurement: &Measurement, report: &Report) -> Option<Words> {
    let Text { en, zh } = remedy(measurement, report);
    let advice = words!("Release more patients together, or {en}", "请一次发布更多患者，或{zh}");
    excess(measurement, advice)
}

/// The same, if the risk counts columns that only earlier deliveries have.
pub fn excess_risk_of_deliveries(measurement: &Measurement) -> Option<Words> {
    let advice = words(
        "This counts columns that the recipient already has, and removing them now does not help. \
         Have the earlier deliveries destroyed and start again under a new --study, or get a \
         higher `max-risk` approved. Until then, send only the deletion list, if there is one",
        "该风险计入了接收方已有的列，现在删除这些列也无法降低。\
         请让接收方销毁此前的交付，再以新的 --study 重新发布；或经审批后提高 `max-risk`。\
         在此之前，只发送删除清单（如有）",
    );
    excess(measurement, advice)
}

fn excess(measurement: &Measurement, advice: Words) -> Option<Words> {
    let (guess, limit) = measurement.excess()?;
    let (Text { en, zh }, found, limit) =
        (knowledge(measurement.assumed), guess * 100.0, limit * 100.0);
    let Words { en: advice, zh: advice_zh } = advice;
    Some(words!(
        "a recipient who knows {en} would find {found:.1} % of the patients; the plan allows \
         {limit:.1} %. {advice}",
        "接收方若掌握{zh}，可找出 {found:.1}% 的患者，方案允许的上限为 {limit:.1}%。{advice_zh}"
    ))
}

/// What a steward can do about an excess without further patients.
fn remedy(measurement: &Measurement, report: &Report) -> Text {
    /// The class size of `research-cohort`, which refuses fewer patients.
    const SMALLEST_COHORT: u64 = 5;
    let is_note = |file: &FileReport| file.has_output() && file.format.starts_with("text");
    match measurement.assumed {
        _ if measurement.patients.is_some_and(|all| all.count < SMALLEST_COHORT) => Text::new(
            "use a plan without a limit, such as hipaa-limited-data-set, under a contract",
            "签订协议后改用不设风险上限的方案，如 hipaa-limited-data-set",
        ),
        Knowledge::Demographics if report.files.iter().any(is_note) => Text::new(
            "try without the note files, whose words can reveal hidden demographics",
            "去掉文书文件后重试：其中的措辞可能透露已隐藏的人口学信息",
        ),
        Knowledge::Demographics | Knowledge::NamedColumns => Text::new(
            "remove those of these facts that the study does not need",
            "删除上述信息中研究用不到的部分",
        ),
        _ if report.plan.name == "research-cohort" => {
            Text::new("remove dates or details of visits", "删除日期或就诊细节")
        }
        _ => Text::new(
            "use the plan research-cohort, which hides only demographics and needs a contract",
            "签订协议后改用只隐藏人口学信息的 research-cohort 方案",
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_risk_above_the_limit_is_rounded_beyond_it() {
        let words = [0.075, 0.0909, 0.092].map(|guess| {
            let grade = Grade {
                knows: Knowledge::Demographics,
                guess,
                lower_guess: None,
                interval: [guess; 2],
                certain: 0.0,
                highest: guess,
                exposed: 0.0,
                sought: 100,
                complete: true,
            };
            found(&grade, Some(1.0 / 11.0)).en
        });
        assert_eq!(words, ["up to 8", "up to 9.1", "up to 10"]);
    }
}

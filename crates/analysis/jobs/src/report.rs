//! The answer as a page, in English and Chinese.

use maud::{Html, html};
use medveil_deid_core::detect::Language;
use medveil_report::html::{members, name, responsive_document, say};
use medveil_words::{Words, words};

use crate::answer::{Answer, Found};
use crate::inference::Inference;
use crate::joint::Joint;
use crate::learning::{Convergence, Model};
use crate::noise::Noise;
use crate::notes::Note;
use crate::precision::CellPrecision;
use crate::quantiles::Quantile;
use crate::question::{Baseline, Kind, Question};
use crate::regression::Regression;
use crate::sheet::Sheet;
use crate::study::Analysis;
use crate::survival::Survival;
use crate::table::{Cell, Figures, Hidden, Measured, Table};
use crate::table_one::TableOne;
use crate::{cell_key, charts, precision};

impl Answer {
    /// The answer as a page that loads nothing from elsewhere.
    pub fn to_html(&self, question: &Question, first: Language) -> String {
        let body = html! {
            header {
                p .kicker { (say("Query answer", "统计查询结果")) }
                h1 { (name(&self.title)) }
                (self.description(question))
            }
            @if self.rules.is_noisy() { p .note { (say(
                "Counts and means include noise to protect patients, so groups may disagree with \
                 their total.",
                "为保护患者隐私，计数和均值均含噪声，分组结果与合计可能不一致。",
            )) } }
            (self.results(question))
            @for (number, analysis) in (2..).zip(&self.analyses) { (analysis.to_html(number)) }
            @if let Some(joint) = &self.joint { (joint.to_html(question)) }
            @if let Some(noise) = &self.noise { (noise.to_html(question)) }
            h2 { (say("Disclosure control", "披露控制")) }
            @if self.noise.is_none() { p { (self.rules()) } } @else { p { (say(
                &format!(
                    "A figure is hidden if its noisy count is below {}, or could be mere noise.",
                    self.rules.fewest
                ),
                &format!("加噪后人数少于 {} 或与噪声无法区分的数字不予公开。", self.rules.fewest),
            )) } }
            p .note { (say(self.rules.citation().en, self.rules.citation().zh)) }
            (self.case())
            h2 { (say("Digests", "摘要值")) }
            p {
                (say("SHA-256 of the query:", "查询的 SHA-256：")) " "
                span .hash { (self.question) }
            }
            p {
                (say("SHA-256 of answer.json:", "answer.json 的 SHA-256：")) " "
                span .hash { (self.digest()) }
            }
        };
        responsive_document(&self.title, &body, first)
    }

    fn description(&self, question: &Question) -> Html {
        let words = question.for_page(question.in_words());
        html! {
            p { (say(&words.en, &words.zh)) }
            @let options = self.inference.as_ref().map(|model| model.options.in_words());
            @if let Some(options) = options.filter(|options| !options.en.is_empty()) {
                p { (say(&options.en, &options.zh)) }
            }
        }
    }

    fn results(&self, question: &Question) -> Html {
        html! {
            @for sheet in self.sheets() { (sheet.to_html()) }
            @match (&self.found, &self.inference) {
                (Found::Table(table), _) => @match &self.table_one {
                    Some(table) => (reasons(table.reasons().flatten())),
                    None => {
                        (table.to_html(&self.precision))
                        (reasons(table.hidden()))
                        (charts::bars(table))
                    }
                },
                (Found::Regression(model), Some(inference)) => (model.to_html(inference)),
                (Found::Survival(survival), Some(model)) => (survival.to_html(model, question)),
                (Found::Learning(model), _) => (model.to_html()),
                _ => {}
            }
            (self.attrition.sheet().to_html())
        }
    }

    /// The notes and main results as text for a terminal, without the cells of an ordinary table.
    pub fn to_text(&self, language: Language) -> String {
        let mut sheets = self.sheets();
        sheets.extend(self.attrition.used.map(|_| self.attrition.sheet()));
        for (number, analysis) in (2..).zip(&self.analyses) {
            let mut heading = analysis.heading(number);
            let Analysis::Answered { answer, .. } = analysis else {
                sheets.push(heading);
                continue;
            };
            if answer.inference.is_none() && answer.table_one.is_none() {
                heading.notes.push(words("The table is in answer.html.", "统计表见 answer.html。"));
            }
            sheets.push(heading);
            sheets.extend(answer.sheets());
        }
        Vec::from_iter(sheets.iter().map(|sheet| sheet.to_text(language))).join("\n")
    }

    /// The main results.
    fn sheets(&self) -> Vec<Sheet> {
        let mut sheets = Vec::from_iter(self.convergence.map(Convergence::sheet));
        sheets.extend(Note::sheet(&self.notes));
        sheets.extend(self.table_one.iter().map(TableOne::sheet));
        if let Some(inference) = &self.inference {
            if let Found::Survival(survival) = &self.found {
                sheets.push(inference.median_sheet(survival));
            }
            sheets.extend(inference.coefficient_sheets());
        }
        sheets
    }

    /// The changes that follow from the case and from the recipient's earlier answers.
    fn case(&self) -> Html {
        let earlier = match &self.found {
            Found::Table(table) => table.hidden().filter(|of| *of == Hidden::Earlier).count(),
            _ => 0,
        };
        html! {
            @if self.strength.is_some() || earlier > 0 {
                h2 { (say("Threshold for this query", "本次查询的人数阈值")) }
            }
            @if let Some(strength) = &self.strength { (strength.to_html()) }
            @if earlier > 0 { p { (say(
                &format!("Figures hidden because of the recipient's earlier answers: \
                          {earlier}."),
                &format!("因接收方此前已获得的结果而不予公开的数字：{earlier} 项。"),
            )) } }
        }
    }

    fn rules(&self) -> Html {
        if self.rules.is_noisy() {
            let (sd, threshold) = (cell_key::SD, self.rules.fewest + cell_key::MARGIN);
            return say(
                &format!(
                    "Figures have repeatable noise, so parts do not add up to totals. In a count \
                     its standard deviation is {sd} patients, and a cell needs a noisy count of \
                     {threshold}. A curve's patients are the sum of two such counts. Outliers \
                     are flattened. Intervals, errors and tests include the noise. Models \
                     leave out levels with too few patients."
                ),
                &format!(
                    "各项数字含可重复的噪声，分项之和不等于合计。计数的噪声标准差为 {sd} 名患者，\
                     加噪后不足 {threshold} 人的单元格不予公开。每条生存曲线的人数是两个计数之和。\
                     极端值已作缩尾处理，区间、标准误和检验均已计入噪声。\
                     模型不纳入患者过少的类别。"
                ),
            );
        }
        let (fewest, round, share) =
            (self.rules.fewest, self.rules.round, 100.0 * self.rules.largest_share);
        let Words { mut en, mut zh } = words!(
            "A cell has at least {fewest} patients. No patient has more than {share} % of a \
             sum.",
            "每个单元格至少 {fewest} 名患者；单个患者在合计中占比不超过 {share} %。"
        );
        if round > 1 {
            en += &format!(" Counts are rounded to multiples of {round}.");
            zh += &format!("计数按 {round} 的倍数取整。");
        }
        say(&en, &zh)
    }
}

impl Analysis {
    /// Its title, with the reason if it was refused.
    fn heading(&self, number: u32) -> Sheet {
        let title = words!("Analysis {number}: {}", "分析 {number}：{}", self.title());
        let notes = match self {
            Analysis::Answered { .. } => Vec::new(),
            Analysis::Refused { refused, .. } => vec![refused.clone()],
        };
        Sheet { notes, ..Sheet::new(title, Vec::new()) }
    }

    fn to_html(&self, number: u32) -> Html {
        html! {
            hr;
            (self.heading(number).to_html())
            @if let Analysis::Answered { question, answer } = self {
                (answer.description(question))
                (answer.results(question))
            }
        }
    }
}

impl Question {
    /// This query's description without the backticks that terminals and JSON put around a model.
    pub fn for_page(&self, description: Words) -> Words {
        let model = self.learning.clone().unwrap_or_default().model;
        let plain = |text: String| text.replacen(&format!("`{model}`"), &model, 1);
        Words { en: plain(description.en), zh: plain(description.zh) }
    }
}

impl Joint {
    fn to_html(&self, question: &Question) -> Html {
        let (all, rounds) = (self.hospitals.len(), self.rounds);
        let is_stratified =
            question.kind == Kind::Survival && question.baseline == Some(Baseline::Hospital);
        html! { @if all > 1 || !self.left.is_empty() {
            h2 { (say("Hospitals", "参与医院")) }
            p { (members(self.hospitals.iter().map(String::as_str))) }
            p { (say(
                &format!("The hospitals sent masked sums in {rounds} rounds. No record left a \
                          hospital. A patient of two hospitals counts twice."),
                &format!("各医院分 {rounds} 轮发送了加掩码的合计，记录未离开医院。\
                          在两家医院就诊的患者计两次。"),
            )) }
            @if !self.left.is_empty() {
                p {
                    (say("Dropped out: ", "中途退出："))
                    (members(self.left.iter().map(String::as_str)))
                }
            }
            @if is_stratified { p { (say(
                "The Cox regression is stratified: each hospital has its own baseline hazard.",
                "Cox 回归按医院分层：每家医院有各自的基线风险。",
            )) } }
        } }
    }
}

impl Noise {
    fn to_html(&self, question: &Question) -> Html {
        let (epsilon, delta, sd) = (self.epsilon, self.delta, short(self.count_sd));
        let distribution = match self.mechanism {
            "discrete Gaussian" => "离散高斯",
            "discrete Laplace" => "离散拉普拉斯",
            other => other,
        };
        html! {
            h2 { (say("Noise", "噪声")) }
            p { (say(
                &format!("The answer is differentially private for each patient of a hospital, \
                          with epsilon = {epsilon} and delta = {delta}."),
                &format!("本结果对每家医院的每名患者满足差分隐私，epsilon = {epsilon}，\
                          delta = {delta}。"),
            )) (say(
                &format!(" It uses {} noise.", self.mechanism),
                &format!("噪声服从{distribution}分布。"),
            )) }
            p { @if question.outcome.is_none() { (say(
                &format!("The noise in the patients of a cell has a standard deviation of {sd}. \
                          That of a total can be larger."),
                &format!("单元格患者数的噪声标准差为 {sd}，合计的噪声可能更大。"),
            )) } @else { (say(
                "Each patient's gradient is bounded in every round. The loss and the number of \
                 patients have noise too.",
                "每轮中每名患者的梯度都有上限。损失和患者数也含噪声。",
            )) } }
        }
    }
}

impl Model {
    fn to_html(&self) -> Html {
        let (rounds, parameters) = (self.rounds.len(), self.weights.len());
        let is_listed =
            |at: &usize| (at + 1).is_multiple_of(rounds.div_ceil(10)) || at + 1 == rounds;
        html! {
            p { (name(&self.model)) (say(": ", "：")) (say(
                &format!("{parameters} parameters, trained in {rounds} rounds on {} patients. The \
                          weights are in answer.json.", self.patients),
                &format!(
                    "{parameters} 个参数，以 {} 名患者训练 {rounds} 轮。权重见 answer.json。",
                    self.patients
                ),
            )) }
            (charts::loss(self))
            div .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (say("Round", "轮次")) }
                    th .n scope="col" { (say("Mean loss in training", "训练平均损失")) }
                    th .n scope="col" { (say("Epsilon so far", "累计 epsilon")) }
                } }
                tbody { @for at in (0..rounds).filter(is_listed) { tr {
                    th scope="row" { (at + 1) }
                    td .n { (short(self.rounds[at].loss)) }
                    td .n { (self.rounds[at].epsilon.map_or("–".to_owned(), short)) }
                } } }
            } }
            p .note { (say(
                "Gradient descent with momentum, over all patients in every round. The loss is \
                 that of the training data: test the model on others.",
                "带动量的梯度下降，每轮使用全部患者。损失来自训练数据，请另用其他数据检验模型。",
            )) }
        }
    }
}

impl Table {
    /// `precision` is in the order of the cells, or empty.
    fn to_html(&self, precision: &[Option<CellPrecision>]) -> Html {
        let (measures, quantiles) = (self.measures(), self.quantiles());
        let figures = |cell: &Cell, own: Option<&CellPrecision>| match &cell.figures {
            Figures::Hidden { hidden } => html! {
                td .n colspan=(2 + measures.len() + quantiles.len()) { (reason(*hidden)) }
            },
            Figures::Shown(shown) => html! {
                td .n {
                    (shown.patients)
                    @if let Some(own) = own { small { (own.patients_interval.beside_count()) } }
                }
                td .n { (shown.records) }
                @for column in &measures {
                    td .n { @match shown.measures.get(*column) {
                        Some(Measured::Shown { mean, sd, .. }) => {
                            (short(*mean)) " ± " (short(*sd))
                            @if let Some(interval) = own.and_then(|own| own.of_mean(column)) {
                                small { (interval.beside_mean()) }
                            }
                        }
                        Some(Measured::Hidden { hidden }) => (reason(*hidden)),
                        None => "–",
                    } }
                }
                @for (column, at, _) in &quantiles {
                    td .n { @match shown.quantiles.get(*column).map(|all| all[*at]) {
                        Some(Quantile { value: Some(value), .. }) => (value),
                        Some(Quantile { hidden: Some(hidden), .. }) => (reason(hidden)),
                        _ => "–",
                    } }
                }
            },
        };
        html! {
            div .scroll tabindex="0" { table {
                thead { tr {
                    @for column in &self.groups { th .tag scope="col" { (name(column)) } }
                    th .n scope="col" { (say("Patients", "患者数")) }
                    th .n scope="col" { (say("Records", "记录数")) }
                    @for column in &measures {
                        th .n scope="col" { (name(column)) " " (say("mean ± SD", "均值 ± 标准差")) }
                    }
                    @for (column, _, share) in &quantiles {
                        th .n scope="col" { (name(column)) " " (share) }
                    }
                } }
                tbody { @for (at, cell) in self.cells.iter().enumerate() { tr {
                    @for group in &cell.by { th scope="row" { @match group.as_deref() {
                        None => (say("all", "全部")),
                        Some("") => (say("missing", "缺失")),
                        Some(group) => (name(group)),
                    } } }
                    (figures(cell, precision.get(at).and_then(Option::as_ref)))
                } } }
            } }
            @if precision.iter().any(Option::is_some) {
                @let legend = precision::legend();
                p .note { (say(&legend.en, &legend.zh)) }
            }
            @if !self.groups.is_empty() { p .note { (say(
                "Groups with too few patients are not listed.",
                "患者过少的分组（如有）不予列出。",
            )) } }
            @if !measures.is_empty() { p .note { (say(
                "A mean uses only records with a value, which may be fewer than those counted.",
                "均值仅按有取值的记录计算，其数量可能少于表中的记录数。",
            )) } }
            @if !quantiles.is_empty() { p .note { (say(
                "p50 is the median. In a quantile each patient counts once, with the mean of their \
                 amounts, to three significant digits. It needs enough patients on both sides.",
                "p50 为中位数。分位数中每名患者以其各次数值的均值计一次，保留三位有效数字；\
                 两侧都须有足够多的患者。",
            )) } }
            @if self.nobody > 0 { p .note { (say(
                &format!("{} or more records without a patient id were excluded", self.nobody),
                &format!("至少 {} 条记录未注明患者，未计入", self.nobody),
            )) } }
        }
    }
}

/// The meaning of each reason that occurs.
fn reasons(all: impl Iterator<Item = Hidden>) -> Html {
    let all: Vec<Hidden> = all.collect();
    let occurs = |reason: &Hidden| all.contains(reason);
    let reasons = [Hidden::Few, Hidden::Uniform, Hidden::Total, Hidden::Earlier, Hidden::Dominated];
    html! { @for hidden in reasons.into_iter().filter(occurs) {
        p .note { (reason(hidden)) (say(": ", "：")) (match hidden {
            Hidden::Few => say("too few patients", "患者人数过少"),
            Hidden::Uniform => say(
                "it would reveal what all or nearly all patients of its group have in common",
                "若公开，会暴露该组全部或几乎全部患者的共同特征",
            ),
            Hidden::Total => say(
                "subtracting it from a total would reveal another hidden cell",
                "若公开，可与合计一起推算出其他未公开的单元格",
            ),
            Hidden::Earlier => say(
                "compared with an earlier answer or release, it would isolate too few patients",
                "与此前的查询结果或发布包对照，可能泄露极少数患者的信息",
            ),
            Hidden::Dominated => say(
                "one patient dominates the sum",
                "单个患者在合计中占比过大",
            ),
        }) }
    } }
}

impl Regression {
    fn to_html(&self, inference: &Inference) -> Html {
        html! {
            p { (say(
                &format!(
                    "A {} regression on {} records from {} patients", self.model, self.records,
                    self.patients
                ),
                &format!(
                    "{}回归，{} 名患者的 {} 条记录",
                    inference.family.name().zh, self.patients, self.records
                ),
            )) }
            (charts::forest(&self.coefficients))
            p .note { (say(
                "Each record counts as one observation. Records in which a value is missing are \
                 left out.",
                "每条记录计为一个观测；任一取值缺失的记录不计入。",
            )) }
        }
    }
}

impl Survival {
    fn to_html(&self, inference: &Inference, question: &Question) -> Html {
        html! {
            (charts::forest(&self.hazards))
            (charts::survival(&self.curves, inference, question.time.as_ref()))
            (inference.curve_sheet(self).to_html())
        }
    }
}

fn reason(hidden: Hidden) -> Html {
    let Words { en, zh } = reason_words(hidden);
    say(&en, &zh)
}

pub(crate) fn reason_words(hidden: Hidden) -> Words {
    match hidden {
        Hidden::Few => words("hidden (small cell)", "已隐藏（人数过少）"),
        Hidden::Uniform => words("hidden (uniform group)", "已隐藏（组内趋同）"),
        Hidden::Total => words("hidden (secondary)", "已隐藏（防止反推）"),
        Hidden::Earlier => words("hidden (overlap)", "已隐藏（防止差分）"),
        Hidden::Dominated => words("hidden (dominance)", "已隐藏（单人占比过高）"),
    }
}

/// A figure with four significant digits.
pub(crate) fn short(figure: f64) -> String {
    let digits = if figure == 0.0 { 0 } else { 3 - figure.abs().log10().floor() as i32 };
    let places = digits.clamp(0, 6) as usize;
    format!("{figure:.places$}")
}

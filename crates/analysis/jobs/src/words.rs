//! Describes a query in English and Chinese.

use medveil_cohort::{ColumnFormat, Missing};
use medveil_words::{Text, Words, words};

use crate::learning::Learning;
use crate::query::Query;
use crate::question::{Bound, Cohort, Condition, Group, Kind, Period, Question};

impl Question {
    /// Describes the question in a sentence.
    pub fn in_words(&self) -> Words {
        let conditions = |conditions: &[Condition]| -> Vec<Words> {
            conditions.iter().map(Condition::in_words).collect()
        };
        let Words { mut en, mut zh } = match &self.outcome {
            Some(event) if self.kind == Kind::Survival => {
                let (column, is) = (&event.column, event.is.join(" / "));
                let all: Vec<Words> = self.predictors.iter().map(Group::in_words).collect();
                let Words { mut en, mut zh } = words!(
                    "Survival analysis of {}, with {column} = {is} as the event",
                    "对 {} 作生存分析，终点事件为 {column} = {is}",
                    self.from
                );
                if !all.is_empty() {
                    en += &format!(", and Cox regression on {}", joined(&all, " and ", |w| &w.en));
                    zh += &format!("；Cox 回归的协变量：{}", joined(&all, "、", |w| &w.zh));
                }
                Words { en, zh }
            }
            Some(outcome) if self.kind == Kind::Learning => {
                let all: Vec<Words> = self.predictors.iter().map(Group::in_words).collect();
                let outcome = format!("{} = {}", outcome.column, outcome.is.join(" / "));
                let Learning { model, rounds, .. } = self.learning.clone().unwrap_or_default();
                words(
                    format!(
                        "Trains the model `{model}` in {rounds} rounds to predict {outcome} from \
                         {}, in the records of {}",
                        joined(&all, " and ", |words| &words.en),
                        self.from
                    ),
                    format!(
                        "用 {} 的记录训练模型 `{model}`（{rounds} 轮），由{}预测 {outcome}",
                        self.from,
                        joined(&all, "、", |words| &words.zh)
                    ),
                )
            }
            None => words!(
                "Counts the patients and records of {}",
                "统计 {} 中的患者数和记录数",
                self.from
            ),
            Some(outcome) => {
                let all: Vec<Words> = self.predictors.iter().map(Group::in_words).collect();
                let is = outcome.is.join(" / ");
                let outcome = match outcome.is.is_empty() {
                    true => outcome.column.clone(),
                    false => format!("{} = {is}", outcome.column),
                };
                words(
                    format!(
                        "Regression of {outcome} on {}, in the records of {}",
                        joined(&all, " and ", |words| &words.en),
                        self.from
                    ),
                    format!(
                        "对 {} 作回归分析，因变量：{outcome}；自变量：{}",
                        self.from,
                        joined(&all, "、", |words| &words.zh)
                    ),
                )
            }
        };
        if !self.conditions.is_empty() {
            let all = conditions(&self.conditions);
            en += &format!(" where {}", joined(&all, " and ", |words| &words.en));
            zh += &format!("，条件：{}", joined(&all, "，且", |words| &words.zh));
        }
        for (cohorts, Text { en: with, zh: among }) in [
            (&self.patients_with, Text::new("only patients with a record", "纳入有以下记录的患者")),
            (
                &self.patients_without,
                Text::new("excluding patients with a record", "排除有以下记录的患者"),
            ),
        ] {
            for Cohort { table, conditions: of } in cohorts {
                let all = conditions(of);
                en += &format!("; {with} in {table}");
                zh += &format!("；{among}：{table}");
                if !all.is_empty() {
                    en += &format!(" where {}", joined(&all, " and ", |words| &words.en));
                    zh += &format!("（{}）", joined(&all, "，且", |words| &words.zh));
                }
            }
        }
        if !self.by.is_empty() {
            let all: Vec<Words> = self.by.iter().map(Group::in_words).collect();
            en += &format!("; by {}", joined(&all, " and ", |words| &words.en));
            zh += &format!("；分组：{}", joined(&all, "、", |words| &words.zh));
        }
        if !self.measure.is_empty() {
            let columns: Vec<&str> = self.measure.iter().map(|of| of.column.as_str()).collect();
            en += &format!("; with the mean of {}", columns.join(" and "));
            zh += &format!("；并计算 {} 的均值", columns.join("、"));
        }
        for measure in self.measure.iter().filter(|measure| !measure.quantiles.is_empty()) {
            let shares: Vec<String> = measure.quantiles.iter().map(f64::to_string).collect();
            en += &format!("; with the quantiles {} of {}", shares.join(", "), measure.column);
            zh += &format!("；并计算 {} 的 {} 分位数", measure.column, shares.join("、"));
        }
        if self.has_hospital_intercepts() {
            en += "; with an intercept for each hospital";
            zh += "；每家医院各有截距";
        }
        if let Some(patient) = &self.patient {
            en += &format!("; each value of {patient} counts as one patient");
            zh += &format!("；{patient} 的每个取值计为一名患者");
        }
        if let Some(privacy) = &self.privacy {
            en += &format!("; with noise for epsilon = {}", privacy.epsilon);
            zh += &format!("；加入噪声，epsilon = {}", privacy.epsilon);
        }
        Words { en: en + ".", zh: zh + "。" }
    }
}

impl Query {
    /// Appends the declared columns and the analysis set. Reviewers see all of its SQL.
    pub(crate) fn describe_inputs(&self, mut words: Words) -> Words {
        let mut line = |en: &str, zh: &str, text: &str| {
            let text = text.replace(char::is_control, " ");
            words.en += &format!("\n{en}: {text}.");
            words.zh += &format!("\n{zh}：{text}。");
        };
        let declared = |(name, format): (&String, &ColumnFormat)| {
            let format = serde_json::to_string(format).expect("a format has string keys only");
            format!("{name} {}", format.replace('"', ""))
        };
        self.columns.iter().for_each(|column| line("Column", "列", &declared(column)));
        let Some(set) = &self.analysis_set else { return words };
        line("Analysis set", "分析集", &format!("{} ← {}", set.name, set.from));
        for (name, table) in &set.tables {
            let filters = table.filters().map(|(name, is)| format!("{name} = {}", is.join(" / ")));
            let parts = Vec::from_iter(filters.chain(table.columns.iter().map(declared)));
            let source = table.from.as_ref().map(|raw| format!(" ← {raw}")).unwrap_or_default();
            line("Table", "表", &format!("{name}{source} ({})", parts.join(", ")));
        }
        set.index_date.iter().for_each(|sql| line("Index date", "索引日期", sql));
        for variable in &set.variables {
            let sql = variable.sql.as_ref().map(|sql| format!(" = {sql}")).unwrap_or_default();
            let text = format!("{}{sql}", variable.name);
            if variable.missing == Some(Missing::Exclude) {
                line("Required variable", "必需变量", &text);
            } else {
                line("Variable", "变量", &text);
            }
            variable.replacement().iter().for_each(|value| line("If missing", "缺失时取", value));
        }
        for criterion in &set.include {
            line("Inclusion", "纳入标准", &format!("{} ({})", criterion.name, criterion.sql));
        }
        words
    }
}

impl Condition {
    fn in_words(&self) -> Words {
        let list = |values: &[String], between: &str| values.join(between);
        let mut all = Vec::new();
        let mut say = |en: String, zh: String| all.push(Words { en, zh });
        if !self.is.is_empty() {
            say(format!("is {}", list(&self.is, " or ")), format!("为 {}", list(&self.is, " 或 ")));
        }
        if !self.is_not.is_empty() {
            let (en, zh) = (list(&self.is_not, " or "), list(&self.is_not, " 或 "));
            say(format!("is not {en}"), format!("不为 {zh}"));
        }
        if !self.starts_with.is_empty() {
            let (en, zh) = (list(&self.starts_with, " or "), list(&self.starts_with, " 或 "));
            say(format!("begins with {en}"), format!("以 {zh} 开头"));
        }
        let bound = |bound: &Bound| match bound {
            Bound::Number(number) => number.to_string(),
            Bound::Day(day) => day.clone(),
        };
        if let Some(from) = self.from.as_ref().map(bound) {
            say(format!("is at least {from}"), format!("不低于 {from}"));
        }
        if let Some(below) = self.below.as_ref().map(bound) {
            say(format!("is below {below}"), format!("低于 {below}"));
        }
        Words {
            en: format!("{} {}", self.column, joined(&all, " and ", |words| &words.en)),
            zh: format!("{} {}", self.column, joined(&all, "且", |words| &words.zh)),
        }
    }
}

impl Group {
    fn in_words(&self) -> Words {
        let column = &self.column;
        if !self.bands.is_empty() {
            words!("{column} in bands", "{column}（分段）")
        } else if let Some(first) = self.first {
            words!("the first {first} characters of {column}", "{column} 的前 {first} 位")
        } else {
            match self.period {
                Some(Period::Year) => words!("the year of {column}", "{column} 的年份"),
                Some(Period::Month) => {
                    words!("the month of {column}", "{column} 的月份")
                }
                None => words(column, column),
            }
        }
    }
}

fn joined(all: &[Words], between: &str, language: fn(&Words) -> &String) -> String {
    all.iter().map(|words| language(words).as_str()).collect::<Vec<_>>().join(between)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::question::TEMPLATES;

    #[test]
    fn a_template_says_in_words_what_it_asks() {
        let words = Question::parse(TEMPLATES[0].1).unwrap().in_words();
        assert_eq!(
            words.en,
            "Counts the patients and records of visits where diagnosis_code begins with E10 or \
             E11; by sex and age in bands; with the mean of hba1c."
        );
        assert!(words.zh.ends_with("并计算 hba1c 的均值。"));
    }
}

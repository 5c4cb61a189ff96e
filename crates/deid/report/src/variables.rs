//! Says what is left of each variable, in its own unit.

use std::collections::BTreeMap;

use medveil_deid_core::account::{Difference, Outcomes, Unit, Variable};
use medveil_deid_core::kind::Kind;
use medveil_words::{Text, Words, words};

use crate::{Conclusion, percentage};

impl Conclusion {
    /// A line for each variable that is needed or has lost detail. The needed ones come first, and
    /// among them those that lose most. Only the steward's conclusion has any.
    pub fn variable_lines(&self) -> Vec<Words> {
        let shown = self.notable_variables();
        let mut uses: BTreeMap<&str, usize> = BTreeMap::new();
        for variable in &shown {
            *uses.entry(&variable.name).or_default() += 1;
        }
        shown.iter().map(|variable| line(variable, uses[variable.name.as_str()] > 1)).collect()
    }

    pub(crate) fn notable_variables(&self) -> Vec<&Variable> {
        let mut shown = Vec::from_iter(self.variables.iter().filter(|it| is_notable(it)));
        shown.sort_by(|a, b| {
            a.need.is_none().cmp(&b.need.is_none()).then(loss(b).total_cmp(&loss(a)))
        });
        shown
    }
}

/// The heading of [`Conclusion::variable_lines`].
pub const VARIABLES_TITLE: Text = Text::new("What is left of each variable", "各变量的保留情况");

/// What became of some of a variable's values, such as "off by 1.5 years on average, 2 % missing".
pub fn describe_outcomes(variable: &Variable, outcomes: Outcomes) -> Words {
    if outcomes.is_gone() {
        return words("not available", "不可用");
    }
    let changed = match variable.difference {
        Difference::Coarser => Text::new("coarser", "已泛化"),
        Difference::Shifted => Text::new("shifted", "已平移"),
        Difference::Other => Text::new("changed", "已改动"),
    };
    // A moved date that meets its true day by chance is no more exact than the others.
    let is_moved = variable.kind == Some(Kind::EventDate)
        && variable.difference != Difference::Coarser
        && outcomes.changed > outcomes.exact;
    let by_chance = if is_moved { outcomes.exact } else { 0 };
    let counts = [
        (outcomes.exact - by_chance, Text::new("exact", "精确")),
        (outcomes.changed + by_chance, changed),
        (outcomes.suppressed + outcomes.emptied, Text::new("missing", "缺失")),
        (outcomes.withheld, Text::new("in withheld records", "所在记录未发布")),
    ];
    let mut parts = Vec::new();
    for (count, Text { en, zh }) in counts.into_iter().filter(|(count, _)| *count > 0) {
        let share = percentage(outcomes.share(count), 0);
        parts.push(words!("{share} % {en}", "{share}% {zh}"));
    }
    if let Some(Words { en, zh }) = mean_error(variable, outcomes) {
        parts.push(words!("off by {en} on average", "平均偏差 {zh}"));
    }
    let (en, zh): (Vec<_>, Vec<_>) = parts.into_iter().map(|part| (part.en, part.zh)).unzip();
    words(en.join(", "), zh.join("，"))
}

/// The mean error with its unit, if the changed values have one.
pub fn mean_error(variable: &Variable, outcomes: Outcomes) -> Option<Words> {
    let error = outcomes.mean_error().filter(|error| *error > 0.0)?;
    let decimals = [0.1, 0.01, 0.001].iter().filter(|limit| error < **limit).count() + 1;
    let Text { en, zh } = match variable.unit? {
        Unit::Years => Text::new(" years", " 年"),
        Unit::Months => Text::new(" months", " 个月"),
        Unit::Weeks => Text::new(" weeks", " 周"),
        Unit::Days => Text::new(" days", " 天"),
        Unit::Own => Text::new("", ""),
    };
    Some(words!("{error:.decimals$}{en}", "{error:.decimals$}{zh}"))
}

fn line(variable: &Variable, names_source: bool) -> Words {
    let Variable { source, name, name_zh, entry, .. } = variable;
    let mut line = words(name.as_str(), name_zh.as_deref().unwrap_or(name));
    let mut parts = Vec::new();
    if names_source {
        parts.push(words!(" in {source}", "（{source}）"));
    }
    parts.extend(variable.need.as_deref().map(|need| match need {
        "default" => words(" (needed)", "（必需）"),
        _ => words!(" (needed: {need})", "（所需精度：{need}）"),
    }));
    parts.extend([words(": ", "："), describe_outcomes(variable, entry.all)]);
    if entry.newcomers.values() > 0 && loss(variable) > 0.0 {
        parts.push(words("; newcomers: ", "；新加入的患者："));
        parts.push(describe_outcomes(variable, entry.newcomers));
    }
    for part in parts {
        line.en += &part.en;
        line.zh += &part.zh;
    }
    line
}

/// Other lines name what is removed altogether.
fn is_notable(variable: &Variable) -> bool {
    variable.need.is_some() || loss(variable) > 0.0 && !variable.entry.all.is_gone()
}

/// The share of values that are missing, or changed by more than a shift.
fn loss(variable: &Variable) -> f64 {
    let all = variable.entry.all;
    let changed = if variable.difference == Difference::Shifted { 0 } else { all.changed };
    all.share(changed + all.missing())
}

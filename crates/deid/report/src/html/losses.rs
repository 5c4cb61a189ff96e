//! A bar for each column that lost information.

use std::collections::{BTreeMap, BTreeSet};

use maud::{Markup, html};
use medveil_deid_core::account::Holder;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::rounding::RoundingSteps;
use medveil_words::Words;

use super::figure::stepped;
use super::{chart, name, names, say, words};
use crate::{Conclusion, Document, mean_error};

/// More bars would push the signatures off the first page.
const BARS: usize = 12;

/// A column that lost information. Of several with its name, it is the one that lost most.
struct Loss<'a> {
    column: &'a str,
    /// `None` if the report has no figure.
    retained: Option<f64>,
    /// The mean error in its own unit, where that says all.
    error: Option<Words>,
    /// The step to which that share is rounded.
    step: Option<f64>,
    is_mostly_lost: bool,
    /// The number of tables in which it is mostly lost.
    tables: usize,
}

pub(super) fn section(document: &Document) -> Markup {
    let losses = losses(document);
    let (shown, others) = losses.split_at(losses.len().min(BARS));
    let rest = |is_mostly_lost: bool| -> Vec<&str> {
        let columns = others.iter().filter(|loss| loss.is_mostly_lost == is_mostly_lost);
        columns.map(|loss| loss.column).collect()
    };
    let has_tables = document.report.files.iter().any(|file| {
        file.assessment.as_ref().is_some_and(|assessment| assessment.utility.sampled > 0)
    });
    html! { section {
        h2 { (say("What is left of the columns that lose information", "损失信息的列及其保留率")) }
        @if !has_tables {
            p { (say(
                "This is measured for tables only. The appendix counts what each rule changed.",
                "仅对表格度量此项。各条规则改动了多少内容，见附录。",
            )) }
        } @else if losses.is_empty() {
            p { (say(
                "No column of study content loses information.",
                "研究内容各列均无信息损失。",
            )) }
        } @else {
            ul .losses { @for loss in shown { (bar(loss)) } }
        }
        @for (en, zh, columns) in [
            ("Also mostly lost: ", "同样损失过半：", rest(true)),
            ("Smaller losses: ", "损失较小：", rest(false)),
        ] {
            @if !columns.is_empty() { p .note { (say(en, zh)) (names(&columns, 24)) } }
        }
    } }
}

/// What is left of each variable, for the appendix.
pub(super) fn variables(document: &Document) -> Markup {
    let lines = Vec::from_iter(document.conclusion.iter().flat_map(Conclusion::variable_lines));
    html! { @if !lines.is_empty() {
        section { ul { @for line in &lines { li { (words(line)) } } } }
    } }
}

fn bar(loss: &Loss<'_>) -> Markup {
    let tables = loss.tables;
    html! { li .lost[loss.is_mostly_lost] {
        span {
            (name(loss.column))
            @if tables > 1 {
                " " small { (say(&format!("({tables} tables)"), &format!("（{tables} 张表）"))) }
            }
        }
        @match loss.retained { Some(share) => (chart::bar(share)), None => span {} }
        @if let Some(Words { en, zh }) = &loss.error {
            span { (say(&format!("off by {en}"), &format!("偏差 {zh}"))) }
        } @else { span {
            @if loss.retained.is_some() { (say("", "保留 ")) }
            @match (loss.retained, loss.step) {
                (Some(share), None) => { ((share * 100.0).round()) " %" }
                (Some(share), Some(step)) => (stepped((share / step).round() * step, Some(step))),
                (None, _) if loss.is_mostly_lost => (say("mostly lost", "损失过半")),
                (None, _) => "–",
            }
            @if loss.retained.is_some() { (say(" left", "")) }
        } }
    } }
}

/// The worst loss first. A release's report has only rounded figures, and so have its bars.
fn losses(document: &Document) -> Vec<Loss<'_>> {
    let report = &document.report;
    let rank = |loss: &Loss<'_>| (!loss.is_mostly_lost, loss.retained.unwrap_or(0.0));
    let mut tables: BTreeMap<&str, usize> = BTreeMap::new();
    for column in document.lost_columns.values().flatten() {
        *tables.entry(column).or_default() += 1;
    }
    let mut worst: BTreeMap<&str, Loss<'_>> = BTreeMap::new();
    for file in &report.files {
        let Some(assessment) = &file.assessment else { continue };
        let lost = document.lost_columns.get(&file.path).map_or(&[][..], Vec::as_slice);
        let withheld = file.items.iter().filter(|item| !item.is_wanted());
        let mut withheld: BTreeSet<&String> = withheld.map(|item| &item.place).collect();
        // An entry without items stands for the patients of another format.
        let is_table = !file.items.is_empty();
        let variables = Vec::from_iter(document.variables().iter().filter(|it| match it.holder {
            Holder::Table => it.source == file.path,
            holder => !is_table && holder == Holder::Patients,
        }));
        withheld.extend(variables.iter().filter(|it| !it.is_wanted).map(|it| &it.name));
        for column in assessment.utility.columns.iter().filter(|it| !withheld.contains(&it.column))
        {
            let variable = variables.iter().find(|it| it.name == column.column);
            let loss = Loss {
                error: variable
                    .filter(|it| it.entry.all.missing() == 0)
                    .and_then(|it| mean_error(it, it.entry.all)),
                column: &column.column,
                retained: file.retained(column),
                step: (!report.exact).then(|| RoundingSteps::of(assessment.records).step()),
                is_mostly_lost: lost.contains(&column.column)
                    || !is_table && tables.contains_key(&*column.column),
                tables: tables.get(column.column.as_str()).copied().unwrap_or(0),
            };
            let is_identifier = column.kind.map(Kind::class) == Some(Class::DirectIdentifier);
            let has_lost = loss.is_mostly_lost
                || loss.retained.is_some_and(|share| share < 0.99)
                || loss.retained.is_none() && !report.exact && column.changed > 0.0;
            let is_worse = worst.get(loss.column).is_none_or(|other| rank(&loss) < rank(other));
            if has_lost && !is_identifier && is_worse {
                worst.insert(loss.column, loss);
            }
        }
    }
    let mut losses: Vec<_> = worst.into_values().collect();
    losses.sort_by(|one, other| {
        let (one, other) = (rank(one), rank(other));
        one.0.cmp(&other.0).then(one.1.total_cmp(&other.1))
    });
    losses
}

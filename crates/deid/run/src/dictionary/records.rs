//! The part of the data dictionary on FHIR, HL7 v2, CDA, DICOM and notes.

use std::fmt::Write as _;

use medveil_deid_core::account::{Difference, FEWEST_VALUES, Holder, Variable};
use medveil_deid_core::detect::Language;
use medveil_report::{FileReport, describe_outcomes, treated_in};
use medveil_words::Text;

use super::{CONTENT, escaped};

/// What was done to these files, and what is left of their variables.
pub(super) fn section(files: &[&FileReport], variables: &[Variable], language: Language) -> String {
    if files.is_empty() {
        return String::new();
    }
    let mut out = TITLE.in_language(language).to_owned();
    for (title, names) in treated_in(files.iter().copied(), variables) {
        let names = Vec::from_iter(names.iter().map(|name| escaped(name.in_language(language))));
        let (title, colon) = (title.in_language(language), language.say(": ", "："));
        let _ = writeln!(out, "- {title}{colon}{}", names.join(language.say(", ", "、")));
    }
    let mut own = variables.iter().filter(|variable| variable.holder != Holder::Table).peekable();
    if own.peek().is_some() {
        out.push_str(HEAD.in_language(language));
    }
    out.extend(own.map(|variable| row(variable, language)));

    let warnings = files.iter().flat_map(|file| &file.warnings);
    for warning in warnings.filter(|warning| warning.code == "visits-recoded") {
        let _ = writeln!(out, "\n{}", escaped(warning.words.in_language(language)));
    }
    out
}

fn row(variable: &Variable, language: Language) -> String {
    // The error of a noisy value would help to undo the noise.
    let unit = variable.unit.filter(|_| variable.difference == Difference::Coarser);
    let variable = &Variable { unit, ..variable.clone() };
    let Variable { source, name, name_zh, kind, entry, .. } = variable;
    let all = describe_outcomes(variable, entry.all.leaving());
    let newcomers = (entry.newcomers.values() >= FEWEST_VALUES)
        .then(|| describe_outcomes(variable, entry.newcomers.leaving()));
    let cells = [
        language.say(name.as_str(), name_zh.as_deref().unwrap_or(name)),
        source,
        kind.map_or(CONTENT, |kind| kind.title()).in_language(language),
        all.in_language(language),
        newcomers.as_ref().map_or("–", |words| words.in_language(language)),
    ];
    format!("| {} |\n", cells.map(escaped).join(" | "))
}

const TITLE: Text = Text::new("\n## Records outside tables\n\n", "\n## 表格以外的记录\n\n");
const HEAD: Text = Text {
    en: "\n| variable | format | kind | values | values of newcomers |\n|---|---|---|---|---|\n",
    zh: "\n| 变量 | 格式 | 种类 | 取值 | 新加入患者的取值 |\n|---|---|---|---|---|\n",
};

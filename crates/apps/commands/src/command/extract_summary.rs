//! The summary of a release on one screen: leaks and losses first.

use std::collections::{BTreeMap, BTreeSet};

use medveil_report::{
    Conclusion, Document, Item, LocalRecoding, Report, Verdict, Warning, knowledge, of_hundred,
};
use medveil_run::Released;

use crate::console::Console;

/// The checked joins and the warnings that need attention, by file.
pub(super) fn review(report: &Report) -> BTreeMap<&str, Vec<&Warning>> {
    let counts = |warning: &&Warning| {
        Warning::ATTENTION.contains(&warning.code)
            || [Warning::JOIN_CHECKED, Warning::COLUMNS_LOST, Warning::RECODED]
                .contains(&warning.code)
            || [Warning::QUESTION, Warning::GUESSED].contains(&warning.code)
            || [Warning::STUDY_DIFFERS, Warning::STUDY_RECORD, Warning::STUDY_FOLLOWED]
                .contains(&warning.code)
    };
    let files = report.files.iter();
    files.map(|file| (file.path.as_str(), file.warnings.iter().filter(counts).collect())).collect()
}

/// Prints the first warnings of each sort.
pub(super) fn attention(report: &Report, console: &Console) {
    const SHOWN: usize = 2;
    for &code in Warning::ATTENTION {
        let found = warnings(report, code, console);
        let wraps = [Warning::CHANGED_BY_CHECK, "join-lost"].contains(&code);
        for line in found.iter().take(SHOWN) {
            if wraps { console.wrapped(line) } else { console.note(line) }
        }
        more(found.len().saturating_sub(SHOWN), console);
    }
}

/// Prints the columns that inference took for identifiers, and the joins.
pub(super) fn columns(report: &Report, console: &Console) {
    const SHOWN: usize = 12;
    let guesses = warnings(report, Warning::GUESSED, console);
    guesses.iter().take(SHOWN).for_each(|line| console.wrapped(line));
    more(guesses.len().saturating_sub(SHOWN), console);
    let [whole, partial, lost] = [Warning::JOIN_CHECKED, "join-orphans", "join-lost"]
        .map(|code| report.warnings(code).count());
    if whole + partial + lost > 0 {
        let title =
            console.text("joins in which all compared rows match", "比对的行全部匹配的关联");
        console.note(format_args!("{title}: {whole}/{}", whole + partial + lost));
    }
    if let loose @ 1.. = report.warnings(Warning::LOOSE_KEY).count() {
        let title = console.text(
            "keys that reference no table, and may have lost a join",
            "未关联任何表、关联可能已失效的键",
        );
        console.note(format_args!("{title}: {loose}"));
    }
}

/// Prints what the run could not settle: an unmeasured requirement, and the open questions.
pub(super) fn verdict(report: &Report, console: &Console) {
    if report.verdict == Verdict::NotMeasured {
        let reason = console.text(
            "the plan's requirements were not measured, because no quasi-identifier was found",
            "未发现准标识符，方案的隐私要求未能度量",
        );
        console.wrapped(format_args!("{reason} ({})", report.plan.requirements.join(", ")));
    }
    // Under earlier rules, a release can be written although it breaches its plan.
    for reason in &report.reasons {
        console.wrapped(reason.in_language(console.language()));
    }
    for (_, open) in report.warnings(Warning::QUESTIONS_OPEN) {
        console.wrapped(open.words.in_language(console.language()));
    }
    const SHOWN: usize = 30;
    let (mut asked, comma) = (Vec::new(), console.text(", ", "、"));
    for (_, question) in report.warnings(Warning::QUESTION) {
        // A question begins with its columns.
        let text = question.words.in_language(console.language());
        let columns = text.split(console.text(": ", "：")).next().unwrap_or(text);
        asked.extend(columns.split(comma));
    }
    if !asked.is_empty() {
        console.wrapped(format_args!("  {}", asked[..asked.len().min(SHOWN)].join(comma)));
    }
    more(asked.len().saturating_sub(SHOWN), console);
}

fn more(count: usize, console: &Console) {
    if count > 0 {
        let place = console.text("more in the steward's report", "条，见数据管理员报告");
        console.note(format_args!("  +{count} {place}"));
    }
}

/// Prints one total in place of the figures of many files.
pub(super) fn totals(released: &Released, console: &Console) {
    let (report, files) = (&released.report, &released.figures.files);
    let unreadable = places(report, |item| item.counts.invalid > 0);
    let title =
        console.text("values removed that the plan cannot change", "已删除方案无法处理的值");
    list(title, &unreadable, console);
    let searches =
        report.files.iter().filter_map(|file| Some((file, &file.search.as_ref()?.found)));
    let (mut coarser, mut recoded) = (Vec::new(), Vec::new());
    for (file, found) in searches {
        for column in found.columns.iter().filter(|column| column.level > 0) {
            let name = qualified(&file.path, &column.column);
            match LocalRecoding::new(found) {
                Some(_) => recoded.push(name),
                None => coarser.push(format!("{name} {}/{}", column.level, column.highest)),
            }
        }
    }
    list(console.text("generalised", "泛化层级"), &coarser, console);
    list(console.text("recoded class by class", "已按等价类局部重编码"), &recoded, console);
    let (read, written) = files.iter().fold((0, 0), |(read, written), file| {
        (read + file.input.records, written + file.output.records)
    });
    console.note(format_args!(
        "{}  {read} -> {}",
        console.count(files.len() as u64, ["file", "files", "个文件"]),
        console.count(written, ["record", "records", "条记录"])
    ));
}

/// Prints every lost column, the effect on the analyses, and the level.
pub(super) fn conclusions(document: &Document, console: &Console) {
    if let Some(line) = lost_columns_line(&document.lost_columns, console) {
        console.note(format_args!("{line}"));
    }
    for (file, result) in &document.workload {
        for line in result.lines() {
            console.note(format_args!("{file}: {}", line.in_language(console.language())));
        }
    }
    if let Some(conclusion) = &document.conclusion {
        conclusion_lines(conclusion, console).iter().for_each(|line| console.wrapped(line));
    }
    if let Some(summary) = document.grading.summary() {
        console.note(summary.in_language(console.language()));
    }
    if document.grading.needs_recipient() {
        console.note(console.text(
            "  level 3 needs R < 0.05; the worst case is assumed unless you state --recipient \
             controls=..,motive=..,prevalence=..",
            "  3 级要求 R < 0.05；未用 --recipient controls=..,motive=..,prevalence=.. \
             说明的情况按最不利情形计算",
        ));
    }
}

/// The patients who are found with each knowledge, and then the conclusion in words.
pub(super) fn conclusion_lines(conclusion: &Conclusion, console: &Console) -> Vec<String> {
    let title = console
        .text("patients found, of 100, by what is known:", "每 100 名患者中可被找出的人数：");
    let mut lines = Vec::from_iter((!conclusion.grades.is_empty()).then(|| title.to_owned()));
    for grade in &conclusion.grades {
        let knows = knowledge(grade.knows).in_language(console.language());
        let [low, high] = grade.interval.map(of_hundred);
        let interval = if grade.complete { String::new() } else { format!(" ({low}-{high})") };
        lines.push(format!(
            "  {knows}{}{}{interval}",
            console.text(": ", "："),
            of_hundred(grade.guess)
        ));
    }
    let sentences = conclusion.sentences();
    lines.extend(sentences.iter().map(|words| words.in_language(console.language()).to_owned()));
    lines
}

fn warnings(report: &Report, code: &str, console: &Console) -> Vec<String> {
    let line = |(file, warning): (&str, &Warning)| {
        format!("{file}: {}", warning.words.in_language(console.language()))
    };
    report.warnings(code).map(line).collect()
}

/// The columns of tables that pass a test, as `table.column`.
fn places(report: &Report, test: impl Fn(&Item) -> bool) -> Vec<String> {
    let tables = report.files.iter().filter(|file| file.assessment.is_some());
    let items = tables.flat_map(|file| file.items.iter().map(move |item| (file, item)));
    items
        .filter(|(_, item)| test(item))
        .map(|(file, item)| qualified(&file.path, &item.place))
        .collect()
}

/// Names the lost columns of all files; `None` if there are none.
pub(super) fn lost_columns_line(
    files: &BTreeMap<String, Vec<String>>,
    console: &Console,
) -> Option<String> {
    let lost: BTreeSet<String> = files
        .iter()
        .flat_map(|(file, columns)| columns.iter().map(|column| qualified(file, column)))
        .collect();
    let title = console.text("columns that lost most of their information", "丢失大部分信息的列");
    (!lost.is_empty())
        .then(|| format!("{title} ({}): {}", lost.len(), Vec::from_iter(lost).join(", ")))
}

fn qualified(file: &str, column: &str) -> String {
    format!("{}.{}", medveil_schema::table_name(file), column.escape_debug())
}

fn list(title: &str, names: &[String], console: &Console) {
    const SHOWN: usize = 5;
    if !names.is_empty() {
        let more = if names.len() > SHOWN { ", ..." } else { "" };
        let shown = names[..names.len().min(SHOWN)].join(", ");
        console.note(format_args!("{title} ({}): {shown}{more}", names.len()));
    }
}

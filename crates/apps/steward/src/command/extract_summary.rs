//! The parts of a release's summary: what was done, what to check, the risk and the conclusion.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::assess::Grade;
use medveil_deid_core::plan::Knowledge;
use medveil_report::{
    Conclusion, Document, FileReport, IDENTIFIERS_REMOVED, Item, LocalRecoding, NextStep, Report,
    Verdict, Warning, knowledge, of_hundred, percent_found,
};
use medveil_run::Released;

use super::column_lists::fitted;
use crate::console::{Console, width, wrap};

/// With more files, one total replaces the line of each.
const FEW_FILES: usize = 5;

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

/// Prints the changes to the data that need no action.
pub(super) fn notes(report: &Report, console: &Console) {
    let is_note = |warning: &Warning| !warning.needs_action() && *warning != Warning::known_shift();
    for line in first_of_each_sort(report, is_note, console) {
        console.warn(line);
    }
}

/// Prints the records that were read and written.
pub(super) fn records(released: &Released, is_verbose: bool, console: &Console) {
    let line = |name: &str, read: u64, written: u64| {
        let written = console.count(written, ["record", "records", "条记录"]);
        format!("{name}  {read} -> {written}")
    };
    let files = &released.figures.files;
    if files.len() > FEW_FILES {
        let name = console.count(files.len(), ["file", "files", "个文件"]);
        let read = files.iter().map(|file| file.input.records).sum();
        let written = files.iter().map(|file| file.output.records).sum();
        return console.warn(line(&name, read, written));
    }

    // Several files share lines, to leave the screen to the verdict.
    let room = if is_verbose || files.len() <= 2 { 0 } else { width() };
    let mut lines = Vec::<String>::new();
    for file in files {
        let own = line(&file.path, file.input.records, file.output.records);
        let joined = lines.last().map(|last| format!("{last}; {own}"));
        match joined.filter(|text| console::measure_text_width(text) <= room) {
            Some(joined) => {
                lines.pop();
                lines.push(joined);
            }
            None => lines.push(own),
        }
    }
    lines.iter().for_each(|text| console.warn(text));
}

/// Prints how many joins hold.
pub(super) fn joins(report: &Report, is_verbose: bool, console: &Console) {
    let [whole, partial, lost] = [Warning::JOIN_CHECKED, "join-orphans", "join-lost"]
        .map(|code| report.warnings(code).count());
    if partial + lost > 0 || is_verbose && whole > 0 {
        let title =
            console.text("joins in which all compared rows match", "比对的行全部匹配的关联");
        console.wrapped(format_args!("{title}: {whole}/{}", whole + partial + lost));
    }
    if let loose @ 1.. = report.warnings(Warning::LOOSE_KEY).count() {
        let title = console.text(
            "keys that reference no table, and may have lost a join",
            "未关联任何表、关联可能已失效的键",
        );
        console.wrapped(format_args!("{title}: {loose}"));
    }
}

/// The first warnings of each sort that need an action.
pub(super) fn attention(report: &Report, console: &Console) -> Vec<String> {
    first_of_each_sort(report, Warning::needs_action, console)
}

/// The remarks on single files. Of many tables, only the columns with unreadable values are named.
pub(super) fn remarks(released: &Released, console: &Console) -> Vec<String> {
    let (report, language) = (&released.report, console.language());
    let schema = released.receipt.schema().unwrap_or_default();
    let is_large = schema.tables().len() > FEW_FILES;
    let notes: BTreeMap<_, _> = released.notes.iter().map(|(file, notes)| (file, notes)).collect();
    let is_told = |warning: &&Warning| {
        [IDENTIFIERS_REMOVED, "identifiers-inside"].contains(&warning.code)
            || warning.code.starts_with("free-text-")
            || warning.code.starts_with("pixels-")
            || warning.is_about_persons()
    };
    let (mut lines, mut others) = (Vec::new(), Vec::new());
    for file in &report.files {
        let line = |text: &str| format!("{}: {text}", file.path);
        let told = file.relevant_warnings().filter(is_told);
        lines.extend(told.map(|warning| line(warning.words.in_language(language))));
        if !is_large || schema.table(&file.path).is_none() {
            let notes = notes.get(&file.path).copied().into_iter().flatten();
            others.extend(notes.map(|note| line(note.in_language(language))));
        }
        others.extend(dropped(file, console).as_deref().map(line));
    }
    let unreadable = places(report, |item| item.counts.invalid > 0);
    if is_large && !unreadable.is_empty() {
        let title =
            console.text("values removed that the plan cannot change", "已删除方案无法处理的值");
        others.push(format!("{title} ({}): {}", unreadable.len(), console.list(&unreadable, 5)));
    }
    [shortened(lines, 12, console), shortened(others, 24, console)].concat()
}

/// Says that the privacy models have dropped records of a file.
fn dropped(file: &FileReport, console: &Console) -> Option<String> {
    let found = &file.search.as_ref().filter(|search| search.found.suppressed > 0)?.found;
    let reason = match LocalRecoding::new(found) {
        Some(_) => console.text(
            "further entries omitted where their number would identify a visit",
            "条目个数足以识别就诊时，省略多出的条目",
        ),
        None => {
            console.text("records dropped for the privacy models", "为满足隐私模型而丢弃的记录")
        }
    };
    Some(format!("{reason} ({})", found.suppressed))
}

/// What the run could not settle: an unmeasured requirement, and the open questions.
pub(super) fn unsettled(report: &Report, is_draft: bool, console: &Console) -> Vec<String> {
    let (mut lines, language) = (Vec::new(), console.language());
    let mut assessments = report.files.iter().filter_map(|file| file.assessment.as_ref());
    let has_classes = assessments.any(|assessment| assessment.after.is_some());
    // A draft's conclusion says what its unconfirmed columns may add.
    if report.verdict == Verdict::NotMeasured && !(is_draft && has_classes) {
        let reason = if has_classes {
            console.text("only the recognised columns meet the plan", "仅已识别的列满足方案的要求")
        } else {
            console.text(
                "the plan's requirements were not measured, because no quasi-identifier was found \
                 in the release",
                "发布包中未发现准标识符，方案的隐私要求未能度量",
            )
        };
        lines.push(format!("{reason} ({})", report.plan.requirements.join(", ")));
    }
    // A release is written despite a breach that its plan cannot recode away.
    let open = report.warnings(Warning::QUESTIONS_OPEN).map(|(_, open)| &open.words);
    lines.extend(report.reasons.iter().chain(open).map(|words| words.in_language(language).into()));
    let (mut asked, comma) = (Vec::new(), console.text(", ", "、"));
    for (_, question) in report.warnings(Warning::QUESTION) {
        // A question begins with its columns.
        let text = question.words.in_language(language);
        let columns = text.split(console.text(": ", "：")).next().unwrap_or(text);
        asked.extend(columns.split(comma));
    }
    lines.extend((!asked.is_empty()).then(|| format!("  {}", console.list(&asked, 30))));
    lines
}

fn shortened(mut lines: Vec<String>, shown: usize, console: &Console) -> Vec<String> {
    let omitted = more(lines.len().saturating_sub(shown), console);
    lines.truncate(shown);
    lines.extend(omitted);
    lines
}

/// Says that a list continues in the report; `None` if it does not.
pub(super) fn more(count: usize, console: &Console) -> Option<String> {
    let place = console.text("more in the steward's report", "条，见内部报告");
    (count > 0).then(|| format!("+{count} {place}"))
}

/// Prints the lost columns, and the effect on the study's own analyses.
pub(super) fn losses(document: &Document, is_verbose: bool, console: &Console) {
    let lost = Vec::from_iter(lost_columns(&document.lost_columns));
    if !lost.is_empty() {
        let title = console.text("Lost most of their information", "丢失大部分信息的列");
        let title = format!("{title} ({})", lost.len());
        console.note(fitted(&title, &lost, if is_verbose { usize::MAX } else { 1 }, console));
    }
    for (file, result) in &document.workload {
        for line in result.lines() {
            console.warn(format_args!("{file}: {}", line.in_language(console.language())));
        }
    }
}

/// Prints what is left of each variable, and of the usual analyses.
pub(super) fn variables(document: &Document, console: &Console) {
    let lines = document.conclusion.iter().flat_map(Conclusion::variable_lines);
    let lines = Vec::from_iter(lines.map(|line| line.in_language(console.language()).to_owned()));
    if !lines.is_empty() {
        let title = medveil_report::VARIABLES_TITLE.in_language(console.language());
        console.note(format_args!("{title}{}", console.text(":", "：")));
    }
    for line in lines {
        console.note(wrap(&format!("  {line}"), 4));
    }
    if let Some(losses) = document.conclusion.as_ref().and_then(Conclusion::losses) {
        console.wrapped(losses.in_language(console.language()));
    }
}

/// Prints the patients who can be found, and the level.
pub(super) fn risk(document: &Document, console: &Console) {
    document.conclusion.iter().for_each(|conclusion| grades(conclusion, console));
    if let Some(summary) = document.grading.summary() {
        console.wrapped(summary.in_language(console.language()));
    }
    if document.grading.needs_recipient() {
        console.wrapped(console.text(
            "  level 3 needs R < 5 %; the worst case is assumed unless you state --recipient \
             controls=..,motive=..,prevalence=..",
            "  3 级要求 R < 5%；未用 --recipient controls=..,motive=..,prevalence=.. \
             说明的情况按最不利情形计算",
        ));
    }
}

/// Prints the share of patients who are found with each knowledge. The bars are plain characters,
/// so they need no colour, and a narrow terminal does without them.
pub(super) fn grades(conclusion: &Conclusion, console: &Console) {
    bars(conclusion, &conclusion.grades, console);
}

fn bars(conclusion: &Conclusion, grades: &[Grade], console: &Console) {
    if !grades.is_empty() {
        let scope = conclusion.scope().in_language(console.language());
        console.wrapped(console.say(
            format!("Patients who can be found{scope} by someone who knows:"),
            format!("掌握下列信息的人能找出的患者{scope}："),
        ));
    }
    let digits = if conclusion.ranges().is_some() { 6 } else { 3 };
    for grade in grades {
        let knows = knowledge(grade.knows).in_language(console.language());
        let (found, [low, high]) = (percent_found(grade), grade.interval.map(of_hundred));
        let interval = if grade.complete { String::new() } else { format!(" ({low}-{high})") };
        let label = console::pad_str(knows, 29, console::Alignment::Left, None);
        let [lower, upper] = [grade.lower_guess.unwrap_or(grade.guess), grade.guess]
            .map(|share| of_hundred(share).min(100).div_ceil(5) as usize);
        let bar = format!("{:?<upper$}", "#".repeat(lower));
        match width().saturating_sub(digits) {
            63.. => console.note(format_args!("  {label}{found:>digits$} %  {bar:.<20}{interval}")),
            _ => console.wrapped(format_args!("  {knows}: {found} %{interval}")),
        }
    }
}

/// Prints the decision, and the findings behind it.
pub(super) fn conclusion(document: &Document, report: &Report, console: &Console) {
    console.note("");
    let headline = document.headline();
    let headline = wrap(headline.in_language(console.language()), 0);
    console.note(console::style(headline).for_stderr().bold());
    if report.warnings("direct-identifiers-kept").next().is_some() {
        console.wrapped(console.text(
            "  re-identification risk: 100 %, because direct identifiers are kept",
            "  重标识风险：100 %，因为保留了直接标识符",
        ));
    } else if let Some(conclusion) = &document.conclusion {
        findings(conclusion, console);
        if let Some(caveat) = report.shift_caveat() {
            console.wrapped(format_args!("- {}", caveat.in_language(console.language())));
        }
        // Employers, insurers and neighbours often know a visit, so that risk is always shown.
        let further = conclusion.further_grade();
        let mut grades = conclusion.grades.clone();
        grades.retain(|grade| grade.knows == Knowledge::OneVisit || Some(grade) == further);
        bars(conclusion, &grades, console);
    }
}

/// Prints the sentences of a conclusion. Further risks are left to the bars.
pub(super) fn findings(conclusion: &Conclusion, console: &Console) {
    let is_new =
        |step: &&NextStep| matches!(step, NextStep::UseNoisyTables | NextStep::UseResearchCohort);
    let steps = conclusion.next_steps.iter().filter(is_new).map(|step| step.text().into());
    let drawn = conclusion.further_risk();
    for sentence in conclusion.findings().filter(|it| Some(it) != drawn.as_ref()).chain(steps) {
        console.note(wrap(&format!("- {}", sentence.in_language(console.language())), 2));
    }
}

fn first_of_each_sort(
    report: &Report,
    test: fn(&Warning) -> bool,
    console: &Console,
) -> Vec<String> {
    let mut lines = Vec::new();
    for code in Warning::ATTENTION {
        let found = report.warnings(code).filter(|(_, warning)| test(warning));
        let found = found.map(|(file, warning)| {
            let text = warning.words.in_language(console.language());
            if warning.is_about_its_file() { format!("{file}: {text}") } else { text.to_owned() }
        });
        lines.extend(shortened(found.collect(), 2, console));
    }
    lines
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

fn lost_columns(files: &BTreeMap<String, Vec<String>>) -> BTreeSet<String> {
    let columns = files.iter().flat_map(|(file, all)| all.iter().map(move |name| (file, name)));
    columns.map(|(file, column)| qualified(file, column)).collect()
}

/// Names the lost columns of all files; `None` if there are none.
pub fn lost_columns_line(
    files: &BTreeMap<String, Vec<String>>,
    console: &Console,
) -> Option<String> {
    let lost = lost_columns(files);
    let title = console.text("columns that lost most of their information", "丢失大部分信息的列");
    (!lost.is_empty()).then(|| {
        format!("{title} ({}): {}", lost.len(), console.list(&Vec::from_iter(&lost), usize::MAX))
    })
}

fn qualified(file: &str, column: &str) -> String {
    format!("{}.{column}", medveil_schema::table_name(file))
}

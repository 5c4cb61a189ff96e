//! Marks the numbers of an unchecked output that may count a few patients, and the hidden counts
//! that follow from others. It has only the text, so it goes by a table's layout and labels.

use std::collections::BTreeSet;

use medveil_dummy::MIN_PATIENTS;

use super::words;

/// Words in the label of a row or a column, by what they say of its numbers.
const COUNTS: [&str; 15] = [
    "n",
    "count",
    "freq",
    "frequency",
    "patients",
    "persons",
    "events",
    "event",
    "deaths",
    "cases",
    "risk",
    "例",
    "人数",
    "频数",
    "计数",
];
const TOTALS: [&str; 7] = ["n", "total", "all", "overall", "sum", "合计", "总"];
const EXTREMES: [&str; 6] = ["min", "max", "minimum", "maximum", "最小", "最大"];
/// Words in the lines of a model's summary whose numbers count no patients.
const TECHNICAL: [&str; 6] = ["df", "degrees", "signif", "iterations", "formula", "time"];
const STATISTICS: [&str; 36] = [
    "mean", "median", "sd", "se", "iqr", "q1", "q3", "or", "hr", "rr", "ratio", "estimate", "coef",
    "lower", "upper", "p", "df", "percent", "pct", "rate", "decile", "year", "years", "month",
    "months", "day", "days", "time", "survival", "surv", "均", "中位", "比", "率", "年", "月",
];

/// Whether a cell or a word has a whole number that could count too few patients.
pub fn has_small_count(text: &str) -> bool {
    // Chinese has no space before a unit: `3例`.
    text.split(|letter: char| !letter.is_ascii())
        .flat_map(words::split)
        .filter_map(|word| word.parse::<f64>().ok())
        .any(is_small)
}

/// Whether a line of text may count too few patients, or has one patient's value as an extreme.
pub fn is_marked_line(line: &str) -> bool {
    let is_technical = names(line, &TECHNICAL) && !names(line, &COUNTS);
    let is_extreme =
        names(line, &EXTREMES) && line.contains(|letter: char| letter.is_ascii_digit());
    is_extreme || !is_technical && has_small_count(line)
}

/// The marked cells of a table, by row and column. Row 0 is its header.
pub fn marked_cells(rows: &[Vec<String>]) -> BTreeSet<(usize, usize)> {
    let width = rows.iter().map(Vec::len).max().unwrap_or(0);
    let cell = |row: usize, column: usize| rows[row].get(column).map_or("", |cell| cell.trim());
    let column = |at: usize| Vec::from_iter((1..rows.len()).map(|row| cell(row, at)));
    let is_label = Vec::from_iter(
        (0..width).map(|at| holds_labels(cell(0, at), &column(at), at == 0 && width > 1)),
    );
    let row_labels = Vec::from_iter((0..rows.len()).map(|row| {
        Vec::from_iter((0..width).filter(|at| is_label[*at]).map(|at| cell(row, at))).join(" ")
    }));

    // Without its labels, a statistic looks like a count.
    let is_statistic = |label: &str| names(label, &STATISTICS) && !names(label, &COUNTS);
    let is_count_column =
        Vec::from_iter((0..width).map(|at| !is_label[at] && !is_statistic(cell(0, at))));
    let is_summary_row = Vec::from_iter(
        row_labels.iter().map(|it| names(it, &STATISTICS[..7]) && !names(it, &COUNTS)),
    );
    let figure = |row: usize, at: usize| {
        let is_count = is_count_column[at] && (!is_summary_row[row] || names(cell(0, at), &COUNTS));
        if is_count { Figure::of(cell(row, at)) } else { Figure::Other }
    };
    let figures = Vec::from_iter(
        (0..rows.len()).map(|row| Vec::from_iter((0..width).map(|at| figure(row, at)))),
    );

    let mut marked = BTreeSet::new();
    let is_total = Vec::from_iter(row_labels.iter().map(|label| names(label, &TOTALS)));
    for at in 0..width {
        let line =
            Vec::from_iter(figures.iter().map(|row| row[at]).zip(is_total.iter().copied()).skip(1));
        marked.extend(revealing(&line).map(|row| (row + 1, at)));

        let is_extreme = |row: &usize| {
            let is_named = names(cell(0, at), &EXTREMES) || names(&row_labels[*row], &EXTREMES);
            is_named && !is_label[at] && cell(*row, at).contains(|it: char| it.is_ascii_digit())
        };
        marked.extend((1..rows.len()).filter(is_extreme).map(|row| (row, at)));

        // A header or a label may carry a count too: `Arm A (n=4)`.
        let states_count = |text: &str| {
            text.split_once('=')
                .is_some_and(|(name, it)| names(name, &COUNTS) && has_small_count(it))
        };
        marked.extend(
            (0..rows.len()).filter(|row| states_count(cell(*row, at))).map(|row| (row, at)),
        );
        marked.extend(
            matches!(Figure::of(cell(0, at)), Figure::Count(it) if is_small(it) && rows.len() == 1)
                .then_some((0, at)),
        );
    }
    let is_total = Vec::from_iter((0..width).map(|at| names(cell(0, at), &TOTALS)));
    for (row, figures) in figures.iter().enumerate().skip(1) {
        let line = Vec::from_iter(figures.iter().copied().zip(is_total.iter().copied()));
        marked.extend(revealing(&line).map(|at| (row, at)));
    }
    marked
}

#[derive(Clone, Copy, PartialEq)]
enum Figure {
    Count(f64),
    /// `<10`, `*` and the like.
    Hidden,
    Other,
}

impl Figure {
    /// A count may have its percentage or its unit after it: `3 (2.5%)`, `3/40`, `3例`.
    fn of(cell: &str) -> Self {
        let lower = cell.to_lowercase();
        let is_word =
            ["redact", "suppress", "hidden", "隐"].iter().any(|word| lower.contains(word));
        if is_word
            || cell.starts_with(['<', '≤']) && !cell.contains('.')
            || matches!(cell, "*" | "x" | "X")
        {
            return Self::Hidden;
        }
        let end = cell.find(|it: char| !it.is_ascii_digit() && it != '.').unwrap_or(cell.len());
        let (number, rest) = cell.split_at(end);
        let is_alone =
            rest.is_empty() || rest.trim_start().starts_with(['(', '（', '/', '例', '人']);
        let is_whole = |it: &f64| it.fract() == 0.0 && (rest.is_empty() || !number.contains('.'));
        number.parse().ok().filter(|it| is_alone && is_whole(it)).map_or(Self::Other, Self::Count)
    }
}

/// The positions in a row or a column whose counts are small, or give a small one by subtraction.
/// Each figure comes with whether its label names a total.
fn revealing(line: &[(Figure, bool)]) -> impl Iterator<Item = usize> {
    let count = |at: usize| if let Figure::Count(count) = line[at].0 { Some(count) } else { None };
    let totals =
        Vec::from_iter((0..line.len()).filter(|at| line[*at].1).filter_map(count).take(MOST_PARTS));
    (0..line.len()).filter(move |at| match line[*at].0 {
        Figure::Count(own) => is_small(own) || totals.iter().any(|total| is_small(total - own)),
        // The parts of a total stand together, with the hidden one among them.
        Figure::Hidden => {
            let is_part = |at: &usize| !line[*at].1;
            let before = sums((0..*at).rev().take_while(is_part).map_while(count));
            let after = sums((at + 1..line.len()).take_while(is_part).map_while(count));
            let mut parts =
                before.iter().flat_map(|one| after.iter().map(move |other| one + other));
            parts.any(|parts| totals.iter().any(|total| is_small(total - parts)))
        }
        Figure::Other => false,
    })
}

/// 0, and the sum after each count.
fn sums(counts: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut sums = vec![0.0];
    for count in counts.take(MOST_PARTS) {
        sums.push(sums[sums.len() - 1] + count);
    }
    sums
}

/// Whether a column names the rows: with words, or by numbering them.
fn holds_labels(header: &str, cells: &[&str], is_first: bool) -> bool {
    if names(header, &COUNTS) {
        return false;
    }
    let has_words =
        |cell: &&str| Figure::of(cell) == Figure::Other && cell.contains(char::is_alphabetic);
    let numbers: Option<Vec<f64>> = cells.iter().map(|cell| cell.parse().ok()).collect();
    let is_numbering =
        numbers.is_some_and(|all| all.len() >= 4 && all.windows(2).all(|it| it[1] == it[0] + 1.0));
    is_first && cells.len() > 1
        || is_numbering
        || 2 * cells.iter().filter(|it| has_words(it)).count() > cells.len()
}

/// Whether a label has one of these words. Chinese has no spaces between them.
fn names(label: &str, words: &[&str]) -> bool {
    // The unit of a rate is no minimum.
    let label = label.to_lowercase().replace("/min", "");
    let mut own = label.split(|letter: char| !letter.is_ascii_alphanumeric());
    own.any(|own| words.contains(&own))
        || words.iter().any(|word| !word.is_ascii() && label.contains(word))
}

fn is_small(number: f64) -> bool {
    number.fract() == 0.0 && (1.0..f64::from(MIN_PATIENTS)).contains(&number)
}

/// Bounds the search in a long table.
const MOST_PARTS: usize = 24;

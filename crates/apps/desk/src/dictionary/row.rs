//! One row of the sheet: its cells, and the reading of its fields.

use maud::{Markup, html};
use medveil_errors::message;
use medveil_run::sheet::{Aspect, Choice, Edit, Entry, Example, Facet, Line, Sheet, SheetError};
use medveil_web::Look;
use medveil_words::Text;

use super::{
    decode,
    details::{self, DetailFields},
    doubts, encode, status_mark,
};
use crate::{
    form::{self, Fields},
    parts::{self, Tone, mark},
    work::Work,
};

/// Columns that are confirmed together.
pub(super) struct Row<'a> {
    /// Never empty.
    entries: &'a [Entry],
    /// The index of the sheet's line, if its columns can be shown one by one.
    line: Option<usize>,
    /// The title of columns that are confirmed in bulk, each as proposed.
    bulk: Option<Text>,
}

/// A table of the rows, and a panel for each bulk row. Their fields are numbered from `first`, and
/// `typed` overrides their values.
pub(super) fn render(
    look: &Look,
    work: &Work,
    title: &str,
    rows: &[Row<'_>],
    first: usize,
    typed: &Fields,
) -> Markup {
    let (mut cells, mut panels) = (Vec::new(), Vec::new());
    for (row, at) in rows.iter().zip(first..) {
        let prefix = format!("{at}.");
        let controls = Controls { look, entry: &row.entries[0], prefix: &prefix, typed };
        let names = row.names(look, work, &prefix);
        if row.bulk.is_some() {
            panels.push(html! { section .panel {
                div .rows { (names) }
                (row.members(look))
                @if row.is_open() { (controls.bulk_box()) }
            } });
        } else {
            cells.push(vec![
                names,
                row.examples(look),
                controls.content(row.entries),
                controls.decision(),
            ]);
        }
    }
    html! {
        @if !cells.is_empty() { (parts::table(look, title, &heads(look), cells)) }
        @for panel in panels { (panel) }
    }
}

fn heads(look: &Look) -> [(&'static str, bool); 4] {
    [
        (look.say("Column", "列"), false),
        (look.say("Input → output", "原值 → 输出"), false),
        (Aspect::Meaning.title().in_language(look.language), false),
        (Aspect::Leaves.title().in_language(look.language), false),
    ]
}

pub(super) fn is_open(entry: &Entry) -> bool {
    entry.is_disputed || !entry.status.is_confirmed()
}

impl<'a> Row<'a> {
    pub(super) fn single(entry: &'a Entry) -> Self {
        Self { entries: std::slice::from_ref(entry), line: None, bulk: None }
    }

    pub(super) fn group(at: usize, line: &'a Line) -> Self {
        match &line.entries[..] {
            [entry] => Self::single(entry),
            entries => Self { entries, line: Some(at), bulk: line.bulk.map(|bulk| bulk.title()) },
        }
    }

    pub(super) fn is_open(&self) -> bool {
        self.entries.iter().any(is_open)
    }

    fn names(&self, look: &Look, work: &Work, prefix: &str) -> Markup {
        let ids: Vec<String> = self.entries.iter().map(|entry| encode(&entry.id)).collect();
        let (first, count) = (&self.entries[0], self.entries.len());
        let listed = self.entries.iter().take(MAX_NAMES).map(|entry| entry.id.as_str());
        html! {
            input type="hidden" name={ (prefix) "ids" } value=(ids.join(" "));
            @if let Some(title) = &self.bulk {
                strong { (look.text(title)) " (" (count) ")" }
                @if let Some(choice) = self.common(Aspect::KnownAs) {
                    small {
                        (look.text(&Aspect::KnownAs.title())) (look.say(": ", "："))
                        (look.text(&choice.title()))
                    }
                }
            } @else {
                strong .name { bdi { (first.header) } }
                @if let Some(label) = &first.label { small .name { bdi { (label) } } }
                small .name {
                    bdi { (Vec::from_iter(listed).join(look.say(", ", "、"))) }
                    @if count > MAX_NAMES { " (+" (count - MAX_NAMES) ")" }
                }
            }
            (status_mark(look, &first.status))
            @if let Some(at) = self.line {
                small { a href=(work.url(&format!("/columns?line={at}"))) {
                    (look.say("Decide one by one", "逐列处理"))
                } }
            }
        }
    }

    fn common(&self, aspect: Aspect) -> Option<Choice> {
        let choice = self.entries[0].choice(aspect)?;
        self.entries.iter().all(|entry| entry.choice(aspect) == Some(choice)).then_some(choice)
    }

    /// Examples from the row's columns in turn.
    fn examples(&self, look: &Look) -> Markup {
        let round = |at: usize| self.entries.iter().filter_map(move |entry| entry.examples.get(at));
        html! {
            @if self.entries.len() > 1 && !self.entries[0].doubts.is_empty() {
                (self.members(look))
            } @else {
                ul .values {
                    @for example in (0..MAX_EXAMPLES).flat_map(round).take(MAX_EXAMPLES) {
                        li { (pair(look, example)) }
                    }
                }
            }
            small { (look.text(&self.entries[0].treatment)) }
            (doubts(look, self.entries.iter().take(MAX_NAMES).flat_map(|entry| &entry.doubts)))
        }
    }

    /// Every column of a bulk or doubtful row, so that none is confirmed unseen.
    fn members(&self, look: &Look) -> Markup {
        html! { ul .values.checks[self.bulk.is_some()] { @for entry in self.entries { li {
            div .note {
                bdi { (entry.id) }
                @for title in details::titles(look, &entry.details) { " · " (title) }
            }
            @for (at, example) in entry.examples.iter().take(2).enumerate() {
                @if at > 0 { (look.say("; ", "；")) }
                (pair(look, example))
            }
        } } } }
    }
}

fn pair(look: &Look, example: &Example) -> Markup {
    html! {
        @if example.input != example.output {
            bdi .before { (parts::shortened(&example.input, MAX_WIDTH)) } " → "
        }
        @if example.output.is_empty() {
            i { (look.say("empty", "空")) }
        } @else {
            bdi .after { (parts::shortened(&example.output, MAX_WIDTH)) }
        }
    }
}

/// The fields of a row, which show the choices of its first column.
struct Controls<'a> {
    look: &'a Look,
    entry: &'a Entry,
    prefix: &'a str,
    typed: &'a Fields,
}

impl Controls<'_> {
    fn content(&self, entries: &[Entry]) -> Markup {
        let (look, entry) = (self.look, self.entry);
        let folded = [Aspect::Precision, Aspect::Role].map(|aspect| entry.choice(aspect));
        let unusual = folded.iter().flatten().filter(|choice| !choice.is_usual());
        let mut titles = Vec::from_iter(unusual.map(|it| look.text(&it.title()).to_owned()));
        titles.extend(details::titles(look, entries.iter().flat_map(|entry| &entry.details)));
        let finer =
            DetailFields { prefix: self.prefix, facets: &Facet::OF_COLUMNS, typed: self.typed };
        html! {
            (self.select(Aspect::Meaning))
            details {
                (details::summary(look, &titles))
                @for choice in folded.iter().flatten() { (self.select(choice.aspect())) }
                @if entry.choice(Aspect::Precision).is_some() {
                    (self.text(
                        "placeholders",
                        look.say("Dates that mean none (YYYY-MM-DD)", "占位日期（YYYY-MM-DD）"),
                        &entry.placeholders.join(" ")
                    ))
                }
                @if entries.iter().all(|other| other.details == entry.details) {
                    (finer.render(look, &entry.id, &entry.details))
                } @else {
                    small { (look.say("These columns differ in the rest.", "其余设置各列不同。")) }
                }
            }
        }
    }

    fn decision(&self) -> Markup {
        let (look, entry) = (self.look, self.entry);
        let leaves = entry.choice(Aspect::Leaves).is_some_and(|choice| choice.name() == "keep");
        html! {
            (self.select(Aspect::Leaves))
            @if entry.choice(Aspect::KnownAs).is_some() { (self.select(Aspect::KnownAs)) }
            @if entry.needs_answer {
                (mark(Tone::Waiting, look.say("May identify someone", "可能识别出个人")))
            }
            @if entry.is_disputed {
                (mark(Tone::Bad, look.say("Stops the release", "未通过核查")))
            }
            // The check may also object to rows that the sheet has not sampled.
            @if entry.is_disputed || leaves && entry.status.is_confirmed() {
                details open[entry.is_disputed || entry.overruled.is_some()] {
                    summary .note { (look.say("Overrule the check", "不采纳核查意见")) }
                    (self.text(
                        "reason",
                        look.say("Reason, shown in the receipt", "理由（将写入回执）"),
                        entry.overruled.as_deref().unwrap_or_default()
                    ))
                }
            }
        }
    }

    fn bulk_box(&self) -> Markup {
        let name = format!("{}bulk", self.prefix);
        let is_checked = self.typed.0.is_empty() || self.typed.find(&name).is_some();
        html! { label .check {
            input type="checkbox" name=(name) checked[is_checked];
            (self.look.say("Confirm all as shown", "全部按所示确认"))
        } }
    }

    fn select(&self, aspect: Aspect) -> Markup {
        let (look, name) = (self.look, format!("{}{}", self.prefix, aspect.name()));
        let current = self.entry.choice(aspect).map_or("", |choice| choice.name());
        let shown = self.typed.find(&name).unwrap_or(current);
        let can_wait = aspect == Aspect::Leaves && !self.entry.status.is_confirmed();
        html! { div {
            @if ![Aspect::Meaning, Aspect::Leaves].contains(&aspect) {
                small { (look.text(&aspect.title())) }
            }
            (form::was(&name, current))
            select .kind name=(name)
                aria-label={ (look.text(&aspect.title())) " · " (self.entry.id) } {
                @if can_wait || current.is_empty() {
                    option value="" { (look.say("Not decided", "尚未决定")) }
                }
                @for choice in aspect.choices() {
                    option value=(choice.name()) selected[choice.name() == shown] {
                        (look.text(&choice.title()))
                    }
                }
            }
        } }
    }

    fn text(&self, name: &str, label: &str, current: &str) -> Markup {
        let name = format!("{}{name}", self.prefix);
        html! {
            (form::was(&name, current))
            label {
                small { (label) }
                input name=(name) maxlength="500" value=(self.typed.find(&name).unwrap_or(current));
            }
        }
    }
}

/// Confirms the columns of a submitted row. An undecided row stays open, and an unchanged
/// confirmation keeps its author.
pub(super) fn apply(
    sheet: &Sheet,
    edit: &mut Edit<'_>,
    prefix: &str,
    fields: &Fields,
) -> Result<(), SheetError> {
    let value = |name: &str| fields.get(&format!("{prefix}{name}"));
    let changed = |name: &str| fields.changed(&format!("{prefix}{name}"));
    if changed(Aspect::Leaves.name()) == Some("") {
        return Ok(());
    }
    let names = || Aspect::ALL.iter().map(|aspect| aspect.name());
    let choices: Vec<Choice> = names().map(value).filter_map(Choice::from_name).collect();
    let details = DetailFields { prefix, facets: &Facet::OF_COLUMNS, typed: fields }.changed()?;
    let is_corrected =
        !details.is_empty() || names().chain(["placeholders"]).any(|name| changed(name).is_some());
    let is_decided = !value(Aspect::Leaves.name()).is_empty() || !value("bulk").is_empty();
    let accepts = is_decided && fields.find("only").is_none();
    for id in value("ids").split_whitespace().map(decode) {
        if is_corrected && !is_decided {
            return Err(message!(
                "sheet.unanswered",
                "you have corrected `{id}`; also choose whether it leaves",
                "您已更正 `{id}`，请同时选择是否发布"
            ));
        }
        if is_corrected || accepts && sheet.entry(&id).is_none_or(|it| !it.status.is_confirmed()) {
            edit.confirm_with(&id, &choices, &details)?;
        }
        if let Some(days) = changed("placeholders") {
            let days = days.split([' ', ',', '，', '、']).filter(|day| !day.is_empty());
            edit.set_placeholders(&id, &Vec::from_iter(days))?;
        }
        if let Some(reason) = changed("reason") {
            edit.overrule(&id, reason)?;
        }
    }
    Ok(())
}

const MAX_NAMES: usize = 4;
const MAX_EXAMPLES: usize = 3;
/// In Latin letters.
const MAX_WIDTH: usize = 120;

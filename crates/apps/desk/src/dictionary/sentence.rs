//! A column as one sentence: what it is, what happens to it, and a value before and after.

use maud::{Html, html};
use medveil_run::sheet::{Aspect, Detail, Entry, Facet, Status};
use medveil_schema::Table;
use medveil_web::Look;

use super::{details, doubts, status_mark};
use crate::{
    form::encode,
    parts::{self, Tone, mark},
    trial::Trial,
};

pub(super) struct Sentence<'a> {
    pub(super) entry: &'a Entry,
    pub(super) table: &'a Table,
    pub(super) trial: Option<&'a Trial>,
    /// The position of its table on the sheet.
    pub(super) line: usize,
    /// Whether only the rows of some items leave.
    pub(super) is_filtered: bool,
}

impl Sentence<'_> {
    /// Whether a run stops because of it.
    pub(super) fn is_refused(&self) -> bool {
        let failed = self.trial.and_then(Trial::failure);
        let name = self.table.qualify(&self.entry.header);
        self.entry.is_disputed || failed.is_some_and(|failed| failed.is_about(&name))
    }

    pub(super) fn is_open(&self) -> bool {
        !self.entry.status.is_confirmed() || self.is_refused()
    }

    /// The row, with its fields if it is being edited.
    pub(super) fn render(&self, look: &Look, editor: Option<Html>) -> Html {
        let (entry, id) = (self.entry, encode(&self.entry.id));
        let (is_refused, is_edited) = (self.is_refused(), editor.is_some());
        html! { li id={ "row-" (id) } .asks[entry.needs_answer] .refused[is_refused]
            data-name=(entry.id) {
            button .row name="open" value=(if is_edited { "" } else { &id })
                aria-expanded=(is_edited) {
                span {
                    strong { bdi { (entry.header) } } " " (self.predicate(look))
                    @if !self.is_open() {
                        " " span .done role="img" aria-label=(look.text(&entry.status.title())) {
                            "✓"
                        }
                    }
                    small { (self.description(look)) }
                }
                span .values { (self.example(look)) }
            }
            @if entry.status < Status::Open { (status_mark(look, &entry.status)) }
            @if is_refused { div {
                (mark(Tone::Bad, look.say("Stops the release", "未通过核查"))) " "
                (doubts(look, &entry.doubts))
            } } @else if entry.needs_answer { div {
                (mark(Tone::Waiting, look.say("May identify someone", "可能识别出个人"))) " "
                (doubts(look, &entry.doubts))
            } }
            @if is_refused || entry.needs_answer { p .rows {
                button .quiet name="remove" value=(id) { (look.say("Withhold", "不予发布")) }
                @if !is_refused {
                    button .quiet name="keep" value=(id) { (look.say("Let it leave", "允许发布")) }
                }
            } }
            @if let Some(editor) = editor { (editor) }
        } }
    }

    fn predicate(&self, look: &Look) -> String {
        let figures = self.trial.and_then(Trial::figures);
        let treatment = figures.and_then(|it| it.treatment(&self.table.file, &self.entry.header));
        let account = figures.and_then(|it| it.variable(&self.table.file, &self.entry.header));
        let is_mostly_exact =
            account.is_some_and(|it| it.entry.all.share(it.entry.all.exact) > 0.5);
        let planned = look.text(&self.entry.treatment);
        let predicate = match treatment.filter(|_| self.entry.status >= Status::Open) {
            _ if self.entry.examples.is_empty() => look.say("is empty", "为空"),
            Some("kept") => look.say("leaves unchanged", "原样发布"),
            Some("screened") => look.say("loses some cells", "部分单元格不发布"),
            Some("cleaned") => look.say("leaves cleaned", "清理后发布"),
            Some("removed") => look.say("stays here", "不发布"),
            Some("replaced") => look.say("is replaced", "替换后发布"),
            Some("generalised") if is_mostly_exact => {
                look.say("leaves coarser where rare", "罕见值泛化后发布")
            }
            Some("generalised") => look.say("leaves coarser", "泛化后发布"),
            Some("shifted") => look.say("is shifted", "平移后发布"),
            Some("noised") => look.say("leaves with noise", "加噪后发布"),
            _ => match planned.strip_prefix("it ") {
                Some(predicate) => predicate,
                None => return format!("{}{planned}", look.say("– ", "")),
            },
        };
        predicate.to_owned()
    }

    /// The answers that decide what leaves, apart from those that go without saying.
    fn description(&self, look: &Look) -> String {
        let mut parts = Vec::new();
        for choice in self.entry.choices.iter().filter(|choice| !choice.is_usual()) {
            parts.push(String::from(match (choice.aspect(), choice.name()) {
                (Aspect::KnownAs, "chart") => look.say("chart only", "仅见于病历"),
                (Aspect::KnownAs, "visit") => look.say("visitors know", "探视者可知"),
                (Aspect::KnownAs, _) => look.say("acquaintances know", "熟人可知"),
                _ => choice.title().in_language(look.language),
            }));
        }
        parts
            .extend(details::titles(look, self.entry.details.iter().filter(|it| !is_for_node(it))));
        parts.join(" · ")
    }

    /// The answers that only a node reads.
    pub(super) fn classification(&self, look: &Look) -> String {
        details::titles(look, self.entry.details.iter().filter(|it| is_for_node(it))).join(" · ")
    }

    fn is_trait(&self) -> bool {
        let at = self.table.position(&self.entry.header);
        at.is_some_and(|at| self.table.columns[at].is_demographic())
    }

    fn example(&self, look: &Look) -> Html {
        let Some(example) = self.entry.examples.first() else { return html! {} };
        let effects = self.trial.and_then(|trial| trial.effects.as_ref());
        match effects.and_then(|effects| effects.outputs.get(&self.entry.id)) {
            _ if self.entry.is_disputed => pair(look, &example.input, &example.input),
            Some(Some([input, output])) => pair(look, input, output),
            Some(None) => pair(look, &example.input, "…"),
            // Only a finished trial tells what becomes of a trait.
            None if effects.is_none() && self.is_trait() => pair(look, &example.input, "…"),
            None if self.is_filtered
                && !self.entry.needs_answer
                && example.input == example.output =>
            {
                let sample = effects.and_then(|effects| effects.samples.get(&self.entry.id));
                sample.map(|value| pair(look, value, value)).unwrap_or_default()
            }
            None => pair(look, &example.input, &example.output),
        }
    }
}

fn is_for_node(detail: &Detail) -> bool {
    matches!(detail.facet(), Facet::Class | Facet::Clinical)
}

fn pair(look: &Look, input: &str, output: &str) -> Html {
    html! {
        @if input != output { bdi .before { (parts::shortened(input, MAX_WIDTH)) } " → " }
        @if output.is_empty() {
            i { (look.say("empty", "空")) }
        } @else {
            bdi .after { (parts::shortened(output, MAX_WIDTH)) }
        }
    }
}

/// In Latin letters.
const MAX_WIDTH: usize = 80;

//! The analyses of a study, which are added one by one and submitted as a single query.
//!
//! Each added analysis travels in the form as a ticked checkbox, so drafts keep it too.

use maud::{Html, html};
use medveil_jobs::Query;

use super::{query, query_fields, variables::Variables};
use crate::{fields::Checked, form::Form, visit::Look};

/// The field with the added analyses.
pub(super) const ADDED: &str = "added";
/// The value of `analysis` when none follows them.
pub(super) const NONE: &str = "none";

/// The form with its current analysis added, if the study is valid so far.
pub(super) fn add(look: &Look, variables: &Variables, checked: &mut Checked<'_>) -> Option<Form> {
    let all = read_all(look, variables, checked)?;
    combine(look, checked, &all)?;
    let mut form = checked.form.without(|name| name == ADDED).with("analysis", NONE);
    for analysis in all {
        form.push(ADDED, &analysis.to_json());
    }
    Some(form)
}

/// The query of the whole form. `needs_noise` adds differential privacy, which rules out a study.
pub(super) fn read(
    look: &Look,
    variables: &Variables,
    checked: &mut Checked<'_>,
    needs_noise: bool,
) -> Option<Query> {
    let form = checked.form;
    if needs_noise || !form.has(ADDED) && form.get("analysis") != NONE {
        return query::read(look, variables, checked, form.get("title"), needs_noise);
    }
    let mut all = read_all(look, variables, checked)?;
    if let Some(first) = all.first_mut() {
        form.get("title").clone_into(&mut first.question.title);
    }
    combine(look, checked, &all)
}

/// The list of the added analyses.
pub(super) fn fields(look: &Look, checked: &Checked<'_>) -> Html {
    let choices = checked.form.all(ADDED).filter_map(|text| {
        let words = Query::parse(text).ok()?.in_words();
        Some((text.to_owned(), look.say(&words.en, &words.zh).to_owned(), true))
    });
    html! {
        @if checked.form.has(ADDED) {
            (checked.checks(ADDED, look.say("Added to this study", "本研究已添加的分析"), choices))
            p .note { (look.say(
                "They are approved and reviewed together. Untick one to remove it, or choose the \
                 next below.",
                "这些分析将一并审批、一并复核。取消勾选即可移除，也可在下方继续添加。"
            )) }
        }
    }
}

/// The added analyses, then the current one.
fn read_all(look: &Look, variables: &Variables, checked: &mut Checked<'_>) -> Option<Vec<Query>> {
    let (form, mut all) = (checked.form, Vec::new());
    for text in form.all(ADDED) {
        all.push(query::accept(look, checked, Query::parse(text))?);
    }
    if form.get("analysis") != NONE {
        let title = query_fields::method(look, form.get("analysis"));
        all.push(query::read(look, variables, checked, &title, false)?);
    }
    Some(all)
}

fn combine(look: &Look, checked: &mut Checked<'_>, all: &[Query]) -> Option<Query> {
    let missing = look.say("Choose an analysis.", "请选择分析方法。");
    let (first, further) = checked.need("analysis", all.split_first(), missing)?;
    query::accept(look, checked, first.clone().followed_by(further))
}

//! The descriptions of datasets, as parts of their pages.

use maud::{Markup, html};
use medveil_identifiers::kind::{Class, Kind};
use medveil_protocol::{CatalogueEntry, List, Variable};

use crate::{
    parts,
    visit::{Fault, Look, Visit, part},
    words,
};

/// The entries that match a search. Visitors who are not members get none.
pub(super) async fn search(visit: &Visit, words: &str) -> Result<Vec<CatalogueEntry>, Fault> {
    Ok(filter(visit, &[("q", words)]).await?.unwrap_or_default())
}

/// The entries that match all parameters; `None` if the visitor is not a member.
pub(super) async fn filter(
    visit: &Visit,
    parameters: &[(&str, &str)],
) -> Result<Option<Vec<CatalogueEntry>>, Fault> {
    let query = parameters.iter().map(|(name, value)| format!("{name}={}", part(value)));
    let path = format!("catalogue?{}", Vec::from_iter(query).join("&"));
    match visit.get::<List<_>>(format!("{path}&limit=500")).await {
        Ok(list) if list.next.is_some() => visit.all(&path, |_| true).await.map(Some),
        Ok(list) => Ok(Some(list.items)),
        Err(fault) if fault.problem.status == 400 => Ok(Some(Vec::new())),
        Err(fault) if matches!(fault.problem.status, 401 | 403) => Ok(None),
        Err(fault) => Err(fault),
    }
}

pub(super) fn title<'a>(look: &Look, entry: &'a CatalogueEntry) -> Option<&'a str> {
    let missing = look.say("description unavailable", "说明暂不可用");
    let title = entry.description.as_ref().map(|found| found.title_in(look.language));
    title.or(entry.unavailable.then_some(missing))
}

/// Whether a variable was detected as this class.
pub(super) fn has_class(variable: &Variable, class: Class) -> bool {
    kind(variable).is_some_and(|kind| kind.class() == class)
}

/// The detected kind of a variable, whose title is its drafted label.
pub(super) fn kind(variable: &Variable) -> Option<Kind> {
    Kind::ALL.iter().copied().find(|kind| variable.label.as_deref() == Some(kind.title().en))
}

pub(super) fn variables(look: &Look, variables: &[Variable]) -> Markup {
    let heading = look.say("Variables", "变量");
    let columns = [("Variable", "变量"), ("Label", "含义"), ("Table", "表"), ("Class", "类别")];
    let columns = columns.map(|(en, zh)| (look.say(en, zh), false));
    let rows = variables.iter().map(|variable| {
        let classes = variable.classes.iter().map(|class| words::class(look, class.name()));
        let classes = if has_class(variable, Class::DirectIdentifier) {
            look.say("direct identifier", "直接标识符").to_owned()
        } else {
            Vec::from_iter(classes).join(look.say(", ", "、"))
        };
        let cells = [&variable.name, variable.label_in(look.language), &variable.table, &classes];
        cells.map(|text| html! { bdi { (if text.is_empty() { "–" } else { text }) } }).to_vec()
    });
    html! {
        @if !variables.is_empty() {
            h2 { (heading) }
            details open[variables.len() <= 40] {
                summary {
                    (look.say("Variables before de-identification: ", "去标识化前的变量数："))
                    (variables.len())
                }
                (parts::table(look, heading, &columns, rows))
            }
        }
    }
}

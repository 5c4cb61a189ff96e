//! The variables on a dataset's page: their units, completeness and distributions, and what a
//! contract's plan does to each.

mod distributions;
mod treatment;

use std::collections::BTreeSet;

use maud::{Html, html};
use medveil_ledger::{answer_rules::AnswerPlan, state::contract::Contract};
use medveil_protocol::{Record, Variable, VariableProfile};

use self::treatment::Treatment;
use super::catalogue;
use crate::{
    parts, titles,
    visit::{Fault, Look, Visit},
    words,
};

/// With more variables than this, the page shows one table at a time.
const MAX_TOGETHER: usize = 60;

pub(super) async fn section(
    visit: &Visit,
    all: &[Variable],
    contracts: &[Record<Contract>],
) -> Result<Html, Fault> {
    if all.is_empty() {
        return Ok(html! {});
    }
    let releasing = contracts.iter().filter(|contract| {
        let terms = &contract.value.terms;
        AnswerPlan::parse(terms.plan).is_none() && !terms.is_about_one_patient()
    });
    let releasing = Vec::from_iter(releasing);
    let asked = releasing.iter().find(|contract| visit.parameter("contract") == Some(&contract.id));
    let contract = asked.or(releasing.last()).copied();
    let mut plan = None;
    if let Some(contract) = contract {
        plan = catalogue::plan(visit, &contract.id, &contract.value.terms).await?;
    }
    let mut tables = BTreeSet::from_iter(all.iter().map(|variable| variable.table.as_str()));
    let has_tables = tables.len() > 1;
    if all.len() <= MAX_TOGETHER || !has_tables {
        tables.clear();
    }
    let table = visit.parameter("table").filter(|name| tables.contains(name));
    let table = table.or(tables.first().copied());
    let shown = all.iter().filter(|variable| table.is_none_or(|table| variable.table == table));
    let treated = shown.map(|variable| {
        let under = contract.zip(plan.as_deref());
        (
            variable,
            under.map(|(contract, plan)| Treatment::of(variable, &contract.value.terms, plan)),
        )
    });
    let (removed, listed): (Vec<_>, Vec<_>) =
        treated.partition(|(_, treatment)| *treatment == Some(Treatment::Removed));
    let choices = choices(visit, &releasing, contract, &tables, table).await;
    let (look, comma) = (&**visit, visit.say(", ", "、"));
    let name = |variable: &Variable| match has_tables && table.is_none() {
        true => format!("{}.{}", variable.table, variable.name),
        false => variable.name.clone(),
    };
    let named = listed.iter().chain(&removed).map(|(variable, _)| (name(variable), *variable));
    let removed_names = Vec::from_iter(removed.iter().map(|(variable, _)| name(variable)));
    Ok(html! {
        h2 #variables { (look.say("Variables", "变量")) }
        (choices)
        @if let Some(contract) = contract.filter(|_| plan.is_some()) {
            p .note.name {
                (look.say(
                    "What happens in a release is predicted for the contract ",
                    "交付时的处理方式按合同“"
                ))
                (parts::name("contract", &contract.id))
                (look.say(
                    ". A release also removes single values that could identify a patient.",
                    "”预计。可能识别患者的个别取值还会被删除。"
                ))
            }
        }
        (list(look, &listed, name))
        @if !removed.is_empty() {
            p .name {
                strong { (look.say("Removed from a release: ", "交付时删除：")) }
                bdi { (removed_names.join(comma)) }
            }
        }
        (distributions::section(look, &Vec::from_iter(named)))
    })
}

/// The form that chooses a table and a contract, if there is a choice.
async fn choices(
    visit: &Visit,
    contracts: &[&Record<Contract>],
    contract: Option<&Record<Contract>>,
    tables: &BTreeSet<&str>,
    table: Option<&str>,
) -> Html {
    let titled = contracts.iter().filter(|_| contracts.len() > 1).map(|known| async move {
        (&known.id, titles::of(visit, &format!("contract/{}", known.id)).await)
    });
    let titled = futures::future::join_all(titled).await;
    html! {
        @if !titled.is_empty() || !tables.is_empty() {
            form .filters action="#variables" {
                @if !tables.is_empty() {
                    label {
                        (visit.say("Table", "表")) " (" (tables.len()) ")"
                        select name="table" {
                            @for name in tables {
                                option value=(name) selected[table == Some(*name)] { (name) }
                            }
                        }
                    }
                }
                @if !titled.is_empty() {
                    label {
                        (visit.say("Contract", "合同"))
                        select name="contract" {
                            @for (id, title) in &titled {
                                option value=(id)
                                    selected[contract.is_some_and(|chosen| chosen.id == **id)] {
                                    (title)
                                }
                            }
                        }
                    }
                }
                button { (visit.say("Show", "查看")) }
            }
        }
    }
}

fn list(
    look: &Look,
    variables: &[(&Variable, Option<Treatment>)],
    name: impl Fn(&Variable) -> String,
) -> Html {
    let mut columns = vec![
        (look.say("Variable", "变量"), false),
        (look.say("Class", "类别"), false),
        (look.say("Unit", "单位"), false),
        (look.say("Patients with a value", "有取值的患者"), false),
    ];
    if variables.iter().any(|(_, treatment)| treatment.is_some()) {
        columns.push((look.say("In a release", "交付时"), false));
    }
    let rows = variables.iter().map(|(variable, treatment)| {
        let classes = variable.classes.iter().map(|class| words::class(look, class.name()));
        let classes = match catalogue::is_identifier(variable) {
            true => look.say("direct identifier", "直接标识符").to_owned(),
            false => Vec::from_iter(classes).join(look.say(", ", "、")),
        };
        let mut values = variable.profile.iter().flat_map(|profile| &profile.values);
        let by_test = values.any(|value| value.unit.is_some());
        let unit = variable.unit.as_deref().or(by_test.then(|| look.say("by test", "随项目而定")));
        vec![
            html! {
                bdi .name { (name(variable)) }
                small { bdi .name { (variable.label_in(look.language)) } }
            },
            html! { @if classes.is_empty() { "–" } @else { (classes) } },
            html! { bdi .name { (unit.unwrap_or("–")) } },
            variable
                .profile
                .as_ref()
                .map_or(html! { "–" }, |profile| completeness(look, profile)),
            treatment.map_or(html! {}, |treatment| treatment.mark(look)),
        ]
    });
    parts::table(look, look.say("Variables", "变量"), &columns, rows)
}

fn completeness(look: &Look, profile: &VariableProfile) -> Html {
    let (share, text) = match (profile.with_value, profile.without_value) {
        (None, _) => return html! { (look.say("too few to show", "人数过少，不显示")) },
        // Up to about 25 patients may lack a value, which is a large part of a small table.
        (Some(with), None) if with < 200 => (0.8, look.say("most", "多数").to_owned()),
        (Some(_), None) => (1.0, look.say("all or nearly all", "全部或接近全部").to_owned()),
        (Some(with), Some(without)) => {
            let share = with as f64 / (with as f64 + without as f64).max(1.0);
            let percent = (100.0 * share).clamp(1.0, 99.0);
            (share, format!("{}{percent:.0} %", look.say("about ", "约 ")))
        }
    };
    html! { span .share { (distributions::bar(share)) (text) } }
}

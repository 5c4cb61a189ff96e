//! The precisions that a study needs. Which variables leave is the cohort builder's matter.

use std::collections::BTreeMap;

use maud::{Markup, html};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::needs::{Calendar, Precision};
use medveil_protocol::Variable;
use medveil_words::words;
use serde::{Deserialize, Serialize};

use super::variables::Variables;
use crate::{
    fields::{Checked, Field},
    form::Form,
    pages::catalogue::{is_field, kind},
    parts,
    visit::Look,
};

const CALENDAR: &str = "calendar";

/// The precision of each variable that has one, by `table.column`.
#[derive(Default, PartialEq, Deserialize, Serialize)]
pub(super) struct Precisions(BTreeMap<String, String>);

/// A list without this would also withhold the variables that have no precision.
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Others {
    Keep,
}

impl Precisions {
    pub(super) fn read(look: &Look, variables: &Variables, checked: &mut Checked<'_>) -> Self {
        let (mut chosen, form) = (BTreeMap::new(), checked.form);
        for variable in &variables.0 {
            let field = field(&name(variable));
            match form.get(&field) {
                "" => {}
                text if text.parse::<Precision>().is_ok() => {
                    chosen.insert(name(variable), text.to_owned());
                }
                _ => checked.refuse(&field, look.say("Choose a precision.", "请选择精度。")),
            }
        }
        Self(chosen)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn has(&self, variable: &Variable) -> bool {
        self.0.contains_key(&name(variable))
    }

    /// The inverse of [`Self::read`]. Returns whether the form has a field for each.
    pub(super) fn fill(&self, calendar: Option<Calendar>, form: &mut Form) -> bool {
        if let Some(calendar) = calendar {
            form.push(CALENDAR, calendar.name());
        }
        for (name, precision) in &self.0 {
            form.push(&field(name), precision);
        }
        let is_offered = |text: &str| LABELS.iter().any(|(own, ..)| *own == text);
        self.0.iter().all(|(name, precision)| name.contains('.') && is_offered(precision))
    }

    pub(super) fn describe(&self, look: &Look, calendar: Option<Calendar>) -> Markup {
        let dates = calendar.map(|it| (calendar_title(look).to_owned(), it.name()));
        let variables = self.0.iter().map(|(name, precision)| (title(look, name), &**precision));
        let all = dates.into_iter().chain(variables);
        parts::facts(all.map(|(title, setting)| (title, html! { (label(look, setting)) })))
    }
}

pub(super) fn read_calendar(look: &Look, checked: &mut Checked<'_>) -> Option<Calendar> {
    let form = checked.form;
    let chosen = Some(form.get(CALENDAR)).filter(|text| !text.is_empty())?;
    let calendar = Calendar::ALL.into_iter().find(|calendar| calendar.name() == chosen);
    checked.need(CALENDAR, calendar, look.say("Choose a precision.", "请选择精度。"))
}

/// `calendars` are those that the contract's plan allows.
pub(super) fn fields(
    look: &Look,
    variables: &Variables,
    calendars: &[Calendar],
    checked: &Checked<'_>,
) -> Markup {
    let settings = Vec::from_iter(calendars.iter().map(|calendar| calendar.name()));
    let mut all = vec![(CALENDAR.to_owned(), calendar_title(look).to_owned(), &settings[..])];
    for variable in variables.0.iter().filter(|variable| !is_field(variable)) {
        all.push((field(&name(variable)), title(look, &name(variable)), choices(variable)));
    }
    all.retain(|(.., settings)| !settings.is_empty());
    html! {
        details open[all.iter().any(|(name, ..)| !checked.form.get(name).is_empty())] {
            summary { (look.say("State the precision", "指定所需精度")) }
            div .fields {
                @for (name, title, settings) in &all {
                    (checked.select(
                        &Field { name, label: title, ..Field::default() },
                        [""].iter().chain(*settings).map(|it| ((*it).to_owned(), label(look, it))),
                    ))
                }
            }
            p .note { (look.say(
                "Choose the coarsest that serves the study. If the hospital cannot give it, \
                 nothing is released, and you are told what would work.",
                "请选择能满足研究的最粗精度。医院无法提供时不会发布数据，并会告知可行的调整办法。"
            )) }
        }
    }
}

fn choices(variable: &Variable) -> &'static [&'static str] {
    match variable.kind.as_deref().and_then(Kind::from_name).or(kind(variable)) {
        Some(Kind::Age | Kind::BirthDate) => &["10 years", "5 years", "2 years", "1 year"],
        Some(Kind::Geography | Kind::DivisionCode) => &["province", "prefecture", "county", "town"],
        Some(Kind::Postcode) => &["3 characters"],
        Some(Kind::Sex | Kind::Ethnicity | Kind::MaritalStatus) => &["exact"],
        _ => &[],
    }
}

fn name(variable: &Variable) -> String {
    format!("{}.{}", variable.table, variable.name)
}

fn field(name: &str) -> String {
    format!("precision-{name}")
}

fn title(look: &Look, name: &str) -> String {
    words!("Precision of {name}", "{name} 的精度").into_language(look.language)
}

fn calendar_title(look: &Look) -> &'static str {
    look.say("Precision of the calendar", "日期精度")
}

fn label(look: &Look, setting: &str) -> String {
    let found = LABELS.iter().find(|(own, ..)| *own == setting);
    found.map_or(setting, |&(_, en, zh)| look.say(en, zh)).to_owned()
}

/// The Chinese labels keep the setting, since a hospital's ways out quote it.
const LABELS: [(&str, &str, &str); 15] = [
    ("", "default", "由方案决定（default）"),
    ("exact", "exact", "原值（exact）"),
    ("1 year", "1 year", "1 年（1 year）"),
    ("2 years", "2 years", "2 年（2 years）"),
    ("5 years", "5 years", "5 年（5 years）"),
    ("10 years", "10 years", "10 年（10 years）"),
    ("town", "town", "乡镇（town）"),
    ("county", "county", "区县（county）"),
    ("prefecture", "prefecture", "地市（prefecture）"),
    ("province", "province", "省（province）"),
    ("3 characters", "3 characters", "前三位（3 characters）"),
    ("interval", "interval between dates", "日期间隔（interval）"),
    ("season", "true season, not shifted", "真实季节，不平移（season）"),
    ("month", "true month, not shifted", "真实月份，不平移（month）"),
    ("day", "true day, not shifted", "真实日期，不平移（day）"),
];

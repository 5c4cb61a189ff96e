//! The direct questions: where birth, age, sex, home and ethnicity are.

use maud::{Html, html};
use medveil_run::sheet::{Edit, Sheet, SheetError, TraitLine};
use medveil_web::Look;

use crate::{form::Fields, parts};

pub(super) fn panel(look: &Look, sheet: &Sheet, typed: &Fields) -> Html {
    html! { @if !sheet.traits.is_empty() { details #missed .more {
        summary { (look.say("Was an age, sex or home missed?", "是否漏认了年龄、性别或住址？")) }
        p { (look.say(
            "The risk depends most on these details. Name any column that was missed.",
            "风险主要取决于以下个人特征。如有遗漏，请填写列名。"
        )) }
        div .filters { @for line in &sheet.traits { label {
            (look.text(&line.about.question()))
            small .name { bdi {
                @if line.columns.is_empty() { (look.say("None found", "未找到")) }
                (parts::shortened(&line.columns.join(look.say(", ", "、")), MAX_WIDTH))
            } }
            input name=(field(line)) list="all-columns" value=(typed.get(&field(line)));
        } } }
    } } }
}

pub(super) fn suggestions(sheet: &Sheet) -> Html {
    html! { datalist #all-columns {
        @for entry in sheet.entries().take(MAX_SUGGESTIONS) { option value=(entry.id) {} }
    } }
}

/// Follows the rows' answers, whose lists still show the proposed meanings.
pub(super) fn apply(sheet: &Sheet, edit: &mut Edit<'_>, fields: &Fields) -> Result<(), SheetError> {
    sheet.traits.iter().try_for_each(|line| edit.name_trait(line.about, fields.get(&field(line))))
}

fn field(line: &TraitLine) -> String {
    format!("{PREFIX}{}", line.about.name())
}

pub(super) const PREFIX: &str = "trait.";
const MAX_SUGGESTIONS: usize = 2000;
/// In Latin letters.
const MAX_WIDTH: usize = 200;

//! A study's own rule for one column, in place of its plan's.

use maud::{Html, html};
use medveil_web::Look;

use crate::{
    draft::Draft,
    form::{self, Fields},
    plan::{Column, Plan, action},
    scan::{Scan, Table, is_identifier},
};

pub(super) fn fields(look: &Look, draft: &Draft, scan: &Scan, file: &str, header: &str) -> Html {
    let (Ok(Some(plan)), Some((table, at))) = (draft.plan(), scan.locate(file, header)) else {
        return html! {};
    };
    let column = &scan.tables[table].columns[at];
    html! { details open[plan.is_changed(column) || plan.needed().contains(header)] {
        summary .note { (look.say("Rule for this study", "本研究的处理规则")) }
        input type="hidden" name="table" value=(table);
        input type="hidden" name={ (at) ".column" } value=(column.name);
        (action::fields(look, at, column, &plan.action(column)))
        (action::classes(look))
        (needed_box(look, &plan, column, at))
    } }
}

fn needed_box(look: &Look, plan: &Plan, column: &Column, at: usize) -> Html {
    let (name, is_needed) = (format!("{at}.needed"), plan.needed().contains(&column.name));
    html! {
        @if plan.recodes_locally() && (is_needed || !is_identifier(column.kind)) {
            (form::was(&name, if is_needed { "on" } else { "" }))
            label .check {
                input type="checkbox" id=(name) name=(name) checked[is_needed];
                (look.say("Generalise it last", "优先保持精度"))
            }
        }
    }
}

/// Applies only what the visitor changed. If another tab has corrected a column's kind, the action
/// that this form still shows must not become an exception.
pub(super) fn apply(draft: &mut Draft, table: &Table, fields: &Fields) {
    let Some(base) = draft.base.clone() else { return };
    for (at, column) in table.columns.iter().enumerate() {
        let field = |name: &str| fields.find(&format!("{at}.{name}"));
        // Browsers rewrite the line breaks of a header.
        let is_other = |name: &str| name.split_whitespace().ne(column.name.split_whitespace());
        if field("column").is_some_and(is_other) {
            continue;
        }
        if let Some(value) = fields.changed(&format!("{at}.needed")) {
            draft.needed.insert(column.name.clone(), !value.is_empty());
        }
        let Some(action) = action::read_change(column, field) else { continue };
        if base.is_exception(column, &action) {
            draft.actions.insert(column.rule_name(), action);
        } else {
            draft.actions.remove(&column.rule_name());
        }
    }
}

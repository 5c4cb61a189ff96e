//! Stops a delivery in which a removed column may leave under a new name.
//!
//! A confirmed dictionary withholds every new column. A draft releases it, so the steward's
//! removal would be undone without a word.

use medveil_deid_core::action::Change;
use medveil_deid_core::plan::Plan;
use medveil_errors::{Message, message};
use medveil_intake::name_list::list;
use medveil_schema::{Column, Table};

use super::choices::ReleaseChoices;
use super::matching::{TableMatch, TableMatches};
use super::record::StoredRecord;

/// The reason to stop, if a table has lost a removed column and releases one that nobody has seen.
pub(super) fn removed_column(
    record: &StoredRecord,
    choices: &ReleaseChoices,
    plan: &Plan,
) -> Option<Message> {
    let matches = TableMatches::new(record, &choices.tables).tables;
    choices.tables.iter().zip(matches).find_map(|(table, found)| in_table(table, &found?, plan))
}

fn in_table(table: &Table, found: &TableMatch<'_>, plan: &Plan) -> Option<Message> {
    let mut lost = Vec::new();
    for old in &found.layout.model.columns {
        let is_chosen = old.is_confirmed() || found.layout.declared.position(&old.name).is_some();
        let is_named_by_rule =
            removes(plan, table, &old.name, old) && !removes(plan, table, "", old);
        if (old.remove && is_chosen || is_named_by_rule) && !found.columns.contains(&Some(old)) {
            lost.push(table.qualify(&old.name));
        }
    }

    let mut new = Vec::new();
    for (column, old) in table.columns.iter().zip(&found.columns) {
        let is_decided = old.is_some() || column.reviewed || column.is_confirmed();
        if !is_decided && !column.remove && !removes(plan, table, &column.name, column) {
            new.push(table.qualify(&column.name));
        }
    }

    if lost.is_empty() || new.is_empty() {
        return None;
    }
    let [lost, new] = [lost, new].map(|names| Message::from(list(&names, 6)));
    Some(message!(
        "study.columns",
        "the export lacks {lost}, which this study removes, and {new} may be the same under a new \
         name; keep or remove what is new with `medveil review`",
        "本研究此前删除的 {lost} 已不在导出数据中，而新出现的 {new} 可能由其改名而来；\
         请用 `medveil review` 决定保留还是删除"
    ))
}

/// Whether the plan would remove a column if it had this name.
fn removes(plan: &Plan, table: &Table, name: &str, column: &Column) -> bool {
    let rule = plan.rule_in_table(&table.file, name, column.kind);
    rule.is_some_and(|rule| plan.rules[rule].action.method().change == Change::Removed)
}

//! Remembers the items of the long tables whose dictionary does not list them.
//!
//! A standard, or a dictionary of version 1 or 2, confirms such a table as a whole. The items of
//! the study's first delivery then stand in for the list, so that a later one is known to be new.
//! The record keeps them as one more entry of the table, which no other stage sees.

use medveil_intake::source::Source;
use medveil_schema::variables::Place;
use medveil_schema::{Column, Table, table_name};
use medveil_words::{Words, words};

use super::entries::{blank, is_blank};
use super::matching::file_headers;

/// The items that an entry of the study's record remembers.
pub(super) fn find(remembered: &Table) -> Option<&Place> {
    remembered.columns.iter().find(|column| is_entry(column))?.place.as_ref()
}

/// Adds the items of a run to the dictionary that its study will remember.
pub(super) fn add(dictionary: &mut Vec<Table>, sources: &[Source]) {
    for source in sources {
        let Some(located) = source.located.as_ref().filter(|it| it.delivered.is_some()) else {
            continue;
        };
        let file = source.input_name();
        let at = dictionary.iter().position(|table| table.file == file).unwrap_or_else(|| {
            let mut table = Table::default();
            file.clone_into(&mut table.file);
            table.columns = file_headers(&located.table).into_iter().map(blank).collect();
            dictionary.push(table);
            dictionary.len() - 1
        });
        let mut entry = blank(NAME);
        entry.place.clone_from(&located.delivered);
        dictionary[at].columns.push(entry);
    }
}

/// The remembered dictionary without what [`add`] has put there.
pub(super) fn strip(remembered: &[Table]) -> Vec<Table> {
    let mut tables = remembered.to_vec();
    tables.retain_mut(|table| {
        let had_items = find(table).is_some();
        table.columns.retain(|column| !is_entry(column));
        !had_items || table.confirmed_by.is_some() || !table.columns.iter().all(is_blank)
    });
    tables
}

/// How to confirm the items that are new. A review without the study's record cannot tell them.
pub(super) fn advice(source: &Source) -> Option<Words> {
    let located = source.located.as_ref().filter(|it| !it.outgrown.is_empty())?;
    let item = located.delivered.as_ref()?.item_column()?;
    let values = located.outgrown.join(", ");
    let answer = format!("{}.{item}=items({values})", table_name(&source.name));
    let answer = answer.escape_debug();
    Some(words!(
        "some items were not in the study's first delivery, and the source dictionary lists none; \
         list and confirm them with `medveil review INPUT --schema DICTIONARY --by NAME --where \
         '{answer}'`",
        "部分项目未见于本研究的首次交付，且源数据字典没有项目清单；请用 `medveil review 输入 \
         --schema 源数据字典 --by 姓名 --where '{answer}'` 列出并确认各项目"
    ))
}

fn is_entry(column: &Column) -> bool {
    column.name == NAME && column.place.is_some()
}

const NAME: &str = "[delivered items]";

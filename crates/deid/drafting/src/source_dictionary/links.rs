//! Refuses a confirmed path to the patients that the rows do not follow.

use medveil_deid_core::extract::Extract;
use medveil_errors::message;
use medveil_intake::error::DatasetError;
use medveil_schema::BrokenLink;

/// Rows without a patient lose their dates, and no withdrawal finds them.
pub fn require_links(extract: &Extract) -> Result<(), DatasetError> {
    for table in extract.schema().tables() {
        let leaves = extract.selection().has_table(&table.file)
            && table.columns.iter().any(|column| !column.remove);
        if table.confirmed_by.is_none() || !leaves {
            continue;
        }
        let broken = table.link().zip(extract.index().broken_link(table));
        let Some((link, BrokenLink { rows, found })) = broken else { continue };

        let id = table.qualify(&link.name).escape_debug().to_string();
        return Err(DatasetError::Schema(message!(
            "schema.no_patient",
            "only {found} of {rows} rows find their patient through `{id}`; the table that it \
             joins lacks its values, spells them differently (as in upper and lower case), or has \
             them for several patients; correct the export, or name another column with `medveil \
             review INPUT --schema DICTIONARY --by NAME --patient TABLE=COLUMN`",
            "{rows} 行中只有 {found} 行能通过 `{id}` 找到患者；\
             所关联的表中没有这些取值、写法不同（如大小写），或同一取值对应多名患者；\
             请更正导出的数据，或用 `medveil review 输入 --schema 源数据字典 --by 姓名 --patient \
             表名=列名` 另行指定"
        )));
    }
    Ok(())
}

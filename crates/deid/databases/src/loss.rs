//! Cells whose text cannot be read, and how many of them the steward accepts.
//!
//! An acceptance names its column, because an emptied remark and an emptied objection differ.

use std::collections::BTreeMap;

use medveil_errors::{Message, message, phrase};

/// The unreadable cells of one column. They are read as null.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    pub table: String,
    pub column: String,
    pub cells: u64,
    /// Counted from 1.
    pub first_row: u64,
}

/// The most unreadable cells, by `table.column`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AcceptedLoss(BTreeMap<String, u64>);

impl Loss {
    /// The note for a loss that is accepted.
    pub fn note(&self) -> Message {
        let (name, cells) = (self.name(), self.cells);
        phrase!(
            "{name}: cells with invalid text, read as empty: {cells}",
            "{name}：{cells} 个单元格的文本无效，已按空值读取"
        )
    }

    fn name(&self) -> String {
        format!("{}.{}", self.table, self.column)
    }
}

impl AcceptedLoss {
    /// Its attribute in a connection string. No driver sees it.
    pub(crate) const ATTRIBUTE: &str = "accept-loss";

    /// Adds a list such as `orders.remark:3,visits.ward:1`; `None` if it is invalid.
    pub(crate) fn add(&mut self, list: &str) -> Option<()> {
        for item in list.split(',') {
            let (name, cells) = item.rsplit_once(':')?;
            self.0.insert(name.trim().to_owned(), cells.trim().parse().ok()?);
        }
        Some(())
    }

    fn covers(&self, loss: &Loss) -> bool {
        self.0.get(&loss.name()).is_some_and(|most| loss.cells <= *most)
    }

    /// Refuses the losses of a table of so many `rows`, unless all are accepted.
    pub(crate) fn check(&self, losses: &[Loss], rows: u64) -> Result<(), Message> {
        let open = Vec::from_iter(losses.iter().filter(|loss| !self.covers(loss)));
        let Some(Loss { table, column, cells, first_row }) = open.first() else { return Ok(()) };
        let items = open.iter().map(|loss| format!("{}:{}", loss.name(), loss.cells));
        let list = Vec::from_iter(items).join(",");
        Err(message!(
            "database.encoding",
            "{table}, row {first_row}, column `{column}`: the driver returned invalid text in \
             {cells} of {rows} rows; if that is most of them, set the database's encoding in the \
             driver's settings; to read them as empty, add `;accept-loss={list}` to the address",
            "{table} 第 {first_row} 行，列 `{column}`：{rows} 行中有 {cells} 行的文本无效；\
             若多数行如此，请在驱动设置中指定数据库的编码；\
             若要按空值读取，请在连接字符串后加上 `;accept-loss={list}`"
        ))
    }
}

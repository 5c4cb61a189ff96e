//! What the first records of a table tell, in any format.

use medveil_deid_core::code::calendar::Order;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::error::TableError;
use medveil_treatment::TableSpelling;

/// The beginning of a table.
pub(crate) trait TableHead {
    fn headers(&self) -> Result<Vec<String>, TableError>;

    /// Detects the kinds of the columns.
    fn detect_first(&self) -> Result<Vec<ColumnFinding>, TableError>;

    /// The column that seems to name the patients.
    fn subject(&self) -> Result<Option<usize>, TableError>;

    /// The columns with numbers that a program has rounded.
    fn rounded(&mut self) -> Result<Vec<usize>, TableError>;

    /// How the values are written, and the delimiter between them. A typed format, which detects
    /// nothing, needs the number of bound `columns` and the stated order of day and month.
    fn spelling(&mut self, columns: usize, dates: Order)
    -> Result<(TableSpelling, u8), TableError>;
}

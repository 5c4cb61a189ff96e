//! Tests the kept columns of a table as its release would, without running any action.

use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;

use crate::bind::Binding;
use crate::block::{ColumnBlock, ReadExtent, StoredTable};
use crate::copied_columns::{CopiedStretches, CopyTest};
use crate::execute::{BlockSelection, transform};
use crate::input::TableInput;
use crate::pass::BoundTable;
use crate::shared_facts::Terms;
use crate::watch::is_watched;

/// Notes what speaks against the kept columns, as a [release](crate::release) does. Returns `false`
/// if only that can tell all of it.
///
/// # Errors
/// The first fault in the order of the file.
pub fn test_kept_columns(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    stored: Option<&StoredTable>,
    job: &Job<'_>,
) -> Result<bool, TableError> {
    let mut table = BoundTable::open(input, terms, job)?;
    // A copy may show only once the rows that interrupt it are dropped.
    if (0..table.binding.columns.len()).any(|at| table.binding.drops_records(terms.plan, at)) {
        return Ok(false);
    }

    let test = CopyTest::before_actions(&table.binding);
    let test_block = |binding: &Binding, rows: &ColumnBlock| {
        // Leaves only seed the random choices of actions.
        let leaves = vec![[0; 32]; rows.rows()];
        let records = terms.keys.noise.lazy_records(rows.origin.first, &leaves);
        let is_kept = |at: usize| is_watched(&binding.columns[at]);
        let kept = BlockSelection { columns: &is_kept, ..BlockSelection::ALL };
        let mut done = transform(binding, terms.plan.head.invalid, rows, &records, kept)?;
        done.drop_empty();
        Ok(test.block(binding, rows, &done, rows.origin.first))
    };
    let mut copies = CopiedStretches::default();
    table.scan(ReadExtent::Cells, stored, test_block, |more| {
        copies.append(more);
        Ok(())
    })?;
    Ok(!copies.has_copy())
}

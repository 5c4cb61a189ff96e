//! Row access for front ends that show or convert a table.

use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};

use medveil_deid_core::job::Job;
use medveil_schema::Cells;

use crate::error::DatasetError;
use crate::source::{Source, open};

impl Source {
    /// Calls `each` with the column names, then with every row in order, until it breaks.
    pub fn read_rows(
        &self,
        job: &Job<'_>,
        each: &mut (dyn FnMut(Vec<&str>) -> ControlFlow<()> + Send),
    ) -> Result<(), DatasetError> {
        let job = self.job(job);
        let fail = |error| DatasetError::Table { file: self.name.clone(), error };
        let names = medveil_table::names(open(self)?, &job).map_err(fail)?;
        let mut flow = each(names.iter().map(String::as_str).collect());
        let stop = AtomicBool::new(false);
        let mut read_block = |block: &dyn Cells| {
            let row = |row| (0..block.columns()).map(|at| block.text(row, at)).collect::<Vec<_>>();
            if flow.is_continue() {
                flow = (0..block.rows()).map(row).try_for_each(&mut *each);
            }
            stop.store(flow.is_break() || job.check().is_err(), Ordering::Relaxed);
        };
        let result = self.cells(&mut read_block, &Job { cancelled: &stop, ..job })?;
        if flow.is_break() { Ok(()) } else { result.map_err(fail) }
    }
}

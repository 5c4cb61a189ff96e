//! Turns panics of a library on damaged files into errors.

use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::sync::Once;

use medveil_errors::phrase;

use crate::error::{Fault, SheetError};

thread_local! {
    static READING: Cell<bool> = const { Cell::new(false) };
}

/// Calls a library that may panic on damaged files. The message of the panic is suppressed, since
/// it may contain a value of the file.
pub(crate) fn catch_panics<T>(
    read: impl FnOnce() -> Result<T, SheetError>,
) -> Result<T, SheetError> {
    static QUIET: Once = Once::new();
    QUIET.call_once(|| {
        let others = take_hook();
        set_hook(Box::new(move |panic| {
            if !READING.get() {
                others(panic);
            }
        }));
    });
    let before = READING.replace(true);
    // The caller gives up the workbook after a fault, so no broken state is used.
    let result = catch_unwind(AssertUnwindSafe(read));
    READING.set(before);
    result.unwrap_or_else(|_| Err(Fault::Damaged(phrase!("a record", "记录有误")).into()))
}

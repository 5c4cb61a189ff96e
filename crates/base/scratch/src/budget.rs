//! How many bytes a store may keep in memory.

use std::sync::atomic::{AtomicUsize, Ordering};

/// What all stores of the process may hold beyond their own budgets.
static SPARE: AtomicUsize = AtomicUsize::new(0);

/// Lets the stores of this process share so many more bytes before they write to the disk. Nothing
/// but the place of their data depends on it.
pub fn add_spare_memory(bytes: usize) {
    SPARE.fetch_add(bytes, Ordering::Relaxed);
}

pub(crate) struct Budget {
    left: AtomicUsize,
    /// The spare memory that has been taken, until the budget is dropped.
    borrowed: AtomicUsize,
}

impl Budget {
    pub(crate) fn new(bytes: usize) -> Budget {
        Budget { left: AtomicUsize::new(bytes), borrowed: AtomicUsize::new(0) }
    }

    pub(crate) fn take(&self, bytes: usize) -> bool {
        if take_from(&self.left, bytes) {
            return true;
        }
        let is_borrowed = take_from(&SPARE, bytes);
        if is_borrowed {
            self.borrowed.fetch_add(bytes, Ordering::Relaxed);
        }
        is_borrowed
    }
}

impl Drop for Budget {
    fn drop(&mut self) {
        add_spare_memory(*self.borrowed.get_mut());
    }
}

fn take_from(counter: &AtomicUsize, bytes: usize) -> bool {
    let subtract = |left: usize| left.checked_sub(bytes);
    counter.try_update(Ordering::Relaxed, Ordering::Relaxed, subtract).is_ok()
}

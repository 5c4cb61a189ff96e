//! Tells a host how many of the dataset's patients a delivery lacks, for a paper's flow chart.

use std::fs;
use std::path::Path;

use crate::error::{CustodianError, file_fault};

const FILE: &str = "delivery-left-out.txt";

/// The patients who have not consented, have withdrawn or were not selected, if a delivery states
/// them. It is a multiple of ten, or 5 for one to nine.
pub fn left_out(delivery: &Path) -> Option<u64> {
    fs::read_to_string(delivery.join(FILE)).ok()?.trim().parse().ok()
}

pub(crate) fn state_left_out(delivery: &Path, patients: usize) -> Result<(), CustodianError> {
    let rounded = if (1..10).contains(&patients) { 5 } else { (patients + 5) / 10 * 10 };
    let path = delivery.join(FILE);
    fs::write(&path, format!("{rounded}\n")).map_err(file_fault(&path))
}

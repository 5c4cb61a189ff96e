//! Carries a stored answer to the combiner as a sum. Only the hospital that combined it the first
//! time has it, and the others add zeros.

use super::LONGEST_MESSAGE;
use crate::output::Output;

/// The bytes of an answer in each number.
const WORD: usize = 8;

/// A larger answer is computed again.
pub(super) const LONGEST: i128 = LONGEST_MESSAGE as i128 / 4;

pub(super) fn length(bytes: u32) -> usize {
    (bytes as usize).div_ceil(WORD)
}

pub(super) fn write(output: Option<&Output>, bytes: u32) -> Vec<i128> {
    let mut text = output.map(Output::to_bytes).unwrap_or_default();
    text.resize(WORD * length(bytes), 0);
    text.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word).into()).collect()
}

/// `None` unless exactly one hospital has sent an answer.
pub(super) fn read(sum: &[i128], bytes: u32) -> Option<Output> {
    let text = Vec::from_iter(sum.iter().flat_map(|word| (*word as u64).to_le_bytes()));
    serde_json::from_slice(text.get(..bytes as usize)?).ok()
}

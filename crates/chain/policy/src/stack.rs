//! Gives Cedar enough stack on every thread.
//!
//! Cedar gives up if less than 100 KiB of stack are left, and deep nesting makes it recurse. If
//! that depended on the thread that executes a block, two nodes could decide differently. So all
//! work begins with a known amount of stack. If a thread has less, the work gets a new stack of
//! that size. Frames are several times larger without optimisation, so an evaluation that still
//! runs out of stack is repeated on a much larger one: every build gives the same verdict.

use cedar_policy_core::evaluator::EvaluationError;

/// The least stack with which a decision begins. A text of [`MAX_DEPTH`](crate::limits::MAX_DEPTH)
/// needs less than half of it in an optimised build.
const DECISION_BYTES: usize = 1 << 20;

/// The stack for parsing a text of [`MAX_BYTES`](crate::limits::MAX_BYTES) that has not been
/// checked. Such a text can be nested thousands deep.
const COMPILE_BYTES: usize = 64 << 20;

/// Runs a decision.
pub(crate) fn for_decision<R>(run: impl FnOnce() -> R) -> R {
    stacker::maybe_grow(DECISION_BYTES, DECISION_BYTES, run)
}

/// Evaluates an expression, again on a large stack if the current one is too small.
#[allow(clippy::result_large_err, reason = "the error type is Cedar's")]
pub(crate) fn evaluate<T>(
    run: impl Fn() -> Result<T, EvaluationError>,
) -> Result<T, EvaluationError> {
    match run() {
        Err(EvaluationError::RecursionLimit(_)) => stacker::grow(COMPILE_BYTES, run),
        result => result,
    }
}

/// Runs the compilation of a text.
pub(crate) fn for_compiling<R>(run: impl FnOnce() -> R) -> R {
    stacker::grow(COMPILE_BYTES, run)
}

//! The errors of jobs as failures of a command.

use medveil_jobs::JobError;

use crate::failure::Failure;

/// A refusal by the rules of disclosure, or unusable input.
pub fn failed(error: JobError) -> Failure {
    let reason = match &error {
        JobError::At { error, .. } => error,
        error => error,
    };
    let is_refused = matches!(
        reason,
        JobError::Identifies { .. }
            | JobError::Disclosure(_)
            | JobError::Budget(_)
            | JobError::ToldTooMuch { .. }
    );
    match error {
        JobError::Data(error) => error.into(),
        _ if is_refused => Failure::Refused(error.to_string()),
        _ => Failure::unusable(error),
    }
}

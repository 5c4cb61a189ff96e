//! The errors of jobs as failures of a command.

use medveil_errors::Message;
use medveil_jobs::{Doubt, JobError};
use medveil_steward::failure::Failure;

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
            | JobError::Doubted(_)
            | JobError::Budget(_)
            | JobError::ToldTooMuch { .. }
    );
    match error {
        JobError::Data(error) => error.into(),
        _ if is_refused => Failure::refusal(error),
        _ => Failure::invalid(error),
    }
}

/// Like [`failed`], for the data's owner, who can review a doubted answer and release it.
pub(super) fn held_or_failed(error: JobError) -> Failure {
    let Some(doubt) = Doubt::from_error(&error) else { return failed(error) };
    let (name, words) = (doubt.name(), doubt.words());
    let en = format!("{error}; if your review finds it safe, add `--release {name}`");
    let zh = format!("暂不答复：{}；如审核后确认安全，请加上 `--release {name}`", words.zh);
    Failure::refusal(Message::new("query.refused", en, zh))
}

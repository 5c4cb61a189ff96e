//! Checks a receipt against itself and against the files beside it. That needs no key.

pub(crate) mod files;
pub(crate) mod verification;

use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::Receipt;
use medveil_errors::{Coded, phrase};
use medveil_intake::error::DatasetError;

use self::files::check_outputs;
use self::verification::Verification;

/// A stored release, with the result of those checks.
pub(crate) struct Integrity<'a> {
    pub(crate) receipt: Receipt,
    pub(crate) plan: Plan,
    pub(crate) folder: &'a Path,
    pub(crate) result: Verification,
}

impl<'a> Integrity<'a> {
    /// `path` is that of the receipt. It fails only for files that cannot be read.
    pub(crate) fn check(path: &'a Path, job: &Job<'_>) -> Result<Self, DatasetError> {
        let shown = path.display().to_string();
        let text = std::fs::read_to_string(path)
            .map_err(|error| DatasetError::File { file: shown.clone(), error })?;
        let receipt = Receipt::parse(&text)
            .map_err(|error| DatasetError::Receipt { file: shown.clone(), error })?;
        let plan = receipt.plan().map_err(|error| DatasetError::Receipt { file: shown, error })?;
        let folder =
            path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));

        let mut result = Verification {
            engine: receipt.engine.clone(),
            draft: receipt.is_draft(&plan),
            ..Verification::default()
        };
        let contradictions = receipt.contradictions();
        result.add(
            phrase!("the receipt agrees with itself", "回执自身一致"),
            contradictions.iter().map(Coded::to_message).collect(),
        );
        check_outputs(&receipt, folder, job, &mut result)?;
        if let Some(differences) = crate::digests::differences(&receipt, folder)? {
            let title = phrase!(
                "the data dictionary and the packed files are those of the receipt",
                "数据字典、工作簿和压缩文件与回执一致"
            );
            result.add(title, differences);
        }
        Ok(Integrity { receipt, plan, folder, result })
    }
}

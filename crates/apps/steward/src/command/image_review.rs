//! The contact sheet of `medveil deid`, and `--image-decisions`.

use std::path::Path;

use medveil_deid_core::detect::Language;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Study;
use medveil_errors::{Coded, message};
use medveil_report::contact_sheet;

use crate::failure::Failure;

/// Adds the decisions of a file to the plan.
pub(super) fn with_decisions(plan: Plan, path: Option<&Path>) -> Result<Plan, Failure> {
    let Some(path) = path else { return Ok(plan) };
    let name = path.display().to_string();
    let file = std::fs::read(path).map_err(|error| {
        Failure::invalid(message!(
            error,
            "{name}: cannot read: {error}",
            "{name}：无法读取：{error}"
        ))
    })?;
    plan.with_image_decisions(&file).map_err(|error| Failure::invalid(error.located(&name)))
}

/// The contact sheet, if any image awaits a decision.
pub(super) fn sheet(plan: &Plan, study: &Study, language: Language) -> Option<String> {
    let pending = study.image_review()?.take();
    (!pending.images.is_empty()).then(|| contact_sheet(&pending, &plan.image_decisions(), language))
}

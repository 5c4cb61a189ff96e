//! The contact sheet of `medveil deid`, and `--image-decisions`.

use std::path::{Path, PathBuf};

use medveil_deid_core::plan::Plan;
use medveil_deid_core::study::Study;
use medveil_errors::{Coded, message};
use medveil_report::contact_sheet;

use super::write_new;
use crate::console::Console;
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

/// Writes the contact sheet to `path`, if any image awaits a decision. The sheet of the previous
/// release is replaced or removed.
pub(super) fn write_sheet(
    plan: &Plan,
    study: &Study,
    path: PathBuf,
    console: &Console,
) -> Result<Option<PathBuf>, Failure> {
    let pending = study.image_review().map(|review| review.take()).unwrap_or_default();
    if pending.images.is_empty() {
        if path.is_file() {
            std::fs::remove_file(&path).map_err(Failure::unusable)?;
        }
        return Ok(None);
    }
    let page = contact_sheet(&pending, &plan.image_decisions(), console.language());
    write_new(&path, page.as_bytes(), true, true)?;
    Ok(Some(path))
}

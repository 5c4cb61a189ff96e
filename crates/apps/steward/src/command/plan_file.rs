//! Finds the plan that an argument names: a file, or a built-in plan.

use std::path::Path;

use medveil_deid_core::needs::Needs;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_errors::{Coded, message};
use medveil_run::RunOptions;
use medveil_schema::Schema;

use super::text_file;
use crate::console::Console;
use crate::failure::Failure;

/// Loads a plan file, or a built-in plan by its name.
pub fn load_plan(name: &str) -> Result<Plan, Failure> {
    if let Some(text) = builtin::text(name).filter(|_| !names_a_file(name)) {
        return Plan::from_toml(text).map_err(|error| Failure::invalid(error.located(name)));
    }
    let file = std::fs::read(name).map_err(|error| {
        let names: Vec<&str> = builtin::all().map(|plan| plan.name).collect();
        Failure::invalid(message!(
            "plan.not_found",
            "{name}: neither a plan file ({error}) nor a built-in plan ({})",
            "{name}：既不是方案文件（{error}），也不是内置方案（{}）",
            names.join(", ")
        ))
    })?;
    Plan::read(&file).map_err(|error| Failure::invalid(error.located(name)))
}

/// The name of a built-in plan means the version that the study already uses.
pub fn version_of_study(plan: Plan, name: &str, options: &RunOptions, console: &Console) -> Plan {
    let is_name = plan_folder(name).is_none() && name == plan.head.name;
    let Some(earlier) = is_name.then(|| options.earlier_version(&plan)).flatten() else {
        return plan;
    };
    // Before the run, since that version may refuse what the newest accepts.
    let label = console.text("the plan of this study:", "本研究所用方案：");
    console.note(format_args!("{label} {}@{}", earlier.head.name, earlier.head.version));
    earlier
}

/// Loads the file of `--schema`. Without one, nothing is declared.
pub fn load_schema(path: Option<&Path>) -> Result<Schema, Failure> {
    let Some(path) = path else { return Ok(Schema::default()) };
    Schema::from_toml(&text_file::read(path)?).map_err(text_file::invalid(path))
}

/// Reads a study's list of variables.
pub(crate) fn load_needs(path: &Path) -> Result<Needs, Failure> {
    Needs::from_toml(&text_file::read(path)?).map_err(text_file::invalid(path))
}

/// The folder of a plan's hierarchy files: the one that contains the plan.
pub fn plan_folder(name: &str) -> Option<&Path> {
    names_a_file(name).then(|| Path::new(name).parent().unwrap_or(Path::new("")))
}

/// Whether a name is that of a file or a pipe. A folder may be called like a built-in plan.
fn names_a_file(name: &str) -> bool {
    std::fs::metadata(name).is_ok_and(|found| !found.is_dir())
}

//! Plans, built in or from a file.

use std::path::{Path, PathBuf};

use medveil_deid_core::plan::{self, builtin};
use medveil_errors::{Coded, message};
use medveil_run::RunOptions;

use crate::Error;

/// The rules for one purpose: what happens to each kind of value, and the risk that may remain.
#[derive(Clone, Debug)]
pub struct Plan {
    /// Valid TOML or JSON. Each run reads it again, and adds the needs of its study.
    text: Vec<u8>,
    /// The folder of its hierarchy files.
    pub(crate) folder: Option<PathBuf>,
    /// Whether it is a built-in plan that was named without a version.
    follows_study: bool,
}

impl Plan {
    /// A plan that `medveil plan list` names, such as `research-cohort`.
    ///
    /// A running study keeps the version with which it began. `research-cohort@6` names a version.
    ///
    /// # Errors
    /// There is no such plan.
    pub fn built_in(name: &str) -> Result<Plan, Error> {
        let Some(text) = builtin::text(name) else {
            let names: Vec<&str> = builtin::all().map(|plan| plan.name).collect();
            return Err(Error::Invalid(message!(
                "plan.not_found",
                "`{name}` is not a built-in plan ({})",
                "`{name}` 不是内置方案（{}）",
                names.join(", ")
            )));
        };
        Ok(Plan { text: text.into(), folder: None, follows_study: !name.contains('@') })
    }

    /// Reads a plan file in TOML or JSON. Its hierarchy files are looked for beside it.
    ///
    /// # Errors
    /// The file cannot be read, or has a fault. The message has its line and column.
    pub fn open(path: impl AsRef<Path>) -> Result<Plan, Error> {
        let path = path.as_ref();
        let text =
            std::fs::read(path).map_err(|error| Error::Invalid(error.located(path.display())))?;
        plan::Plan::read(&text).map_err(|error| Error::Invalid(error.located(path.display())))?;
        Ok(Plan { text, folder: path.parent().map(Path::to_owned), follows_study: false })
    }

    /// Reads the text of a plan, in TOML or JSON.
    ///
    /// # Errors
    /// The text has a fault. The message has its line and column.
    pub fn parse(text: &str) -> Result<Plan, Error> {
        plan::Plan::read(text.as_bytes()).map_err(Error::invalid)?;
        Ok(Plan { text: text.into(), folder: None, follows_study: false })
    }

    /// The rules for a run with these options.
    pub(crate) fn for_run(&self, options: &RunOptions) -> plan::Plan {
        let plan = plan::Plan::read(&self.text).expect("each constructor has a valid text");
        let of_study = self.follows_study.then(|| options.earlier_version(&plan));
        of_study.flatten().unwrap_or(plan)
    }
}

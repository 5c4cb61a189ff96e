//! The interpreters that the operator supplies, and their packages.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use serde::{Deserialize, Serialize};

use crate::{Outcome, Sandbox, SandboxError};

/// A language in which scripts are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interpreter {
    R,
    Python,
}

/// An interpreter as scripts find it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Runtime {
    /// Such as `R 4.2.2`.
    pub version: String,
    /// The version of each package.
    pub packages: BTreeMap<String, String>,
}

impl Interpreter {
    pub const ALL: [Self; 2] = [Self::R, Self::Python];

    /// The interpreter for a file name.
    pub fn of_file(name: &str) -> Option<Self> {
        match name.rsplit_once('.')?.1 {
            "R" | "r" => Some(Self::R),
            "py" => Some(Self::Python),
            _ => None,
        }
    }

    pub fn program(self) -> &'static str {
        match self {
            Self::R => "Rscript",
            Self::Python => "python3",
        }
    }
}

impl Sandbox {
    /// Asks an interpreter for its packages, in a sandbox without data or foreign code.
    pub fn runtime(&self, interpreter: Interpreter) -> Result<Runtime, SandboxError> {
        let program = interpreter.program();
        let (flag, code, package) = match interpreter {
            Interpreter::R => ("-e", R_PACKAGES, "r-base-core"),
            Interpreter::Python => ("-c", PYTHON_PACKAGES, "python3"),
        };
        let probe = Self { software: self.software.clone(), seconds: 120, ..Self::default() };
        let mut run = probe.run(&[program, flag, code], Vec::new(), &AtomicBool::new(false))?;
        let list = run.outputs.pop().and_then(|output| output.content.ok());
        let list = list.filter(|_| run.outcome == Outcome::Completed);
        let list = list.ok_or(SandboxError::NoRuntime(program, package))?;

        // Of two installed versions, a script gets the first.
        let list = String::from_utf8_lossy(&list);
        let mut lines = list.lines();
        let version = lines.next().unwrap_or_default().to_owned();
        let packages = lines.rev().filter_map(|line| line.split_once(' '));
        let packages = packages.map(|(name, version)| (name.into(), version.into())).collect();
        Ok(Runtime { version, packages })
    }
}

const R_PACKAGES: &str = "p <- installed.packages(); writeLines(c(paste('R', getRversion()), \
                          paste(p[, 'Package'], p[, 'Version'])), 'output/packages')";

const PYTHON_PACKAGES: &str = "
import importlib.metadata, sys
with open('output/packages', 'w') as out:
    print('Python', sys.version.split()[0], file=out)
    for package in importlib.metadata.distributions():
        print(package.metadata['Name'], package.version, file=out)
";

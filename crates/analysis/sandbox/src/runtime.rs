//! The interpreters that the operator supplies, and their packages.

use std::collections::BTreeMap;
use std::io;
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
        let list = self.probe(&[program, flag, code], 120)?;
        let list = list.ok_or(SandboxError::NoRuntime(program, package))?;

        // Of two installed versions, a script gets the first.
        let mut lines = list.lines();
        let version = lines.next().unwrap_or_default().to_owned();
        let packages = lines.rev().filter_map(|line| line.split_once(' '));
        let packages = packages.map(|(name, version)| (name.into(), version.into())).collect();
        Ok(Runtime { version, packages })
    }

    /// Loads each package of an interpreter in a process of its own, as a script would. Returns
    /// those that fail, each with the last line of its error.
    pub fn failing_packages(
        &self,
        interpreter: Interpreter,
    ) -> Result<BTreeMap<String, String>, SandboxError> {
        let program = interpreter.program();
        let (flag, code) = match interpreter {
            Interpreter::R => ("-e", R_IMPORTS),
            Interpreter::Python => ("-c", PYTHON_IMPORTS),
        };
        let list = self.probe(&[program, flag, code], 3600)?;
        let list =
            list.ok_or_else(|| io::Error::other(format!("{program}: the test has failed")))?;
        let failures = list.lines().filter_map(|line| line.split_once(' '));
        Ok(failures.map(|(package, error)| (package.into(), error.into())).collect())
    }

    /// The text that a command of our own writes, unless it fails.
    fn probe(&self, command: &[&str], seconds: u32) -> Result<Option<String>, SandboxError> {
        let probe = Self { software: self.software.clone(), seconds, ..Self::default() };
        let mut run = probe.run(command, Vec::new(), &AtomicBool::new(false))?;
        let text = run.outputs.pop().and_then(|output| output.content.ok());
        let text = text.filter(|_| run.outcome == Outcome::Completed);
        Ok(text.map(|text| String::from_utf8_lossy(&text).into_owned()))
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

const R_IMPORTS: &str = "out <- file('output/failures', 'w'); \
    for (name in unique(rownames(installed.packages()))) if (name != 'translations') { \
    load <- shQuote(sprintf('invisible(loadNamespace(\"%s\"))', name)); \
    log <- suppressWarnings(system2('Rscript', c('-e', load), stdout = TRUE, stderr = TRUE)); \
    if (!is.null(attr(log, 'status'))) \
    writeLines(paste(name, paste(trimws(head(log, 4)), collapse = ' ')), out) }; close(out)";

const PYTHON_IMPORTS: &str = "
import importlib.metadata, subprocess, sys
with open('output/failures', 'w') as out:
    for package in importlib.metadata.distributions():
        name = package.metadata['Name']
        files = [file.parts for file in package.files or []]
        modules = {parts[0] for parts in files if parts[1:] == ('__init__.py',)}
        modules |= set((package.read_text('top_level.txt') or '').split())
        modules = {module for module in modules if module.isidentifier() and module[0] != '_'}
        own = {name.lower().replace('-', '_')} & modules
        for module in sorted(own or modules):
            run = subprocess.run([sys.executable, '-c', 'import ' + module], capture_output=True)
            if run.returncode:
                print(name, *run.stderr.decode(errors='replace').splitlines()[-1:], file=out)
                break
";

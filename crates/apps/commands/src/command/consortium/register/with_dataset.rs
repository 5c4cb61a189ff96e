//! `medveil dataset add --consents`: the forms that come with a new dataset.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use clap::Args;
use medveil_custodian::persons::Declaration;
use medveil_errors::message;
use medveil_steward::command::cores;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_table::{Hints, Job};

use super::Hospital;
use super::import::{BatchArgs, Confirmations, Report, import_files};
use crate::command::consortium::arguments::TransactionArgs;
use crate::node_args::NodeArgs;
use crate::signer::{SignArgs, Signer};

#[derive(Args, Debug)]
pub(crate) struct FormsArgs {
    /// Then record the patients' decisions in this file, like `consent import`; repeatable
    #[arg(long, value_name = "FILE", conflicts_with = "dry_run")]
    consents: Vec<PathBuf>,
    /// The form, whose SHA-256 is used for decisions without a digest
    #[arg(long, value_name = "FILE", requires = "consents")]
    form_of: Option<PathBuf>,
}

/// An import whose files exist, and whose signer belongs to the hospital.
pub(crate) struct Forms<'a> {
    files: &'a [PathBuf],
    batch: BatchArgs,
}

impl FormsArgs {
    /// Checks what can be checked before the dataset is registered; `None` without `--consents`.
    pub(crate) fn check(
        &self,
        dir: &Path,
        node: &NodeArgs,
        declaration: &Declaration,
        console: &Console,
    ) -> Result<Option<Forms<'_>>, Failure> {
        if self.consents.is_empty() {
            return Ok(None);
        }
        // A wrong guess would give these consents to other people with the same numbers.
        let mut issuers = declaration.issuer.iter().chain(declaration.columns.values());
        if issuers.any(|issuer| !issuer.is_hospital()) {
            return Err(Failure::invalid(message!(
                "consent.input",
                "the dataset has another system's numbers: leave out --consents, and say whose \
                 numbers the forms have with `consent import --issuer`",
                "该数据集使用其他系统的编号：请去掉 --consents，\
                 改用 `consent import --issuer` 指明表单使用哪个系统的编号"
            )));
        }
        for file in self.consents.iter().chain(&self.form_of) {
            let unreadable = |error| Failure::unusable(format!("{}: {error}", file.display()));
            std::fs::metadata(file).map_err(unreadable)?;
        }
        let sign = SignArgs { node: node.clone(), genesis: None, no_wait: false };
        let signer = Signer::new(&sign, console)?;
        signer.require_rules(3, console)?;
        Hospital::for_signer(dir, &signer, console)?;

        let common = TransactionArgs { sign, json: false };
        let batch = BatchArgs::new(dir.into(), self.form_of.clone(), common);
        Ok(Some(Forms { files: &self.consents, batch }))
    }

    /// Says that the command has stopped before the import.
    pub(crate) fn note_unrecorded(&self, console: &Console) {
        if !self.consents.is_empty() {
            console.wrapped(console.text(
                "The patients' decisions are not recorded; use `medveil consent import`.",
                "患者的决定尚未登记；请使用 `medveil consent import`。",
            ));
        }
    }
}

impl<'a> Forms<'a> {
    /// Records the decisions, once the dataset is registered.
    pub(crate) fn import(self, console: &Console) -> Result<Report<'a>, Failure> {
        let job = Job {
            threads: cores(),
            memory: 128 << 20,
            max_record: 4 << 20,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        let report =
            import_files(self.files, &self.batch, &Confirmations::default(), &job, console);
        if !report.as_ref().is_ok_and(|report| report.outcome().is_ok()) {
            console.wrapped(console.text(
                "The dataset is registered. To repeat the import, use `medveil consent import`.",
                "数据集已登记。如需重新导入，请使用 `medveil consent import`。",
            ));
        }
        report
    }
}

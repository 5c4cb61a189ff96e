//! Adds the consortium and PACS to the steward's commands.

use std::path::{Path, PathBuf};

use medveil_deid_core::plan::Plan;
#[cfg(feature = "desk")]
use medveil_desk::Options;
use medveil_steward::args::{DatabaseArgs, RunArgs, VerifyArgs};
use medveil_steward::console::Console;
use medveil_steward::extension::Extension;
use medveil_steward::failure::Failure;

use crate::args::{DeidArgs, LinkArgs};
use crate::command::consortium::emergency::report;
use crate::command::consortium::{evidence, linkage, trace_evidence};
use crate::pacs;

/// A program with the ledger.
pub struct Connected;

impl Extension for Connected {
    type LinkArgs = LinkArgs;

    fn link(args: &DeidArgs, plan: &Plan, console: &Console) -> Result<(), Failure> {
        linkage::prepare_run(args, plan, console)
    }

    fn verify(args: &VerifyArgs, console: &Console) -> Result<(), Failure> {
        let genesis = args.genesis.as_deref();
        if let Some(bytes) = evidence::evidence_in(&args.file)? {
            evidence::verify(&bytes, genesis, args.json, console)
        } else if let Some(page) = report::report_in(&args.file, console)? {
            report::verify(&page, genesis, args.json, console)
        } else if let Some(bytes) = trace_evidence::trace_in(&args.file) {
            trace_evidence::verify(&bytes, genesis, args.json, console)
        } else {
            medveil_steward::command::verify::run(args, console)
        }
    }

    fn check_pacs_address(argument: &str) -> Result<(), Failure> {
        pacs::refuse_secret(argument)
    }

    fn save_pacs(
        address: &Path,
        args: &DatabaseArgs,
        run: &RunArgs,
        console: &Console,
    ) -> Result<PathBuf, Failure> {
        pacs::save(address, args, run, console)
    }

    #[cfg(feature = "desk")]
    fn with_node(
        mut options: Options,
        dir: PathBuf,
        console: &Console,
    ) -> Result<Options, Failure> {
        let folder = medveil_node::Folder::new(&dir);
        let settings =
            folder.settings().map_err(|it| crate::node_failure::refused(&it, console))?;
        let mut address = settings.http;
        if address.ip().is_unspecified() {
            address.set_ip(std::net::Ipv4Addr::LOCALHOST.into());
        }
        let scheme = if settings.tls.is_some() { "https" } else { "http" };
        options.node.get_or_insert_with(|| format!("{scheme}://{address}"));
        if !options.account.get_or_insert_with(|| folder.administrator_key_file()).is_file() {
            return Err(Failure::unusable(console.text(
                "publishing needs an account: pass its key file to --account",
                "登记数据集需要账户：请用 --account 指定其密钥文件",
            )));
        }
        options.node_folder = Some(dir);
        Ok(options)
    }
}

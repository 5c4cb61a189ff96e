//! `medveil release serve`: gives releases to other programs on this machine as FHIR Bulk Data
//! ([Bulk Data Access IG 3.0.0](https://hl7.org/fhir/uv/bulkdata/STU3/export.html)).
//!
//! A release is in custody, sealed and in shards. No node can open it, only the account to which
//! it was granted. So this server runs where the key of the account is.

use std::path::{Path, PathBuf};

use clap::Args;
use medveil_bulk_export::router;
use medveil_ledger::ReleaseId;
use medveil_ledger::state::release::Release;
use medveil_protocol::{Record, paths};
use medveil_run::temporary::PrivateFolder;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals;

use super::custody::custody_client;
use super::output;
use super::release_files::take;
use crate::signer::SignArgs;

/// `medveil release serve`.
#[derive(Args, Debug)]
pub struct ServeArgs {
    /// The port on this machine
    #[arg(long, value_name = "PORT", default_value_t = 8085)]
    pub port: u16,
    /// The folder for temporary files [default: the system's]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// The account to which the releases were granted.
    #[command(flatten)]
    pub sign: SignArgs,
}

/// Runs the command.
pub fn run(args: &ServeArgs, console: &Console) -> Result<(), Failure> {
    let (sign, console) = (args.sign.clone(), *console);
    // Names a missing key or node at once, and not to the first program that asks.
    custody_client(&sign, &console).map(drop)?;
    let fetch = move |id: ReleaseId, out: &Path| -> Result<u64, Failure> {
        let client = custody_client(&sign, &console)?;
        let taken = take(&client, id, out, &console)?;
        let path = paths::release(id).with("version", taken.version);
        let found = output::get::<Record<Release>>(client.signer().client(), &path, &console)?;
        Ok(found.time_ms.unwrap_or(0))
    };
    let mut secret = [0; 16];
    getrandom::fill(&mut secret).map_err(Failure::unusable)?;
    signals::service();
    let private = args.dir.as_deref().map_or_else(PrivateFolder::new, PrivateFolder::new_in);
    let private = private.map_err(Failure::unusable)?;
    let folder = tempfile::tempdir_in(private.path()).map_err(Failure::unusable)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(Failure::unusable)?;
    let served = runtime.block_on(async {
        let listener = tokio::net::TcpListener::bind(("127.0.0.1", args.port)).await?;
        let base = format!("http://{}/{}", listener.local_addr()?, hex::encode(secret));
        console.note(console.say(
            format!(
                "releases are at {base}/Group/RELEASE/$export; Ctrl-C ends this, and removes \
                     the files"
            ),
            format!("发布的导出地址：{base}/Group/发布标识/$export；按 Ctrl-C 结束并删除文件"),
        ));
        let exports = router(base, folder, fetch);
        tokio::select! {
            served = axum::serve(listener, exports) => served,
            _ = signals::stopped() => Ok(()),
        }
    });
    // A release that is still being fetched is not waited for.
    runtime.shutdown_background();
    served.map_err(Failure::unusable)
}

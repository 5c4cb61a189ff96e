//! `medveil pacs receive`.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

use clap::Args;
use medveil_dimse::{Event, Inbox, Listener};
use medveil_errors::{Coded, message};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::{describe, note};

/// The arguments of `medveil pacs receive`.
#[derive(Debug, Args)]
pub struct ReceiveArgs {
    /// The folder for the identifiable images
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// The address to listen on; any other than loopback needs --allow
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:11112")]
    listen: SocketAddr,
    /// The hosts that may send
    #[arg(long, value_name = "IP", value_delimiter = ',')]
    allow: Vec<IpAddr>,
    /// The AE title that senders must call
    #[arg(long, value_name = "TITLE", default_value = "MEDVEIL")]
    ae_title: String,
}

/// Prints its address, and then the folder of each study that is ready.
pub(super) fn run(args: &ReceiveArgs, console: &Console) -> Result<(), Failure> {
    let title = args.ae_title.parse().map_err(Failure::invalid)?;
    let listener = Listener::bind(args.listen, title, &args.allow).map_err(Failure::invalid)?;
    let inbox = Inbox::open(&args.out).map_err(Failure::invalid)?;
    let stop = medveil_steward::signals::service();
    console.print(format_args!("dimse:{}@{}", args.ae_title, listener.address()))?;
    let report = |event| match event {
        Event::Received(folder, counts) => {
            // A closed output is no reason to refuse images.
            let _ =
                console.print(format_args!("{}: {}", folder.display(), describe(counts, console)));
        }
        Event::Held(folder) => console.note(format_args!(
            "{}: {}",
            folder.display(),
            console.text(
                "held back, since images may be missing; send the study again",
                "可能缺少图像，已暂扣；请重新发送该检查"
            )
        )),
        Event::Failed(peer, error) => note(&error.located(peer), console),
    };
    match inbox.serve(&listener, &stop, &report) {
        0 => Ok(()),
        held => Err(Failure::refusal(message!(
            "pacs.incomplete",
            "studies still held back as incomplete: {held}",
            "仍有 {held} 项检查因不完整而暂扣"
        ))),
    }
}

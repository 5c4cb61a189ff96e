//! `medveil desk`.

use std::process::{Command, Stdio};
use std::sync::Arc;

use medveil_desk::{serve_in_process, tools::Program};

use crate::args::DeskArgs;
use crate::console::Console;
use crate::failure::Failure;

/// Serves the pages for files, to this user of this machine, until the program is stopped.
pub fn run(args: &DeskArgs, console: &Console) -> Result<(), Failure> {
    // The pages run this program's consortium commands.
    let program = std::env::current_exe().map_err(Failure::unusable)?;
    let ready = |address: &str| {
        // Without an output nobody could read the address, but a browser may still open.
        let _ = console.print(address);
        console.note(console.text(
            "Open this address in a browser; it lets in whoever has it. Ctrl-C ends the program \
             and removes its copies of files.",
            "请在浏览器中打开此地址；持有该地址者即可进入。按 Ctrl-C 结束程序并删除其文件副本。",
        ));
        if args.open {
            open(address, console);
        }
    };
    let port = args.port.unwrap_or(0);
    serve_in_process(port, Arc::new(Program::new(program)), ready)
        .map_err(|error| Failure::unusable(format!("127.0.0.1:{port}: {error}")))
}

/// Opens an address in the browser of this user.
fn open(address: &str, console: &Console) {
    let (program, before): (&str, &[&str]) = match std::env::consts::OS {
        "macos" => ("open", &[]),
        "windows" => ("rundll32", &["url.dll,FileProtocolHandler"]),
        _ => ("xdg-open", &[]),
    };
    let mut command = Command::new(program);
    command.args(before).arg(address).stdin(Stdio::null());
    if command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().is_err() {
        console.note(console.text(
            "no browser was found: open the address yourself",
            "未找到浏览器：请自行打开该地址",
        ));
    }
}

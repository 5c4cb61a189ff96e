//! `medveil desk`.

use std::path::PathBuf;
use std::sync::Arc;

use medveil_desk::{Options, serve, tools::Program};
use medveil_platform::desktop;

use crate::args::DeskArgs;
use crate::console::Console;
use crate::extension::Extension;
use crate::failure::Failure;

/// Serves the pages for files, to this user of this machine, until the program is stopped.
pub fn run<E: Extension>(args: &DeskArgs, console: &Console) -> Result<(), Failure> {
    // The desk is also a library, so it waits for signals itself.
    crate::signals::service();
    // The pages run this program's consortium commands.
    let program = std::env::current_exe().map_err(Failure::unusable)?;
    let ready = |address: &str| {
        // Without an output nobody could read the address, but a browser may still open.
        let _ = console.print(address);
        console.note(console.text(
            "Open this address in a browser, and keep it private. Ctrl-C stops the program and \
             deletes its copies of your files.",
            "请在浏览器中打开此地址；持有该地址者即可进入。按 Ctrl-C 结束程序并删除其文件副本。",
        ));
        if args.open {
            open(address, console);
        }
    };
    let port = args.port.unwrap_or(0);
    serve(port, Arc::new(Program::new(program)), options::<E>(args, console)?, ready)
        .map_err(|error| Failure::unusable(format!("127.0.0.1:{port}: {error}")))
}

fn options<E: Extension>(args: &DeskArgs, console: &Console) -> Result<Options, Failure> {
    // The desk runs commands in other folders.
    let absolute = |path: Option<&PathBuf>| {
        path.map(std::path::absolute).transpose().map_err(Failure::unusable)
    };
    let account = std::env::var_os("MEDVEIL_ACCOUNT").map(PathBuf::from);
    let options = Options {
        home: absolute(args.home.as_ref())?,
        account: absolute(args.account.as_ref().or(account.as_ref()))?,
        node: args.node.clone(),
        ..Options::default()
    };
    options.home.iter().try_for_each(std::fs::create_dir_all).map_err(Failure::unusable)?;
    match absolute(args.dir.as_ref())? {
        Some(dir) => E::with_node(options, dir, console),
        None => Ok(options),
    }
}

/// Opens an address in the browser of this user.
fn open(address: &str, console: &Console) {
    if desktop::open_in_browser(address).is_err() {
        console.note(console.text(
            "no browser was found: open the address yourself",
            "未找到浏览器：请自行打开该地址",
        ));
    }
}

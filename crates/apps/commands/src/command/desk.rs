//! `medveil desk`.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::sync::Arc;

use medveil_desk::{Options, serve_in_process, tools::Program};

use crate::args::DeskArgs;
use crate::console::Console;
use crate::failure::Failure;

/// Serves the pages for files, to this user of this machine, until the program is stopped.
pub fn run(args: &DeskArgs, console: &Console) -> Result<(), Failure> {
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
    serve_in_process(port, Arc::new(Program::new(program)), options(args, console)?, ready)
        .map_err(|error| Failure::unusable(format!("127.0.0.1:{port}: {error}")))
}

fn options(args: &DeskArgs, console: &Console) -> Result<Options, Failure> {
    // The desk runs commands in other folders.
    let absolute = |path: Option<&PathBuf>| {
        path.map(std::path::absolute).transpose().map_err(Failure::unusable)
    };
    let account = std::env::var_os("MEDVEIL_ACCOUNT").map(PathBuf::from);
    let mut options = Options::default();
    options.home = absolute(args.home.as_ref())?;
    options.account = absolute(args.account.as_ref().or(account.as_ref()))?;
    options.node.clone_from(&args.node);
    options.home.iter().try_for_each(std::fs::create_dir_all).map_err(Failure::unusable)?;
    match absolute(args.dir.as_ref())? {
        Some(dir) => with_node(options, dir, console),
        None => Ok(options),
    }
}

/// Completes the options from a node's folder.
#[cfg(feature = "node")]
fn with_node(mut options: Options, dir: PathBuf, console: &Console) -> Result<Options, Failure> {
    let folder = medveil_node::Folder::new(&dir);
    let settings = folder.settings().map_err(|it| crate::node_failure::refused(&it, console))?;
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

#[cfg(not(feature = "node"))]
fn with_node(_: Options, _: PathBuf, console: &Console) -> Result<Options, Failure> {
    Err(Failure::unusable(
        console.text(
            "--dir needs a build with the `node` feature",
            "--dir 需要启用 `node` 特性的版本",
        ),
    ))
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

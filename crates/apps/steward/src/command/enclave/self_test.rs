//! `medveil enclave check`: whether scripts can run on this machine, with all of its packages.

use std::path::Path;

use medveil_enclave::{EnclaveError, Interpreter, SandboxError, memory_folder, read_settings};
use medveil_errors::{Coded as _, message};
use medveil_words::words;

use crate::console::{Console, printable};
use crate::failure::Failure;

pub(super) fn run(folder: Option<&Path>, console: &Console) -> Result<(), Failure> {
    let sandbox = folder.map(read_settings).transpose()?.unwrap_or_default();
    let (mut runtimes, mut failures) = (0, 0);
    for interpreter in Interpreter::ALL {
        let runtime = match sandbox.runtime(interpreter) {
            Err(error @ SandboxError::NoRuntime(..)) => {
                console.warn(error.to_message().in_language(console.language()));
                continue;
            }
            found => found.map_err(Failure::refusal)?,
        };
        let (version, all) = (&runtime.version, runtime.packages.len());
        let start = words!(
            "{version}: loading {all} packages, one by one",
            "{version}：正在逐一加载 {all} 个软件包"
        );
        console.note(start.in_language(console.language()));
        let failing = sandbox.failing_packages(interpreter).map_err(EnclaveError::from)?;
        let loaded = all.saturating_sub(failing.len());
        let summary = words!(
            "{version}: {loaded} of {all} packages load",
            "{version}：{all} 个软件包中有 {loaded} 个可以加载"
        );
        console.print(summary.in_language(console.language()))?;
        for (package, error) in &failing {
            console.print(printable(&format!("  {package}: {error}")))?;
        }
        (runtimes, failures) = (runtimes + 1, failures + failing.len());
    }

    // A load uses bubblewrap in another way.
    memory_folder::check(&std::env::temp_dir()).map_err(Failure::refusal)?;
    if runtimes == 0 || failures > 0 {
        return Err(Failure::refusal(message!(
            "enclave.runtime",
            "scripts cannot use all of this; install what is missing, or name its folder under \
             `software` in sandbox.toml",
            "脚本无法使用上述部分软件；请安装缺少的内容，或在 sandbox.toml 的 `software` \
             中列出其文件夹"
        )));
    }
    Ok(())
}

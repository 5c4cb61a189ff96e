//! Unpacks what a released program wrote. The tests of both programs share this file.

use std::path::Path;
use std::process::Command;

use crate::Home;

/// Unpacks a file from `tests/stored` of a crate in `crates/apps`.
pub fn unpack(home: &Home, app: &str, file: &str) {
    let apps = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let archive = apps.join(app).join("tests/stored").join(file);
    let status = Command::new("tar").arg("-xf").arg(archive).current_dir(home.path("")).status();
    assert!(status.unwrap().success(), "{file}");
}

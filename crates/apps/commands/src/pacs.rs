//! A PACS among the inputs: its studies are saved before a command begins, which then reads them
//! like any folder.

use std::path::{Path, PathBuf};

use medveil_dicomweb::{Address, AddressError, Pacs, PacsError};
use medveil_errors::{Coded, message};
use medveil_run::Stage;
use medveil_steward::args::{DatabaseArgs, RunArgs};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;

/// Refuses an argument with the password of a PACS in it: a message might repeat it.
///
/// # Errors
/// The part that holds the password.
pub fn refuse_secret(argument: &str) -> Result<(), Failure> {
    let begins = |start: &usize| *start == 0 || argument[..*start].ends_with('=');
    let Some(start) = argument.find(Address::SCHEME).filter(begins) else { return Ok(()) };
    match argument[start..].parse::<Address>() {
        Err(error @ (AddressError::Secret { .. } | AddressError::Url)) => {
            Err(Failure::invalid(error))
        }
        _ => Ok(()),
    }
}

/// Saves the studies of a PACS into the folder of `--save-extract`, as a whole or not at all, and
/// returns that folder.
///
/// # Errors
/// Faults of the address or the PACS; no folder.
pub fn save(
    address: &Path,
    args: &DatabaseArgs,
    run: &RunArgs,
    console: &Console,
) -> Result<PathBuf, Failure> {
    let Some(folder) = &args.save_extract else {
        return Err(Failure::invalid(message!(
            "usage.invalid",
            "the images of a PACS are saved before they are read: name a folder with \
             --save-extract",
            "PACS 中的图像须先保存再读取：请用 --save-extract 指定文件夹",
        )));
    };
    let kept = Stage::new(folder, &[], false).map_err(Failure::invalid)?;
    let address = address.to_string_lossy();
    if address.starts_with(medveil_dimse::Address::SCHEME) {
        crate::command::pacs::fetch::save_all(&address, kept.path(), console)?;
        kept.publish_raw_data().map_err(Failure::invalid)?;
        return Ok(folder.clone());
    }
    let address: Address = address.parse().map_err(Failure::invalid)?;
    let fail = |error: PacsError| Failure::invalid(error.located(&address));
    let cancelled = interruptible();
    let pacs = Pacs::open(&address, run.memory as u64, &cancelled).map_err(fail)?;
    let studies = pacs.studies().map_err(fail)?;
    let mut images = 0;
    let mut headless = 0;
    for study in &studies {
        let to = kept.path().join(study.folder());
        std::fs::create_dir_all(&to).map_err(|error| fail(PacsError::Write(error)))?;
        let retrieved = pacs.retrieve(study, &to).map_err(fail)?;
        images += retrieved.images;
        headless += retrieved.withheld.len();
    }
    if images == 0 {
        let none = match headless == 0 {
            true => message!("input.no_data", "the search finds no image", "未检索到任何图像"),
            false => message!(
                "input.no_data",
                "none of the images has the header of a DICOM file",
                "所有图像都没有 DICOM 文件头",
            ),
        };
        return Err(Failure::invalid(none.located(&address)));
    }
    kept.publish_raw_data().map_err(Failure::invalid)?;
    console.note(format_args!(
        "{address}: {}, {}",
        console.count(studies.len(), ["study", "studies", "项检查"]),
        console.count(images, ["image", "images", "幅图像"])
    ));
    Ok(folder.clone())
}

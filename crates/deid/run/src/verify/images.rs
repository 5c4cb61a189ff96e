//! Reads a folder of images and its release for the checker.

use super::release::FileCheck;
use crate::error::DatasetError;

pub(super) fn check(_file: &FileCheck<'_>) -> Result<(), DatasetError> {
    Ok(())
}

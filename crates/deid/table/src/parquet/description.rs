//! The format of a Parquet table in a receipt: `parquet (zstd) in parts, by value, zone PRC`.

use super::file::ParquetSource;
use super::parts::IN_PARTS;
use super::values::is_by_value;
use super::zone::TimeZone;

const BY_VALUE: &str = ", by value";
const ZONE: &str = ", zone ";

/// What a receipt says about a Parquet table. Other formats have the default.
#[derive(Clone, Debug, Default)]
pub struct ParquetDescription {
    /// Whether it was released as a folder of files.
    pub in_parts: bool,
    /// Whether it was read as a [`ParquetTable`](crate::ParquetTable).
    pub by_value: bool,
    /// The zone of its timestamps, for copies of the raw data that have lost it.
    pub zone: Option<TimeZone>,
}

impl ParquetDescription {
    /// Parses the `format` of a file in a receipt.
    pub fn parse(format: &str) -> ParquetDescription {
        ParquetDescription {
            in_parts: format.starts_with(IN_PARTS),
            by_value: format.contains(BY_VALUE),
            zone: format.split_once(ZONE).and_then(|(_, zone)| zone.parse().ok()),
        }
    }
}

/// Adds to `format` how the source was read.
pub(crate) fn receipt_format(format: &str, source: &ParquetSource) -> String {
    match &source.zone {
        _ if !is_by_value(source.schema()) => format.to_owned(),
        Some(zone) => format!("{format}{BY_VALUE}{ZONE}{zone}"),
        None => format!("{format}{BY_VALUE}"),
    }
}

//! Embeds a Serde type in a Borsh message, through `serialize_with` and `deserialize_with`.

use std::io::{Read, Result, Write};

use borsh::{BorshDeserialize, BorshSerialize};
use serde::de::DeserializeOwned;

/// Writes a value as length-prefixed JSON.
pub fn write<T: serde::Serialize, W: Write>(value: &T, writer: &mut W) -> Result<()> {
    BorshSerialize::serialize(&serde_json::to_vec(value)?, writer)
}

/// Reads what [`write()`] wrote.
pub fn read<T: DeserializeOwned, R: Read>(reader: &mut R) -> Result<T> {
    Ok(serde_json::from_slice(&Vec::<u8>::deserialize_reader(reader)?)?)
}

//! Command sets (PS3.7, 9.3) and query identifiers, both in Implicit VR Little Endian.

use std::collections::BTreeMap;

use dicom_core::Tag;
use dicom_dictionary_std::tags;
use medveil_dicom::exchange::Values;

use crate::error::DimseError;

pub(crate) const C_STORE: u16 = 0x0001;
pub(crate) const C_GET: u16 = 0x0010;
pub(crate) const C_FIND: u16 = 0x0020;
pub(crate) const C_MOVE: u16 = 0x0021;
pub(crate) const C_ECHO: u16 = 0x0030;
const RESPONSE: u16 = 0x8000;
const NO_DATA_SET: u16 = 0x0101;

pub(crate) const SUCCESS: u16 = 0;

pub(crate) fn is_pending(status: u16) -> bool {
    matches!(status, 0xff00 | 0xff01)
}

pub(crate) fn is_warning(status: u16) -> bool {
    matches!(status, 0x0001 | 0xb000..=0xbfff)
}

/// A received command.
pub(crate) struct Command {
    /// The ID of its presentation context.
    pub context: u8,
    pub field: u16,
    pub class: String,
    pub instance: String,
    pub has_data: bool,
    /// The sub-operations of a retrieval, whatever their state.
    pub operations: u64,
    pub failed: u16,
    id: u16,
    status: Option<u16>,
}

impl Command {
    pub fn parse(context: u8, bytes: &[u8]) -> Option<Self> {
        let values = Values::implicit(bytes);
        let number = |tag| values.bytes(tag).first_chunk().copied().map(u16::from_le_bytes);
        let operations = [
            tags::NUMBER_OF_REMAINING_SUBOPERATIONS,
            tags::NUMBER_OF_COMPLETED_SUBOPERATIONS,
            tags::NUMBER_OF_FAILED_SUBOPERATIONS,
            tags::NUMBER_OF_WARNING_SUBOPERATIONS,
        ];
        Some(Self {
            context,
            field: number(tags::COMMAND_FIELD)?,
            class: values.text(tags::AFFECTED_SOP_CLASS_UID),
            instance: values.text(tags::AFFECTED_SOP_INSTANCE_UID),
            has_data: number(tags::COMMAND_DATA_SET_TYPE)? != NO_DATA_SET,
            operations: operations.into_iter().filter_map(number).map(u64::from).sum(),
            failed: number(tags::NUMBER_OF_FAILED_SUBOPERATIONS).unwrap_or(0),
            id: number(tags::MESSAGE_ID).unwrap_or(0),
            status: number(tags::STATUS),
        })
    }

    /// The status, if this is a response to `request`.
    pub fn status(&self, request: u16) -> Result<u16, DimseError> {
        self.status.filter(|_| self.field == request | RESPONSE).ok_or_else(DimseError::unexpected)
    }

    pub fn response(&self, status: u16) -> Elements {
        let response = Elements::default()
            .uid(tags::AFFECTED_SOP_CLASS_UID, &self.class)
            .number(tags::COMMAND_FIELD, self.field | RESPONSE)
            .number(tags::MESSAGE_ID_BEING_RESPONDED_TO, self.id)
            .number(tags::COMMAND_DATA_SET_TYPE, NO_DATA_SET)
            .number(tags::STATUS, status);
        if self.instance.is_empty() {
            return response;
        }
        response.uid(tags::AFFECTED_SOP_INSTANCE_UID, &self.instance)
    }
}

/// A command set or an identifier to send.
#[derive(Default)]
pub(crate) struct Elements(BTreeMap<Tag, Vec<u8>>);

impl Elements {
    /// Only one request is outstanding at a time, so all have the same message ID.
    pub fn request(field: u16, class: &str) -> Self {
        let request = Self::default()
            .uid(tags::AFFECTED_SOP_CLASS_UID, class)
            .number(tags::COMMAND_FIELD, field)
            .number(tags::MESSAGE_ID, 1);
        if field == C_ECHO {
            return request.number(tags::COMMAND_DATA_SET_TYPE, NO_DATA_SET);
        }
        request.number(tags::PRIORITY, 0).number(tags::COMMAND_DATA_SET_TYPE, 1)
    }

    /// A study-level identifier. An empty UID matches every study.
    pub fn study(uid: &str) -> Self {
        Self::default().text(tags::QUERY_RETRIEVE_LEVEL, "STUDY").uid(tags::STUDY_INSTANCE_UID, uid)
    }

    pub fn uid(self, tag: Tag, value: &str) -> Self {
        self.with(tag, value.into(), 0)
    }

    pub fn text(self, tag: Tag, value: &str) -> Self {
        self.with(tag, value.into(), b' ')
    }

    pub fn number(self, tag: Tag, value: u16) -> Self {
        self.with(tag, value.to_le_bytes().into(), 0)
    }

    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (Tag(group, element), value) in &self.0 {
            bytes.extend(group.to_le_bytes());
            bytes.extend(element.to_le_bytes());
            bytes.extend((value.len() as u32).to_le_bytes());
            bytes.extend(value);
        }
        bytes
    }

    pub fn encode_command(self) -> Vec<u8> {
        let length = self.encode().len() as u32;
        self.with(tags::COMMAND_GROUP_LENGTH, length.to_le_bytes().into(), 0).encode()
    }

    fn with(mut self, tag: Tag, mut value: Vec<u8>, padding: u8) -> Self {
        value.resize(value.len().next_multiple_of(2), padding);
        self.0.insert(tag, value);
        self
    }
}

//! An association in either role: negotiation, and messages as streams of fragments (PS3.8).
//!
//! `dicom-ul` encodes the PDUs. Its own association types are not used, because they cannot be
//! cancelled and their acceptor refuses transfer syntaxes that the library cannot decode.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::atomic::AtomicBool;

use dicom_dictionary_std::uids::DICOM_APPLICATION_CONTEXT;
use dicom_ul::pdu::{
    AssociationAC, AssociationRJ, AssociationRJResult, AssociationRJServiceUserReason as Rejection,
    AssociationRJSource, AssociationRQ, PDV_HEADER_SIZE, PDataValue, PDataValueType, Pdu,
    PresentationContextProposed, PresentationContextResult,
    PresentationContextResultReason as Reason, RequestorRoles, UserVariableItem,
};
use medveil_errors::phrase;

use crate::address::{Address, AeTitle};
use crate::command::{Command, Elements};
use crate::contexts::{self, Context, unpadded};
use crate::error::DimseError;
use crate::socket::{HANDSHAKE_TIMEOUT, Socket};

/// An association. Dropping it without a release aborts it.
pub(crate) struct Association<'a> {
    pub socket: Socket<'a>,
    pub accepted: BTreeMap<u8, Context>,
    /// A class that the peer proposed only in syntaxes that we refuse.
    pub refused: Option<Context>,
    fragment_size: u64,
    pending: VecDeque<PDataValue>,
    is_released: bool,
}

impl<'a> Association<'a> {
    /// Connects, proposing `outgoing` as SCU and `incoming` as SCP.
    pub fn request(
        address: &Address,
        outgoing: &[Context],
        incoming: &[Context],
        cancelled: &'a AtomicBool,
    ) -> Result<Self, DimseError> {
        let timeout = address.timeout.min(HANDSHAKE_TIMEOUT);
        let mut stream = Err(ErrorKind::AddrNotAvailable.into());
        for peer in address.resolve()? {
            stream = stream.or_else(|_| TcpStream::connect_timeout(&peer, timeout));
        }
        let socket = stream.and_then(|stream| Socket::new(stream, timeout, cancelled));
        let mut socket = socket.map_err(DimseError::Connect)?;
        let proposed: BTreeMap<u8, &Context> =
            (1..=u8::MAX).step_by(2).zip(outgoing.iter().chain(incoming)).collect();
        let classes: BTreeSet<_> = incoming.iter().map(|context| context.class.clone()).collect();
        let roles = classes.into_iter().map(|class| {
            let roles = RequestorRoles { scu: false, scp: true };
            UserVariableItem::ScuScpRoleSelectionSubItem(class, roles)
        });
        let contexts = proposed.iter().map(|(id, context)| PresentationContextProposed {
            id: *id,
            abstract_syntax: context.class.clone(),
            transfer_syntaxes: vec![context.syntax.clone()],
        });
        socket.send(&Pdu::AssociationRQ(AssociationRQ {
            protocol_version: 1,
            calling_ae_title: address.calling.to_string(),
            called_ae_title: address.called.to_string(),
            application_context_name: DICOM_APPLICATION_CONTEXT.into(),
            presentation_contexts: contexts.collect(),
            user_variables: user_information().into_iter().chain(roles).collect(),
        }))?;
        let answer = match socket.receive()? {
            Pdu::AssociationAC(answer) => answer,
            Pdu::AssociationRJ(rejection) => return Err(rejected(&rejection)),
            _ => return Err(DimseError::unexpected()),
        };
        let accepted = answer.presentation_contexts.iter().filter_map(|result| {
            let context = *proposed.get(&result.id)?;
            let is_same = unpadded(&result.transfer_syntax) == context.syntax;
            (result.reason == Reason::Acceptance && is_same).then(|| (result.id, context.clone()))
        });
        socket.timeout = address.timeout;
        Ok(Self::new(socket, accepted.collect(), &answer.user_variables))
    }

    /// Answers a peer that calls `title`, accepting the classes for which `is_served` holds.
    pub fn accept(
        socket: Socket<'a>,
        title: &AeTitle,
        is_served: fn(&str) -> bool,
    ) -> Result<Self, DimseError> {
        let Pdu::AssociationRQ(request) = socket.receive()? else {
            return Err(DimseError::unexpected());
        };
        if unpadded(&request.called_ae_title) != title.0 {
            let source = AssociationRJSource::ServiceUser(Rejection::CalledAETitleNotRecognized);
            let rejection = AssociationRJ { result: AssociationRJResult::Permanent, source };
            socket.send(&rejection.clone().into())?;
            return Err(rejected(&rejection));
        }
        let (mut accepted, mut refused, mut results) = (BTreeMap::new(), Vec::new(), Vec::new());
        for proposed in request.presentation_contexts.iter().take(contexts::MAX_CONTEXTS) {
            let (id, class) = (proposed.id, unpadded(&proposed.abstract_syntax).to_owned());
            let syntax = contexts::choose_syntax(&proposed.transfer_syntaxes);
            let reason = if !is_served(&class) {
                Reason::AbstractSyntaxNotSupported
            } else if let Some(syntax) = syntax {
                accepted.insert(id, Context { class, syntax: syntax.to_owned() });
                Reason::Acceptance
            } else {
                let syntax = proposed.transfer_syntaxes.first().cloned().unwrap_or_default();
                refused.push(Context { class, syntax });
                Reason::TransferSyntaxesNotSupported
            };
            let transfer_syntax = syntax.unwrap_or(contexts::IMPLICIT).to_owned();
            results.push(PresentationContextResult { id, reason, transfer_syntax });
        }
        socket.send(&Pdu::AssociationAC(AssociationAC {
            protocol_version: 1,
            calling_ae_title: request.calling_ae_title,
            called_ae_title: request.called_ae_title,
            application_context_name: DICOM_APPLICATION_CONTEXT.into(),
            presentation_contexts: results,
            user_variables: user_information(),
        }))?;
        refused.retain(|context| accepted.values().all(|other| other.class != context.class));
        let mut association = Self::new(socket, accepted, &request.user_variables);
        association.refused = refused.pop();
        Ok(association)
    }

    fn new(socket: Socket<'a>, accepted: BTreeMap<u8, Context>, peer: &[UserVariableItem]) -> Self {
        let limit = peer.iter().find_map(|item| match item {
            // Zero means no limit.
            UserVariableItem::MaxLength(length @ 1..) => Some(*length),
            _ => None,
        });
        let size = limit.unwrap_or(MAX_PDU).clamp(PDV_HEADER_SIZE + 2, MAX_PDU) - PDV_HEADER_SIZE;
        let (fragment_size, pending) = (u64::from(size & !1), VecDeque::new());
        Self { socket, accepted, refused: None, fragment_size, pending, is_released: false }
    }

    /// The ID under which a context was accepted.
    pub fn id(&self, wanted: &Context) -> Option<u8> {
        self.accepted.iter().find(|(_, context)| *context == wanted).map(|(id, _)| *id)
    }

    pub fn send_command(&self, context: u8, command: Elements) -> Result<(), DimseError> {
        self.send(context, &PDataValueType::Command, &mut command.encode_command().as_slice())
    }

    pub fn send_data(&self, context: u8, mut data: impl Read) -> Result<(), DimseError> {
        self.send(context, &PDataValueType::Data, &mut data)
    }

    /// The next command; `None` if the peer asks for release.
    pub fn next_command(&mut self) -> Result<Option<Command>, DimseError> {
        if !self.fill()? {
            return Ok(None);
        }
        let mut bytes = Vec::new();
        let context = self.receive(&PDataValueType::Command, &mut bytes, MAX_MESSAGE)?;
        Command::parse(context, &bytes).map(Some).ok_or_else(DimseError::unexpected)
    }

    /// The next command, where the peer owes one.
    pub fn command(&mut self) -> Result<Command, DimseError> {
        self.next_command()?.ok_or(DimseError::Broken)
    }

    /// The identifier that follows a response; empty if there is none.
    pub fn identifier(&mut self, response: &Command) -> Result<Vec<u8>, DimseError> {
        let mut bytes = Vec::new();
        if response.has_data {
            self.receive_data(&mut bytes, MAX_MESSAGE)?;
        }
        Ok(bytes)
    }

    pub fn receive_data(&mut self, out: &mut dyn Write, limit: u64) -> Result<(), DimseError> {
        self.receive(&PDataValueType::Data, out, limit).map(drop)
    }

    /// Ends the association. Every request has its response by now, so a failure loses nothing.
    pub fn release(mut self) {
        self.socket.timeout = self.socket.timeout.min(HANDSHAKE_TIMEOUT);
        let answer = self.socket.send(&Pdu::ReleaseRQ).and_then(|()| self.socket.receive());
        self.is_released = answer.is_ok();
    }

    pub fn confirm_release(mut self) {
        self.is_released = self.socket.send(&Pdu::ReleaseRP).is_ok();
    }

    fn send(
        &self,
        id: u8,
        kind: &PDataValueType,
        content: &mut dyn Read,
    ) -> Result<(), DimseError> {
        let mut read = || {
            let mut data = Vec::with_capacity(self.fragment_size as usize);
            (&mut *content).take(self.fragment_size).read_to_end(&mut data).map(|_| data)
        };
        let mut next = read()?;
        loop {
            let data = std::mem::replace(&mut next, read()?);
            let (is_last, value_type) = (next.is_empty(), kind.clone());
            let value = PDataValue { presentation_context_id: id, value_type, is_last, data };
            self.socket.send(&Pdu::PData { data: vec![value] })?;
            if is_last {
                return Ok(());
            }
        }
    }

    /// Copies fragments up to the last one, and returns their context ID.
    fn receive(
        &mut self,
        kind: &PDataValueType,
        out: &mut dyn Write,
        mut limit: u64,
    ) -> Result<u8, DimseError> {
        loop {
            self.fill()?;
            let value = self.pending.pop_front().ok_or(DimseError::Broken)?;
            if value.value_type != *kind {
                return Err(DimseError::unexpected());
            }
            limit = limit.checked_sub(value.data.len() as u64).ok_or_else(DimseError::too_large)?;
            out.write_all(&value.data)?;
            if value.is_last {
                return Ok(value.presentation_context_id);
            }
        }
    }

    /// Waits for a fragment. Returns `false` if the peer asks for release instead.
    fn fill(&mut self) -> Result<bool, DimseError> {
        while self.pending.is_empty() {
            match self.socket.receive()? {
                Pdu::PData { data } => self.pending = data.into(),
                Pdu::ReleaseRQ => return Ok(false),
                _ => return Err(DimseError::unexpected()),
            }
        }
        Ok(true)
    }
}

impl Drop for Association<'_> {
    fn drop(&mut self) {
        if !self.is_released {
            self.socket.abort();
        }
    }
}

fn user_information() -> Vec<UserVariableItem> {
    vec![
        UserVariableItem::MaxLength(MAX_PDU),
        UserVariableItem::ImplementationClassUID(dicom_ul::IMPLEMENTATION_CLASS_UID.into()),
        UserVariableItem::ImplementationVersionName("MEDVEIL".into()),
    ]
}

fn rejected(rejection: &AssociationRJ) -> DimseError {
    DimseError::Rejected(match rejection.source {
        AssociationRJSource::ServiceUser(Rejection::CalledAETitleNotRecognized) => {
            phrase!("unknown called AE title", "被叫 AE 名称未知")
        }
        _ if rejection.result == AssociationRJResult::Transient => return DimseError::Busy,
        _ => phrase!(
            "check that the PACS knows this host and the `calling` AE title",
            "请确认 PACS 已登记本机地址和 `calling` 指定的 AE 名称",
        ),
    })
}

const MAX_PDU: u32 = 128 << 10;
/// The limit for a command or an identifier, which may list every failed instance of a study.
const MAX_MESSAGE: u64 = 16 << 20;

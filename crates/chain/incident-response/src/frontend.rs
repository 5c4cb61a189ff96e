//! The I/O that a response needs.

use medveil_incidents::{Case, Remedy, Step};
use medveil_ledger::{
    AccountId, Action, Digest, Genesis, ObjectRef, OrganisationId, PublicKey, Suite,
};
use medveil_protocol::List;
use medveil_words::Words;
use serde::de::DeserializeOwned;

/// Blocking reads of a node's API. Paths are relative to `/api/v1/`.
pub trait Api {
    type Error;

    fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, Self::Error>;

    /// Like [`Api::get`], but returns `None` if the resource does not exist.
    fn find<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, Self::Error>;

    /// The evidence file of a resource.
    fn evidence(&self, path: &str) -> Result<Vec<u8>, Self::Error>;

    fn genesis(&self) -> Result<Genesis, Self::Error>;

    /// Builds the front end's error.
    fn error(&self, kind: ErrorKind, message: Words) -> Self::Error;

    /// Whether the node understood the request and refused it.
    fn is_refusal(error: &Self::Error) -> bool;
}

/// Why a response cannot continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The ledger contradicts the case.
    Refused,
    /// The node's answer is malformed.
    Malformed,
}

/// A step, with the id and height of its transaction if one was signed.
pub type Signed = (Step, Option<(Digest, u64)>);

/// Signs for the responder, and stores what the ledger does not.
pub trait Frontend: Api {
    /// Signs an action, or defers it and returns a step with `Progress::Would`.
    fn sign(
        &mut self,
        remedy: Remedy,
        object: ObjectRef,
        action: Action,
    ) -> Result<Signed, Self::Error>;

    /// Like [`Frontend::sign`], for replacing all keys of an account with a new one.
    fn replace_keys(&mut self, account: AccountId, suite: Suite) -> Result<Signed, Self::Error>;

    /// The replacement key that this responder has generated, and the name of its file.
    fn replacement_key(&self) -> Result<Option<(PublicKey, String)>, Self::Error>;

    /// Whether an earlier run chose to keep the leaked release as evidence.
    fn keeps_release(&self) -> bool;

    /// Called before the case's digest goes on the ledger, for front ends that store it only then.
    fn on_open(&self, _case: &Case) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Called when a leaked release is kept as evidence.
    fn on_keep_release(&self) -> Result<(), Self::Error> {
        Ok(())
    }

    /// In a drill on a real consortium, the object whose audit log receives the notes.
    fn drill(&self) -> Option<ObjectRef> {
        None
    }

    /// How remarks refer to an organisation.
    fn name(&self, organisation: OrganisationId) -> String {
        organisation.to_string()
    }
}

/// The newest `limit` items of a list, and whether there are more or access was refused.
pub(crate) fn newest<A: Api, T: DeserializeOwned>(
    api: &A,
    path: &str,
    limit: usize,
) -> Result<(Vec<T>, bool), A::Error> {
    let separator = if path.contains('?') { '&' } else { '?' };
    let (mut items, mut cursor) = (Vec::new(), String::new());
    while items.len() < limit {
        let page: List<T> = match api.get(&format!("{path}{separator}limit=500{cursor}")) {
            Err(error) if A::is_refusal(&error) => return Ok((Vec::new(), true)),
            page => page?,
        };
        items.extend(page.items);
        let Some(next) = page.next else { return Ok((items, false)) };
        cursor = format!("&cursor={next}");
    }
    Ok((items, true))
}

pub(crate) fn refused<A: Api>(api: &A, en: impl Into<String>, zh: impl Into<String>) -> A::Error {
    api.error(ErrorKind::Refused, Words { en: en.into(), zh: zh.into() })
}

pub(crate) fn invalid_id<A: Api>(api: &A) -> A::Error {
    api.error(ErrorKind::Malformed, Words { en: "invalid id".into(), zh: "编号无效".into() })
}

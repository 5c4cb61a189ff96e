//! Signs HTTP requests to custody endpoints. `medveil_node::custody::auth` describes the format and
//! verifies it.

use medveil_ledger::{
    AccountId, Canonical as _, ChainId, Digest, OrganisationId, PublicKey, Signature,
};

/// The header of a request.
pub const REQUEST_HEADER: &str = "medveil-request";

/// The signed parts of a request.
#[derive(Clone, Copy, Debug)]
pub struct Line<'a> {
    /// The chain.
    pub chain: ChainId,
    /// The method, such as `GET`.
    pub method: &'a str,
    /// The path with its query.
    pub path: &'a str,
    /// The organisation to whose node the request goes.
    pub receiver: OrganisationId,
    /// The body.
    pub body: &'a [u8],
}

impl Line<'_> {
    /// The digest that is signed.
    pub fn digest(&self, time_ms: u64, nonce: &[u8; 16]) -> Digest {
        let hash = |bytes: &[u8]| Digest::of("medveil/http-part/1", &[bytes]).0;
        let (method, path) = (hash(self.method.as_bytes()), hash(self.path.as_bytes()));
        let (body, time) = (hash(self.body), time_ms.to_be_bytes());
        let parts: [&[u8]; 7] =
            [&self.chain.0, &method, &path, self.receiver.padded(), &time, nonce, &body];
        Digest::of("medveil/http-request/1", &parts)
    }

    /// Returns the header of this request and the signed digest. `sign` signs a digest and returns
    /// its key with the signature.
    ///
    /// # Errors
    /// The errors of `sign`.
    pub fn sign<E>(
        &self,
        account: AccountId,
        time_ms: u64,
        nonce: [u8; 16],
        sign: impl FnOnce(Digest) -> Result<(PublicKey, Signature), E>,
    ) -> Result<(String, Digest), E> {
        let digest = self.digest(time_ms, &nonce);
        let (key, signature) = sign(digest)?;
        let (signature, nonce) = (hex::encode(signature.encode()), hex::encode(nonce));
        let text = format!(
            "account={account}; key={key}; time={time_ms}; nonce={nonce}; signature={signature}"
        );
        Ok((text, digest))
    }
}

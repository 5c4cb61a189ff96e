//! Connections between members. Under the national suite, they run in TLS 1.3 with SM2, SM3 and
//! SM4 (RFC 8998).
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//!                   international              national
//!  consensus port   commonware's stream        commonware's stream, inside TLS
//!  HTTP port        signed requests            signed requests, inside TLS
//! ```
//!
//! rustls runs the protocol, and this crate gives it the algorithms. Both ends prove that they hold
//! the SM2 key that the ledger records for them, so there is no certificate authority. The suite is
//! never negotiated: it follows from the genesis, and a peer of the other one is refused.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `tls` | the algorithms of RFC 8998 for rustls; certificates, and whose are accepted |
//! | `consensus`, `tunnel` | the handshakes of consensus; its byte streams, with or without TLS |
//! | `directory` | the addresses and SM2 keys of peers |
//! | `http` | an HTTP client for one member |
//! | `failure` | why a handshake fails, and how often the log says so |

mod consensus;
mod directory;
mod failure;
mod http;
mod tls;
mod tunnel;

pub use {
    consensus::{HANDSHAKE_TIMEOUT, Transport},
    directory::{Directory, split_address},
    failure::{Failure, FailureLog},
    http::http_agent,
    tls::{Identity, MemberKey, peer_key, prefers_national},
};

//! The kinds of visitors.

use super::sessions::Session;

/// Somebody who asks for something.
pub(crate) enum Visitor {
    /// Treated like the operator of this machine.
    Trusted,
    /// Signed in.
    Account(Session),
    /// Signed in once, and the session is over.
    Expired,
    /// Unknown.
    Public,
}

/// The account that makes a request, for answers that leave out what only some may read. A request
/// without it may read everything that its endpoint gives.
#[derive(Clone)]
pub(crate) struct Reader(pub(crate) Session);

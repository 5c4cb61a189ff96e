//! The backup history of a node.

use crate::{Notice, message::messages};

messages! {
    /// One run of `medveil node backup`.
    pub struct Backup {
        pub started_ms: u64,
        /// Null if it is still running, or was interrupted.
        pub finished_ms: Option<u64>,
        pub destination: String,
        /// The height of the saved chain. Null if the node was not running.
        pub height: Option<u64>,
        /// Whether it is encrypted to a recovery key that the operator has made.
        #[serde(default)]
        pub has_recovery_key: bool,
        pub failure: Option<Notice>,
    }
}

impl Backup {
    /// Whether it finished without a failure.
    pub fn is_complete(&self) -> bool {
        self.finished_ms.is_some() && self.failure.is_none()
    }
}

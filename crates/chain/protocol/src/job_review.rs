//! Output checking: what a hospital's reviewers see of jobs.

use medveil_ledger::{Digest, OrganisationId, RequestId};

use crate::message::messages;

messages! {
    /// An answer that awaits the hospitals' review. It may reveal patients.
    pub struct HeldAnswer {
        /// The `request` of the `request.vote` that releases or refuses it.
        pub review: RequestId,
        /// The answer's digest on the ledger.
        pub output: Digest,
        pub reasons: Vec<HoldReason>,
        /// The text of `answer.json`.
        pub answer: String,
        /// The text of `answer.csv`.
        pub csv: String,
    }

    /// Why disclosure control doubts an answer.
    pub struct HoldReason {
        pub code: String,
        pub en: String,
        pub zh: String,
    }

    /// A recipient's questions that selected fewer patients than the minimum.
    pub struct SmallSelections {
        pub recipient: OrganisationId,
        pub count: u64,
        /// At most 20 of these jobs, the newest first.
        pub jobs: Vec<RequestId>,
    }
}

//! The codes of patients in a study of the consortium, as a run gets them.

use medveil_deid_core::codes::CodeTable;
use medveil_deid_core::linked_codes::LinkedCode;

/// The linked codes of a run.
#[derive(Default)]
pub(crate) struct Codes {
    /// The codes by their digests.
    pub(crate) known: Vec<([u8; 16], LinkedCode)>,
    /// Whether the run goes on without the code of a patient. An auditor has only the codes of the
    /// rows that were released.
    pub(crate) may_lack: bool,
}

impl Codes {
    pub(crate) fn table(&self) -> CodeTable {
        let table = CodeTable::of_linked(self.known.iter().copied());
        if self.may_lack { table.for_a_trial() } else { table }
    }
}

//! What the cleaning of a note knows about its patient.

use medveil_deid_core::action::ShiftedDates;
use medveil_deid_core::kind::Kind;

/// The patient of a note. It holds patient data.
#[derive(PartialEq, Eq)]
pub struct NotePatient {
    /// The canonical id, which sets the date shift.
    pub number: String,
    /// The names, numbers and addresses in the patient's other records.
    pub identifiers: Vec<(Kind, String)>,
    /// `None` if the dates in the patient's notes become tags.
    pub dates: Option<ShiftedDates>,
    /// Whether `lookup` leaves the patient out.
    pub is_excluded: bool,
    /// What is put before the paths of the patient's notes; empty without a pseudonym.
    pub folder: String,
}

impl std::fmt::Debug for NotePatient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NotePatient")
    }
}

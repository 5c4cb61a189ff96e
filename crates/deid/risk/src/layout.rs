//! What the columns of a table mean to a recipient.

use medveil_deid_core::code::calendar::{Date, Order};
use medveil_deid_core::kind::Kind;
use medveil_schema::ValueType;

use crate::event::UNNAMED;

/// The columns of a table, and the way in which its records are linked.
#[derive(Clone, Debug)]
pub struct Layout {
    pub columns: Vec<Column>,
    pub grain: Grain,
    /// Whether the release shows which records belong to one patient.
    pub is_linked: bool,
}

/// What one record of a table describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grain {
    Patient,
    Visit,
    /// A part of a visit, such as one result. Without a visit number, the records of one day form
    /// a visit.
    Detail,
}

#[derive(Clone, Debug)]
pub struct Column {
    pub kind: Option<Kind>,
    pub role: Role,
    pub topic: Option<Topic>,
    /// Whether the plan names it as a quasi-identifier.
    pub is_named: bool,
    /// Whether it has dates that moved by the patient's secret shift.
    pub is_shifted: bool,
    pub value_type: ValueType,
    pub date_order: Option<Order>,
}

/// What the source dictionary adds to a [`Column`].
#[derive(Clone, Debug)]
pub struct ColumnMarks {
    /// Whether its role is only a guess. The upper end of the risk counts it as known.
    pub is_unconfirmed: bool,
    /// Whether only some of a patient's rows have a cell for it, as for an item of a long table.
    pub is_sparse: bool,
    /// Whether the other rows lack even its label, which local recoding would give them.
    pub is_label_sparse: bool,
    /// The source's own days for "none".
    pub placeholders: Vec<Date>,
    /// The finest trait that it gives back: the age, or the date of birth.
    pub derived_from: Option<Kind>,
    /// Whether the steward has accepted that. It then counts in the figures, but not for the limit.
    pub is_overruled: bool,
    /// Whether it groups patients, and may be emptied to meet the limit.
    pub is_expendable_group: bool,
    /// Whether it is a derived number, and may be emptied to meet the limit.
    pub is_expendable_score: bool,
}

/// The part that a column plays in a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A removed identifier, or the pseudonym of the patient or the visit.
    Unused,
    /// Another pseudonym of the patient's own. It tells only whether the cell was filled.
    Pseudonym,
    /// The pseudonym of another patient, such as a mother or a contact.
    Relative,
    /// A pseudonym that records of several patients share, such as that of a doctor.
    Reference,
    Demographic,
    /// A fact that a visitor knows.
    Visit,
    /// The date of the record.
    Start,
    /// The date of discharge.
    End,
    /// One of these two in another form, such as with its time of day.
    RepeatedDate,
    OtherDate,
    FreeText,
    /// The time since the visit began, as a number. Like free text, it is assumed to give the visit
    /// away.
    RelativeTime,
    /// An amount that is a part of the bill.
    Charge,
    /// Anything else in the chart.
    Content,
}

/// The part that a column plays in linked analyses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topic {
    Diagnosis,
    Drug,
    /// Numbers, with the column that names the test if there are several.
    Result {
        test: Option<usize>,
    },
}

impl Role {
    /// Whether the measure reads more of a released cell than whether it is empty.
    pub fn needs_released_text(self) -> bool {
        !matches!(self, Role::Unused | Role::Pseudonym | Role::Relative)
    }

    /// Whether it is assumed to give away the hidden facts of its visit.
    pub(crate) fn gives_facts_away(self) -> bool {
        matches!(self, Role::FreeText | Role::RelativeTime | Role::Charge)
    }
}

impl Column {
    pub(crate) fn fact_kind(&self) -> u8 {
        self.kind.map_or(UNNAMED, |kind| kind as u8)
    }

    /// Whether confirming it could add to what a recipient knows of a patient.
    pub(crate) fn may_be_known(&self) -> bool {
        self.role != Role::Demographic && self.role.needs_released_text()
    }

    /// Whether it has a demographic that is the same in all of a patient's records.
    pub(crate) fn is_lasting(&self) -> bool {
        self.role == Role::Demographic && !self.is_shifted && self.kind != Some(Kind::Age)
    }
}

impl Layout {
    pub(crate) fn position(&self, role: Role) -> Option<usize> {
        self.columns.iter().position(|column| column.role == role)
    }
}

//! What the labels of local recoding mean, and which columns may have them. The recoder writes
//! labels by these definitions, and the checker reads them by the same.

pub mod icd9;
pub mod minorities;
pub mod stay;

use medveil_deid_core::action::Change;
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::{Knows, Plan};
use medveil_schema::{Column, ColumnRoles, KnownAs, Role, Table};

pub use crate::actions::ages::{OLDEST, bounds};
pub use crate::actions::births::MEAN_EXCESS;

/// What a required date holds when it is removed.
pub const NO_DATE: &str = "1900-01-01";

/// A date that would move with a recoded stay by more days is removed.
pub const MOST_DRIFT: i32 = 365;

/// The latest year that two digits mean in a date that moves.
pub const NEWEST: i32 = 2049;

/// Unless the study says otherwise, one of so many patients may wait for a better class.
pub const ONE_MAY_WAIT_IN: usize = 50;

/// What a column tells about a known visit, although its kind is no quasi-identifier.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VisitPart {
    /// A number, such as that of its diagnoses.
    Quantity,
    /// The order of the entries of a list.
    Rank,
    /// It describes an entry that may be omitted.
    Detail,
}

impl VisitPart {
    /// `coded` has the roles of the table's diagnoses, procedures and departments, and `dates` is
    /// the number of its shifted dates.
    pub fn of(roles: &ColumnRoles, coded: &[&ColumnRoles], dates: usize) -> Option<VisitPart> {
        use Role::{DiagnosisCount, EntryType, PrincipalFlag, Rank, StayLength};
        let is_shared = |number: u32| coded.iter().any(|code| code.number() == Some(number));
        let orders_entries = [Rank, EntryType, PrincipalFlag].iter().any(|role| roles.has(*role));
        if roles.has(DiagnosisCount) || dates < 2 && roles.has(StayLength) {
            Some(VisitPart::Quantity)
        } else if !coded.is_empty() && orders_entries {
            Some(VisitPart::Rank)
        } else {
            roles.number().is_some_and(is_shared).then_some(VisitPart::Detail)
        }
    }
}

/// What stands for a kept cell that had to go. A required text cannot be empty.
pub fn screened_filler(column: &Column, text: &str) -> &'static str {
    if column.required && text.contains(char::is_alphabetic) { SUPPRESSED } else { "" }
}

/// The youngest and the oldest age that an age or a group of ages stands for.
pub fn band(text: &str) -> Option<(u8, u8)> {
    let band = bounds(text).or_else(|| text.trim().parse().ok().map(|age| (age, age)));
    band.filter(|(low, high)| low <= high)
}

/// Whether a column tells what a visitor sees of a visit, such as its type or ward. Dates, the
/// length of the stay and the number of diagnoses are recoded in ways of their own.
pub fn describes_visit(roles: &ColumnRoles, kind: Option<Kind>) -> bool {
    roles.known_as == KnownAs::Visit
        && !matches!(kind, Some(Kind::EventDate | Kind::FreeText))
        && !roles.has(Role::StayLength)
        && !roles.has(Role::DiagnosisCount)
}

/// Whether local recoding must treat a released column as known, if every column is.
pub fn is_public_content(kind: Option<Kind>, change: Change) -> bool {
    let class = kind.map(Kind::class);
    !matches!(class, Some(Class::DirectIdentifier | Class::FreeText))
        && !change.is_token()
        && change != Change::Removed
}

/// Whether the plan's local recoding may omit rows of a table with this model.
pub fn may_omit_rows(plan: &Plan, table: &Table) -> bool {
    use Kind::{
        Amount, Diagnosis, DiagnosisCode, Drug, EventDate, LaboratoryValue, Procedure, UniqueId,
    };
    let kinds = || table.columns.iter().filter_map(|column| column.kind);
    let is_own_fact = |kind: Kind| {
        matches!(kind, Drug | LaboratoryValue | Amount)
            || kind.class() == Class::QuasiIdentifier && kind != EventDate
    };
    plan.recodes_locally()
        && plan.privacy.as_ref().is_some_and(|privacy| privacy.knows == Some(Knows::OneVisit))
        && kinds().any(|kind| matches!(kind, Diagnosis | DiagnosisCode | Procedure))
        && !kinds().any(is_own_fact)
        && table.columns.iter().all(|column| !column.primary || column.kind == Some(UniqueId))
}

/// Columns of one family may repeat each other.
pub fn family_of_kind(kind: Kind) -> Option<Kind> {
    match kind {
        Kind::Diagnosis | Kind::DiagnosisCode => Some(Kind::Diagnosis),
        kind @ (Kind::Procedure | Kind::Department) => Some(kind),
        _ => None,
    }
}

/// Reads a rank, which data frames may write as `2.0`.
pub fn rank(text: &str) -> Option<u16> {
    text.trim().trim_end_matches(".0").parse().ok()
}

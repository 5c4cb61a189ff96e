//! Finds the columns by which a list of withdrawals can name a table's patients.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_identifiers::kind::Kind;
use medveil_persons::register::NumberRole;
use medveil_schema::clinical::ClinicalRole::{
    IdentityNumber, NamePart, OtherPerson, PatientName, SourceNumber,
};
use medveil_schema::model::Table;
use medveil_schema::roles::{ColumnRoles, Role};

use super::{Consumer, clinical_roles};

/// The positions of the columns that say who a row's patient is, beside the one that links it.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct OwnColumns {
    pub numbers: Vec<(usize, NumberRole)>,
    /// The name, or its parts.
    pub name: Vec<usize>,
    pub birth: Option<usize>,
}

impl OwnColumns {
    /// It follows the table's dictionary, and drafts the roles that this does not state.
    pub fn new(table: &Table) -> OwnColumns {
        let link = table.link().and_then(|link| table.position(&link.name));
        let relatives: Vec<usize> = table.relatives().collect();
        let mut own = OwnColumns::default();
        let clinical = clinical_roles(table, Consumer::PatientIndex);
        for (at, (column, clinical)) in table.columns.iter().zip(clinical).enumerate() {
            let roles = ColumnRoles::for_column(column, false);
            let is_foreign = clinical.contains(&OtherPerson) || roles.has(Role::Group);
            if is_foreign || Some(at) == link || relatives.contains(&at) {
                continue;
            }
            let is_name = clinical.contains(&PatientName) || clinical.contains(&NamePart);
            // A bare `id` numbers the rows, and those are patients only in a table of patients.
            let is_own = clinical.contains(&SourceNumber)
                || roles.has(Role::OwnRecordNumber)
                || roles.has(Role::OwnNumber) && table.link().is_some_and(|link| link.primary);
            let role = match column.kind {
                Some(Kind::BirthDate) => {
                    own.birth = own.birth.or(Some(at));
                    None
                }
                Some(Kind::PersonName) => {
                    own.name.extend(is_name.then_some(at));
                    None
                }
                _ if clinical.contains(&IdentityNumber) => Some(NumberRole::Identity),
                Some(kind) if let Some(role) = NumberRole::of(kind) => Some(role),
                Some(Kind::UniqueId) if column.key.is_some() && !is_own => Some(NumberRole::Visit),
                kind => (kind.is_some() && is_own).then_some(NumberRole::Further),
            };
            own.numbers.extend(role.map(|role| (at, role)));
        }
        own
    }

    pub fn is_empty(&self) -> bool {
        self.numbers.is_empty()
    }
}

//! What the schema says about a column of a table.

use std::collections::BTreeSet;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::kind::Kind;
use medveil_ledger::vocabulary::DataClass;
use medveil_schema::ValueType;
use medveil_schema::clinical::{ClinicalRole, is_personal};

use crate::classes::columns::classify;
use crate::completion::Entry;
use crate::layout::SchemaFile;

/// A column of a table.
pub(crate) struct Column {
    pub(crate) name: String,
    pub(crate) kind: Option<Kind>,
    pub(crate) value_type: ValueType,
    /// The classes that it needs; `None` if it is unclassified.
    pub(crate) classes: Option<BTreeSet<DataClass>>,
    /// Whether it is about the patient's health, and no key or personal detail.
    pub(crate) is_clinical: bool,
    /// Whether a person has confirmed that it never leaves.
    pub(super) is_removed: bool,
    /// The key by which it joins other tables, unless it names the patient.
    pub(super) key: Option<String>,
    /// Whether the values of its key may have lost their leading zeros.
    pub(super) is_padded: bool,
    /// Whether the schema says that it names the item of a result.
    is_item: bool,
    pub(crate) entry: Entry,
}

impl Column {
    pub(crate) fn new(file: &SchemaFile, name: String, patient: &str) -> Self {
        let table = file.latest_model();
        let model = table.and_then(|table| table.columns.get(table.position(&name)?));
        let kind = model.map_or_else(|| file.content_kind(&name), |model| model.kind);
        let is_patient = same_header(&name, file.patient_column(patient));
        let date = table.zip(model).and_then(|(it, part)| it.columns.get(it.date_with_part(part)?));
        let is_hidden_part = date.is_some_and(|it| it.remove || it.kind.is_some_and(is_personal));
        let mut items = table.iter().flat_map(|it| &it.columns).filter_map(|it| it.of.as_deref());
        Self {
            kind,
            value_type: model.map_or(ValueType::Mixed, |model| model.value_type),
            classes: classify(file, &name, patient),
            is_clinical: !kind.is_some_and(is_personal) && !is_patient && !is_hidden_part,
            is_removed: model.is_some_and(|model| model.remove && model.is_confirmed_by_person()),
            key: model.and_then(|model| model.key.clone()).filter(|_| !is_patient),
            is_padded: model.is_some_and(|model| model.pad.is_some()),
            is_item: kind != Some(Kind::EventDate) && items.any(|item| same_header(item, &name)),
            entry: file.completed().entry(&name).cloned().unwrap_or_default(),
            name,
        }
    }

    pub(super) fn has(&self, role: ClinicalRole) -> bool {
        self.entry.in_referrals.contains(&role)
    }

    /// Whether it has the names of tests, drugs or the like.
    pub(super) fn has_terms(&self) -> bool {
        self.is_item || self.has(ClinicalRole::Term) || self.has(ClinicalRole::ItemName)
    }

    pub(super) fn has_codes(&self) -> bool {
        use ClinicalRole::{Code, ItemCode, StandardCode};
        [Code, ItemCode, StandardCode].into_iter().any(|role| self.has(role))
    }

    /// Whether its cells are days, with or without a time.
    pub(super) fn is_date(&self) -> bool {
        self.kind == Some(Kind::EventDate)
            && !matches!(self.value_type, ValueType::Time | ValueType::DayNumber)
    }
}

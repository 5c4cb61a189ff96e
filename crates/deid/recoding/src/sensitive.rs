//! Prepares the columns that l-diversity, t-closeness and similar models protect.

use std::collections::HashMap;
use std::sync::Arc;

use foldhash::fast::FixedState;
use medveil_anonymity::partition::NONE;
use medveil_deid_core::cell::meaning;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::hierarchy::draft_at;
use medveil_deid_core::model::{Distance, ModelKind};
use medveil_deid_core::search::Sensitive;

use super::observe::ObservedColumn;
use crate::settings::RecodingSettings;

/// A sensitive column, with its values coded in their order.
pub(super) struct SensitiveColumn {
    pub(super) table: usize,
    pub(super) attribute: Sensitive,
    /// The code of each record.
    pub(super) codes: Vec<u32>,
    /// The code for "not known".
    pub(super) unknown: Option<u32>,
    /// The number of records with each code.
    records: Vec<u64>,
}

impl SensitiveColumn {
    pub(super) fn new(
        table: usize,
        column: &ObservedColumn,
        settings: &RecodingSettings<'_>,
    ) -> Result<SensitiveColumn, TableError> {
        // Spellings with one meaning are one value.
        let (mut meanings, mut spellings) = (HashMap::default(), Vec::new());
        let mut codes = Vec::new();
        for value in &column.values {
            codes.push(*meanings.entry(meaning(value).into_owned()).or_insert_with(|| {
                spellings.push(value.as_str());
                spellings.len() as u32 - 1
            }));
        }
        let unknown = meanings.get("").copied();
        let mut order = ranks(meanings);
        let mut attribute =
            Sensitive { name: column.name.clone(), values: order.len(), hierarchy: None };
        let by_tree = settings.models.iter().any(|model| {
            let ModelKind::TCloseness(closeness) = &model.kind else { return false };
            closeness.distance() == Distance::Hierarchical
        });
        let given = settings.privacy.hierarchies.get(&column.name).cloned();
        let draft = || by_tree.then(|| draft_at(column.kind(), &spellings, settings.day));
        if let Some(spec) = given.or_else(draft) {
            let fail = |trouble| TableError::at_column(column.at + 1, &column.name, trouble);
            let mut ordered = spellings.clone();
            order.iter().zip(&spellings).for_each(|(rank, text)| ordered[*rank as usize] = text);
            let hierarchy = spec.at(settings.day).build(&ordered, settings.folder);
            let hierarchy = hierarchy.map_err(|error| fail(Trouble::Hierarchy(Box::new(error))))?;
            let rows: Option<_> = spellings.iter().map(|text| hierarchy.code(text)).collect();
            order = rows.ok_or_else(|| fail(Trouble::NotInHierarchy))?;
            attribute.values = hierarchy.values();
            attribute.hierarchy = Some(Arc::new(hierarchy));
        }
        let codes: Vec<u32> =
            column.codes.iter().map(|code| order[codes[*code as usize] as usize]).collect();
        let mut records = vec![0; attribute.values];
        codes.iter().for_each(|code| records[*code as usize] += 1);
        let unknown = unknown.map(|code| order[code as usize]);
        Ok(SensitiveColumn { table, attribute, codes, unknown, records })
    }

    /// The rarest code of each of `count` owners. `owners` has the owner of each record, or `NONE`.
    pub(super) fn by_owner(&self, owners: impl Iterator<Item = u32>, count: usize) -> Vec<u32> {
        let mut codes = vec![NONE; count];
        let rarity = |code: u32| (self.records[code as usize], code);
        for (owner, code) in owners.zip(&self.codes).filter(|(owner, _)| *owner != NONE) {
            let known = &mut codes[owner as usize];
            if *known == NONE || rarity(*code) < rarity(*known) {
                *known = *code;
            }
        }
        codes
    }
}

/// The rank of each value, by its number. If all values are numbers, they are ordered by size,
/// otherwise by letters.
pub fn ranks(values: HashMap<String, u32, FixedState>) -> Vec<u32> {
    let mut values: Vec<(String, u32)> = values.into_iter().collect();
    let numbers: Option<Vec<f64>> = values
        .iter()
        .map(|(value, _)| value.parse().ok().filter(|n: &f64| n.is_finite()))
        .collect();
    match numbers {
        Some(numbers) => {
            let mut keyed: Vec<(f64, (String, u32))> = numbers.into_iter().zip(values).collect();
            keyed.sort_by(|a, b| a.0.total_cmp(&b.0).then_with(|| a.1.cmp(&b.1)));
            values = keyed.into_iter().map(|(_, value)| value).collect();
        }
        None => values.sort(),
    }
    let mut ranks = vec![0; values.len()];
    for (rank, (_, number)) in (0..).zip(&values) {
        ranks[*number as usize] = rank;
    }
    ranks
}

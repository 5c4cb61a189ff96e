//! The combiner's side of the [steps](crate::tabulation) from joint counts to a checked table.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use super::call::Ask;
use super::guard::Verdict;
use super::numbers::Sums;
use super::ranks::Search;
use crate::cell_key::flatten::Limits;
use crate::doubt::Review;
use crate::error::JobError;
use crate::tabulation::{Findings, Tabulated, Tabulation};

/// The progress of a table after its cells have been added up.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Tabulating {
    /// The identifier of each figure with enough patients.
    ids: Vec<Option<u64>>,
    findings: Findings,
    shown: Vec<usize>,
    /// The search for the quantiles, and then for the limits.
    search: Search,
    /// The figure and the rank of each quantile.
    quantiles: Vec<(u32, u64)>,
    /// The limits, while the flattened sums are outstanding.
    limits: Option<Vec<Option<Limits>>>,
}

impl Tabulating {
    pub(super) fn new(tabulation: &Tabulation<'_>, mut ids: Vec<Option<u64>>) -> Tabulating {
        if let Some(noise) = &tabulation.noise {
            ids = (0..ids.len()).map(|index| noise.id(index)).collect();
        }
        let mut tabulating = Tabulating { ids, ..Tabulating::default() };
        tabulating.draft(tabulation);
        tabulating
    }

    /// The identifiers of the figures that the current draft shows.
    pub(super) fn shown(&self) -> Vec<Option<u64>> {
        let mut ids = vec![None; self.ids.len()];
        self.shown.iter().for_each(|index| ids[*index] = self.ids[*index]);
        ids
    }

    /// Takes in the verdicts on the current draft. If it does not pass, there is a new one.
    pub(super) fn passes(
        &mut self,
        tabulation: &Tabulation<'_>,
        verdicts: &[Verdict],
        review: &Review,
    ) -> bool {
        let forbidden = self.shown.iter().copied().filter(|index| verdicts[*index].tells);
        let has_changed = self.findings.forbid(forbidden, review);
        if has_changed {
            self.draft(tabulation);
        }
        !has_changed || self.shown.is_empty()
    }

    /// The next round for a draft that has passed.
    pub(super) fn lacking(&self) -> Option<Ask> {
        let ranks = self.search.open().cloned().map(Ask::Ranks);
        ranks.or_else(|| self.limits.clone().map(Ask::Flatten))
    }

    /// Takes in the sum of that round.
    pub(super) fn learn(
        &mut self,
        tabulation: &Tabulation<'_>,
        sum: &[i128],
    ) -> Result<(), JobError> {
        if let Some(limits) = self.limits.take() {
            let moments = Sums(sum).amounts(3 * limits.len());
            self.findings.flattened =
                limits.into_iter().zip(moments.as_chunks().0.to_vec()).collect();
            return Ok(());
        }
        self.search.narrow(sum)?;
        let mut found = self.search.found().skip(self.quantiles.len()).peekable();
        if self.search.open().is_none() && found.peek().is_some() {
            self.limits = tabulation.noise.as_ref().map(|noise| noise.limits(&self.shown, found));
        }
        Ok(())
    }

    /// The table, once no round is lacking.
    pub(super) fn table(&self, tabulation: &Tabulation<'_>) -> Tabulated {
        let found: BTreeMap<_, _> = self.quantiles.iter().zip(self.search.found()).collect();
        let mut quantile = |figure, rank| found.get(&(figure as u32, rank)).copied().unwrap_or(0.0);
        tabulation.finish(&self.findings, tabulation.draft(&self.findings, &mut quantile))
    }

    pub(super) fn draft(&mut self, tabulation: &Tabulation<'_>) {
        self.findings.flattened.clear();
        let mut wanted = Vec::new();
        (_, self.shown) = tabulation.draft(&self.findings, &mut |figure, rank| {
            wanted.push((figure as u32, rank));
            0.0
        });
        self.quantiles.clone_from(&wanted);
        // The lists of extremes are numbered after those of the figures.
        let limits = tabulation.noise.iter().flat_map(|noise| noise.ranks(&self.shown));
        wanted.extend(limits.map(|(list, rank)| (self.ids.len() as u32 + list, rank)));
        self.search = Search::new(wanted);
    }
}

//! The steps from counts to a checked table, shared by one hospital and by a combiner.
//!
//! 1. Draft the table, and compare the figures that it shows with the history. Hide those that are
//!    forbidden, and repeat until a draft passes.
//! 2. Look up the quantiles and, for cell-key noise, the limits of each figure.
//! 3. For cell-key noise, add up the flattened values.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::study::Prf;
use medveil_run::TableColumns;

use crate::cell_key::flatten::{Limits, Moments};
use crate::cell_key::table::TableNoise;
use crate::counts::{Counts, Figure};
use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::nearness::noisy_entry;
use crate::people::People;
use crate::query::Query;
use crate::rules::Rules;
use crate::selection::Selection;
use crate::table::{Policy, Table};
use crate::told::Told;

/// After this many drafts that the history forbids, the whole table is hidden.
const MAX_DRAFTS: u32 = 8;

/// A table's counts, and the rules for them. Figures are named by their index in `figures`.
pub(crate) struct Tabulation<'a> {
    policy: Policy<'a>,
    counts: Counts,
    figures: Vec<Figure>,
    pub(crate) noise: Option<TableNoise>,
}

/// The results of the steps so far.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Findings {
    forbidden: BTreeSet<usize>,
    drafts: u32,
    pub(crate) flattened: Vec<(Option<Limits>, Moments)>,
}

impl Findings {
    /// Hides figures because of the history, and says whether another draft is needed.
    pub(crate) fn forbid(&mut self, figures: impl Iterator<Item = usize>, review: &Review) -> bool {
        let before = self.forbidden.len();
        self.forbidden.extend(figures.filter(|_| !review.releases(Doubt::Earlier)));
        let has_changed = self.forbidden.len() > before;
        self.drafts += u32::from(has_changed);
        has_changed
    }
}

impl<'a> Tabulation<'a> {
    pub(crate) fn new(query: &'a Query, counts: Counts, rules: Rules, review: &Review) -> Self {
        let hides_uniform = !review.releases(Doubt::Uniform);
        let policy = Policy { question: &query.question, rules, hides_uniform };
        let noise = rules.is_noisy().then(|| TableNoise::new(query, &counts, rules));
        Tabulation { policy, figures: counts.figures(), counts, noise }
    }

    /// The table and the figures that it shows. `quantile` gives a figure's amount with a rank.
    pub(crate) fn draft(
        &self,
        findings: &Findings,
        quantile: &mut dyn FnMut(usize, u64) -> f64,
    ) -> (Table, Vec<usize>) {
        let index = |figure: &Figure| self.figures.partition_point(|other| other < figure);
        let is_forbidden = |figure: &Figure| {
            findings.drafts >= MAX_DRAFTS || findings.forbidden.contains(&index(figure))
        };
        let noisy = self.noise.as_ref().map(|noise| noise.apply(&self.counts, &findings.flattened));
        let counts = noisy.as_ref().unwrap_or(&self.counts);
        let mut quantile = |figure: &Figure, rank| quantile(index(figure), rank);
        let (table, shown) = Table::new(counts, self.policy, &is_forbidden, &mut quantile);
        (table, shown.iter().map(index).collect())
    }

    /// The entry of the history for a shown figure.
    fn entry(&self, index: usize) -> (String, People) {
        let (measured, people) = self.counts.people(&self.figures[index]);
        let people = people.expect("a shown figure has patients");
        match self.noise.as_ref().and_then(|noise| noise.id(index)) {
            Some(id) => noisy_entry(measured, people, id),
            None => (measured.to_owned(), people.clone()),
        }
    }
}

impl Table {
    /// The table of one hospital, and its entries for the history.
    pub(crate) fn pooled(
        query: &Query,
        tables: &[TableColumns],
        key: &Prf,
        rules: Rules,
        told: &Told,
    ) -> Result<(Table, Vec<(String, People)>), JobError> {
        let selection = Selection::new(&query.question, tables, key)?;
        let counts = Counts::of(&query.question, tables, &selection, None)?;
        let tabulation = Tabulation::new(query, counts, rules, &told.review);
        let Tabulation { counts, figures, noise, .. } = &tabulation;
        let mut quantile = |index: usize, rank| {
            counts.ranked(&figures[index]).expect("a shown figure has patients").value(rank)
        };
        let mut findings = Findings::default();
        let (table, shown, entries) = loop {
            let (table, shown) = tabulation.draft(&findings, &mut quantile);
            let entries: Vec<_> = shown.iter().map(|index| tabulation.entry(*index)).collect();
            let verdicts = shown.iter().zip(told.forbids(&entries, rules));
            let forbidden = verdicts.filter_map(|(index, forbids)| forbids.then_some(*index));
            if !findings.forbid(forbidden, &told.review) {
                break (table, shown, entries);
            }
        };
        let ranks = noise.as_ref().map(|noise| noise.ranks(&shown)).unwrap_or_default();
        let Some(noise) = noise.as_ref().filter(|_| !ranks.is_empty()) else {
            return Ok((table, entries));
        };
        let contributions = counts.contributions(&query.question, tables, &selection)?;
        let extremes = contributions.extremes();
        let found = ranks.iter().map(|(list, rank)| extremes[*list as usize].value(*rank));
        let limits = noise.limits(&shown, found);
        let moments = contributions.moments(&limits);
        findings.flattened = limits.into_iter().zip(moments).collect();
        Ok((tabulation.draft(&findings, &mut quantile).0, entries))
    }
}

//! The steps from counts to a checked table, shared by one hospital and by a combiner.
//!
//! 1. Draft the table, and compare the figures that it shows or implies with the history. Hide
//!    those that are forbidden, and repeat until a draft passes.
//! 2. Look up the quantiles and, for cell-key noise, the limits of each figure.
//! 3. For cell-key noise, add up the flattened values.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::study::Prf;
use medveil_run::TableColumns;

use crate::answer::{Answer, Found};
use crate::cell_key::SD;
use crate::cell_key::flatten::{Limits, Moments};
use crate::cell_key::table::TableNoise;
use crate::counts::{Counts, Figure};
use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::implied::codes::Codes;
use crate::implied::{Entries, Implied, Source, rounding};
use crate::nearness::noisy_entry;
use crate::notes::Note;
use crate::people::People;
use crate::precision::{CellPrecision, Interval};
use crate::query::Query;
use crate::rules::Rules;
use crate::selection::Selection;
use crate::table::{Figures, Policy, Table};
use crate::told::Told;

/// After this many drafts that the history forbids, the whole table is hidden.
const MAX_DRAFTS: u32 = 8;

/// A table's counts, and the rules for them. Figures are named by their index in `figures`.
pub(crate) struct Tabulation<'a> {
    policy: Policy<'a>,
    pub(crate) counts: Counts,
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

/// A finished table, and what protection did to it.
pub(crate) struct Tabulated {
    pub(crate) table: Table,
    /// For each cell. It is empty without noise.
    pub(crate) precision: Vec<Option<CellPrecision>>,
    pub(crate) notes: Vec<Note>,
    pub(crate) is_distorted: bool,
}

impl Tabulated {
    pub(crate) fn answer(
        self,
        query: &Query,
        rules: Rules,
        review: &Review,
    ) -> Result<Answer, JobError> {
        let Tabulated { table, precision, notes, is_distorted } = self;
        let mut review = review.clone();
        review.raise(Doubt::Distorted, is_distorted)?;
        let answer = Answer { notes, precision, ..Answer::of(query, rules, Found::Table(table)) };
        Ok(answer.with_doubts(&review))
    }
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

    /// Hides the measures that would give the count of a rare value, and rounds those that would
    /// count a few missing ones.
    pub(crate) fn protect_measures(&mut self, implied: &Implied) {
        for source in implied.small() {
            if let Source::Value { figure, .. } = source
                && let (key, Some(measure)) = &self.figures[figure]
                && let Some(tally) = self.counts.cells.get_mut(key)
            {
                tally.measures[*measure].has_rare_value = true;
            }
        }
        for tally in self.counts.cells.values_mut() {
            for measure in &implied.rounded {
                let amounts = &mut tally.measures[*measure];
                amounts.rounded =
                    Some(rounding::measure(amounts, tally.records, self.policy.rules));
            }
        }
    }

    /// Adds what protection did to the last [draft](Tabulation::draft).
    pub(crate) fn finish(
        &self,
        findings: &Findings,
        (table, shown): (Table, Vec<usize>),
    ) -> Tabulated {
        let mut done =
            Tabulated { table, precision: Vec::new(), notes: Vec::new(), is_distorted: false };
        let Some(noise) = &self.noise else {
            done.notes.extend(self.rounding_note(&shown));
            return done;
        };
        let counts = noise.apply(&self.counts, &findings.flattened);
        let mut by_cell =
            shown.chunk_by(|one, other| self.figures[*one].0 == self.figures[*other].0);
        for cell in &done.table.cells {
            let has_figures = matches!(&cell.figures, Figures::Shown(shown) if shown.patients > 0);
            let Some(figures) = has_figures.then(|| by_cell.next()).flatten() else {
                done.precision.push(None);
                continue;
            };
            let (tally, mut measures) =
                (&counts.cells[&self.figures[figures[0]].0], BTreeMap::new());
            for measure in figures.iter().filter_map(|figure| self.figures[*figure].1) {
                let (amounts, column) =
                    (&tally.measures[measure], &counts.measures[measure].column);
                measures.extend(amounts.precision.map(|precision| (column.clone(), precision)));
                done.is_distorted |= amounts.is_distorted;
            }
            done.precision.push(Some(CellPrecision {
                patients_interval: Interval::of_count(tally.people.count, SD, self.policy.rules),
                records_noise_sd: tally.records_noise_sd,
                measures,
            }));
        }
        done.notes.extend(Note::capped(&Vec::from_iter(done.table.measures())));
        done
    }

    fn rounding_note(&self, shown: &[usize]) -> Option<Note> {
        let columns = BTreeSet::from_iter(shown.iter().filter_map(|figure| {
            let (key, Some(measure)) = &self.figures[*figure] else { return None };
            let rounded = self.counts.cells.get(key)?.measures[*measure].rounded;
            rounded.map(|_| self.counts.measures[*measure].column.as_str())
        }));
        Note::rounded_means(&Vec::from_iter(columns), rounding::block(self.policy.rules) - 1)
    }

    /// The entry of the history for a shown figure.
    pub(crate) fn entry(&self, index: usize) -> (String, People) {
        let (measured, people) = self.counts.people(&self.figures[index]);
        let people = people.expect("a shown figure has patients");
        match self.noise.as_ref().and_then(|noise| noise.id(index)) {
            Some(id) => noisy_entry(measured, people, id),
            None => (measured.to_owned(), people.clone()),
        }
    }
}

impl Table {
    /// The answer of one hospital, with its entries for the history.
    pub(crate) fn pooled(
        query: &Query,
        tables: &[TableColumns],
        key: &Prf,
        rules: Rules,
        told: &Told,
    ) -> Result<Answer, JobError> {
        let mut selection = Selection::new(&query.question, tables, key)?;
        selection.released = told.released.clone();
        let counts = Counts::of(&query.question, tables, &selection, None)?;
        let (mut implied, mut cells) = (Implied::default(), Entries::new());
        if !rules.is_noisy() {
            implied =
                Implied::of_table(&counts, counts.marks.iter().map(Codes::new).collect(), rules);
        }
        if !implied.is_counted() {
            cells = implied.plan.table_cells(&counts.contributions(
                &query.question,
                tables,
                &selection,
            )?);
            implied.count(cells.iter().map(|(_, people)| people), rules);
            implied.plan.mark_reserved(&mut cells);
        }

        let mut tabulation = Tabulation::new(query, counts, rules, &told.review);
        tabulation.protect_measures(&implied);
        let Tabulation { counts, figures, noise, .. } = &tabulation;
        let mut quantile = |index: usize, rank| {
            counts.ranked(&figures[index]).expect("a shown figure has patients").value(rank)
        };
        let mut findings = Findings::default();
        let (mut draft, people) = loop {
            let (table, shown) = tabulation.draft(&findings, &mut quantile);
            let published = implied.published(|figure| shown.binary_search(&figure).is_ok());
            let mut entries =
                Entries::from_iter(shown.iter().map(|index| tabulation.entry(*index)));
            entries.extend(published.iter().map(|cell| cells[*cell].clone()));

            let mut verdicts = told.forbids(&entries, rules);
            let sources =
                implied.forbidden(published.into_iter().zip(verdicts.split_off(shown.len())));
            let printed =
                shown.iter().zip(verdicts).filter_map(|(index, forbids)| forbids.then_some(*index));
            if !findings
                .forbid(printed.chain(sources.into_iter().filter_map(Source::figure)), &told.review)
            {
                break ((table, shown), entries);
            }
        };

        let ranks = noise.as_ref().map(|noise| noise.ranks(&draft.1)).unwrap_or_default();
        if let Some(noise) = noise.as_ref().filter(|_| !ranks.is_empty()) {
            let contributions = counts.contributions(&query.question, tables, &selection)?;
            let extremes = contributions.extremes();
            let found = ranks.iter().map(|(list, rank)| extremes[*list as usize].value(*rank));
            let limits = noise.limits(&draft.1, found);
            let moments = contributions.moments(&limits);
            findings.flattened = limits.into_iter().zip(moments).collect();
            draft = tabulation.draft(&findings, &mut quantile);
        }
        let answer = tabulation.finish(&findings, draft).answer(query, rules, &told.review)?;
        Ok(Answer { people, ..answer })
    }
}

//! A hospital's side: replies with masked sums, and rejects requests outside the query.

mod figures;
mod repetition;

use std::collections::BTreeMap;
use std::mem::replace;
use std::path::PathBuf;
use std::sync::Arc;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::study::Prf;
use medveil_errors::phrase;
use medveil_masks::Key;
use medveil_privacy::{BudgetError, Spend};
use medveil_run::TableColumns;
use sha2::{Digest, Sha256};

use super::call::{Ask, Call, keys};
use super::numbers::Numbers;
use super::ranks::Ranges;
use super::{Member, Terms, last_round};
use super::{cells, clipping, guard, lives, names, noisy, per_hospital, recall, training};
use crate::cell_key::flatten::Contributions;
use crate::counts::{Counts, grouped};
use crate::design::Design;
use crate::error::JobError;
use crate::input::{Preparation, Prepared, Profile, Records};
use crate::learning::{self, Learning, Step};
use crate::observations::{Names, Observations, are_amounts};
use crate::quantiles::Ranked;
use crate::query::Query;
use crate::question::Kind;
use crate::selection::{Released, Selection};
use crate::steps;
use crate::told::repetition::Basis;
use crate::told::{self, Part, Told};
use crate::variables::Variables;

/// The delta that a recipient may spend in all, in units of `10^-12`.
const DELTA: u64 = 100_000_000;

fn foreign_call() -> JobError {
    JobError::Protocol(phrase!("the call does not belong to the query", "该请求不属于此查询"))
}

/// A hospital in a job.
pub struct Hospital {
    terms: Terms,
    pub(super) study: Query,
    /// The current analysis of the study, with its index. The others wait.
    query: Query,
    analysis: u8,
    waiting: BTreeMap<u8, Analysis>,
    /// The current [part](Query::part) of the query, and its variables. `terms` has their question.
    part: u8,
    variables: Variables,
    name: String,
    masks: Key,
    tables: Vec<TableColumns>,
    preparation: Preparation,
    has_agreed_units: bool,
    key: Prf,
    told: Option<PathBuf>,
    other_histories: Vec<PathBuf>,
    released: Released,
    pub(super) step: Option<Arc<dyn Step>>,
    /// The counts worked out in earlier rounds.
    counts: Option<(Names, Counts)>,
    observations: Option<Observations>,
    /// The order statistics by which `observations` are flattened.
    flattened_by: Vec<f64>,
    /// The levels that they keep under cell-key rules.
    levels: Names,
    /// The extremes of the figures of `counts`, once they are needed.
    extremes: Vec<Ranked>,
    printed: figures::Cached,
    implied: figures::Cached,
    was_below_minimum: bool,
    /// Its data behind the answer, if answers are repeated.
    basis: Option<Basis>,
    has_repeated: bool,
}

/// An analysis with its prepared records.
struct Analysis {
    query: Query,
    tables: Vec<TableColumns>,
    preparation: Preparation,
    has_agreed_units: bool,
}

/// The state that a hospital must keep between two rounds.
#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Memory {
    masks: medveil_masks::Memory,
    /// The number of earlier answers that the guard has compared.
    compared: Option<u64>,
    /// The last part of the job that got noise, from 1, and a keyed digest of its numbers.
    noised: (u32, [u8; 32]),
}

impl Hospital {
    /// A hospital with its [tables](crate::read). `seed` is secret, random and new for this job.
    /// `key` makes the fingerprints of patients, and is the same in all jobs. `told` is the folder
    /// with the record of this recipient; without it, no earlier answer is compared.
    ///
    /// # Errors
    /// A question without a meaning.
    pub fn new(
        terms: Terms,
        name: &str,
        seed: &[u8; 32],
        tables: Vec<TableColumns>,
        key: Prf,
        told: Option<PathBuf>,
    ) -> Result<Hospital, JobError> {
        let query = terms.question.clone().into();
        Hospital::for_query(terms, query, name, seed, tables.into(), key, told)
    }

    /// Like [`new`](Hospital::new), for a query and the records that it has [read](Query::read).
    ///
    /// # Errors
    /// The query is invalid, or its question is not that of `terms`.
    pub fn for_query(
        terms: Terms,
        query: Query,
        name: &str,
        seed: &[u8; 32],
        records: Records,
        key: Prf,
        told: Option<PathBuf>,
    ) -> Result<Hospital, JobError> {
        query.check_against(&terms.question)?;
        let (study, mut waiting) = (query, BTreeMap::new());
        for (index, prepared) in (0..).zip(records.prepare_all(&study, &key)?) {
            let Prepared { query, tables, preparation } = prepared;
            waiting.insert(index, Analysis { query, tables, preparation, has_agreed_units: false });
        }
        let Analysis { query, tables, preparation, .. } =
            waiting.remove(&0).expect("a query has an analysis");
        let step = steps::named(&Learning::of(&terms.question));
        let (name, masks) = (name.to_owned(), Key::new(seed));
        let variables = Variables::new(&query);
        Ok(Hospital {
            terms: Terms { question: variables.question.clone(), ..terms },
            study,
            analysis: 0,
            waiting,
            part: 0,
            variables,
            query,
            name,
            masks,
            tables,
            preparation,
            has_agreed_units: false,
            key,
            told,
            released: Released::default(),
            step,
            counts: None,
            observations: None,
            other_histories: Vec::new(),
            flattened_by: Vec::new(),
            levels: Names::new(),
            extremes: Vec::new(),
            printed: figures::Cached::default(),
            implied: figures::Cached::default(),
            was_below_minimum: false,
            basis: None,
            has_repeated: false,
        })
    }

    /// Trains with this step, if the question names its model so.
    #[must_use]
    pub fn with_step(mut self, model: &str, step: Arc<dyn Step>) -> Hospital {
        if Learning::of(&self.terms.question).model == model {
            self.step = Some(step);
        }
        self
    }

    /// Names the patients whose records the recipient has, by their ids. It could subtract these,
    /// so an exact figure needs enough other patients, or none.
    #[must_use]
    pub fn with_released<'a>(mut self, ids: impl IntoIterator<Item = &'a str>) -> Hospital {
        self.released = told::fingerprints(ids, &self.key);
        self
    }

    /// Names further folders with answers to this recipient: see [`Told::read_with`].
    #[must_use]
    pub fn with_other_histories(mut self, folders: Vec<PathBuf>) -> Hospital {
        self.other_histories = folders;
        self
    }

    /// Whether the last table had no figure to show even before the history was compared, as for a
    /// selection below the minimum.
    pub fn was_below_minimum(&self) -> bool {
        self.was_below_minimum
    }

    /// Its entry in the list of hospitals.
    pub fn member(&self) -> Member {
        Member { name: self.name.clone(), key: self.masks.public() }
    }

    /// Answers a call. `roster` has the hospitals that are still in the job, from a source other
    /// than the combiner. `memory` is empty at first, and must be stored before the reply leaves:
    /// it keeps masks and noise from being used twice. The same call again gets the same reply.
    ///
    /// # Errors
    /// The question does not fit the data, the budget is spent, or the call is not in order.
    pub fn reply(
        &mut self,
        roster: &[Member],
        call: &[u8],
        memory: &mut Vec<u8>,
    ) -> Result<Vec<u8>, JobError> {
        let roster = self.terms.sorted(roster)?;
        if !roster.contains(&self.member()) {
            return Err(JobError::Protocol(phrase!(
                "this hospital is not in the list",
                "该医院不在参与方名单中",
            )));
        }
        let mut known: Memory = match memory.is_empty() {
            true => Memory::default(),
            false => borsh::from_slice(memory).map_err(|_| {
                JobError::Protocol(phrase!(
                    "the hospital's saved state of the job is damaged",
                    "医院保存的任务状态已损坏",
                ))
            })?,
        };
        let call = Call::from_bytes(call).ok_or(JobError::OtherProtocol)?;
        self.turn_to(call.annex.analysis, call.part)?;
        if !call.belongs_to(&self.variables) || !(1..=last_round(&self.query)).contains(&call.round)
        {
            return Err(foreign_call());
        }
        let reply = if let Ask::Testify(request) = &call.ask {
            self.masks.testify(request, &keys(&roster), &mut known.masks)?
        } else {
            call.length(&self.variables)?;
            let round = call.masks(&self.terms, &self.query, &roster)?;
            self.adopt_units(&call)?;
            let mut numbers = Vec::new();
            for ask in call.asks() {
                numbers.extend(self.numbers(&call, ask, &roster, &mut known)?);
            }
            self.masks.mask(&round, &numbers, &mut known.masks)?
        };
        *memory = borsh::to_vec(&known).expect("whole numbers can be written to memory");
        Ok(reply)
    }

    /// A signed reply whose masks are wrong. This is what a liar sends: it is for tests and drills.
    ///
    /// # Errors
    /// As for [`reply`](Hospital::reply).
    pub fn dangerously_lie(
        &mut self,
        roster: &[Member],
        call: &[u8],
        memory: &mut Vec<u8>,
    ) -> Result<Vec<u8>, JobError> {
        let honest = self.reply(roster, call, memory)?;
        let call = Call::from_bytes(call).ok_or_else(foreign_call)?;
        if matches!(call.ask, Ask::Testify(_)) {
            return Ok(honest);
        }
        let round = call.masks(&self.terms, &self.query, &self.terms.sorted(roster)?)?;
        let zeros = vec![0; call.length(&self.variables)?];
        Ok(self.masks.dangerously_sign_unmasked(&round, &zeros))
    }

    /// Switches to a part of an analysis.
    fn turn_to(&mut self, analysis: u8, part: u8) -> Result<(), JobError> {
        if analysis != self.analysis {
            let next = self.waiting.remove(&analysis).ok_or_else(foreign_call)?;
            let last = Analysis {
                query: replace(&mut self.query, next.query),
                tables: replace(&mut self.tables, next.tables),
                preparation: replace(&mut self.preparation, next.preparation),
                has_agreed_units: replace(&mut self.has_agreed_units, next.has_agreed_units),
            };
            self.waiting.insert(replace(&mut self.analysis, analysis), last);
            self.variables = Variables::new(&self.query);
            self.terms.question = self.variables.question.clone();
            (self.part, self.counts, self.observations) = (0, None, None);
        }
        if part != self.part {
            self.variables =
                Variables::new(&self.query.part(part.into()).ok_or_else(foreign_call)?);
            self.terms.question = self.variables.question.clone();
            (self.part, self.counts) = (part, None);
        }
        Ok(())
    }

    /// The name of the current part in the record of the recipient.
    fn entry(&self) -> String {
        told::entry_name(&self.terms.job, self.analysis, self.part)
    }

    /// The numbers for a request of a call, before their masks.
    fn numbers(
        &mut self,
        call: &Call,
        ask: &Ask,
        roster: &[Member],
        memory: &mut Memory,
    ) -> Result<Vec<i128>, JobError> {
        let Terms { question, rules, .. } = self.terms.clone();
        let (key, mut numbers) = (self.key.clone(), Numbers::default());
        // With `privacy` the combiner is not trusted, so it must not alter the records.
        let is_flattened = rules.is_noisy() && question.privacy.is_none();
        if is_flattened && (self.flattened_by != call.extremes || self.levels != call.names) {
            self.levels.clone_from(&call.names);
            (self.flattened_by, self.observations) = (call.extremes.clone(), None);
        }
        match ask {
            Ask::Kinds => Ok(are_amounts(&self.variables, &self.tables)?
                .into_iter()
                .map(i128::from)
                .collect()),
            Ask::Names(bag) if question.kind == Kind::Table => {
                let selection = Selection::new(&question, &self.tables, &key)?;
                let columns = grouped(&question, &self.tables, &selection)?;
                names::fill(*bag, columns.iter().map(|(_, groups, of)| (groups, of.clone())))
            }
            Ask::Names(bag) => {
                let data = self.observations(&call.amounts)?;
                let columns = data.grouped.iter().enumerate();
                names::fill(*bag, columns.map(|(at, (groups, _))| (groups, data.patients(at))))
            }
            Ask::Cells => cells::write(self.counts(&call.names)?, &key),
            Ask::Ranks(ranges) => self.ranks(call, ranges)?.ok_or_else(foreign_call),
            Ask::Flatten(limits) => {
                let moments = self.contributions(call, |records| records.moments(limits))?;
                numbers.amounts(moments.as_flattened()).map(|()| numbers.0)
            }
            Ask::Screen(round) => {
                let sums = round.sums(&question, self.observations(&call.amounts)?, rules)?;
                numbers.amounts(&sums).map(|()| numbers.0)
            }
            Ask::Census => self.census(call),
            Ask::Codes => self.marks(call),
            Ask::Implied => {
                self.implied(call)?.iter().for_each(|(_, people)| numbers.people(people, &key));
                Ok(numbers.0)
            }
            Ask::Lives(bag) => lives::fill(*bag, &self.named(call)?.lives(&call.names)),
            Ask::Fit(request) => {
                let variables = self.variables.clone();
                numbers.amounts(&request.sums(
                    &variables,
                    self.observations(&call.amounts)?,
                    rules,
                )?)?;
                Ok(numbers.0)
            }
            Ask::PerHospital(hospitals, _) | Ask::Survey(hospitals)
                if usize::from(*hospitals) != roster.len() =>
            {
                Err(foreign_call())
            }
            Ask::Survey(_) => self.survey(call, roster),
            Ask::PerHospital(_, design) => self.own_estimates(call, design, roster),
            Ask::Noisy => self.noisy_table(memory),
            Ask::Train(part, weights) => self.train(*part, weights, memory),
            Ask::Guard(figures) => {
                let (parts, told) = (self.parts(call, figures)?, self.told(roster)?);
                told.check()?;
                self.was_below_minimum |= memory.compared.is_none() && parts.is_empty();
                memory.compared = Some(told.answers() as u64);
                let random = &mut self.masks.stream(&self.purpose(b"guard", call.round));
                let findings = guard::write(&told, &parts, figures, rules, random);
                told.check().map(|()| findings)
            }
            Ask::Record { figures, is_held } => {
                self.record_figures(call, (figures, *is_held), roster, memory)
            }
            Ask::Profile(length) if *length == Profile::length(&self.query) => {
                Ok(self.preparation.profile(&self.query, &self.tables, &key)?.into_numbers())
            }
            Ask::Recall => Ok(self.recall()?.0.to_numbers()),
            Ask::Repeat(bytes) => {
                self.has_repeated = true;
                Ok(recall::write(self.recall()?.1.as_ref(), *bytes))
            }
            Ask::Profile(_) | Ask::Testify(_) => Err(foreign_call()),
        }
    }

    /// This hospital's estimates in its own place, and zeros in those of the others.
    fn own_estimates(
        &mut self,
        call: &Call,
        design: &Design,
        roster: &[Member],
    ) -> Result<Vec<i128>, JobError> {
        self.named(call)?;
        // The joint observations are flattened by limits that the other hospitals affect.
        let mut data = Observations::new(&self.variables, &self.tables, &self.key, &call.amounts)?;
        data.selection.released = self.released.clone();
        data.retain_levels(&self.levels);
        let (joint, told) = ((design, &call.names), self.told(&[])?);
        let own = per_hospital::write(&self.query, data, joint, self.terms.rules, told.clone())?;
        told.check()?;
        let (zeros, mut numbers) = (vec![0.0; own.len()], Numbers::default());
        for member in roster {
            numbers.amounts(if member.name == self.name { &own } else { &zeros })?;
        }
        Ok(numbers.0)
    }

    fn noisy_table(&self, memory: &mut Memory) -> Result<Vec<i128>, JobError> {
        let question = &self.terms.question;
        let privacy = question.privacy.as_ref().ok_or_else(foreign_call)?;
        let selection = Selection::new(question, &self.tables, &self.key)?;
        let random = &mut self.masks.stream(&self.purpose(b"noise", 1));
        let layout = noisy::Layout::new(question, privacy);
        self.account(1, &[], layout.write(&self.tables, &selection, random)?, memory)
    }

    fn train(
        &mut self,
        part: u32,
        weights: &[f64],
        memory: &mut Memory,
    ) -> Result<Vec<i128>, JobError> {
        let question = self.terms.question.clone();
        let learning = Learning::of(&question);
        let step = self.step.clone().ok_or_else(|| learning.unknown())?;
        if !(1..=learning.rounds).contains(&part)
            || weights.len() != training::start(&question, &*step)?.len()
        {
            return Err(foreign_call());
        }
        let random = &mut self.masks.stream(&self.purpose(b"noise", part));
        let data = self.observations(&learning::predictors(&question).0)?;
        let question = clipping::with_default(&question);
        let counts_clipped = clipping::counts_clipped(&question);
        let numbers = training::write(&question, data, (&*step, weights), counts_clipped, random)?;
        self.account(part, weights, numbers, memory)
    }

    /// Adds the figures to the history, or replies that they must be compared again.
    fn record_figures(
        &mut self,
        call: &Call,
        (figures, is_held): (&[Option<(u64, bool)>], bool),
        roster: &[Member],
        memory: &Memory,
    ) -> Result<Vec<i128>, JobError> {
        let ids: Vec<_> = figures.iter().map(|figure| figure.map(|(id, _)| id)).collect();
        let (parts, _lock) = (self.parts(call, &ids)?, self.lock()?);
        // With its own estimates, the recipient learns this hospital's part by itself.
        let roster = if self.variables.options.per_hospital { &[] } else { roster };
        let mut told = self.told(roster)?;
        told.review.holds = is_held;
        // Another job may have told something since the guard has looked.
        let is_stale = memory.compared != Some(told.answers() as u64);
        let shown = parts.iter().zip(figures.iter().filter(|joint| joint.is_some()));
        if !is_stale {
            self.record(
                &told,
                shown.map(|((of, people), joint)| Part { of, people, joint: *joint }),
            )?;
            self.record_basis()?;
        }
        Ok(vec![is_stale.into()])
    }

    /// Names a stream of random numbers in this job.
    fn purpose(&self, name: &[u8], number: u32) -> Vec<u8> {
        [name, &self.terms.job, &number.to_be_bytes()].concat()
    }

    /// Drops the numbers that are not in the agreed units. With noise, no call changes the data.
    fn adopt_units(&mut self, call: &Call) -> Result<(), JobError> {
        if let (Some(units), None, false) =
            (&call.units, &self.query.question.privacy, self.has_agreed_units)
        {
            if let Some(tables) = self.preparation.in_units(&self.query, &self.tables, units)? {
                self.tables = tables;
            }
            self.has_agreed_units = true;
        }
        Ok(())
    }

    /// Lets the numbers of a part with noise pass once, within the budget.
    fn account(
        &self,
        part: u32,
        weights: &[f64],
        numbers: Vec<i128>,
        memory: &mut Memory,
    ) -> Result<Vec<i128>, JobError> {
        let Some((epsilon, delta)) = self.terms.question.spend() else { return Ok(numbers) };
        let bytes: Vec<[u8; 16]> = numbers.iter().map(|number| number.to_le_bytes()).collect();
        let asked: Vec<[u8; 8]> = weights.iter().map(|weight| weight.to_le_bytes()).collect();
        let noised =
            (part, self.key.tag(&[b"noised/3", asked.as_flattened(), bytes.as_flattened()]));
        // The same noise on other numbers would show their difference. Other weights are refused in
        // any case, since an answer would tell that they change nothing for these patients.
        if part <= memory.noised.0 && noised != memory.noised {
            return Err(JobError::Protocol(phrase!(
                "the noise of this round has been used",
                "本轮的噪声已被使用",
            )));
        }
        if memory.noised.0 == 0 {
            let _lock = self.lock()?;
            let told = self.told(&[])?;
            if let Some(budget) = self.terms.budget {
                let limit = Spend::new(budget, 0.0).unwrap_or_default().epsilon_micros();
                let left = (limit.saturating_sub(told.spent.0), DELTA.saturating_sub(told.spent.1));
                if epsilon > left.0 {
                    return Err(BudgetError::Epsilon { asked: epsilon, left: left.0 }.into());
                }
                if delta > left.1 {
                    return Err(BudgetError::Delta { asked: delta, left: left.1 }.into());
                }
            }
            self.record(&told, std::iter::empty())?;
        }
        memory.noised = noised;
        Ok(numbers)
    }

    /// Keeps other jobs from writing between a check of the history and this job's entry.
    fn lock(&self) -> Result<Option<std::fs::File>, JobError> {
        self.told.as_ref().map(|folder| told::lock(folder, "entry.lock")).transpose()
    }

    /// The record of the recipient, without this job.
    fn told(&self, roster: &[Member]) -> Result<Told, JobError> {
        let Some(folder) = &self.told else { return Ok(Told::default()) };
        let names: Vec<&str> = roster.iter().map(|member| member.name.as_str()).collect();
        let names = borsh::to_vec(&names).expect("names can be written to memory");
        let hospitals =
            if roster.len() > 1 { hex::encode(Sha256::digest(names)) } else { String::new() };
        Told::read_for((folder, &self.other_histories), &self.key, &hospitals, &self.entry())
    }

    fn record<'a>(
        &self,
        told: &Told,
        parts: impl Iterator<Item = Part<'a>>,
    ) -> Result<(), JobError> {
        if self.told.is_none() {
            return Ok(());
        }
        let question = &self.terms.question;
        let digest = hex::encode(self.query.digest());
        told.write(&self.entry(), (&digest, &question.title), parts, question.spend())
    }

    /// The patients below each cut of some ranges, or `None` if the job has no such lists.
    fn ranks(&mut self, call: &Call, ranges: &Ranges) -> Result<Option<Vec<i128>>, JobError> {
        let is_noisy = self.terms.rules.is_noisy();
        if self.terms.question.kind != Kind::Table {
            let extremes = self.observations(&call.amounts)?.extremes();
            return Ok(ranges
                .write(&Vec::from_iter(extremes.iter().map(Some)))
                .filter(|_| is_noisy));
        }
        self.counts(&call.names)?;
        if is_noisy && self.extremes.is_empty() {
            self.extremes = self.contributions(call, |records| records.extremes())?;
        }
        let (_, counts) = self.counts.as_ref().ok_or_else(foreign_call)?;
        let amounts = counts.figures().into_iter().map(|figure| counts.ranked(&figure));
        Ok(ranges.write(&Vec::from_iter(amounts.chain(self.extremes.iter().map(Some)))))
    }

    /// Reads the records behind a table, which only cell-key rules need.
    fn contributions<T>(
        &mut self,
        call: &Call,
        read: impl FnOnce(Contributions<'_>) -> T,
    ) -> Result<T, JobError> {
        self.counts(&call.names)?;
        let Terms { question, rules, .. } = &self.terms;
        let (_, counts) =
            self.counts.as_ref().filter(|_| rules.is_noisy()).ok_or_else(foreign_call)?;
        let selection = Selection::new(question, &self.tables, &self.key)?;
        counts.contributions(question, &self.tables, &selection).map(read)
    }

    fn counts(&mut self, names: &Names) -> Result<&Counts, JobError> {
        let counts = match self.counts.take().filter(|(known, _)| known == names) {
            Some(known) => known,
            None => {
                self.extremes.clear();
                let question = &self.terms.question;
                let mut selection = Selection::new(question, &self.tables, &self.key)?;
                selection.released = self.released.clone();
                (names.clone(), Counts::of(question, &self.tables, &selection, Some(names))?)
            }
        };
        Ok(&self.counts.insert(counts).1)
    }

    fn observations(&mut self, amounts: &[bool]) -> Result<&Observations, JobError> {
        let mut data = match self.observations.take().filter(|known| known.amounts == amounts) {
            Some(known) => known,
            None => {
                let mut data =
                    Observations::new(&self.variables, &self.tables, &self.key, amounts)?;
                data.retain_levels(&self.levels);
                data.flatten(&self.flattened_by);
                data
            }
        };
        data.selection.released = self.released.clone();
        Ok(self.observations.insert(data))
    }

    /// The observations, if the call has all their groups.
    fn named(&mut self, call: &Call) -> Result<&Observations, JobError> {
        let data = self.observations(&call.amounts)?;
        let problem = phrase!(
            "the data have changed since the groups were agreed",
            "商定分组后数据发生了变化"
        );
        data.fits(&call.names).then_some(data).ok_or(JobError::Protocol(problem))
    }
}

//! The combiner: aggregates each round's replies, and requests the next statistic.

mod analyses;
mod checks;
mod parts;
mod repetition;
mod results;

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::utility::Column;
use medveil_errors::phrase;
use medveil_masks::{Added, Bag, Finding, Inquiry, Sum};
use sha2::{Digest, Sha256};

use super::call::{Annex, Ask, Call};
use super::guard::Verdict;
use super::numbers::{Sums, impossible_sum};
use super::ranks::Search;
use super::screening::Screening;
use super::tabulating::Tabulating;
use super::training::Training;
use super::{Member, Terms, cells, clipping, last_round, lives, names, per_hospital, training};
use crate::answer::Answer;
use crate::cell_key::{flatten, levels};
use crate::census::{Census, small_group, small_predictor, too_few_patients};
use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::fit::Estimation;
use crate::input::Profile;
use crate::learning::{self, Learning, Step};
use crate::observations::has_amounts;
use crate::output::Output;
use crate::query::Query;
use crate::question::Kind;
use crate::rules::Rules;
use crate::steps;
use crate::survival;
use crate::tabulation::Tabulation;
use crate::variables::Variables;

/// The first bytes of a stored state.
const FORMAT: &[u8] = b"medveil-combiner/4";

/// The combiner of a job.
pub struct Combiner {
    terms: Terms,
    /// The whole query, and its current analysis.
    study: Query,
    query: Query,
    /// The current part of the query, and its variables. `terms` has their question.
    part: Query,
    variables: Variables,
    state: State,
}

/// The result of a round.
pub enum Progress {
    /// There is another round.
    Next,
    /// These hospitals have lied about their masks, or their replies are missing, malformed or not
    /// signed by them. The job goes on once they have [left](Combiner::leave).
    Lied(Vec<String>),
    /// The checked answer.
    Done(Box<Answer>),
    /// The earlier answer of a [recalling](Combiner::recalling) combiner.
    Repeated(Box<Output>),
}

#[derive(BorshSerialize, BorshDeserialize)]
struct State {
    roster: Vec<Member>,
    left: Vec<String>,
    call: Call,
    inquiry: Option<Inquiry>,
    /// Whether the call has the agreed `amounts`, and the agreed `names`.
    has_amounts: bool,
    has_names: bool,
    /// For each column of a table, the number of groups that are too small to be named.
    joined: Vec<u32>,
    /// The next bag, after one that could not be read.
    bag: Option<Bag>,
    /// The final states of the earlier parts of the query.
    finished: Vec<Vec<u8>>,
    training: Option<Training>,
    review: Review,
    known: Known,
    /// The earlier analyses of a study.
    #[borsh(skip)]
    analyses: Vec<analyses::Finished>,
}

/// Intermediate results, which hold only for the hospitals that have added to them.
#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Known {
    profile: Option<Vec<i128>>,
    cells: Option<Vec<i128>>,
    census: Option<Census>,
    /// For each figure, a value that stands for its patients.
    figures: Vec<Option<u64>>,
    verdicts: Option<Vec<Verdict>>,
    table: Tabulating,
    /// The search for the limits of a model's columns.
    extremes: Option<Search>,
    screening: Option<Screening>,
    lives: Option<Vec<lives::TiedLives>>,
    estimation: Option<Estimation>,
    per_hospital: Option<Vec<f64>>,
    is_recorded: bool,
    #[borsh(skip)]
    checks: checks::Checks,
}

impl Combiner {
    /// The combiner before the first round.
    ///
    /// # Errors
    /// A question without a meaning, and hospitals that are too few or not all different.
    pub fn new(terms: Terms, roster: &[Member]) -> Result<Combiner, JobError> {
        let query = terms.question.clone().into();
        Combiner::for_query(terms, query, roster)
    }

    /// Like [`new`](Combiner::new), for a query.
    ///
    /// # Errors
    /// As for [`new`](Combiner::new), and a query whose question is not that of `terms`.
    pub fn for_query(terms: Terms, query: Query, roster: &[Member]) -> Result<Combiner, JobError> {
        let learning = Learning::of(&terms.question);
        let step = steps::named(&learning).ok_or_else(|| learning.unknown())?;
        Combiner::start(terms, query, roster, &*step)
    }

    /// The same for learning with a step of your own.
    ///
    /// # Errors
    /// As for [`new`](Combiner::new), and a step with too many parameters.
    pub fn with_step(
        terms: Terms,
        roster: &[Member],
        step: &dyn Step,
    ) -> Result<Combiner, JobError> {
        let query = terms.question.clone().into();
        Combiner::start(terms, query, roster, step)
    }

    pub(super) fn start(
        terms: Terms,
        query: Query,
        roster: &[Member],
        step: &dyn Step,
    ) -> Result<Combiner, JobError> {
        query.check_against(&terms.question)?;
        for analysis in query.analyses()? {
            per_hospital::check_count(&Variables::new(&analysis), roster.len())?;
        }
        let variables = Variables::new(&query);
        let question = &variables.question;
        let said = variables.declared_numeric().into_iter();
        let amounts = said.clone().map(Option::unwrap_or_default).collect();
        let mut state = State {
            roster: terms.sorted(roster)?,
            left: Vec::new(),
            call: Call {
                round: 0,
                part: 0,
                amounts,
                names: Vec::new(),
                extremes: Vec::new(),
                units: None,
                ask: Ask::Kinds,
                annex: Annex::default(),
            },
            inquiry: None,
            has_amounts: said.clone().all(|is_amount| is_amount.is_some()),
            has_names: question.privacy.is_some(),
            joined: vec![0; question.by.len()],
            bag: None,
            finished: Vec::new(),
            training: None,
            review: Review::default(),
            known: Known::default(),
            analyses: Vec::new(),
        };
        if question.kind == Kind::Learning {
            (state.call.names, state.has_names) = (learning::predictors(question).1, true);
            state.training = Some(Training::new(training::start(question, step)?));
        }
        state.call.masks(&terms, &query, &state.roster)?;
        let mut combiner = Combiner::with_state(terms, query, state)?;
        combiner.advance()?;
        Ok(combiner)
    }

    /// Finishes a doubted model instead of refusing it. The caller must then hold an answer with
    /// [doubts](Answer::doubts) for the owners' review. Call this before the first round.
    #[must_use]
    pub fn holding(mut self) -> Combiner {
        self.state.review.holds = true;
        self
    }

    pub(super) fn release(&mut self, doubts: &[Doubt]) {
        self.state.review.released = doubts.to_vec();
    }

    /// The number of the round, from 1.
    pub fn round(&self) -> u32 {
        self.state.call.round
    }

    /// The hospitals that are still in the job, in the order of their names.
    pub fn roster(&self) -> &[Member] {
        &self.state.roster
    }

    /// The call of this round, for every hospital.
    pub fn call(&self) -> Vec<u8> {
        self.state.call.to_bytes()
    }

    /// Adds the replies of this round, which are given by the names of the hospitals.
    ///
    /// # Errors
    /// The job ends without an answer: it would tell about few patients, has no solution, or a
    /// hospital has sent impossible figures.
    pub fn combine(&mut self, replies: &BTreeMap<String, Vec<u8>>) -> Result<Progress, JobError> {
        let progress = self.add(replies);
        self.continue_study(progress)
    }

    /// Adds the replies of a round to the current analysis.
    fn add(&mut self, replies: &BTreeMap<String, Vec<u8>>) -> Result<Progress, JobError> {
        let reply = |member: &Member| replies.get(&member.name).map_or(&[][..], Vec::as_slice);
        let replies: Vec<&[u8]> = self.state.roster.iter().map(reply).collect();
        let mut liars = Vec::new();
        if let Some(mut inquiry) = self.state.inquiry.take() {
            match inquiry.judge(&replies) {
                Finding::Lied(who) => liars = who,
                Finding::Dispute => self.state.inquiry = Some(inquiry),
            }
        } else {
            let State { call, roster, .. } = &self.state;
            let length = call.length(&self.variables)?;
            match Sum::of(&call.masks(&self.terms, &self.query, roster)?, length, &replies) {
                Added::Sum(sum) => {
                    let sum = sum.numbers();
                    if let Some(progress) = self.repeat(&sum)? {
                        return Ok(progress);
                    }
                    self.learn_all(&sum)?;
                }
                Added::Malformed(who) => liars = who,
                Added::Doubt(inquiry) => self.state.inquiry = Some(inquiry),
                Added::Implausible => return Err(impossible_sum()),
            }
        }
        if !self.advance()? && !self.next_part()? {
            return Ok(Progress::Done(Box::new(self.checked_answer()?)));
        }
        let name = |at: &usize| self.state.roster[*at].name.clone();
        Ok(if liars.is_empty() {
            Progress::Next
        } else {
            Progress::Lied(liars.iter().map(name).collect())
        })
    }

    /// Goes on without a hospital, in a new round. Groups and trained weights are kept. The
    /// counts that the rules of disclosure look at are added up again.
    ///
    /// # Errors
    /// Too few hospitals are left, or this one is not in the job.
    pub fn leave(&mut self, name: &str) -> Result<(), JobError> {
        let state = &mut self.state;
        let rest: Vec<Member> = state.roster.iter().filter(|of| of.name != name).cloned().collect();
        if rest.len() == state.roster.len() {
            return Err(JobError::Protocol(phrase!(
                "this hospital is not in the list",
                "该医院不在参与方名单中",
            )));
        }
        state.roster = self.terms.sorted(&rest)?;
        state.left.push(name.to_owned());
        state.call.extremes.clear();
        (state.known, state.inquiry, state.bag) = (Known::default(), None, None);
        state.training.iter_mut().for_each(|training| training.patients.clear());
        self.variables = Variables::over(&self.part, state.roster.len());
        if !state.analyses.is_empty() {
            return self.begin_analysis(Vec::new());
        }
        if state.call.part > 0 {
            return self.begin_part(Vec::new());
        }
        self.advance()?
            .then_some(())
            .ok_or_else(|| JobError::Protocol(phrase!("the job is over", "任务已结束")))
    }

    /// The state, for [`from_bytes`](Combiner::from_bytes). It has the joint sums before the rules
    /// of disclosure.
    pub fn to_bytes(&self) -> Vec<u8> {
        let state = self.state.to_bytes();
        [FORMAT, &seal(&self.terms, &self.study, &state), &state].concat()
    }

    /// The combiner with a stored state.
    ///
    /// # Errors
    /// The state is damaged, or of another job or version.
    pub fn from_bytes(terms: Terms, bytes: &[u8]) -> Result<Combiner, JobError> {
        let query = terms.question.clone().into();
        Combiner::resume(terms, query, bytes)
    }

    /// Like [`from_bytes`](Combiner::from_bytes), for a query.
    ///
    /// # Errors
    /// The state is damaged, or belongs to another job, query or version.
    pub fn resume(terms: Terms, query: Query, bytes: &[u8]) -> Result<Combiner, JobError> {
        let damaged = || {
            JobError::Protocol(phrase!(
                "the combiner's state is damaged, or of another job",
                "汇总方的状态已损坏，或属于其他任务",
            ))
        };
        let (format, rest) = bytes.split_at_checked(FORMAT.len()).ok_or_else(damaged)?;
        let whole =
            rest.split_first_chunk().filter(|(said, state)| **said == seal(&terms, &query, state));
        let (_, state) = whole.ok_or_else(damaged)?;
        if format != FORMAT {
            return Err(JobError::OtherProtocol);
        }
        let state = State::from_bytes(state).ok_or_else(damaged)?;
        Combiner::with_state(terms, query, state)
    }

    /// Begins the next round, if anything is still to be asked.
    fn advance(&mut self) -> Result<bool, JobError> {
        let Some(ask) = self.lacking()? else { return Ok(false) };
        let mut asks = self.with_checks(ask)?;
        let call = &mut self.state.call;
        (call.round, call.ask) = (call.round + 1, asks.remove(0));
        call.annex.plan = self.state.known.checks.implied.plan.clone();
        call.annex.also = asks;
        call.length(&self.variables)?;
        match call.round <= last_round(&self.query) {
            true => Ok(true),
            false => Err(JobError::Protocol(phrase!("it has taken too many rounds", "轮数过多"))),
        }
    }

    /// The first thing that is not known yet.
    fn lacking(&self) -> Result<Option<Ask>, JobError> {
        let (question, state, known) = (&self.terms.question, &self.state, &self.state.known);
        let is_exact = question.privacy.is_none();
        if let Some(inquiry) = &state.inquiry {
            return Ok(Some(Ask::Testify(inquiry.request())));
        }
        if is_exact && known.profile.is_none() {
            return Ok(Some(Ask::Profile(Profile::length(&self.query))));
        }
        if !state.has_amounts {
            return Ok(Some(Ask::Kinds));
        }
        if !state.has_names && question.grouped(&state.call.amounts).next().is_some() {
            return Ok(Some(Ask::Names(state.bag.unwrap_or(names::FIRST))));
        }
        if question.kind == Kind::Table && known.cells.is_none() {
            return Ok(Some(if is_exact { Ask::Cells } else { Ask::Noisy }));
        }
        if is_exact && question.kind != Kind::Table && known.census.is_none() {
            let first = state.extremes(&self.terms);
            let ranges = known.extremes.as_ref().unwrap_or(&first).open();
            return Ok(Some(ranges.cloned().map_or(Ask::Census, Ask::Ranks)));
        }
        if is_exact && known.verdicts.is_none() {
            return Ok(Some(Ask::Guard(known.ids())));
        }
        if let Some(ask) = known.table.lacking().or(known.screening.clone().map(Ask::Screen)) {
            return Ok(Some(ask));
        }
        if let Some(ask) = self.lacking_lives()? {
            return Ok(Some(ask));
        }
        if let Some(estimation) = &known.estimation {
            if let Some(request) = estimation.request() {
                return Ok(Some(Ask::Fit(Box::new(request))));
            }
            if self.variables.options.per_hospital && known.per_hospital.is_none() {
                let design = estimation.design.clone();
                return Ok(Some(Ask::PerHospital(state.roster.len() as u8, design)));
            }
        }
        if let Some(training) = &state.training {
            let done = training.rounds.len() as u32;
            if done < Learning::of(question).rounds {
                return Ok(Some(Ask::Train(done + 1, training.weights.clone())));
            }
        }
        Ok((is_exact && !known.is_recorded).then(|| self.record()))
    }

    fn lacking_lives(&self) -> Result<Option<Ask>, JobError> {
        let State { known, bag, .. } = &self.state;
        Ok(match (self.terms.question.kind, &known.lives, &known.census) {
            (Kind::Survival, None, Some(census)) => {
                Some(Ask::Lives(bag.unwrap_or(lives::bag(census)?)))
            }
            _ => None,
        })
    }

    /// Takes in the sum of a round.
    fn learn_all(&mut self, sum: &[i128]) -> Result<(), JobError> {
        let (call, mut sums) = (self.state.call.clone(), Sums(sum));
        for ask in call.asks() {
            let (length, _) = call.size(ask, &self.variables);
            self.learn(ask.clone(), sums.take(length).to_vec())?;
        }
        Ok(())
    }

    /// Takes in the sum for one request.
    fn learn(&mut self, ask: Ask, sum: Vec<i128>) -> Result<(), JobError> {
        let (Terms { question, rules, .. }, state) = (&self.terms, &mut self.state);
        let (known, variables) = (&mut state.known, &self.variables);
        match ask {
            Ask::Kinds => {
                // A predictor with many different numbers at one hospital has many overall.
                for ((is_amount, declared), votes) in
                    state.call.amounts.iter_mut().zip(variables.declared_numeric()).zip(sum)
                {
                    *is_amount = declared.unwrap_or(votes > 0);
                }
                state.has_amounts = true;
            }
            Ask::Names(bag) | Ask::Lives(bag) => {
                let Some(counts) = bag.empty(&sum) else {
                    state.bag = Some(names::larger(bag, &sum)?);
                    return Ok(());
                };
                state.bag = None;
                let Some(census) = &known.census else { return self.agree(&counts) };
                let groups = if question.by.is_empty() { 1 } else { state.call.names[0].len() };
                let lives = known.lives.insert(lives::read(&counts, groups, census)?);
                survival::check_groups(&lives::expand(lives), *rules)?;
                if let Some(estimation) = &mut known.estimation {
                    let is_common = question.has_common_baseline() && state.roster.len() > 1;
                    estimation.common_times = is_common.then(|| lives::event_times(lives));
                }
            }
            Ask::Profile(_) => {
                let profile = Profile::from_sum(&self.query, &sum).ok_or_else(impossible_sum)?;
                state.call.units.get_or_insert(profile.agree(&self.query, *rules)?);
                known.profile = Some(sum);
            }
            Ask::Noisy => known.cells = Some(sum),
            Ask::Cells => {
                let groups = (&state.call.names, &state.joined[..]);
                let (counts, figures) = cells::read(question, groups, rules.fewest, &sum)?;
                let margins = counts.cells.keys().filter(|key| key.iter().flatten().count() == 1);
                // A hospital that has left may have been the only one with some group.
                state.has_names = margins.count() == counts.sizes().iter().sum::<usize>();
                let tabulation = Tabulation::new(&self.part, counts, *rules, &state.review);
                known.table = Tabulating::new(&tabulation, figures);
                (known.cells, known.figures) =
                    (state.has_names.then_some(sum), known.table.shown());
            }
            Ask::Census => {
                let (census, figures) =
                    Sums(&sum).census(&self.query, &state.call, *rules, state.review.clone())?;
                if let Some(training) = &state.training {
                    census.check_width(training.weights.len())?;
                    known.screening = Some(Screening::Products);
                } else if !question.predictors.is_empty() {
                    let Call { amounts, names, .. } = &state.call;
                    known.estimation = Some(Estimation::new(variables, amounts, names, &census)?);
                }
                (known.census, known.figures) = (Some(census), figures);
            }
            Ask::Survey(_) => self.learn_survey(&sum)?,
            Ask::Codes => self.learn_codes(&sum),
            Ask::Implied => self.learn_implied(&sum)?,
            Ask::Guard(ids) => self.learn_verdicts(&ids, &sum)?,
            Ask::Ranks(_) if question.kind != Kind::Table => {
                let first = state.extremes(&self.terms);
                let search = state.known.extremes.get_or_insert(first);
                search.narrow(&sum)?;
                if search.open().is_none() {
                    state.call.extremes = search.found().collect();
                }
            }
            Ask::Ranks(_) | Ask::Flatten(_) => {
                let tabulation = state.tabulation(&self.part, *rules)?;
                state.known.table.learn(&tabulation, &sum)?;
            }
            Ask::Screen(round) => {
                known.screening =
                    round.next(&sum, known.census.as_mut().ok_or_else(impossible_sum)?, *rules)?;
            }
            Ask::Fit(request) => {
                let sums = Sums(&sum).amounts(request.length(variables));
                let (estimation, census) = known
                    .estimation
                    .as_mut()
                    .zip(known.census.as_mut())
                    .ok_or_else(impossible_sum)?;
                estimation.advance(variables, census, *rules, &sums)?;
            }
            Ask::PerHospital(_, design) => {
                let parts = Sums(&sum).amounts(state.roster.len() * per_hospital::length(&design));
                per_hospital::read(variables, &design, &state.roster, &parts)?;
                let review = &mut known.census.as_mut().ok_or_else(impossible_sum)?.review;
                per_hospital::raise_doubts(&design, &state.roster, &parts, review)?;
                known.per_hospital = Some(parts);
            }
            Ask::Train(..) => {
                let training = state.training.as_mut().ok_or_else(impossible_sum)?;
                let question = clipping::with_default(question);
                known.checks.clipped.extend(training.step(&question, *rules, &sum));
            }
            Ask::Record { .. } if sum[0] == 0 => known.is_recorded = true,
            Ask::Record { .. } => known.verdicts = None,
            Ask::Recall => {}
            Ask::Testify(_) | Ask::Repeat(_) => return Err(impossible_sum()),
        }
        Ok(())
    }

    /// Settles the groups, from the names of all hospitals.
    fn agree(&mut self, counts: &BTreeMap<Vec<u8>, u64>) -> Result<(), JobError> {
        let (Terms { question, rules, .. }, state) = (&self.terms, &mut self.state);
        let columns = names::read(counts, question.grouped(&state.call.amounts).count())?;
        // Each hospital may have few different numbers, and all together many.
        let predictors = state.call.amounts.iter_mut().zip(self.variables.declared_numeric());
        let mut is_settled = true;
        for ((is_amount, declared), groups) in
            predictors.filter(|(is_amount, _)| !**is_amount).zip(&columns[question.by.len()..])
        {
            let column = Column::of(groups.iter().map(|(name, _)| name.as_str()));
            *is_amount = declared.unwrap_or_else(|| has_amounts(&column));
            is_settled &= !*is_amount;
        }
        if !is_settled {
            return Ok(());
        }
        state.call.names.clear();
        for (at, groups) in columns.into_iter().enumerate() {
            let all = groups.len();
            let patients: u64 = groups.iter().map(|(_, patients)| patients).sum();
            let omits_rare = levels::omits_rare(groups.iter().map(|group| group.1), *rules);
            let named = groups.into_iter().filter(|(_, patients)| *patients >= rules.fewest);
            let mut names: Vec<_> = named.map(|(name, _)| Some(name)).collect();
            let small = all - names.len();
            if question.kind == Kind::Table {
                state.joined[at] = small as u32;
                names.extend((small > 0).then_some(None));
            } else if patients < rules.fewest {
                return Err(JobError::Disclosure(too_few_patients()));
            } else if small > 0 && !omits_rare {
                let is_by = at < question.by.len();
                return Err(JobError::Disclosure(if is_by {
                    small_group()
                } else {
                    small_predictor()
                }));
            }
            state.call.names.push(names);
        }
        state.has_names = true;
        self.variables.add_crossings(&state.call.amounts, &mut state.call.names)
    }

    /// The last round, in which the hospitals record the figures of the answer.
    fn record(&self) -> Ask {
        let known = &self.state.known;
        let verdicts = known.verdicts.as_deref().unwrap_or_default();
        let figure =
            |(id, verdict): (&Option<u64>, &Verdict)| id.map(|id| (id, verdict.is_fragile));
        Ask::Record {
            figures: known.ids().iter().zip(verdicts).map(figure).collect(),
            is_held: self.state.review.holds
                && known.census.iter().any(|census| census.review.raised.contains(&Doubt::Earlier)),
        }
    }
}

impl State {
    fn to_bytes(&self) -> Vec<u8> {
        let whole = (self, &self.call.annex, &self.known.checks, &self.analyses);
        borsh::to_vec(&whole).expect("every number of the state is finite")
    }

    fn from_bytes(bytes: &[u8]) -> Option<State> {
        let (mut state, annex, checks, analyses): (State, _, _, _) =
            borsh::from_slice(bytes).ok()?;
        state.call.annex = annex;
        state.known.checks = checks;
        state.analyses = analyses;
        Some(state)
    }

    fn tabulation<'a>(&self, query: &'a Query, rules: Rules) -> Result<Tabulation<'a>, JobError> {
        let (groups, sum) = ((&self.call.names, &self.joined[..]), self.known.cells.as_ref());
        let (counts, _) =
            cells::read(&query.question, groups, rules.fewest, sum.ok_or_else(impossible_sum)?)?;
        let mut tabulation = Tabulation::new(query, counts, rules, &self.review);
        tabulation.protect_measures(&self.known.checks.implied);
        Ok(tabulation)
    }

    /// A new search for the limits of a model's columns. It is empty if nothing is flattened.
    fn extremes(&self, Terms { question, rules, .. }: &Terms) -> Search {
        if !rules.is_noisy() || question.kind == Kind::Learning {
            return Search::default();
        }
        Search::new(flatten::model_ranks(question, &self.call.amounts))
    }
}

/// A digest that binds a stored state to its job, and shows damage.
fn seal(terms: &Terms, query: &Query, state: &[u8]) -> [u8; 32] {
    let hash = Sha256::new().chain_update(terms.job).chain_update(query.digest());
    hash.chain_update(state).finalize().into()
}

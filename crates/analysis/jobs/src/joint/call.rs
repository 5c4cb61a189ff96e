//! The combiner's request for one round of aggregation.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_errors::term;
use medveil_masks::fixed::REAL;
use medveil_masks::{Bag, Round};

use super::ranks::Ranges;
use super::screening::Screening;
use super::{LONGEST_MESSAGE, Member, Terms};
use super::{cells, clipping, guard, noisy, numbers, per_hospital, protocol_1, survey};
use crate::cell_key::flatten::Limits;
use crate::counts::check_size;
use crate::design::Design;
use crate::error::JobError;
use crate::fit::Request;
use crate::implied::{Plan, codes};
use crate::observations::Names;
use crate::query::Query;
use crate::question::{Kind, Question};
use crate::variables::Variables;

/// The first bytes of what is signed. Sides of different versions do not agree on masks.
const PROTOCOL: &[u8] = b"medveil-joint/2";
/// The most requests of one round.
const MOST_ASKS: usize = 3;

/// A call. It has no figure about few patients, but for the times of events of a Cox regression
/// and the rounded limits of flattening.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct Call {
    pub(super) round: u32,
    /// The [part](Query::part) of the query that is being answered.
    pub(super) part: u8,
    /// Which predictors are amounts.
    pub(super) amounts: Vec<bool>,
    /// The groups, once they are agreed.
    pub(super) names: Names,
    /// The order statistics by which a model's columns are flattened.
    pub(super) extremes: Vec<f64>,
    /// The codes of the columns' units, once they are agreed.
    pub(super) units: Option<Vec<u32>>,
    pub(super) ask: Ask,
    /// Whether it is sent and answered in the [protocol of 0.2](protocol_1).
    #[borsh(skip)]
    pub(super) in_protocol_1: bool,
    /// It follows the other fields in protocol 3, and is absent before.
    #[borsh(skip)]
    pub(super) annex: Option<Annex>,
}

/// What protocol 3 adds to a call. An earlier version cannot read such a call, and refuses it.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub(super) struct Annex {
    /// The analysis of a study that is being answered.
    pub(super) analysis: u8,
    pub(super) plan: Plan,
    /// Further requests. Their numbers follow those of the first.
    pub(super) also: Vec<Ask>,
}

/// The data that a round asks the hospitals for.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) enum Ask {
    /// Which predictors look like amounts.
    Kinds,
    /// The names of the groups, with their patients.
    Names(Bag),
    /// The figures of each cell.
    Cells,
    /// The same with noise.
    Noisy,
    /// The counts behind a model.
    Census,
    /// The times and events of survival.
    Lives(Bag),
    /// The sums for a step of fitting a model.
    Fit(Box<Request>),
    /// The own estimates of this many hospitals, for the terms of the joint design.
    PerHospital(u8, Design),
    /// The gradient in this round of learning, from 1, at these weights.
    Train(u32, Vec<f64>),
    /// How near the figures are to earlier ones. Those of enough patients have a number.
    Guard(Vec<Option<u64>>),
    /// The figures with a number are told: record them, and whether they are fragile.
    Record { figures: Vec<Option<(u64, bool)>>, is_held: bool },
    /// The sums of each figure of a table, within these limits.
    Flatten(Vec<Option<Limits>>),
    /// The leverage on a trained model.
    Screen(Screening),
    /// The request of an inquiry into the masks of the last round.
    Testify(Vec<u8>),
    /// The patients below the cuts of some ranges.
    Ranks(Ranges),
    /// Types, units and attrition, in this many numbers.
    Profile(u32),
    /// How this many hospitals differ. This request and the following belong to protocol 3.
    Survey(u8),
    /// The marks of each numeric column.
    Codes,
    /// The patients of the cells that the answer implies.
    Implied,
}

impl Call {
    /// Reads a call in any protocol.
    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Call> {
        if bytes.len() > LONGEST_MESSAGE {
            return None;
        }
        let earlier = borsh::from_slice(bytes).ok().or_else(|| protocol_1::decode(bytes));
        earlier.or_else(|| {
            let (call, annex): (Call, Annex) = borsh::from_slice(bytes).ok()?;
            (annex.also.len() < MOST_ASKS).then_some(Call { annex: Some(annex), ..call })
        })
    }

    pub(super) fn is_protocol_3(&self) -> bool {
        self.annex.is_some()
    }

    pub(super) fn analysis(&self) -> u8 {
        self.annex.as_ref().map_or(0, |annex| annex.analysis)
    }

    /// The requests of this round.
    pub(super) fn asks(&self) -> impl Iterator<Item = &Ask> {
        std::iter::once(&self.ask).chain(self.annex.iter().flat_map(|annex| &annex.also))
    }

    /// Whether a round of learning counts the patients whose gradients are clipped.
    pub(super) fn counts_clipped(&self, question: &Question) -> bool {
        self.is_protocol_3() && clipping::limit(&clipping::with_default(question, true)).is_some()
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        if self.in_protocol_1 {
            return protocol_1::encode(self);
        }
        let bytes = match &self.annex {
            Some(annex) => borsh::to_vec(&(self, annex)),
            None => borsh::to_vec(self),
        };
        bytes.expect("every number of a call is finite")
    }

    /// The round of masks for this call among these hospitals.
    pub(super) fn masks(
        &self,
        terms: &Terms,
        query: &Query,
        roster: &[Member],
    ) -> Result<Round, JobError> {
        let (question, fewest) = (query.digest(), terms.rules.fewest.to_be_bytes());
        let protocol = if self.in_protocol_1 { protocol_1::PROTOCOL } else { PROTOCOL };
        let context = [protocol, &terms.job, &question, &fewest, &self.to_bytes()].concat();
        Ok(Round::new(&context, self.round, &keys(roster))?)
    }

    /// Whether the question has such a call. With noise it has none that goes without.
    pub(super) fn belongs_to(&self, variables: &Variables) -> bool {
        let question = &variables.question;
        let (kind, is_exact) = (question.kind, question.privacy.is_none());
        let columns =
            || question.grouped(&self.amounts).count() + variables.crossings(&self.amounts).len();
        let mut kinds = variables.declared_numeric().into_iter().zip(&self.amounts);
        self.amounts.len() == question.predictors.len()
            && kinds.all(|(declared, agreed)| declared.is_none_or(|declared| declared == *agreed))
            && (is_exact || self.asks().count() == 1)
            && self.asks().all(|ask| match ask {
                Ask::Testify(_) => true,
                Ask::Noisy => kind == Kind::Table && !is_exact,
                Ask::Train(..) => kind == Kind::Learning,
                _ if !is_exact => false,
                Ask::Profile(_) => true,
                Ask::Kinds | Ask::Names(_) => kind != Kind::Learning,
                _ if self.names.len() != columns() => false,
                Ask::Cells | Ask::Flatten(_) => kind == Kind::Table,
                Ask::Screen(round) => kind == Kind::Learning && round.belongs_to(question),
                Ask::Census | Ask::Survey(_) => kind != Kind::Table,
                Ask::Lives(_) => kind == Kind::Survival,
                Ask::Fit(_) => matches!(kind, Kind::Regression | Kind::Survival),
                Ask::PerHospital(_, design) => {
                    variables.options.per_hospital && design.is_valid(question)
                }
                Ask::Ranks(_) | Ask::Guard(_) | Ask::Record { .. } => true,
                Ask::Codes | Ask::Implied => self.is_protocol_3(),
            })
    }

    /// The numbers of a reply.
    pub(super) fn length(&self, variables: &Variables) -> Result<usize, JobError> {
        let question = &variables.question;
        if question.kind == Kind::Table {
            check_size(self.names.iter().map(Vec::len))?;
        }
        let mut length = 0;
        for (more, advice) in self.asks().map(|ask| self.size(ask, variables)) {
            length += more;
            // A number has 16 bytes. The rest is for the blind, the signature and the seal.
            if length > LONGEST_MESSAGE / 16 - 256 {
                return Err(JobError::TooLarge(advice));
            }
        }
        let shared = protocol_1::shared_numbers(self, question);
        Ok(shared.map_or(length, |all| all.into_iter().filter(|is_shared| *is_shared).count()))
    }

    /// The numbers for one request, and what to do if they are too many.
    pub(super) fn size(&self, ask: &Ask, variables: &Variables) -> (usize, &'static str) {
        let question = &variables.question;
        let simplify = term("use fewer groups or measures", "请减少分组或指标");
        match ask {
            Ask::Profile(length) => (*length as usize, term("use fewer columns", "请减少列数")),
            Ask::Kinds => (question.predictors.len(), ""),
            Ask::Names(bag) => (
                bag.length(),
                term(
                    "it has too many groups; use `bands` or `first`",
                    "分组过多；请使用 `bands` 或 `first`",
                ),
            ),
            Ask::Cells => (cells::length(question, &self.names), simplify),
            Ask::Ranks(ranges) => {
                (ranges.length(), term("use fewer groups or quantiles", "请减少分组或分位数"))
            }
            Ask::Flatten(limits) => {
                (3 * limits.len() * REAL.numbers, term("use fewer groups", "请减少分组"))
            }
            Ask::Screen(round) => (
                round.length(question),
                term("use fewer inputs, or `privacy`", "请减少输入，或使用 `privacy`"),
            ),
            Ask::Noisy => {
                let layouts = question
                    .privacy
                    .iter()
                    .map(|privacy| noisy::Layout::new(question, privacy, self.is_protocol_3()));
                (layouts.map(|layout| layout.length()).sum(), simplify)
            }
            Ask::Census => (numbers::census_length(self), term("use fewer groups", "请减少分组")),
            Ask::Lives(bag) => (
                bag.length(),
                term("it has too many different times; round them", "不同的时间点过多；请先取整"),
            ),
            Ask::Fit(request) => (
                request.length(variables) * REAL.numbers,
                term(
                    "use fewer predictors or groups, or for a Cox model baseline = \"hospital\"",
                    "请减少自变量或分组；Cox 模型可设置 baseline = \"hospital\"",
                ),
            ),
            Ask::PerHospital(hospitals, design) => (
                usize::from(*hospitals) * per_hospital::length(design) * REAL.numbers,
                term("use fewer predictors or groups", "请减少自变量或分组"),
            ),
            Ask::Train(_, weights) => (
                2 + weights.len() + usize::from(self.counts_clipped(question)),
                term("use fewer parameters", "请减少参数"),
            ),
            Ask::Guard(figures) => (guard::length(figures, self.is_protocol_3()), simplify),
            Ask::Record { .. } | Ask::Testify(_) => (1, ""),
            Ask::Survey(hospitals) => (
                numbers::SPREAD + (survey::SUMS + usize::from(*hospitals)) * REAL.numbers,
                simplify,
            ),
            Ask::Codes => (self.numeric_columns(question) * codes::SLOTS, simplify),
            Ask::Implied => (self.implied_cells(question) * numbers::PEOPLE, simplify),
        }
    }

    fn numeric_columns(&self, question: &Question) -> usize {
        let predictors = self.amounts.iter().filter(|is_amount| **is_amount).count();
        question.measure.len() + usize::from(question.outcome.is_some()) + predictors
    }

    fn implied_cells(&self, question: &Question) -> usize {
        let Some(Annex { plan, .. }) = &self.annex else { return 0 };
        if question.kind == Kind::Table {
            plan.table_length(self.names.iter().map(|names| names.len() + 1).product())
        } else {
            plan.model_length(question, &self.names)
        }
    }
}

pub(super) fn keys(roster: &[Member]) -> Vec<[u8; 32]> {
    roster.iter().map(|member| member.key).collect()
}

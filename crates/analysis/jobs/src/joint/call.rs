//! The combiner's request for one round of aggregation.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_errors::{Message, phrase};
use medveil_masks::fixed::REAL;
use medveil_masks::{Bag, Round};

use super::ranks::Ranges;
use super::screening::Screening;
use super::{LONGEST_MESSAGE, Member, Terms};
use super::{cells, clipping, guard, noisy, numbers, per_hospital, recall, survey};
use crate::cell_key::flatten::Limits;
use crate::counts::check_size;
use crate::design::Design;
use crate::error::JobError;
use crate::fit::Request;
use crate::implied::{Plan, codes};
use crate::observations::Names;
use crate::query::Query;
use crate::question::{Kind, Question};
use crate::told::repetition::Recollection;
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
    /// It ends an encoded call. A stored state has it after its other fields instead.
    #[borsh(skip)]
    pub(super) annex: Annex,
}

/// The fields of a call for studies and implied cells.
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
    /// How this many hospitals differ.
    Survey(u8),
    /// The marks of each numeric column.
    Codes,
    /// The patients of the cells that the answer implies.
    Implied,
    /// Whether the recipient has had this answer, and how many patients have changed since.
    Recall,
    /// That answer, which has this many bytes.
    Repeat(u32),
}

impl Call {
    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Call> {
        if bytes.len() > LONGEST_MESSAGE {
            return None;
        }
        let (call, annex): (Call, Annex) = borsh::from_slice(bytes).ok()?;
        (annex.also.len() < MOST_ASKS).then_some(Call { annex, ..call })
    }

    /// The requests of this round.
    pub(super) fn asks(&self) -> impl Iterator<Item = &Ask> {
        std::iter::once(&self.ask).chain(&self.annex.also)
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        borsh::to_vec(&(self, &self.annex)).expect("every number of a call is finite")
    }

    /// The round of masks for this call among these hospitals.
    pub(super) fn masks(
        &self,
        terms: &Terms,
        query: &Query,
        roster: &[Member],
    ) -> Result<Round, JobError> {
        let (question, fewest) = (query.digest(), terms.rules.fewest.to_be_bytes());
        let context = [PROTOCOL, &terms.job, &question, &fewest, &self.to_bytes()].concat();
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
                Ask::Profile(_) | Ask::Recall | Ask::Repeat(_) => true,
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
                Ask::Ranks(_) | Ask::Guard(_) | Ask::Record { .. } | Ask::Codes | Ask::Implied => {
                    true
                }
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
        Ok(length)
    }

    /// The numbers for one request, and what to do if they are too many.
    pub(super) fn size(&self, ask: &Ask, variables: &Variables) -> (usize, Message) {
        let question = &variables.question;
        let simplify = phrase!("use fewer groups or measures", "请减少分组或指标");
        match ask {
            Ask::Profile(length) => (*length as usize, phrase!("use fewer columns", "请减少列数")),
            Ask::Kinds => (question.predictors.len(), simplify),
            Ask::Names(bag) => (
                bag.length(),
                phrase!(
                    "it has too many groups; use `bands` or `first`",
                    "分组过多；请使用 `bands` 或 `first`",
                ),
            ),
            Ask::Cells => (cells::length(question, &self.names), simplify),
            Ask::Ranks(ranges) => {
                (ranges.length(), phrase!("use fewer groups or quantiles", "请减少分组或分位数"))
            }
            Ask::Flatten(limits) => {
                (3 * limits.len() * REAL.numbers, phrase!("use fewer groups", "请减少分组"))
            }
            Ask::Screen(round) => (
                round.length(question),
                phrase!("use fewer inputs, or `privacy`", "请减少输入，或使用 `privacy`"),
            ),
            Ask::Noisy => {
                let layouts =
                    question.privacy.iter().map(|privacy| noisy::Layout::new(question, privacy));
                (layouts.map(|layout| layout.length()).sum(), simplify)
            }
            Ask::Census => {
                (numbers::census_length(self), phrase!("use fewer groups", "请减少分组"))
            }
            Ask::Lives(bag) => (
                bag.length(),
                phrase!(
                    "it has too many different times; round them",
                    "不同的时间点过多；请先取整"
                ),
            ),
            Ask::Fit(request) => (
                request.length(variables) * REAL.numbers,
                phrase!(
                    "use fewer predictors or groups, or for a Cox model baseline = \"hospital\"",
                    "请减少自变量或分组；Cox 模型可设置 baseline = \"hospital\"",
                ),
            ),
            Ask::PerHospital(hospitals, design) => (
                usize::from(*hospitals) * per_hospital::length(design) * REAL.numbers,
                phrase!("use fewer predictors or groups", "请减少自变量或分组"),
            ),
            Ask::Train(_, weights) => (
                2 + weights.len() + usize::from(clipping::counts_clipped(question)),
                phrase!("use fewer parameters", "请减少参数"),
            ),
            Ask::Guard(figures) => (guard::length(figures), simplify),
            Ask::Record { .. } | Ask::Testify(_) => (1, simplify),
            Ask::Survey(hospitals) => (
                numbers::SPREAD + (survey::SUMS + usize::from(*hospitals)) * REAL.numbers,
                simplify,
            ),
            Ask::Recall => (Recollection::NUMBERS, simplify),
            Ask::Repeat(bytes) => (recall::length(*bytes), simplify),
            Ask::Codes => (self.numeric_columns(question) * codes::SLOTS, simplify),
            Ask::Implied => (self.implied_cells(question) * numbers::PEOPLE, simplify),
        }
    }

    fn numeric_columns(&self, question: &Question) -> usize {
        let predictors = self.amounts.iter().filter(|is_amount| **is_amount).count();
        question.measure.len() + usize::from(question.outcome.is_some()) + predictors
    }

    fn implied_cells(&self, question: &Question) -> usize {
        let plan = &self.annex.plan;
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

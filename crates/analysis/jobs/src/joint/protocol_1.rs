//! The protocol of Medveil 0.2, for jobs in which some hospital has not upgraded.
//!
//! Its calls and replies are a part of today's, so this module only translates. It covers tables
//! and all queries with `privacy`. The exact models of 0.2 lacked the rounds that protect single
//! patients, and so did its means under rounding rules: those are never answered this way.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_masks::{Bag, Inquiry};

use super::call::{Ask, Call};
use super::guard::FINDINGS;
use super::numbers::PEOPLE;
use super::ranks::Ranges;
use super::training::Training;
use super::{Member, cells};
use crate::observations::Names;
use crate::people::APART;
use crate::query::Query;
use crate::question::{Kind, Question};
use crate::rules::Rules;

/// The first bytes of what is signed.
pub(super) const PROTOCOL: &[u8] = b"medveil-joint/1";

/// The first bytes of a state that a combiner of 0.2 stored.
pub(super) const STATE_FORMAT: &[u8] = b"medveil-combiner/1";

/// Whether a query can be answered together with hospitals that run Medveil 0.2.
pub fn suits_protocol_1(query: &Query, rules: Rules) -> bool {
    let question = &query.question;
    let has_rounded_means = rules.round > 1 && !question.measure.is_empty();
    *query == Query::from(question.clone())
        && !rules.is_noisy()
        && (question.privacy.is_some() || question.kind == Kind::Table && !has_rounded_means)
}

/// Whether a combiner of Medveil 0.2 stored this state.
pub fn is_state_of_protocol_1(state: &[u8]) -> bool {
    state.starts_with(STATE_FORMAT)
}

/// Whether a call is in a later protocol than that of 0.2.
pub fn is_current_call(call: &[u8]) -> bool {
    Call::from_bytes(call).is_some_and(|call| !call.in_protocol_1)
}

#[derive(BorshSerialize, BorshDeserialize)]
struct OldCall {
    round: u32,
    amounts: Vec<bool>,
    names: Names,
    ask: OldAsk,
}

/// The numbers that are left out belong to exact models.
#[derive(BorshSerialize, BorshDeserialize)]
#[borsh(use_discriminant = true)]
#[repr(u8)]
enum OldAsk {
    Kinds = 0,
    Names(Bag) = 1,
    Cells = 2,
    Noisy = 3,
    Train(u32, Vec<f64>) = 9,
    Guard(Vec<Option<u64>>) = 10,
    Record(Vec<Option<(u64, bool)>>) = 11,
    Testify(Vec<u8>) = 12,
    Ranks(Ranges) = 13,
}

pub(super) fn encode(call: &Call) -> Vec<u8> {
    let Call { round, amounts, names, ask, .. } = call.clone();
    let ask = match ask {
        Ask::Kinds => OldAsk::Kinds,
        Ask::Names(bag) => OldAsk::Names(bag),
        Ask::Cells => OldAsk::Cells,
        Ask::Noisy => OldAsk::Noisy,
        Ask::Train(round, weights) => OldAsk::Train(round, weights),
        Ask::Guard(figures) => OldAsk::Guard(figures),
        Ask::Record { figures, .. } => OldAsk::Record(figures),
        Ask::Testify(request) => OldAsk::Testify(request),
        Ask::Ranks(ranges) => OldAsk::Ranks(ranges),
        _ => unreachable!("a query that suits protocol 1 has no other rounds"),
    };
    borsh::to_vec(&OldCall { round, amounts, names, ask }).expect("every number is finite")
}

pub(super) fn decode(bytes: &[u8]) -> Option<Call> {
    borsh::from_slice(bytes).ok().map(translate)
}

fn translate(OldCall { round, amounts, names, ask }: OldCall) -> Call {
    let ask = match ask {
        OldAsk::Kinds => Ask::Kinds,
        OldAsk::Names(bag) => Ask::Names(bag),
        OldAsk::Cells => Ask::Cells,
        OldAsk::Noisy => Ask::Noisy,
        OldAsk::Train(round, weights) => Ask::Train(round, weights),
        OldAsk::Guard(figures) => Ask::Guard(figures),
        OldAsk::Record(figures) => Ask::Record { figures, is_held: false },
        OldAsk::Testify(request) => Ask::Testify(request),
        OldAsk::Ranks(ranges) => Ask::Ranks(ranges),
    };
    let (extremes, units) = (Vec::new(), None);
    Call { round, part: 0, amounts, names, extremes, units, ask, in_protocol_1: true, annex: None }
}

/// For each number of today's reply, whether the reply in protocol 1 has it. `None` if the two
/// replies are the same.
pub(super) fn shared_numbers(call: &Call, question: &Question) -> Option<Vec<bool>> {
    match &call.ask {
        _ if !call.in_protocol_1 => None,
        Ask::Cells => {
            // The two cell keys follow the counts of a set of patients.
            let figure = |length| (0..length).map(|at| !(1 + APART..3 + APART).contains(&at));
            let measures = question.measure.iter().flat_map(|_| figure(cells::MEASURE));
            let cell: Vec<bool> = figure(PEOPLE + 1).chain(measures).collect();
            let all = std::iter::once(true).chain(cell.into_iter().cycle());
            Some(all.take(cells::length(question, &call.names)).collect())
        }
        Ask::Guard(figures) => {
            let findings = (0..FINDINGS).map(|at| matches!(at, DISTANCE | FOREIGN..=NEW));
            Some(figures.iter().flatten().flat_map(|_| findings.clone()).collect())
        }
        _ => None,
    }
}

/// A hospital's numbers in the protocol of the call.
pub(super) fn narrow(
    call: &Call,
    question: &Question,
    rules: Rules,
    mut numbers: Vec<i128>,
) -> Vec<i128> {
    let Some(is_shared) = shared_numbers(call, question) else { return numbers };
    if matches!(call.ask, Ask::Guard(_)) {
        // Protocol 1 cannot add up who remains when earlier groups are subtracted. So a hospital at
        // which few remain reports the figure as close and risky, which hides it.
        for findings in numbers.as_chunks_mut::<FINDINGS>().0 {
            if (1..i128::from(rules.fewest)).contains(&findings[REMAINDER]) {
                let uses_history = findings[USES_HISTORY];
                findings[FOREIGN] += uses_history;
                findings[NEAR] += uses_history;
            }
        }
    }
    let pairs = numbers.into_iter().zip(is_shared);
    pairs.filter_map(|(number, is_shared)| is_shared.then_some(number)).collect()
}

/// The sum of a round in today's layout.
pub(super) fn widen(call: &Call, question: &Question, sum: Vec<i128>) -> Vec<i128> {
    let Some(is_shared) = shared_numbers(call, question) else { return sum };
    let mut sent = sum.into_iter();
    // A direct distance of 0 keeps a figure from passing as a sum of earlier ones.
    let number = |is_shared| if is_shared { sent.next().unwrap_or_default() } else { 0 };
    is_shared.into_iter().map(number).collect()
}

/// What is kept of a state of 0.2. Exact sums are added up again.
pub(super) struct OldState {
    pub(super) roster: Vec<Member>,
    pub(super) left: Vec<String>,
    pub(super) round: u32,
    /// The progress of a query with noise, whose rounds cannot be repeated.
    pub(super) progress: Option<(Call, Option<Inquiry>, Option<Training>)>,
}

impl OldState {
    pub(super) fn read(mut bytes: &[u8], question: &Question) -> Option<OldState> {
        let (roster, left) = BorshDeserialize::deserialize(&mut bytes).ok()?;
        let round = u32::from_le_bytes(*bytes.first_chunk()?);
        if question.privacy.is_none() {
            return Some(OldState { roster, left, round, progress: None });
        }
        // Two flags, joined groups, a bag, and an exact model. Queries with noise use none.
        type Unused = ([bool; 2], Vec<u32>, Option<Bag>, Option<()>);
        let (call, inquiry, _, training): (_, _, Unused, _) =
            BorshDeserialize::deserialize(&mut bytes).ok()?;
        Some(OldState { roster, left, round, progress: Some((translate(call), inquiry, training)) })
    }
}

/// Places among the guard's findings about one figure.
const DISTANCE: usize = 0;
const REMAINDER: usize = 2;
const FOREIGN: usize = 3;
const NEAR: usize = 4;
const NEW: usize = 6;
const USES_HISTORY: usize = 7;

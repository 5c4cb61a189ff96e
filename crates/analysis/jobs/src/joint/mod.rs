//! Federated queries by secure aggregation, which hides each hospital's own sums.
//!
//! ```text
//!             call: what to add up                      the same bytes for all
//!  Combiner ──────────────────────────▶ Hospital, Hospital, Hospital
//!     │     ◀──────────────────────────
//!     ▼       reply: masked and signed sums
//!  Answer     after the rules of disclosure
//! ```
//!
//! Neither side has a clock, a network or the system's randomness. Calls, replies and states are
//! bytes, so either side may be stopped between two rounds. [`run`] plays all sides in one process.
//!
//! | rounds | for | module |
//! |---|---|---|
//! | types, units and attrition | all without noise | `input` |
//! | whether an earlier answer is repeated | the same, if [asked](Combiner::recalling) | `recall` |
//! | which predictors are amounts; the groups' names | all without declared groups | `names` |
//! | the figures of every cell | a table | `cells`, or with noise `noisy` |
//! | the counts by which a model is refused | a model | `numbers` |
//! | how the hospitals differ | a model | `survey` |
//! | the cells that the answer implies | exact rules | `crate::implied` |
//! | how near the figures are to earlier ones | all without noise | `guard` |
//! | quantiles, and the limits of flattening | a table; cell-key rules | `ranks`, `tabulating` |
//! | leverage | learning without noise | `screening` |
//! | times and events | survival | `lives` |
//! | weights, steps of Newton's method, scores | regression, survival | `crate::fit` |
//! | each hospital's own estimates | a meta-analysis | `per_hospital` |
//! | steps of gradient descent | learning | `training` |
//! | each hospital records what is told | all without noise | `guard` |
//!
//! Hospitals upgrade one at a time, so the bytes of calls, replies and states are pinned by a test.
//!
//! # What the combiner sees
//! The sums over all hospitals, **before** the rules of disclosure. So it must not be the
//! recipient, and replies must be sealed to it. Without noise it is trusted to ask what the
//! protocol says. With noise it is not: all that a hospital sends is differentially private.

mod call;
mod cells;
mod clipping;
mod combiner;
mod guard;
mod hospital;
mod lives;
mod names;
mod noisy;
mod numbers;
pub(crate) mod per_hospital;
mod ranks;
mod recall;
mod screening;
mod survey;
mod tabulating;
mod training;

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
pub use combiner::{Combiner, Progress};
pub use hospital::Hospital;
use medveil_errors::phrase;
pub use medveil_masks::is_public_key;
use serde::Serialize;

use crate::answer::Answer;
use crate::doubt::Doubt;
use crate::error::JobError;
use crate::noise::Privacy;
use crate::output::Reply;
use crate::query::Query;
use crate::question::{Kind, Question};
use crate::rules::Rules;

/// The maximum number of hospitals of a job.
pub const MOST_HOSPITALS: usize = medveil_masks::MOST_PARTIES;

/// The most rounds of a job with one analysis.
pub const MOST_ROUNDS: u32 = 256;

/// The size of the longest call or reply.
pub const LONGEST_MESSAGE: usize = 16 << 20;

/// The terms that all sides of a job agree on beforehand.
#[derive(Clone, Debug)]
pub struct Terms {
    /// An id that no other job has. Masks and noise depend on it.
    pub job: [u8; 32],
    pub question: Question,
    /// The rules of disclosure.
    pub rules: Rules,
    /// The minimum number of hospitals that must stay. Of two, each can work out the other's sums.
    pub least: usize,
    /// The epsilon that the recipient may spend in all, by each hospital's record of it. `None` if
    /// the budget is kept elsewhere.
    pub budget: Option<f64>,
}

/// A hospital of a job.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Member {
    /// Its name, which is the same in all jobs.
    pub name: String,
    /// Its [public key](public_key) for this job.
    pub key: [u8; 32],
}

/// The hospitals behind an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Joint {
    /// Those that stayed to the end. A model lists only those with enough patients in it.
    pub hospitals: Vec<String>,
    /// Those that left. They are in no figure, but a model keeps what it learnt from them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub left: Vec<String>,
    /// The number of rounds.
    pub rounds: u32,
}

/// The public key for a hospital's secret seed, which is new for each job.
pub fn public_key(seed: &[u8; 32]) -> [u8; 32] {
    medveil_masks::Key::new(seed).public()
}

/// Answers the hospitals' query with all sides in this process.
///
/// # Errors
/// That of the combiner, or of the first hospital that cannot answer.
pub fn run(terms: Terms, hospitals: &mut [Hospital]) -> Result<Answer, JobError> {
    run_releasing(terms, hospitals, &[])
}

/// Like [`run`], with doubts that the owner of the data has overruled.
///
/// # Errors
/// As for [`run`].
pub fn run_releasing(
    terms: Terms,
    hospitals: &mut [Hospital],
    doubts: &[Doubt],
) -> Result<Answer, JobError> {
    match play(combiner_for(terms, hospitals, doubts)?, hospitals)? {
        Reply::New(answer) => Ok(*answer),
        Reply::Repeated(_) => unreachable!("only a recalling combiner repeats an answer"),
    }
}

/// Like [`run_releasing`], unless the hospitals repeat an earlier answer. They must all be
/// [recalling](Hospital::recalling).
///
/// # Errors
/// As for [`run`].
pub fn run_or_repeat(
    terms: Terms,
    hospitals: &mut [Hospital],
    doubts: &[Doubt],
) -> Result<Reply, JobError> {
    play(combiner_for(terms, hospitals, doubts)?.recalling(), hospitals)
}

fn combiner_for(
    terms: Terms,
    hospitals: &[Hospital],
    doubts: &[Doubt],
) -> Result<Combiner, JobError> {
    let roster: Vec<Member> = hospitals.iter().map(Hospital::member).collect();
    let query = match hospitals.first() {
        Some(hospital) => hospital.study.clone(),
        None => terms.question.clone().into(),
    };
    let mut combiner = match hospitals.first().and_then(|hospital| hospital.step.as_deref()) {
        Some(step) => Combiner::start(terms, query, &roster, step)?,
        None => Combiner::for_query(terms, query, &roster)?,
    };
    combiner.release(doubts);
    Ok(combiner)
}

fn play(mut combiner: Combiner, hospitals: &mut [Hospital]) -> Result<Reply, JobError> {
    let roster: Vec<Member> = hospitals.iter().map(Hospital::member).collect();
    let mut memories = vec![Vec::new(); roster.len()];
    loop {
        let (call, mut replies) = (combiner.call(), BTreeMap::new());
        for ((hospital, memory), member) in hospitals.iter_mut().zip(&mut memories).zip(&roster) {
            let named = |error| match roster.len() {
                1 => error,
                _ => JobError::At { hospital: member.name.clone(), error: Box::new(error) },
            };
            let reply = hospital.reply(&roster, &call, memory).map_err(named)?;
            replies.insert(member.name.clone(), reply);
        }
        match combiner.combine(&replies)? {
            Progress::Next => {}
            Progress::Lied(_) => {
                return Err(JobError::Protocol(phrase!("the masks do not cancel", "掩码未能抵消")));
            }
            Progress::Done(answer) => return Ok(Reply::New(answer)),
            Progress::Repeated(output) => return Ok(Reply::Repeated(output)),
        }
    }
}

impl Terms {
    /// The hospitals in the order of their names, if they are enough and all different.
    fn sorted(&self, roster: &[Member]) -> Result<Vec<Member>, JobError> {
        let (left, least) = (roster.len(), self.least.max(1));
        if left < least {
            return Err(JobError::TooFewHospitals { left, least });
        }
        let mut roster = roster.to_vec();
        roster.sort_by(|one, other| one.name.cmp(&other.name));
        match roster.windows(2).any(|pair| pair[0].name == pair[1].name) {
            true => {
                Err(JobError::Protocol(phrase!("two hospitals have the same name", "两家医院同名")))
            }
            false => Ok(roster),
        }
    }
}

/// The last round that an analysis may use. The ledger allows 1200, and a review needs one.
fn last_round(analysis: &Query) -> u32 {
    if analysis.study.is_some() { 1199 } else { MOST_ROUNDS }
}

/// Refuses noise that cannot be drawn.
pub(crate) fn check_noise(question: &Question, privacy: &Privacy) -> Result<(), JobError> {
    match question.kind {
        Kind::Learning => training::sampler(question).map(drop),
        _ => noisy::Layout::new(question, privacy).samplers().map(drop),
    }
}

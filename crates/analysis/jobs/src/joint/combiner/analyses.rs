//! The analyses of a [study](crate::study), which the combiner answers one after another.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_words::{Words, words};

use super::parts::no_part;
use super::{Combiner, Progress, State};
use crate::answer::Answer;
use crate::doubt::Doubt;
use crate::error::JobError;
use crate::joint::Terms;
use crate::study;

/// An analysis that is over.
#[derive(BorshSerialize, BorshDeserialize)]
pub(super) enum Finished {
    /// Its final state.
    Answered(Vec<u8>),
    Refused {
        en: String,
        zh: String,
    },
}

impl Combiner {
    /// Goes on to the next analysis, if a round has ended the current one.
    pub(super) fn continue_study(
        &mut self,
        progress: Result<Progress, JobError>,
    ) -> Result<Progress, JobError> {
        let refusal = match progress {
            Ok(Progress::Done(_)) if !self.study.analysis.is_empty() => None,
            Err(error) if !self.state.analyses.is_empty() => Some(study::refusal(error)?),
            other => return other,
        };
        let mut finished = std::mem::take(&mut self.state.analyses);
        finished.push(match refusal {
            None => Finished::Answered(self.state.to_bytes()),
            Some(Words { en, zh }) => Finished::Refused { en, zh },
        });
        if finished.len() > self.study.analysis.len() {
            return Ok(Progress::Done(Box::new(self.study_answer(finished)?)));
        }
        self.begin_analysis(finished).map(|()| Progress::Next)
    }

    /// Begins the analysis after these finished ones, in a new round.
    pub(super) fn begin_analysis(&mut self, finished: Vec<Finished>) -> Result<(), JobError> {
        let query = self.study.analyses()?.into_iter().nth(finished.len()).ok_or_else(no_part)?;
        let terms = Terms { question: query.question.clone(), ..self.terms.clone() };
        let Combiner { terms, mut state, .. } = Combiner::for_query(terms, query, self.roster())?;
        state.call.round = self.round();
        state.call.annex.analysis = finished.len() as u8;
        (state.left, state.review) = (self.state.left.clone(), self.state.review.clone());
        state.analyses = finished;
        *self = Combiner::with_state(terms, self.study.clone(), state)?;
        self.advance().map(drop)
    }

    fn study_answer(&self, finished: Vec<Finished>) -> Result<Answer, JobError> {
        let mut whole: Option<Answer> = None;
        for (query, finished) in self.study.analyses()?.into_iter().zip(finished) {
            let outcome = match finished {
                Finished::Answered(state) => {
                    let state = State::from_bytes(&state).ok_or_else(no_part)?;
                    let combiner =
                        Combiner::with_state(self.terms.clone(), self.study.clone(), state)?;
                    Ok(combiner.checked_answer()?)
                }
                Finished::Refused { en, zh } => Err(words(en, zh)),
            };
            let Some(whole) = &mut whole else {
                whole = outcome.ok();
                continue;
            };
            if outcome.is_err() && self.state.review.holds {
                whole.doubts.push(Doubt::Partial);
            }
            whole.add_analysis(query.question, outcome);
        }
        Ok(Answer { question: hex::encode(self.study.digest()), ..whole.ok_or_else(no_part)? })
    }
}

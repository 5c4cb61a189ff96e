//! This member's part in decrypting a sum of encrypted counts (STU-8, SUM-2, SUM-3).
//!
//! The member adds the summands itself, and only those that the ledger has fixed. It seals its
//! answer to a reader that the ledger names. So the answer is of no use to anybody else who asks.

use medveil_custodian::joint::SumRequest;
use medveil_ledger::{
    Canonical as _, Digest, OrganisationId, RequestId,
    action::StudyNameReader,
    state::{
        job::Job,
        study::{Evaluation, Study, batch_digest, summand_context},
    },
};
use medveil_quorum::{Share, Sum};
use tokio::task::spawn_blocking;

use super::{Custody, EvaluationError, random, studies::StudyError};

impl Custody {
    /// The organisation whose reader a request has; `None` if the ledger names none yet.
    pub(super) async fn reader_of_sum(
        &self,
        id: Digest,
        study: &Study,
        request: &[u8],
    ) -> Result<Option<OrganisationId>, EvaluationError> {
        if study.variants().is_none() {
            return Ok(None);
        }
        let request = SumRequest::decode(request).map_err(|_| EvaluationError::NotGranted)?;
        if let Some(job) = self.job_of(id).await? {
            return Ok(request.combiner(&job));
        }
        let named = StudyNameReader { study: id, reader: request.reader }.id();
        let named = self.agent().node().latest::<Evaluation>(&named).await;
        Ok(named.map_err(StudyError::from)?.map(|it| it.value.organisation))
    }

    /// The sealed answer to a request whose reader the ledger names.
    pub(super) async fn part_of_sum(
        &self,
        id: Digest,
        study: Study,
        share: Share,
        request: &[u8],
    ) -> Result<Vec<u8>, EvaluationError> {
        let request = SumRequest::decode(request).map_err(|_| EvaluationError::NotGranted)?;
        let (job, seed) = (self.job_of(id).await?, random().map_err(StudyError::from)?);
        let answer = move || {
            let sum = match job {
                Some(job) => request.of_job(RequestId(id.0), &job),
                None => of_study(id, &study, &request),
            };
            let answer = share.answer(sum.ok_or(EvaluationError::NotGranted)?.batch(), &seed);
            request.seal(id, &answer).map_err(|error| {
                StudyError::from(crate::Refusal::NoRandomness { error: error.to_string() }).into()
            })
        };
        spawn_blocking(answer).await.map_err(|_| StudyError::Stopped)?
    }

    /// The job whose key a study has (SUM-1).
    async fn job_of(&self, study: Digest) -> Result<Option<Job>, StudyError> {
        Ok(self.agent().node().latest::<Job>(&RequestId(study.0)).await?.map(|it| it.value))
    }
}

/// Adds the summands of a request, which must be exactly those that the ledger has fixed.
fn of_study(id: Digest, study: &Study, request: &SumRequest) -> Option<Sum> {
    let given = request.summands.iter().map(|summand| batch_digest(&summand.encode()));
    if study.finalised.is_none() || !given.eq(study.contributions.values().map(|it| it.summand)) {
        return None;
    }
    let contexts: Vec<_> = study.contributions.keys().map(|it| summand_context(id, *it)).collect();
    let all = request.summands.iter().zip(contexts.iter().map(Vec::as_slice));
    Sum::of(&all.collect::<Vec<_>>()).ok()
}

#[cfg(test)]
mod tests {
    use medveil_ledger::{Slug, state::study::Contribution};
    use medveil_quorum::{Counters, Member, Summand, ceremony::rehearse};

    use super::*;

    #[test]
    fn a_member_adds_exactly_the_contributions_that_the_ledger_has_fixed() {
        let (id, (key, _)) = (Digest([1; 32]), rehearse(&[Member([1; 32])], &[1; 32]).unwrap());
        let hospital = |number: u8| OrganisationId::new(&format!("hospital-{number}")).unwrap();
        let summand = |number: u8, seed: u8| {
            let context = summand_context(id, hospital(number));
            let counters =
                Counters::encrypt(&key.public, &[(0, 1)].into(), 2, &context, &[seed; 32]);
            counters.unwrap().summand().clone()
        };
        let fixed: Vec<Summand> = (1..=4).map(|number| summand(number, number)).collect();
        let contribution = |it: &Summand| Contribution {
            people: 1,
            summand: batch_digest(&it.encode()),
            file: id,
        };
        let mut study = Study::new(hospital(1), Slug::new("t2d").unwrap());
        study.contributions = (1..=4).map(hospital).zip(fixed.iter().map(contribution)).collect();
        let adds = |study: &Study, summands: &[Summand]| {
            of_study(id, study, &SumRequest { reader: id, summands: summands.to_vec() }).is_some()
        };
        assert!(!adds(&study, &fixed));
        study.finalised = Some(9);
        assert!(adds(&study, &fixed) && !adds(&study, &fixed[..3]));
        assert!(!adds(&study, &[&fixed[..3], &[summand(4, 9)]].concat()));
    }
}

//! Adds the [counts](crate::Counters) of several parties while they are encrypted, and decrypts the
//! sums.
//!
//! Members get only the random halves of the pairs. Each adds these itself, so it knows that what
//! it helps to decrypt is a sum of [`FEWEST`] parties or more. It learns nothing of the result.

use std::collections::{BTreeMap, HashMap};

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::RistrettoPoint;
use curve25519_dalek::constants::RISTRETTO_BASEPOINT_POINT as G;

use crate::counters::{Checked, width};
use crate::evaluation::{Batch, BatchError, Tally, TallyError};
use crate::group::{Element, element};
use crate::knowledge::Knowledge;

/// The minimum number of parties in a sum. Of two, each could subtract its own counts.
pub const FEWEST: usize = 3;

/// The random halves of a party's encrypted counts, with their places.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Summand {
    pub(crate) places: Vec<u16>,
    pub(crate) randoms: Vec<u8>,
    /// Without it, a party could hand in the negative of another's, and so take that out of a sum.
    pub(crate) knowledge: Knowledge,
}

/// Why counts cannot be encrypted, added or decrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SumError {
    /// A count is out of range, or the key is not one.
    #[error("count out of range, or invalid key")]
    Unfit,
    /// There are no counts, or too many.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The summand at this place, from 0, is not its party's.
    #[error("the proof of summand {0} is invalid")]
    Summand(usize),
    /// No place has the counts of enough parties.
    #[error("nothing was counted by {FEWEST} parties")]
    TooFew,
    /// There is no quorum.
    #[error(transparent)]
    Tally(#[from] TallyError),
}

impl Summand {
    /// Its canonical bytes.
    pub fn encode(&self) -> Vec<u8> {
        borsh::to_vec(self).expect("writing into memory does not fail")
    }

    /// The random halves, if the party of `context` knows their secrets and has no place twice.
    pub(crate) fn checked(&self, context: &[u8]) -> Option<Batch> {
        let is_sound = |randoms: &Batch| {
            randoms.count() == self.places.len()
                && self.places.is_sorted_by(|a, b| a < b)
                && self.knowledge.holds(randoms, context)
        };
        Batch::decode(&self.randoms).ok().filter(is_sound)
    }
}

/// The sums of the random halves, at the places that enough parties have counted.
#[derive(Debug)]
pub struct Sum {
    /// The places, each with the number of its parties.
    places: Vec<(u16, usize)>,
    randoms: Batch,
}

impl Sum {
    /// Adds the summands of different parties, each with its context.
    ///
    /// # Errors
    /// A summand is not its party's, or there is nothing to add.
    pub fn of(summands: &[(&Summand, &[u8])]) -> Result<Self, SumError> {
        Self::of_at_least(summands, FEWEST)
    }

    /// The same, but only at the places that all parties have counted.
    ///
    /// # Errors
    /// A summand is not its party's, or there is nothing to add.
    pub fn of_all(summands: &[(&Summand, &[u8])]) -> Result<Self, SumError> {
        Self::of_at_least(summands, FEWEST.max(summands.len()))
    }

    fn of_at_least(summands: &[(&Summand, &[u8])], fewest: usize) -> Result<Self, SumError> {
        let mut sums: BTreeMap<u16, (usize, RistrettoPoint)> = BTreeMap::new();
        for (at, (summand, context)) in summands.iter().enumerate() {
            let randoms = summand.checked(context).ok_or(SumError::Summand(at))?;
            for (place, random) in summand.places.iter().zip(randoms.points()) {
                let (parties, sum) = sums.entry(*place).or_default();
                (*parties, *sum) = (*parties + 1, *sum + random);
            }
        }
        sums.retain(|_, (parties, _)| *parties >= fewest);
        if sums.is_empty() {
            return Err(SumError::TooFew);
        }
        let randoms = Batch::new(sums.values().map(|(_, sum)| *sum).collect())?;
        Ok(Self {
            places: sums.iter().map(|(place, (parties, _))| (*place, *parties)).collect(),
            randoms,
        })
    }

    /// The same, for whoever has the whole pairs.
    ///
    /// # Errors
    /// There is nothing to add.
    pub fn of_checked(parts: &[Checked]) -> Result<Self, SumError> {
        Self::of(&parts.iter().map(|it| (&it.summand, &it.context[..])).collect::<Vec<_>>())
    }

    /// The elements that members multiply by their shares.
    pub fn batch(&self) -> &Batch {
        &self.randoms
    }

    /// The sum and the number of its parties at each place. `parts` and `tally` must be those of
    /// this sum.
    ///
    /// # Errors
    /// There is no quorum.
    pub fn decrypt(
        &self,
        parts: &[Checked],
        tally: &Tally<'_>,
    ) -> Result<BTreeMap<u16, (u64, usize)>, SumError> {
        let products = tally.products()?;
        let mut blinded: BTreeMap<u16, RistrettoPoint> = BTreeMap::new();
        for (place, point) in parts.iter().flat_map(|it| it.summand.places.iter().zip(&it.blinded))
        {
            *blinded.entry(*place).or_default() += point;
        }
        // Baby steps and giant steps, balanced for so many logarithms.
        let bound: u64 = parts.iter().map(|part| 1 << width(part.most)).sum();
        let steps = (bound * products.len() as u64).isqrt().clamp(1, bound.clamp(1, 1 << 20));
        let (mut table, mut stride) = (HashMap::<Element, u64>::new(), RistrettoPoint::default());
        for step in 0..steps {
            table.insert(element(&stride), step);
            stride += G;
        }
        let sum = |((place, parties), product): (&(u16, usize), RistrettoPoint)| {
            let points = std::iter::successors(blinded.get(place).map(|it| it - product), |it| {
                Some(it - stride)
            });
            let mut giants = (0..=bound / steps).zip(points);
            let sum =
                giants.find_map(|(giant, it)| Some(giant * steps + table.get(&element(&it))?));
            Ok((*place, (sum.ok_or(SumError::Unfit)?, *parties)))
        };
        self.places.iter().zip(products).map(sum).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Counters, Member, Panel, ceremony::rehearse};

    #[test]
    fn only_sums_of_three_are_decrypted_and_no_party_is_taken_out() {
        let members: Vec<Member> = (1..=7).map(|number| Member([number; 32])).collect();
        let (key, shares) = rehearse(&members, &[1; 32]).unwrap();
        let counts: [&[(u16, u32)]; 4] = [
            &[(0, 0), (1, 1000), (2, 5)],
            &[(0, 0), (1, 1000), (2, 6)],
            &[(0, 0), (1, 999)],
            &[(1, 1)],
        ];
        let part = |(counts, party): (&[(u16, u32)], u8)| {
            let counts = counts.iter().copied().collect();
            let counters = Counters::encrypt(&key.public, &counts, 1000, &[party], &[party; 32]);
            counters.unwrap().check(&key.public, 1000, &[party]).unwrap()
        };
        let parts: Vec<Checked> = counts.into_iter().zip(1..).map(part).collect();
        let sum = Sum::of_checked(&parts).unwrap();
        let decrypt = |down: u8| {
            let ask = |member: Member| match member.0[0] > down {
                true => Ok(shares[&member].answer(sum.batch(), &[2; 32]).encode()),
                false => Err(String::new()),
            };
            sum.decrypt(&parts, &Panel::default().ask(&key, sum.batch(), &ask))
        };
        assert_eq!(decrypt(2), Ok([(0, (0, 3)), (1, (3000, 4))].into()));
        assert_eq!(decrypt(3), Err(TallyError::TooFew { answers: 4, needed: 5 }.into()));
        assert_eq!(Sum::of_checked(&parts[..2]).unwrap_err(), SumError::TooFew);

        // The third party copies the second's summand, negates it, or counts a place twice.
        let second = &parts[1].summand;
        let negated = second.checked(&[2]).unwrap().points().iter().map(|it| -it).collect();
        let negated = Summand { randoms: Batch::of(negated).as_bytes().to_vec(), ..second.clone() };
        let twice = Summand { places: vec![1, 1], ..parts[2].summand.clone() };
        for third in [second, &negated, &twice] {
            let refused = Sum::of(&[(&parts[0].summand, &[1]), (second, &[2]), (third, &[3])]);
            assert_eq!(refused.unwrap_err(), SumError::Summand(2));
        }
    }
}

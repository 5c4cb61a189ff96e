//! Batch evaluation with a threshold key: partial results and their combination.

use std::collections::BTreeMap;

use curve25519_dalek::traits::{MultiscalarMul as _, VartimeMultiscalarMul as _};
use curve25519_dalek::{RistrettoPoint, Scalar};

use crate::group::{self, Element};
use crate::key::{Key, Member, Share, lagrange};
use crate::proof::Proof;

/// The most elements of a batch: half a mebibyte, and about a second of a member's work.
pub const MAX_BATCH: usize = 16_384;

/// From 1 to [`MAX_BATCH`] elements of the group.
#[derive(Clone, Debug)]
pub struct Batch {
    elements: Vec<Element>,
    points: Vec<RistrettoPoint>,
}

/// Why bytes are no batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BatchError {
    /// Too few or too many, or a part of one.
    #[error("{0} bytes are not 1 to {MAX_BATCH} elements of 32 bytes")]
    Size(usize),
    /// The element at this place, from 0, is invalid, or is the identity.
    #[error("element {0} is not a valid group element")]
    Element(usize),
    /// The input at this place is longer than the function allows.
    #[error("input {0} has more than 65,535 bytes")]
    Input(usize),
}

impl Batch {
    /// The batch of these points.
    ///
    /// # Errors
    /// There are none, or too many.
    pub fn new(points: Vec<RistrettoPoint>) -> Result<Self, BatchError> {
        if !(1..=MAX_BATCH).contains(&points.len()) {
            return Err(BatchError::Size(points.len() * 32));
        }
        Ok(Self::of(points))
    }

    pub(crate) fn of(points: Vec<RistrettoPoint>) -> Self {
        Self { elements: points.iter().map(group::element).collect(), points }
    }

    /// The batch of the doubles of these points. Doubles are encoded with one inversion for all.
    pub(crate) fn of_halves(halves: &[RistrettoPoint]) -> Result<Self, BatchError> {
        if !(1..=MAX_BATCH).contains(&halves.len()) {
            return Err(BatchError::Size(halves.len() * 32));
        }
        let points = halves.iter().map(|half| half + half).collect();
        Ok(Self { elements: group::doubles(halves), points })
    }

    /// Reads elements that follow each other.
    ///
    /// # Errors
    /// [`BatchError`].
    pub fn decode(bytes: &[u8]) -> Result<Self, BatchError> {
        let (elements, rest) = bytes.as_chunks::<32>();
        if !rest.is_empty() || !(1..=MAX_BATCH).contains(&elements.len()) {
            return Err(BatchError::Size(bytes.len()));
        }
        let point = |(at, element)| group::point(element).ok_or(BatchError::Element(at));
        let points = elements.iter().enumerate().map(point).collect::<Result<_, _>>()?;
        Ok(Self { elements: elements.to_vec(), points })
    }

    /// The elements, one after the other.
    pub fn as_bytes(&self) -> &[u8] {
        self.elements.as_flattened()
    }

    /// The number of elements.
    pub fn count(&self) -> usize {
        self.points.len()
    }

    /// The elements as points.
    pub fn points(&self) -> &[RistrettoPoint] {
        &self.points
    }

    pub(crate) fn elements(&self) -> &[Element] {
        &self.elements
    }
}

/// A batch multiplied by a member's share, with the proof of that.
#[derive(Clone, Debug)]
pub struct Answer {
    pub(crate) products: Batch,
    pub(crate) proof: Proof,
}

impl Answer {
    /// The elements, and then the 64 bytes of the proof.
    pub fn encode(&self) -> Vec<u8> {
        [self.products.as_bytes(), &self.proof.challenge, &self.proof.response].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (rest, response) = bytes.split_last_chunk()?;
        let (products, challenge) = rest.split_last_chunk()?;
        let proof = Proof { challenge: *challenge, response: *response };
        Some(Self { products: Batch::decode(products).ok()?, proof })
    }
}

impl Share {
    /// Multiplies a batch by this share, in constant time. `seed` should be random.
    pub fn answer(&self, batch: &Batch, seed: &[u8; 32]) -> Answer {
        let products = Batch::of(batch.points.iter().map(|point| *self.0 * point).collect());
        Answer { proof: Proof::new(&self.0, batch, &products, seed), products }
    }
}

/// The answers to one batch whose proofs hold.
#[derive(Debug)]
pub struct Tally<'a> {
    key: &'a Key,
    batch: &'a Batch,
    answers: BTreeMap<Member, Batch>,
}

/// Why an answer does not count, or the answers are not enough.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TallyError {
    /// The member holds no share of this key.
    #[error("it holds no share of the key")]
    NoHolder(Member),
    /// The member's answer is not the batch multiplied by its share.
    #[error("its response is invalid")]
    False(Member),
    /// There is no quorum.
    #[error("{answers} members have answered, {needed} are needed")]
    TooFew {
        /// The number of good answers.
        answers: usize,
        /// The threshold.
        needed: u32,
    },
}

impl<'a> Tally<'a> {
    /// Begins without answers.
    pub fn new(key: &'a Key, batch: &'a Batch) -> Self {
        Self { key, batch, answers: BTreeMap::new() }
    }

    /// Checks a member's encoded answer, and keeps it if it is true.
    ///
    /// # Errors
    /// [`TallyError`] names the member.
    pub fn add(&mut self, member: Member, answer: &[u8]) -> Result<(), TallyError> {
        let public = self.key.holders.get(&member).ok_or(TallyError::NoHolder(member))?;
        let answer = Answer::decode(answer)
            .filter(|answer| answer.proof.holds(public, self.batch, &answer.products))
            .ok_or(TallyError::False(member))?;
        self.answers.insert(member, answer.products);
        Ok(())
    }

    /// Whether a quorum has answered.
    pub fn is_enough(&self) -> bool {
        self.answers.len() >= self.key.threshold as usize
    }

    /// The batch multiplied by the whole key. Every quorum gives the same.
    ///
    /// # Errors
    /// [`TallyError::TooFew`].
    pub fn products(&self) -> Result<Vec<RistrettoPoint>, TallyError> {
        let (weights, answers) = self.quorum()?;
        let product = |at: usize| {
            RistrettoPoint::vartime_multiscalar_mul(
                &weights,
                answers.iter().map(|it| it.points[at]),
            )
        };
        Ok((0..self.batch.count()).map(product).collect())
    }

    /// The products at some places of the batch, each multiplied by a secret factor. The factor
    /// goes into the weights, which saves a second multiplication. This takes constant time.
    pub(crate) fn scaled<'f>(
        &self,
        factors: impl Iterator<Item = (usize, &'f Scalar)>,
    ) -> Result<Vec<RistrettoPoint>, TallyError> {
        let (weights, answers) = self.quorum()?;
        let product = |(at, factor): (usize, &Scalar)| {
            let weights = weights.iter().map(|weight| weight * factor);
            RistrettoPoint::multiscalar_mul(weights, answers.iter().map(|it| it.points[at]))
        };
        Ok(factors.map(product).collect())
    }

    pub(crate) fn batch(&self) -> &Batch {
        self.batch
    }

    /// The answers of a quorum, and the weights by which they add up to the whole key's.
    fn quorum(&self) -> Result<(Vec<Scalar>, Vec<&Batch>), TallyError> {
        let needed = self.key.threshold;
        if !self.is_enough() {
            return Err(TallyError::TooFew { answers: self.answers.len(), needed });
        }
        let (members, answers): (Vec<Member>, Vec<&Batch>) =
            self.answers.iter().take(needed as usize).map(|(member, it)| (*member, it)).unzip();
        Ok((lagrange(&members), answers))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ceremony::rehearse;

    fn members() -> Vec<Member> {
        (1..=7).map(|number| Member([number; 32])).collect()
    }

    fn batch() -> Batch {
        Batch::of((0..3).map(|number| group::hash_to_group(&[number])).collect())
    }

    #[test]
    fn every_five_of_seven_give_the_same_and_no_four_do() {
        let (members, batch) = (members(), batch());
        let (key, shares) = rehearse(&members, &[1; 32]).unwrap();
        let answers: Vec<_> =
            members.iter().map(|it| shares[it].answer(&batch, &[2; 32]).encode()).collect();
        let products = |key: &Key, chosen: u32| {
            let mut tally = Tally::new(key, &batch);
            for at in (0..7).filter(|at| chosen >> at & 1 == 1) {
                tally.add(members[at], &answers[at]).unwrap();
            }
            tally.products()
        };
        let expected = products(&key, 0b111_1111).unwrap();
        for chosen in 0..128u32 {
            if chosen.count_ones() == 5 {
                assert_eq!(products(&key, chosen).unwrap(), expected);
            } else if chosen.count_ones() == 4 {
                let refused = TallyError::TooFew { answers: 4, needed: 5 };
                assert_eq!(products(&key, chosen), Err(refused));
                // Four that ignore the threshold get something else.
                let theirs = products(&Key { threshold: 4, ..key.clone() }, chosen).unwrap();
                assert_ne!(theirs[0], expected[0]);
            }
        }
    }

    #[test]
    fn a_member_that_lies_about_one_element_is_named() {
        let (members, batch) = (members(), batch());
        let (key, shares) = rehearse(&members, &[1; 32]).unwrap();
        let (liar, share) = (members[3], &shares[&members[3]]);
        let honest = share.answer(&batch, &[2; 32]);
        let mut points = honest.products.points.clone();
        points[1] += batch.points[0];
        let products = Batch::of(points);
        let proven = Answer { proof: Proof::new(&share.0, &batch, &products, &[2; 32]), products };
        let honest = honest.encode();
        let lies = [
            proven.encode(),
            shares[&members[0]].answer(&batch, &[2; 32]).encode(),
            [&honest[32..64], &honest[..32], &honest[64..]].concat(),
            honest[32..].to_vec(),
            Vec::new(),
        ];
        let mut tally = Tally::new(&key, &batch);
        for lie in lies {
            assert_eq!(tally.add(liar, &lie), Err(TallyError::False(liar)));
        }
        let stranger = Member([9; 32]);
        assert_eq!(tally.add(stranger, &honest), Err(TallyError::NoHolder(stranger)));
        assert_eq!(tally.add(liar, &honest), Ok(()));
    }

    #[test]
    fn what_is_no_batch_is_refused() {
        let good = batch().as_bytes().to_vec();
        let refusal = |bytes: &[u8]| Batch::decode(bytes).unwrap_err();
        assert_eq!(refusal(&[]), BatchError::Size(0));
        assert_eq!(refusal(&good[..40]), BatchError::Size(40));
        assert_eq!(refusal(&[&good[..], &[0; 32]].concat()), BatchError::Element(3));
        assert_eq!(refusal(&[255; 32]), BatchError::Element(0));
        let long = good[..32].repeat(MAX_BATCH + 1);
        assert_eq!(refusal(&long), BatchError::Size(long.len()));
    }
}

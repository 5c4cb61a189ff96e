//! Counts that are encrypted under the members' key, with proofs that they are in range.
//!
//! A count v is the ElGamal pair (R, B) = (rG, vG + rK) for the key K, so pairs add up. B alone is
//! a Pedersen commitment, which binds everybody who lacks a quorum. It is given as the commitments
//! to its bits, each with the proof of Cramer, Damgård and Schoenmakers that it holds 0 or 1. One
//! more proof, for a random combination of all pairs, shows that R and B have the same r.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::constants::RISTRETTO_BASEPOINT_POINT as G;
use curve25519_dalek::ristretto::RistrettoBasepointTable;
use curve25519_dalek::traits::VartimeMultiscalarMul as _;
use curve25519_dalek::{RistrettoPoint, Scalar};
use zeroize::Zeroizing;

use crate::evaluation::Batch;
use crate::group::{self, Element, element};
use crate::knowledge::Knowledge;
use crate::sum::{SumError, Summand};

/// One party's encrypted counts.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Counters {
    summand: Summand,
    ranges: Vec<Range>,
    /// The challenge, and the responses for v and r.
    agreement: [[u8; 32]; 3],
}

/// Encrypted counts whose proofs hold.
#[derive(Debug)]
pub struct Checked {
    pub(crate) summand: Summand,
    pub(crate) context: Vec<u8>,
    pub(crate) blinded: Vec<RistrettoPoint>,
    pub(crate) most: u32,
}

/// A count, bit by bit, the lowest first.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Range {
    challenge: [u8; 32],
    bits: Vec<Bit>,
}

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Bit {
    commitment: Element,
    /// The part of the challenge for the case of 0. The rest is for the case of 1.
    challenge: [u8; 32],
    responses: [[u8; 32]; 2],
}

impl Counters {
    /// Encrypts counts of at most `most` by their places. `context` names the sum and the party.
    /// `seed` must be random, secret, and used once.
    ///
    /// # Errors
    /// The key is invalid, a count is too large, or there are none or too many.
    pub fn encrypt(
        key: &Element,
        counts: &BTreeMap<u16, u32>,
        most: u32,
        context: &[u8],
        seed: &[u8; 32],
    ) -> Result<Self, SumError> {
        let point = group::point(key).filter(|_| counts.values().all(|count| *count <= most));
        let table = RistrettoBasepointTable::create(&point.ok_or(SumError::Unfit)?);
        // A seed that is used twice by mistake must not repeat a nonce under another challenge.
        let plain = borsh::to_vec(&(most, counts)).map_err(|_| SumError::Unfit)?;
        let seed = group::derive("counter-seed", &[seed, key, context, &Zeroizing::new(plain)]);
        let seed = Zeroizing::new(seed);
        let mut drawn = 0u64;
        let mut random = || {
            drawn += 1;
            group::derive("counter", &[seed.as_bytes(), &drawn.to_be_bytes()])
        };
        let (mut ranges, mut secrets) = (Vec::new(), Zeroizing::new(Vec::new()));
        for count in counts.values() {
            let (range, secret) =
                Range::new(&table, *count, width(most), &[key, context], &mut random);
            ranges.push(range);
            secrets.push(secret);
        }
        let randoms = Batch::new(secrets.iter().map(RistrettoPoint::mul_base).collect())?;
        let summand = Summand {
            places: counts.keys().copied().collect(),
            randoms: randoms.as_bytes().to_vec(),
            knowledge: Knowledge::new(&secrets, &randoms, context),
        };
        let (statement, weights) = weights(&summand, &ranges);
        let v: Scalar =
            weights.iter().zip(counts.values()).map(|(w, it)| w * Scalar::from(*it)).sum();
        let r: Scalar = weights.iter().zip(secrets.iter()).map(|(w, it)| w * it).sum();
        let (a, b) = (random(), random());
        let c = agreed(
            &statement,
            RistrettoPoint::mul_base(&b),
            RistrettoPoint::mul_base(&a) + &table * &b,
        );
        Ok(Self { summand, ranges, agreement: [c, a - c * v, b - c * r].map(|it| it.to_bytes()) })
    }

    /// The part that members need in order to decrypt a sum.
    pub fn summand(&self) -> &Summand {
        &self.summand
    }

    /// Checks that these are counts under this key, each with no more bits than `most` has, and
    /// that the party of `context` knows them.
    pub fn check(&self, key: &Element, most: u32, context: &[u8]) -> Option<Checked> {
        let (k, randoms) = (group::point(key)?, self.summand.checked(context)?);
        if self.ranges.len() != randoms.count() {
            return None;
        }
        let blinded = self.ranges.iter().map(|it| it.checked(&k, width(most), &[key, context]));
        let blinded = blinded.collect::<Option<Vec<_>>>()?;
        let [c, v, r] = self.agreement.map(|it| group::scalar(&it));
        let (c, v, r) = (c?, v?, r?);
        let (statement, weights) = weights(&self.summand, &self.ranges);
        let sum =
            |points: &[RistrettoPoint]| RistrettoPoint::vartime_multiscalar_mul(&weights, points);
        let holds = agreed(
            &statement,
            r * G + c * sum(randoms.points()),
            v * G + r * k + c * sum(&blinded),
        ) == c;
        holds.then(|| Checked {
            summand: self.summand.clone(),
            context: context.to_vec(),
            blinded,
            most,
        })
    }
}

impl Checked {
    /// The part that members need in order to decrypt a sum.
    pub fn summand(&self) -> &Summand {
        &self.summand
    }
}

impl Range {
    /// The proof, and the r of the whole count. No branch depends on a bit.
    fn new(
        key: &RistrettoBasepointTable,
        count: u32,
        width: u32,
        context: &[&[u8]],
        random: &mut dyn FnMut() -> Scalar,
    ) -> (Self, Scalar) {
        let (mut secrets, mut said) = (Zeroizing::new(Vec::new()), Vec::new());
        for at in 0..width {
            let (bit, r, feigned) = (Scalar::from(count >> at & 1), random(), random());
            let nonces = [random(), random()];
            let commit = |g: Scalar, k: &Scalar| element(&(RistrettoPoint::mul_base(&g) + key * k));
            said.push([
                commit(bit, &r),
                commit(feigned * bit, &nonces[0]),
                commit(feigned * (bit - Scalar::ONE), &nonces[1]),
            ]);
            secrets.push([bit, r, feigned, nonces[0], nonces[1]]);
        }
        let c = ranged(context, &said);
        let bit = |([bit, r, feigned, zero, one], said): (&[Scalar; 5], &[Element; 3])| {
            let of_zero = bit * feigned + (Scalar::ONE - bit) * (c - feigned);
            let responses = [zero - of_zero * r, one - (c - of_zero) * r].map(|it| it.to_bytes());
            Bit { commitment: said[0], challenge: of_zero.to_bytes(), responses }
        };
        let bits = secrets.iter().zip(&said).map(bit).collect();
        let whole = secrets.iter().rev().fold(Scalar::ZERO, |sum, [_, r, ..]| sum + sum + r);
        (Self { challenge: c.to_bytes(), bits }, whole)
    }

    /// The commitment to the whole count, if the proof holds.
    fn checked(
        &self,
        key: &RistrettoPoint,
        width: u32,
        context: &[&[u8]],
    ) -> Option<RistrettoPoint> {
        let c = group::scalar(&self.challenge).filter(|_| self.bits.len() == width as usize)?;
        let (mut points, mut said) = (Vec::new(), Vec::new());
        for bit in &self.bits {
            let (point, of_zero) = (group::point(&bit.commitment)?, group::scalar(&bit.challenge)?);
            let case = |response, challenge: Scalar, point: RistrettoPoint| {
                let scalars = [group::scalar(response)?, challenge];
                Some(element(&RistrettoPoint::vartime_multiscalar_mul(scalars, [*key, point])))
            };
            let zero = case(&bit.responses[0], of_zero, point)?;
            said.push([bit.commitment, zero, case(&bit.responses[1], c - of_zero, point - G)?]);
            points.push(point);
        }
        points
            .into_iter()
            .rev()
            .reduce(|sum, it| sum + sum + it)
            .filter(|_| ranged(context, &said) == c)
    }
}

/// The number of bits of counts up to `most`.
pub(crate) fn width(most: u32) -> u32 {
    (u32::BITS - most.leading_zeros()).max(1)
}

fn ranged(context: &[&[u8]], said: &[[Element; 3]]) -> Scalar {
    group::derive("range", &[context, &[said.as_flattened().as_flattened()]].concat())
}

/// The hash of all pairs, and the weights of their combination. The challenge of a range binds its
/// commitments, the key and the context.
fn weights(summand: &Summand, ranges: &[Range]) -> (Scalar, Vec<Scalar>) {
    let challenges: Vec<u8> = ranges.iter().flat_map(|range| range.challenge).collect();
    let statement = group::derive("pairs", &[&summand.encode(), &challenges]);
    let weight = |at: u64| group::derive("pair", &[statement.as_bytes(), &at.to_be_bytes()]);
    (statement, (0..ranges.len() as u64).map(weight).collect())
}

fn agreed(statement: &Scalar, random: RistrettoPoint, blinded: RistrettoPoint) -> Scalar {
    group::derive("agreement", &[statement.as_bytes(), &element(&random), &element(&blinded)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key() -> Element {
        element(&group::hash_to_group(b"key"))
    }

    fn counters(counts: &[u32], most: u32, seed: u8) -> Counters {
        let counts = (0..).zip(counts.iter().copied()).collect();
        Counters::encrypt(&key(), &counts, most, b"own", &[seed; 32]).unwrap()
    }

    #[test]
    fn a_repeated_seed_gives_other_nonces_for_other_counts_or_contexts() {
        let randoms = |count, context: &[u8]| {
            let counters = Counters::encrypt(&key(), &[(0, count)].into(), 7, context, &[1; 32]);
            counters.unwrap().summand.randoms
        };
        assert_ne!(randoms(1, b"own"), randoms(2, b"own"));
        assert_ne!(randoms(1, b"own"), randoms(1, b"other"));
    }

    #[test]
    fn counts_hold_for_their_range_key_and_party_alone() {
        let good = counters(&[0, 1, 6, 7], 7, 1);
        assert!(good.check(&key(), 7, b"own").is_some());
        assert!(good.check(&key(), 7, b"other").is_none());
        assert!(good.check(&element(&G), 7, b"own").is_none());
        assert!(counters(&[0, 8], 8, 1).check(&key(), 7, b"own").is_none());
        let refused = Counters::encrypt(&key(), &[(0, 8)].into(), 7, b"own", &[1; 32]);
        assert_eq!(refused, Err(SumError::Unfit));
    }

    #[test]
    fn a_bit_that_is_neither_0_nor_1_is_refused() {
        let mut bad = counters(&[5], 7, 1).ranges.remove(0);
        let holds = |range: &Range| {
            range.checked(&group::point(&key()).unwrap(), 3, &[&key(), b"own"]).is_some()
        };
        assert!(holds(&bad));
        bad.bits[0].commitment = element(&(group::point(&bad.bits[0].commitment).unwrap() + G));
        assert!(!holds(&bad));
    }

    #[test]
    fn halves_of_different_pairs_are_refused() {
        let (first, second) = (counters(&[1, 2], 7, 1), counters(&[1, 2], 7, 2));
        for agreement in [first.agreement, second.agreement] {
            let mixed = Counters {
                summand: first.summand.clone(),
                ranges: second.ranges.clone(),
                agreement,
            };
            assert!(mixed.check(&key(), 7, b"own").is_none());
        }
    }
}

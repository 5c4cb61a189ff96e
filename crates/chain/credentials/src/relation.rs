//! A proof of knowledge of secrets that satisfy linear equations, some of them being bits.
//!
//! This is Schnorr's proof with one response `z = a + c·w` for each secret `w` and its nonce `a`.
//! A secret that stands in several equations has one response, so it is the same in all of them.
//!
//! # Bits
//! For any `b` and `z = a + c·b`,
//!
//! ```text
//! z·(c - z) = c²·b·(1 - b) + c·a·(1 - 2b) - a²
//! ```
//!
//! The prover commits to all `b`, to all `a·(1 - 2b)` and to all `-a²` before the challenge, in one
//! point each. The verifier checks the equation without its first term. It can hold for three
//! challenges only if every `b·(1 - b)` is zero. So a bit costs one response and no point.
//!
//! # Bytes
//! In this order: bits (48), cross terms (48), challenge (32), response of the squares (32),
//! responses (32 each).

use std::sync::OnceLock;

use commonware_math::algebra::Additive as _;

use crate::curve::{
    G1, POINT_BYTES, Random, Reader, SCALAR_BYTES, Scalar, generator, hash, point_bytes,
    public_sum, scalar_bytes, secret_sum,
};

/// The most bits of one relation.
pub(crate) const MAX_BITS: usize = 400;

/// A secret, by its place among the responses.
#[derive(Clone, Copy)]
pub(crate) struct Secret(usize);

/// Equations about secrets. Prover and verifier build the same ones; the verifier gives any value
/// for a secret, and never reads it.
#[derive(Default)]
pub(crate) struct Relation {
    values: Vec<Scalar>,
    bits: Vec<Secret>,
    points: Vec<(G1, Vec<(Secret, G1)>)>,
    numbers: Vec<(Scalar, Vec<(Secret, Scalar)>)>,
}

impl Relation {
    pub(crate) fn secret(&mut self, value: Scalar) -> Secret {
        self.values.push(value);
        Secret(self.values.len() - 1)
    }

    /// A secret that must be 0 or 1. INVARIANT: there are at most [`MAX_BITS`].
    pub(crate) fn bit(&mut self, value: u64) -> Secret {
        let bit = self.secret(value.into());
        self.bits.push(bit);
        bit
    }

    /// Requires that the points, each times its secret, add up to `sum`.
    pub(crate) fn points(&mut self, sum: G1, terms: Vec<(Secret, G1)>) {
        self.points.push((sum, terms));
    }

    /// Requires that the numbers, each times its secret, add up to `sum`.
    pub(crate) fn numbers(&mut self, sum: Scalar, terms: Vec<(Secret, Scalar)>) {
        self.numbers.push((sum, terms));
    }

    /// The size of a proof.
    pub(crate) fn proof_bytes(&self) -> usize {
        2 * POINT_BYTES + (3 + self.values.len()) * SCALAR_BYTES
    }

    /// Proves the equations. `statement` must determine all of them, since only it is hashed.
    /// If the secrets do not satisfy them, the proof does not verify.
    pub(crate) fn prove(mut self, statement: &[u8], random: &mut Random) -> Vec<u8> {
        let blinding = random.scalar();
        let bits = secret_sum(self.over_bits(|at| self.values[at].clone(), blinding.clone()));
        self.commit_to_bits(bits, blinding);
        let nonces: Vec<Scalar> = self.values.iter().map(|_| random.scalar()).collect();
        let (cross_blinding, squares_blinding) = (random.scalar(), random.scalar());
        let cross =
            |at: usize| (Scalar::from(1) - &self.values[at] - &self.values[at]) * &nonces[at];
        let cross = secret_sum(self.over_bits(cross, cross_blinding.clone()));
        let square = |at: usize| -(nonces[at].clone() * &nonces[at]);
        let squares = secret_sum(self.over_bits(square, squares_blinding.clone()));
        let points = self.points.iter().map(|(_, terms)| {
            secret_sum(terms.iter().map(|(secret, point)| (*point, nonces[secret.0].clone())))
        });
        let numbers = self.numbers.iter().map(|(_, terms)| weighed(terms, &nonces));
        let challenge =
            challenge(statement, [bits, cross, squares].into_iter().chain(points), numbers);

        let respond = |nonce: &Scalar, value: &Scalar| challenge.clone() * value + nonce;
        let mut proof = [point_bytes(&bits), point_bytes(&cross)].concat();
        proof.extend(scalar_bytes(&challenge));
        proof.extend(scalar_bytes(&respond(&squares_blinding, &cross_blinding)));
        for (nonce, value) in nonces.iter().zip(&self.values) {
            proof.extend(scalar_bytes(&respond(nonce, value)));
        }
        proof
    }

    /// Checks a proof. `None` if it does not hold.
    pub(crate) fn verify(mut self, statement: &[u8], proof: &[u8]) -> Option<()> {
        (proof.len() == self.proof_bytes()).then_some(())?;
        let mut reader = Reader(proof);
        let (bits, cross) = (reader.point()?, reader.point()?);
        self.commit_to_bits(bits, Scalar::zero());
        let (claimed, squares_response) = (reader.scalar()?, reader.scalar()?);
        let responses: Vec<Scalar> =
            self.values.iter().map(|_| reader.scalar()).collect::<Option<_>>()?;

        let product = |at: usize| (claimed.clone() - &responses[at]) * &responses[at];
        let squares = self.over_bits(product, squares_response);
        let squares = public_sum(squares.into_iter().chain([(cross, -claimed.clone())]));
        let points = self.points.iter().map(|(sum, terms)| {
            let terms = terms.iter().map(|(secret, point)| (*point, responses[secret.0].clone()));
            public_sum(terms.chain([(*sum, -claimed.clone())]))
        });
        let numbers = self
            .numbers
            .iter()
            .map(|(sum, terms)| weighed(terms, &responses) - &(claimed.clone() * sum));
        let points = [bits, cross, squares].into_iter().chain(points);
        (challenge(statement, points, numbers) == claimed).then_some(())
    }

    /// The terms of a commitment to one number for each bit.
    fn over_bits(&self, number: impl Fn(usize) -> Scalar, blinding: Scalar) -> Vec<(G1, Scalar)> {
        let bits = self.bits.iter().zip(1..).map(|(bit, place)| (base(place), number(bit.0)));
        bits.chain([(base(0), blinding)]).collect()
    }

    fn commit_to_bits(&mut self, commitment: G1, blinding: Scalar) {
        let blinding = self.secret(blinding);
        let bits = self.bits.iter().zip(1..).map(|(bit, place)| (*bit, base(place)));
        let terms = bits.chain([(blinding, base(0))]).collect();
        self.points(commitment, terms);
    }
}

fn weighed(terms: &[(Secret, Scalar)], values: &[Scalar]) -> Scalar {
    let products = terms.iter().map(|(secret, factor)| factor.clone() * &values[secret.0]);
    products.fold(Scalar::zero(), |sum, product| sum + &product)
}

fn challenge(
    statement: &[u8],
    points: impl Iterator<Item = G1>,
    numbers: impl Iterator<Item = Scalar>,
) -> Scalar {
    let points: Vec<u8> = points.flat_map(|point| point_bytes(&point)).collect();
    let numbers: Vec<u8> = numbers.flat_map(|number| scalar_bytes(&number)).collect();
    hash("challenge", &[statement, &points, &numbers])
}

/// The base of the blinding (0), or of a bit (from 1 on).
fn base(place: usize) -> G1 {
    static BASES: [OnceLock<G1>; MAX_BITS + 1] = [const { OnceLock::new() }; MAX_BITS + 1];
    *BASES[place].get_or_init(|| generator("bit", &[&(place as u64).to_be_bytes()]))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two bits that spell `number`.
    fn spelled(number: u64, low: u64, high: u64) -> Relation {
        let mut relation = Relation::default();
        let terms = vec![(relation.bit(low), 1.into()), (relation.bit(high), 2.into())];
        relation.numbers(number.into(), terms);
        relation
    }

    fn holds(number: u64, low: u64, high: u64) -> bool {
        let proof = spelled(number, low, high).prove(b"", &mut Random::new(&[]));
        spelled(number, 0, 0).verify(b"", &proof).is_some()
    }

    #[test]
    fn bits_that_spell_the_number_are_accepted_and_others_are_not() {
        assert!(holds(0, 0, 0) && holds(2, 0, 1) && holds(3, 1, 1));
        assert!(!holds(3, 0, 1));
    }

    #[test]
    fn a_secret_that_is_no_bit_is_refused_though_the_sum_is_right() {
        assert!(!holds(4, 0, 2) && !holds(2, 2, 0));
    }
}

//! The zero-knowledge proof of a statement.
//!
//! A proof shows a few points, each made random again, and proves equations about them with
//! [`Relation`]. In the equations, capitals are points and small letters are secrets.
//!
//! 1. The credentials are about the asker's patient: `S = name·Hn + s·Hs`.
//! 2. The serial is not revoked. The proof shows `W' = r·W` and `V'`. A pairing checks `V' = α·W'`,
//!    and the equation is `V' = r·V - serial·W'`.
//! 3. The hospital signed the message `M`. The proof shows `D = q·M`, `A' = p·q·A` and `B`. A
//!    pairing checks `B = x·A'`, and the equations are `B = p·D - e·A'` and `M = D/q`.
//!
//! The last item stands once for each condition. `M` is written out over holder, name, serial,
//! number and day. The first three are the same secrets in all conditions, so two patients cannot
//! pool their credentials.
//!
//! A number is in one of several intervals if exactly one selecting bit is set, and its distances
//! from the ends of the selected interval are sums of bits. All these numbers are below 2^41, so
//! no sum wraps around the group's order.

use std::ops::RangeInclusive;

use commonware_math::algebra::{Additive as _, Field as _};

use crate::credential::{BASES, Credentials, Signed, shown};
use crate::curve::{
    G1, POINT_BYTES, Random, Reader, Scalar, is_multiple, point, point_bytes, scalar_bytes,
};
use crate::holder::Holder;
use crate::issuer::IssuerKey;
use crate::question::Question;
use crate::record::{Day, MAX_NUMBER};
use crate::relation::{Relation, Secret};
use crate::revocation::{Revocation, updated};
use crate::subject::Subject;

/// No proof is longer.
pub const MAX_PROOF_BYTES: usize = 14_000;

/// Everything that prover and verifier agree on. A proof holds for one claim only.
#[derive(Clone, Copy)]
pub struct Claim<'a> {
    /// A digest of the occasion: chain, asker, purpose and end of the term.
    pub context: [u8; 32],
    pub question: &'a Question,
    /// The patient, as [`Subject::commitment`] gives it.
    pub subject: [u8; POINT_BYTES],
    /// The hospital's key.
    pub key: &'a IssuerKey,
    /// The hospital's accumulator in force.
    pub accumulator: [u8; POINT_BYTES],
}

/// The reasons why a wallet makes no proof. They are for the patient, not for the asker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProveError {
    /// The credentials were signed with another key.
    #[error("the credentials were issued by another hospital, or with a replaced key")]
    OtherKey,
    /// The question names another patient.
    #[error("the offer is about another patient than the credentials")]
    OtherPatient,
    /// The claim lacks revocations that were made before the credentials.
    #[error("the offer is older than the credentials; request a new one")]
    Outdated,
    /// The hospital has revoked the credentials.
    #[error("the hospital has revoked the credentials")]
    Revoked,
    /// No record satisfies the condition with this number, counted from 1.
    #[error("no record satisfies condition {0}")]
    NotMet(usize),
    /// The signatures do not hold for this wallet's secret.
    #[error("the credentials were issued to another key, or a file is damaged")]
    OtherWallet,
}

/// The points of a proof.
struct Shown {
    witness: G1,
    witness_times_key: G1,
    signatures: Vec<ShownSignature>,
}

struct ShownSignature {
    message: G1,
    point: G1,
    point_times_key: G1,
}

/// The secrets of a proof. The verifier has zeros.
struct Hidden {
    /// The holder, the name, its blinding, the serial, and the factor of the witness.
    common: [Scalar; 5],
    records: Vec<HiddenRecord>,
}

#[derive(Clone)]
struct HiddenRecord {
    /// `p`, `1/q` and `e`.
    signature: [Scalar; 3],
    number: u64,
    day: u64,
}

impl Claim<'_> {
    /// Proves the claim. `revoked` are all revocations under the key, and `seed` is random.
    ///
    /// # Errors
    /// [`ProveError`].
    pub fn prove(
        &self,
        holder: &Holder,
        credentials: &Credentials,
        subject: &Subject,
        revoked: &[Revocation],
        seed: &[u8; 32],
    ) -> Result<Vec<u8>, ProveError> {
        if credentials.context != self.key.context {
            return Err(ProveError::OtherKey);
        }
        if credentials.name != subject.name || subject.commitment() != self.subject {
            return Err(ProveError::OtherPatient);
        }
        let later = usize::try_from(credentials.revocations).ok().and_then(|at| revoked.get(at..));
        let later = later.ok_or(ProveError::Outdated)?;
        let witness = updated(credentials.witness, &credentials.serial, later);
        let witness = witness.ok_or(ProveError::Revoked)?;
        let mut signed = Vec::new();
        for (condition, number) in self.question.conditions().iter().zip(1..) {
            let found = credentials.signed.iter().find(|it| condition.is_met_by(&it.record));
            signed.push(found.ok_or(ProveError::NotMet(number))?.clone());
        }
        let chosen = Credentials { witness, signed, ..credentials.clone() };
        let proof = self.prove_unchecked(holder, &chosen, subject, seed);
        proof.filter(|proof| self.verify(proof)).ok_or(ProveError::OtherWallet)
    }

    /// Computes a proof from one record for each condition, whether they satisfy the claim or not.
    pub(crate) fn prove_unchecked(
        &self,
        holder: &Holder,
        chosen: &Credentials,
        subject: &Subject,
        seed: &[u8; 32],
    ) -> Option<Vec<u8>> {
        // With everything in the seed, a machine that repeats its random numbers gives away
        // nothing.
        let (secret, blinding) = (scalar_bytes(&holder.0), scalar_bytes(&subject.blinding));
        let mut random =
            Random::new(&[seed, &secret, &blinding, &chosen.encode(), &self.statement(&[])]);
        let factor = random.scalar();
        let witness = chosen.witness * &factor;
        let witness_times_key = point(&self.accumulator)? * &factor - &(witness * &chosen.serial);
        let mut shown = Shown { witness, witness_times_key, signatures: Vec::new() };
        let common = [&holder.0, &chosen.name, &subject.blinding, &chosen.serial, &factor];
        let mut hidden = Hidden { common: common.map(Scalar::clone), records: Vec::new() };
        for Signed { record, point: signature, exponent } in &chosen.signed {
            let (p, q) = (random.scalar(), random.scalar());
            let message = chosen.message(holder.point(), record) * &q;
            let point = point(signature)? * &(p.clone() * &q);
            let point_times_key = message * &p - &(point * exponent);
            shown.signatures.push(ShownSignature { message, point, point_times_key });
            let signature = [p, q.inv(), exponent.clone()];
            hidden.records.push(HiddenRecord {
                signature,
                number: record.number,
                day: record.day.0,
            });
        }
        let points = shown.encode();
        let rest = self.relation(&shown, hidden)?.prove(&self.statement(&points), &mut random);
        Some([points, rest].concat())
    }

    /// Whether the bytes prove the claim. The work depends on the question alone.
    pub fn verify(&self, proof: &[u8]) -> bool {
        self.check(proof).is_some()
    }

    fn check(&self, proof: &[u8]) -> Option<()> {
        let conditions = self.question.conditions().len();
        let (points, rest) = proof.split_at_checked((2 + 3 * conditions) * POINT_BYTES)?;
        let shown = Shown::decode(points)?;
        let record = HiddenRecord { signature: [0; 3].map(Scalar::from), number: 0, day: 0 };
        let hidden = Hidden { common: [0; 5].map(Scalar::from), records: vec![record; conditions] };
        self.relation(&shown, hidden)?.verify(&self.statement(points), rest)?;
        let is_signed =
            |it: &ShownSignature| is_multiple(&self.key.signing, &it.point, &it.point_times_key);
        let is_live = is_multiple(&self.key.revoking, &shown.witness, &shown.witness_times_key);
        (is_live && shown.signatures.iter().all(is_signed)).then_some(())
    }

    /// Everything that the equations are made from.
    fn statement(&self, points: &[u8]) -> Vec<u8> {
        let Claim { context, subject, key, accumulator, .. } = self;
        let mut bytes = [&context[..], subject, &key.context, &key.encode(), accumulator].concat();
        bytes.push(self.question.conditions().len() as u8);
        for condition in self.question.conditions() {
            bytes.extend(format!("{condition}\n").bytes());
        }
        bytes.extend(points);
        bytes
    }

    fn relation(&self, points: &Shown, hidden: Hidden) -> Option<Relation> {
        let mut relation = Relation::default();
        let [holder, name, blinding, serial, factor] = hidden.common.map(|it| relation.secret(it));
        relation
            .points(point(&self.subject)?, vec![(name, BASES.name), (blinding, BASES.blinding)]);
        let terms = vec![(factor, point(&self.accumulator)?), (serial, -points.witness)];
        relation.points(points.witness_times_key, terms);

        let conditions = self.question.conditions().iter();
        for ((condition, signature), record) in
            conditions.zip(&points.signatures).zip(hidden.records)
        {
            let [p, inverse, exponent] = record.signature.map(|it| relation.secret(it));
            let [number, day] = [record.number, record.day].map(|it| relation.secret(it.into()));
            let terms = vec![(p, signature.message), (exponent, -signature.point)];
            relation.points(signature.point_times_key, terms);
            let terms = vec![
                (inverse, signature.message),
                (holder, -BASES.holder),
                (name, -BASES.name),
                (serial, -BASES.serial),
                (number, -BASES.number),
                (day, -BASES.day),
            ];
            relation.points(shown(&self.key.context, &condition.topic), terms);
            within(&mut relation, (number, record.number), &condition.intervals, MAX_NUMBER);
            if let Some(since) = condition.since() {
                within(&mut relation, (day, record.day), &[since.0..=Day::MAX], Day::MAX);
            }
        }
        Some(relation)
    }
}

/// Requires that a secret is in one of the intervals. The hospital signs only numbers from 0 to
/// `max`, so an end of that range needs no proof.
fn within(
    relation: &mut Relation,
    (secret, value): (Secret, u64),
    intervals: &[RangeInclusive<u64>],
    max: u64,
) {
    let chosen = intervals.iter().position(|interval| interval.contains(&value)).unwrap_or(0);
    let selectors: Vec<Secret> =
        (0..intervals.len()).map(|at| relation.bit(u64::from(at == chosen))).collect();
    relation.numbers(1.into(), selectors.iter().map(|bit| (*bit, 1.into())).collect());
    let widest = intervals.iter().map(|it| it.end() - it.start()).max().unwrap_or(0);

    // `secret = end + sign·distance`
    let mut bound = |ends: Vec<u64>, distance: u64, sign: Scalar| {
        let mut terms = vec![(secret, -Scalar::from(1))];
        terms.extend(selectors.iter().zip(ends).map(|(bit, end)| (*bit, end.into())));
        for place in 0..u64::BITS - widest.leading_zeros() {
            let weight = Scalar::from(1u64 << place) * &sign;
            terms.push((relation.bit((distance >> place) & 1), weight));
        }
        relation.numbers(Scalar::zero(), terms);
    };
    let (starts, ends): (Vec<u64>, Vec<u64>) =
        intervals.iter().map(|it| (it.start(), it.end())).unzip();
    let (above, below) = (value.wrapping_sub(starts[chosen]), ends[chosen].wrapping_sub(value));
    if starts.iter().any(|start| *start > 0) {
        bound(starts, above, 1.into());
    }
    if ends.iter().any(|end| *end < max) {
        bound(ends, below, -Scalar::from(1));
    }
}

impl Shown {
    fn encode(&self) -> Vec<u8> {
        let signatures = self.signatures.iter();
        let points = signatures.flat_map(|it| [&it.message, &it.point, &it.point_times_key]);
        [&self.witness, &self.witness_times_key]
            .into_iter()
            .chain(points)
            .flat_map(point_bytes)
            .collect()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut reader = Reader(bytes);
        let (witness, witness_times_key) = (reader.point()?, reader.point()?);
        let mut signatures = Vec::new();
        while !reader.0.is_empty() {
            let (message, point, point_times_key) =
                (reader.point()?, reader.point()?, reader.point()?);
            signatures.push(ShownSignature { message, point, point_times_key });
        }
        Some(Shown { witness, witness_times_key, signatures })
    }
}

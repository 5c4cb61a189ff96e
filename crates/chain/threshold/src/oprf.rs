//! The client of the oblivious function of [RFC 9497], ristretto255-SHA512, in its verifiable mode.
//!
//! Each member is a server of the RFC whose key is its share. The client combines the answers of a
//! quorum, and gets what one server with the whole key would give.
//!
//! The protocol is written here and not taken from the crate `voprf`, whose client accepts only an
//! answer with a proof for the whole key. Nobody can make that proof.
//!
//! [RFC 9497]: https://www.rfc-editor.org/rfc/rfc9497

use std::fmt;

use curve25519_dalek::Scalar;
use zeroize::Zeroizing;

use crate::evaluation::{Batch, BatchError, Tally, TallyError};
use crate::group;

/// The function's value for one input.
pub type Output = [u8; 64];

/// Inputs, and the blinded elements that members see in their place.
pub struct Blinded {
    inputs: Zeroizing<Vec<Vec<u8>>>,
    blinds: Zeroizing<Vec<Scalar>>,
    batch: Batch,
}

impl Blinded {
    /// Blinds inputs. `seed` must be secret. The same seed and inputs give the same batch, so that
    /// a client can ask again for a batch that it has paid for. If one input differs, all elements
    /// do.
    ///
    /// # Errors
    /// There are no inputs or too many, or one is too long.
    pub fn new(inputs: &[Vec<u8>], seed: &[u8; 32]) -> Result<Self, BatchError> {
        let parts: Vec<&[u8]> =
            [&seed[..]].into_iter().chain(inputs.iter().map(|it| &it[..])).collect();
        let seed = Zeroizing::new(group::derive("blinds", &parts));
        let blind = |at: u64| group::derive("blind", &[seed.as_bytes(), &at.to_be_bytes()]);
        Self::with_blinds(inputs, (0..inputs.len() as u64).map(blind).collect())
    }

    fn with_blinds(inputs: &[Vec<u8>], blinds: Vec<Scalar>) -> Result<Self, BatchError> {
        if let Some(at) = inputs.iter().position(|input| u16::try_from(input.len()).is_err()) {
            return Err(BatchError::Input(at));
        }
        let half = Scalar::from(2u8).invert();
        let blinded = inputs.iter().zip(&blinds);
        let halves = blinded.map(|(input, blind)| blind * half * group::hash_to_group(input));
        let batch = Batch::of_halves(&halves.collect::<Vec<_>>())?;
        Ok(Self { inputs: Zeroizing::new(inputs.to_vec()), blinds: Zeroizing::new(blinds), batch })
    }

    /// The elements that the members are asked to multiply.
    pub fn batch(&self) -> &Batch {
        &self.batch
    }

    /// The outputs, in the order of the inputs. `tally` must be that of this batch.
    ///
    /// # Errors
    /// [`TallyError::TooFew`].
    pub fn finish(&self, tally: &Tally<'_>) -> Result<Vec<Output>, TallyError> {
        // Half of each product, so that all are encoded at once.
        let mut factors = Zeroizing::new(Vec::from_iter(self.blinds.iter().map(|it| it + it)));
        Scalar::invert_batch_alloc(&mut factors);
        let elements = group::doubles(&tally.scaled(factors.iter().enumerate())?);
        Ok(self.inputs.iter().zip(&elements).map(|(input, it)| finalize(input, it)).collect())
    }

    /// The blinds, in the order of the inputs. With one of them, a third party can [`recompute`]
    /// the output for that input, and learns nothing of the others.
    pub fn blinds(&self) -> impl Iterator<Item = [u8; 32]> {
        self.blinds.iter().map(Scalar::to_bytes)
    }
}

/// The output for the input at one place of a tally's batch. `None` if the element there is not
/// this input under this blind, or there is no quorum.
pub fn recompute(tally: &Tally<'_>, at: usize, input: &[u8], blind: &[u8; 32]) -> Option<Output> {
    let (blind, point) = (group::scalar(blind)?, tally.batch().points().get(at)?);
    u16::try_from(input.len()).ok()?;
    // No batch has the identity, so a blind of 0 ends here.
    if blind * group::hash_to_group(input) != *point {
        return None;
    }
    let product = tally.scaled([(at, &blind.invert())].into_iter()).ok()?.pop()?;
    Some(finalize(input, &group::element(&product)))
}

fn finalize(input: &[u8], element: &group::Element) -> Output {
    let length = (input.len() as u16).to_be_bytes();
    group::hash(&[&length, input, &[0, 32], element, b"Finalize"])
}

impl fmt::Debug for Blinded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Blinded({} inputs)", self.inputs.len())
    }
}

#[cfg(test)]
mod tests {
    use curve25519_dalek::RistrettoPoint;
    use serde_json::Value;

    use super::*;
    use crate::proof::Proof;
    use crate::{Key, Member, Share};

    fn list(value: &Value) -> Vec<Vec<u8>> {
        value.as_str().unwrap().split(',').map(|it| hex::decode(it).unwrap()).collect()
    }

    fn scalars(value: &Value) -> Vec<Scalar> {
        list(value).iter().map(|it| group::scalar(it[..].try_into().unwrap()).unwrap()).collect()
    }

    #[test]
    fn one_server_and_five_of_seven_give_the_published_vectors() {
        let text = include_str!("../vectors/rfc9497/voprf-ristretto255-sha512.json");
        let suite: Value = serde_json::from_str(text).unwrap();
        let secret = scalars(&suite["skSm"])[0];
        let public = group::element(&RistrettoPoint::mul_base(&secret));
        assert_eq!(list(&suite["pkSm"]), [public]);
        let shared = |number| {
            let x = Member([number; 32]).place();
            let higher = (1..5u64).fold(Scalar::ZERO, |sum, it| (sum + Scalar::from(it)) * x);
            (Member([number; 32]), secret + higher)
        };
        let shares: Vec<(Member, Scalar)> = (1..=7).map(shared).collect();
        let holders = shares
            .iter()
            .map(|(member, share)| (*member, group::element(&RistrettoPoint::mul_base(share))));
        let key = Key { public, threshold: 5, holders: holders.collect() };
        let vectors = suite["vectors"].as_array().unwrap();
        assert_eq!(vectors.len(), 3);
        for vector in vectors {
            let blinded =
                Blinded::with_blinds(&list(&vector["Input"]), scalars(&vector["Blind"])).unwrap();
            let batch = blinded.batch();
            assert_eq!(batch.as_bytes(), list(&vector["BlindedElement"]).concat());

            let products = Share(Zeroizing::new(secret)).answer(batch, &[0; 32]).products;
            assert_eq!(products.as_bytes(), list(&vector["EvaluationElement"]).concat());
            let nonce = scalars(&vector["Proof"]["r"])[0];
            let proof = Proof::with_nonce(&secret, batch, &products, &nonce);
            assert_eq!(
                list(&vector["Proof"]["proof"]),
                [[proof.challenge, proof.response].concat()]
            );
            assert!(proof.holds(&public, batch, &products));

            let mut tally = Tally::new(&key, batch);
            for (member, share) in &shares[2..] {
                let answer = Share(Zeroizing::new(*share)).answer(batch, &[0; 32]);
                tally.add(*member, &answer.encode()).unwrap();
            }
            assert_eq!(list(&vector["Output"]), blinded.finish(&tally).unwrap());

            let (input, blind) = (&list(&vector["Input"])[0], blinded.blinds().next().unwrap());
            let again = recompute(&tally, 0, input, &blind).unwrap();
            assert_eq!(list(&vector["Output"])[0], again);
            assert_eq!(recompute(&tally, 0, b"another input", &blind), None);
            assert_eq!(recompute(&tally, 0, input, &[0; 32]), None);
            assert_eq!(recompute(&tally, 2, input, &blind), None);
        }
    }

    #[test]
    fn batches_that_share_an_input_share_no_element() {
        let first = |inputs: [&[u8]; 2], seed| {
            let blinded = Blinded::new(&inputs.map(<[u8]>::to_vec), &[seed; 32]).unwrap();
            blinded.batch().elements()[0]
        };
        assert_eq!(first([b"a", b"b"], 1), first([b"a", b"b"], 1));
        assert_ne!(first([b"a", b"b"], 1), first([b"a", b"c"], 1));
        assert_ne!(first([b"a", b"b"], 1), first([b"a", b"b"], 2));
        assert_eq!(Blinded::new(&[vec![0; 65_536]], &[1; 32]).unwrap_err(), BatchError::Input(0));
    }
}

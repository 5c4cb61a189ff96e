//! A party's side: masks and signs its vector.

use borsh::{BorshDeserialize, BorshSerialize};
use rand_core::Rng;

use crate::key::{Key, Masks, digest, point};
use crate::proof::Proof;
use crate::round::{LARGEST, MaskError, Round};

/// The magnitude of a blind. It hides a number of at most 2^75 but for a chance of 2^-37.
pub(crate) const BLIND: i128 = 1 << 112;

/// A party's record of its answers. It must be stored before a message leaves, and has no secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Memory {
    number: u32,
    /// The last round that was answered.
    pub(crate) round: [u8; 32],
    /// A keyed digest of its numbers.
    numbers: [u8; 32],
    /// The place that an inquiry has asked for.
    pub(crate) asked: Option<u32>,
}

/// Masked numbers. The first is the blind: a large random number, which an inquiry adds to the
/// number that it asks for.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct Message {
    pub(crate) numbers: Vec<u8>,
    signature: Proof,
}

impl Key {
    /// Masks this party's numbers for a round. The same round and numbers give the same message.
    ///
    /// # Errors
    /// The party is not in the round, a number is too large, or the masks have been used.
    pub fn mask(
        &self,
        round: &Round,
        numbers: &[i128],
        memory: &mut Memory,
    ) -> Result<Vec<u8>, MaskError> {
        let own = self.place(round)?;
        if numbers.iter().any(|number| !(-LARGEST..=LARGEST).contains(number)) {
            return Err(MaskError::Overflow);
        }
        let said = digest("numbers", &[&*self.seed, &bytes(numbers)]);
        if round.number > memory.number {
            *memory =
                Memory { number: round.number, round: round.digest, numbers: said, asked: None };
        } else if (memory.round, memory.numbers) != (round.digest, said) {
            return Err(MaskError::Used);
        }
        let mut random = self.stream(&digest("blind", &[&round.digest]));
        let bits = u128::from(random.next_u64()) | u128::from(random.next_u64()) << 64;
        let blind = (bits % (2 * BLIND) as u128) as i128 - BLIND;
        let mut masked = [&[blind][..], numbers].concat();
        for other in (0..round.parties.len()).filter(|other| *other != own) {
            let mut masks = self.masks(round, other)?;
            for number in &mut masked {
                *number = number.wrapping_add(signed(masks.next(), own, other));
            }
        }
        Ok(Message::signed(self, round, &masked))
    }

    pub(crate) fn place(&self, round: &Round) -> Result<usize, MaskError> {
        let public = self.public();
        round.parties.iter().position(|key| *key == public).ok_or(MaskError::Stranger)
    }

    pub(crate) fn masks(&self, round: &Round, other: usize) -> Result<Masks, MaskError> {
        let other = point(&round.parties[other]).ok_or(MaskError::Parties)?;
        Ok(Masks::new(&(*self.secret * other), round))
    }
}

impl Message {
    pub(crate) fn signed(key: &Key, round: &Round, masked: &[i128]) -> Vec<u8> {
        let numbers = bytes(masked);
        let signature = Proof::sign(key, &digest("message", &[&round.digest, &numbers]));
        encoded(&Message { numbers, signature })
    }

    /// The message of a party, if it has `length` numbers and that party's signature.
    pub(crate) fn read(bytes: &[u8], round: &Round, party: usize, length: usize) -> Option<Self> {
        let message: Message = borsh::from_slice(bytes).ok()?;
        let said = digest("message", &[&round.digest, &message.numbers]);
        let is_whole = message.numbers.len() == (length + 1) * 16;
        (is_whole && message.signature.signs(&round.parties[party], &said)).then_some(message)
    }

    pub(crate) fn at(&self, place: usize) -> i128 {
        i128::from_le_bytes(self.numbers.as_chunks().0[place])
    }
}

/// Of two parties, the first adds their mask and the second takes it away.
pub(crate) fn signed(mask: i128, own: usize, other: usize) -> i128 {
    if own < other { mask } else { mask.wrapping_neg() }
}

pub(crate) fn encoded(value: &impl BorshSerialize) -> Vec<u8> {
    borsh::to_vec(value).expect("whole numbers can be written to memory")
}

fn bytes(numbers: &[i128]) -> Vec<u8> {
    numbers.iter().map(|number| number.to_le_bytes()).collect::<Vec<_>>().into_flattened()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round(number: u32, seeds: &[u8]) -> Round {
        let parties: Vec<_> = seeds.iter().map(|seed| Key::new(&[*seed; 32]).public()).collect();
        Round::new(b"test", number, &parties).unwrap()
    }

    #[test]
    fn no_mask_serves_two_lists() {
        let (key, mut memory) = (Key::new(&[1; 32]), Memory::default());
        let first = key.mask(&round(2, &[1, 2, 3]), &[5], &mut memory).unwrap();
        assert_eq!(key.mask(&round(2, &[1, 2, 3]), &[5], &mut memory), Ok(first));
        for (round, number) in
            [(round(2, &[1, 2, 3]), 6), (round(2, &[1, 2]), 5), (round(1, &[1, 2, 3]), 5)]
        {
            assert_eq!(key.mask(&round, &[number], &mut memory), Err(MaskError::Used));
        }
    }

    #[test]
    fn zeros_look_random_and_differ_from_round_to_round() {
        let (key, mut memory) = (Key::new(&[1; 32]), Memory::default());
        let [first, second] = [1, 2].map(|number| {
            let round = round(number, &[1, 2, 3]);
            let message = key.mask(&round, &[0; 1000], &mut memory).unwrap();
            Message::read(&message, &round, 0, 1000).unwrap()
        });
        let ones = |of: &dyn Fn(usize) -> i128| (1..=1000).map(|at| of(at).count_ones()).sum();
        // 128,000 fair bits have a standard deviation of 179.
        let found: [u32; 2] = [ones(&|at| first.at(at)), ones(&|at| first.at(at) ^ second.at(at))];
        assert!(found.iter().all(|ones| ones.abs_diff(64_000) < 900), "{found:?}");
    }

    #[test]
    fn what_cannot_be_masked_is_refused() {
        let (key, mut memory) = (Key::new(&[1; 32]), Memory::default());
        assert_eq!(key.mask(&round(1, &[2, 3]), &[1], &mut memory), Err(MaskError::Stranger));
        for number in [LARGEST + 1, i128::MIN] {
            let refused = key.mask(&round(1, &[1, 2]), &[number], &mut memory);
            assert_eq!(refused, Err(MaskError::Overflow));
        }
        let own = key.public();
        for parties in [&[][..], &[own, own], &[own, [0; 32]], &[own, [255; 32]]] {
            assert_eq!(Round::new(b"", 1, parties), Err(MaskError::Parties));
        }
    }
}

//! The combiner's side: the messages of a round are added, and the masks cancel.

use crate::inquiry::{Inquiry, WIDEST};
use crate::party::Message;
use crate::round::{LARGEST, Round};

/// The sum of all parties' numbers.
pub struct Sum(Vec<i128>);

/// The result of adding up the messages of a round.
pub enum Added {
    /// The masks cancel.
    Sum(Sum),
    /// The messages of the parties in these places are missing, malformed or not signed by them.
    Malformed(Vec<usize>),
    /// The masks do not cancel. The inquiry finds out whose are wrong.
    Doubt(Inquiry),
    /// A party has sent too large a number, but not one so large that an inquiry would find it.
    Implausible,
}

impl Sum {
    /// Adds the messages of a round, which are in the order of its parties and have `length`
    /// numbers each.
    pub fn of(round: &Round, length: usize, messages: &[&[u8]]) -> Added {
        let parties = round.parties.len();
        let read = |party: usize| Message::read(messages.get(party)?, round, party, length);
        let read: Vec<Option<Message>> = (0..parties).map(read).collect();
        let malformed: Vec<usize> = (0..parties).filter(|party| read[*party].is_none()).collect();
        if !malformed.is_empty() {
            return Added::Malformed(malformed);
        }
        let messages: Vec<Message> = read.into_iter().flatten().collect();
        let mut sum = vec![0_i128; length + 1];
        for message in &messages {
            for (sum, number) in sum.iter_mut().zip(message.numbers.as_chunks().0) {
                *sum = sum.wrapping_add(i128::from_le_bytes(*number));
            }
        }
        let beyond = |number: i128, each: i128| {
            number.unsigned_abs() > each.unsigned_abs() * parties as u128
        };
        // INVARIANT: what the inquiry opens adds up to more than the parties may have together,
        // so one of them has more than it may.
        let with_blind = |place: usize| sum[0].wrapping_add(if place > 0 { sum[place] } else { 0 });
        if let Some(place) = (0..=length).find(|place| beyond(with_blind(*place), WIDEST)) {
            let of = |message: &Message| {
                message.at(0).wrapping_add(if place > 0 { message.at(place) } else { 0 })
            };
            return Added::Doubt(Inquiry::new(round, place, messages.iter().map(of).collect()));
        }
        sum.remove(0);
        match sum.iter().any(|number| beyond(*number, LARGEST)) {
            true => Added::Implausible,
            false => Added::Sum(Sum(sum)),
        }
    }

    pub fn numbers(self) -> Vec<i128> {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{Key, Memory};

    fn added(round: &Round, length: usize, messages: &[Vec<u8>]) -> Added {
        Sum::of(round, length, &messages.iter().map(Vec::as_slice).collect::<Vec<_>>())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(24))]
        #[test]
        fn masks_cancel_also_after_a_party_has_left(
            lists in prop::collection::vec(prop::array::uniform3(-LARGEST..=LARGEST), 2..7),
        ) {
            let keys: Vec<Key> = (0..lists.len()).map(|at| Key::new(&[at as u8; 32])).collect();
            let mut memories = vec![Memory::default(); keys.len()];
            for (number, stay) in [(1, keys.len()), (2, keys.len() - 1)] {
                let parties: Vec<_> = keys[..stay].iter().map(Key::public).collect();
                let round = Round::new(b"test", number, &parties).unwrap();
                let mask =
                    |at: usize| keys[at].mask(&round, &lists[at], &mut memories[at]).unwrap();
                let messages: Vec<Vec<u8>> = (0..stay).map(mask).collect();
                let Added::Sum(sum) = added(&round, 3, &messages) else { panic!("no sum") };
                let plain = |at: usize| lists[..stay].iter().map(|list| list[at]).sum::<i128>();
                prop_assert_eq!(sum.numbers(), [0, 1, 2].map(plain));
            }
        }
    }

    #[test]
    fn a_message_that_is_cut_changed_borrowed_or_missing_is_named() {
        let keys = [1, 2, 3].map(|seed| Key::new(&[seed; 32]));
        let round = Round::new(b"test", 1, &keys.each_ref().map(Key::public)).unwrap();
        let mask = |key: &Key, all: &[i128]| key.mask(&round, all, &mut Memory::default()).unwrap();
        let [first, second, third] = keys.each_ref().map(|key| mask(key, &[1, 2]));
        let mut changed = third.clone();
        changed[30] ^= 1;
        let cut = third[..third.len() - 1].to_vec();
        for last in
            [Some(cut), Some(changed), Some(first.clone()), Some(mask(&keys[2], &[1])), None]
        {
            let messages: Vec<_> =
                [first.clone(), second.clone()].into_iter().chain(last).collect();
            assert!(matches!(added(&round, 2, &messages), Added::Malformed(who) if who == [2]));
        }
    }
}

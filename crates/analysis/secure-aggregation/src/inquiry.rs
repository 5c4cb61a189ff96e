//! Identifies a party with invalid masks, without revealing an honest party's input.
//!
//! A wrong mask leaves a huge number at some place of the sum.
//!
//! 1. Each party states, for each other party, their mask at that place plus their mask of the
//!    blind, and signs this. The combiner takes these from the message, and so has the party's
//!    number plus its blind. An honest party's is below `WIDEST`, and tells nothing.
//! 2. If two parties state different masks, each opens the key that they share, with a proof. A
//!    party does so only when it sees the other's signature under a false statement, so it opens
//!    nothing but what a liar knows.
//!
//! A party states masks for one place of a round only: two would show the difference of two of its
//! numbers.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::key::{Key, Masks, digest, point};
use crate::party::{BLIND, Memory, encoded, signed};
use crate::proof::Proof;
use crate::round::{LARGEST, MaskError, Round};

/// The largest magnitude of an honest number with its blind.
pub(crate) const WIDEST: i128 = BLIND + LARGEST;

/// An inquiry into a round whose masks do not cancel. It can be stored between its steps.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub struct Inquiry {
    request: Request,
    /// Each party's masked number at the place, with its masked blind.
    masked: Vec<i128>,
}

/// The result of a step of an inquiry.
pub enum Finding {
    /// The parties in these places have lied.
    Lied(Vec<usize>),
    /// Two parties contradict each other: send the [request](Inquiry::request) once more.
    Dispute,
}

#[derive(Clone, BorshSerialize, BorshDeserialize)]
struct Request {
    round: Round,
    place: u32,
    /// Empty in the first step, and everybody's statement in the second.
    statements: Vec<Statement>,
}

/// A party's masks with each party; 0 for itself.
#[derive(Clone, BorshSerialize, BorshDeserialize)]
struct Statement {
    masks: Vec<i128>,
    signature: Proof,
}

/// For each party, the key that is shared with it, if they are in dispute.
type Openings = Vec<Option<([u8; 32], Proof)>>;

impl Inquiry {
    pub(crate) fn new(round: &Round, place: usize, masked: Vec<i128>) -> Inquiry {
        let request = Request { round: round.clone(), place: place as u32, statements: Vec::new() };
        Inquiry { request, masked }
    }

    /// The request that every party gets: see [`Key::testify`].
    pub fn request(&self) -> Vec<u8> {
        encoded(&self.request)
    }

    /// Judges the parties' testimonies, which are in the order of the round.
    pub fn judge(&mut self, testimonies: &[&[u8]]) -> Finding {
        let parties = 0..self.request.round.parties.len();
        if !self.request.statements.is_empty() {
            return Finding::Lied(self.settle(testimonies));
        }
        let read = |party: usize| {
            let statement: Statement = borsh::from_slice(testimonies.get(party)?).ok()?;
            let masks = statement.masks.iter().enumerate();
            let of = |rest: i128, (other, mask): (usize, &i128)| {
                rest.wrapping_sub(signed(*mask, party, other))
            };
            let opened = masks.fold(*self.masked.get(party)?, of);
            let is_honest = (-WIDEST..=WIDEST).contains(&opened);
            (is_honest && self.request.is_signed(&statement, party)).then_some(statement)
        };
        let statements: Vec<Option<Statement>> = parties.clone().map(read).collect();
        let liars: Vec<usize> = parties.filter(|party| statements[*party].is_none()).collect();
        if !liars.is_empty() {
            return Finding::Lied(liars);
        }
        // If all statements agreed, the opened numbers would add up to the huge one.
        self.request.statements = statements.into_iter().flatten().collect();
        Finding::Dispute
    }

    /// Those in a dispute who open no key, or whose statement differs from what the key gives.
    fn settle(&self, testimonies: &[&[u8]]) -> Vec<usize> {
        let Request { round, place, statements } = &self.request;
        let mut liars = BTreeSet::new();
        for (party, statement) in statements.iter().enumerate() {
            let openings = testimonies.get(party).and_then(|bytes| borsh::from_slice(bytes).ok());
            let openings: Openings = openings.unwrap_or_default();
            for (other, mask) in statement.masks.iter().enumerate() {
                let opened = || {
                    let (shared, proof) = (*openings.get(other)?)?;
                    let shared = point(&shared)?;
                    let keys = (point(&round.parties[party])?, point(&round.parties[other])?);
                    let holds = proof.holds([keys.0, keys.1, shared], &round.digest);
                    holds.then(|| Masks::new(&shared, round).with_blind(*place))
                };
                if *mask != statements[other].masks[party] && opened() != Some(*mask) {
                    liars.insert(party);
                }
            }
        }
        liars.into_iter().collect()
    }
}

impl Request {
    fn subject(&self, masks: &[i128]) -> [u8; 32] {
        digest("statement", &[&self.round.digest, &self.place.to_be_bytes(), &encoded(&masks)])
    }

    fn is_signed(&self, statement: &Statement, party: usize) -> bool {
        statement.masks.len() == self.round.parties.len()
            && statement.masks[party] == 0
            && statement
                .signature
                .signs(&self.round.parties[party], &self.subject(&statement.masks))
    }
}

impl Key {
    /// Answers the [request](Inquiry::request) of an inquiry into the last round that this party
    /// has answered. `parties` are that round's, from a source that the party trusts.
    ///
    /// # Errors
    /// [`MaskError::Groundless`].
    pub fn testify(
        &self,
        request: &[u8],
        parties: &[[u8; 32]],
        memory: &mut Memory,
    ) -> Result<Vec<u8>, MaskError> {
        let request: Request = borsh::from_slice(request).map_err(|_| MaskError::Groundless)?;
        let Request { round, place, statements } = &request;
        if round.digest != memory.round
            || round.parties != parties
            || *memory.asked.get_or_insert(*place) != *place
        {
            return Err(MaskError::Groundless);
        }
        let own = self.place(round)?;
        let mask = |other: usize| match other == own {
            true => Ok(0),
            false => Ok(self.masks(round, other)?.with_blind(*place)),
        };
        let masks: Vec<i128> = (0..parties.len()).map(mask).collect::<Result<_, MaskError>>()?;
        if statements.is_empty() {
            let signature = Proof::sign(self, &request.subject(&masks));
            return Ok(encoded(&Statement { masks, signature }));
        }
        if statements.len() != parties.len() {
            return Err(MaskError::Groundless);
        }
        let open = |(other, statement): (usize, &Statement)| {
            if !request.is_signed(statement, other) {
                return Err(MaskError::Groundless);
            }
            let theirs = point(&parties[other]).ok_or(MaskError::Parties)?;
            Ok((statement.masks[own] != masks[other]).then(|| {
                let shared = (*self.secret * theirs).compress().to_bytes();
                (shared, Proof::new(self, &theirs, &round.digest))
            }))
        };
        let openings: Openings =
            statements.iter().enumerate().map(open).collect::<Result<_, _>>()?;
        Ok(encoded(&openings))
    }

    /// Signs numbers as if they were masked. This is what a liar does: it is for tests and drills.
    pub fn dangerously_sign_unmasked(&self, round: &Round, numbers: &[i128]) -> Vec<u8> {
        crate::party::Message::signed(self, round, &[&[0][..], numbers].concat())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::party::Message;
    use crate::{Added, Sum};

    const LIAR: usize = 2;
    const SHIFT: i128 = 1 << 125;

    struct Scene {
        keys: [Key; 4],
        memories: [Memory; 4],
        round: Round,
        inquiry: Inquiry,
    }

    /// A round in which one party adds `shifts` to its blind and its two masked numbers.
    fn scene(shifts: [i128; 3]) -> Scene {
        let keys = [1, 2, 3, 4].map(|seed| Key::new(&[seed; 32]));
        let round = Round::new(b"test", 1, &keys.each_ref().map(Key::public)).unwrap();
        let mut memories: [Memory; 4] = Default::default();
        let mut messages =
            [0, 1, 2, 3].map(|at| keys[at].mask(&round, &[7, 8], &mut memories[at]).unwrap());
        let honest = Message::read(&messages[LIAR], &round, LIAR, 2).unwrap();
        let wrong = [0, 1, 2].map(|at| honest.at(at).wrapping_add(shifts[at]));
        messages[LIAR] = Message::signed(&keys[LIAR], &round, &wrong);
        let added = Sum::of(&round, 2, &messages.each_ref().map(Vec::as_slice));
        let Added::Doubt(inquiry) = added else { panic!("nothing was noticed") };
        Scene { keys, memories, round, inquiry }
    }

    impl Scene {
        fn testify(&mut self, at: usize, request: &Request) -> Result<Vec<u8>, MaskError> {
            self.keys[at].testify(&encoded(request), &self.round.parties, &mut self.memories[at])
        }

        fn testimonies(&mut self) -> [Vec<u8>; 4] {
            let request = self.inquiry.request.clone();
            [0, 1, 2, 3].map(|at| self.testify(at, &request).unwrap())
        }

        fn judge(&mut self, testimonies: &[Vec<u8>; 4]) -> Finding {
            self.inquiry.judge(&testimonies.each_ref().map(Vec::as_slice))
        }
    }

    #[test]
    fn a_party_with_wrong_masks_is_named() {
        // The last one tries to hide the wrong number behind a wrong blind.
        for shifts in [[0, 0, SHIFT], [SHIFT; 3], [-SHIFT, SHIFT, 0]] {
            let mut scene = scene(shifts);
            let testimonies = scene.testimonies();
            assert!(matches!(scene.judge(&testimonies), Finding::Lied(who) if who == [LIAR]));
        }
    }

    #[test]
    fn a_liar_who_blames_another_party_is_named_and_the_other_is_not() {
        let mut scene = scene([0, SHIFT, 0]);
        let mut testimonies = scene.testimonies();
        let mut masks = borsh::from_slice::<Statement>(&testimonies[LIAR]).unwrap().masks;
        masks[3] = masks[3].wrapping_add(SHIFT);
        let signature = Proof::sign(&scene.keys[LIAR], &scene.inquiry.request.subject(&masks));
        testimonies[LIAR] = encoded(&Statement { masks, signature });
        assert!(matches!(scene.judge(&testimonies), Finding::Dispute));
        let testimonies = scene.testimonies();
        let opened = |at: usize| {
            let openings: Openings = borsh::from_slice(&testimonies[at]).unwrap();
            (0..4).filter(|other| openings[*other].is_some()).collect::<Vec<_>>()
        };
        assert_eq!([opened(0), opened(1), opened(3)], [vec![], vec![], vec![LIAR]]);
        assert!(matches!(scene.judge(&testimonies), Finding::Lied(who) if who == [LIAR]));
    }

    #[test]
    fn a_combiner_opens_no_number_by_asking() {
        let mut scene = scene([0, SHIFT, 0]);
        let read = |bytes: Vec<u8>| borsh::from_slice::<Statement>(&bytes).unwrap();
        let mut statements = scene.testimonies().map(read).to_vec();
        let masks = statements[0].masks.iter();
        let opened = masks.fold(scene.inquiry.masked[0], |rest, mask| rest.wrapping_sub(*mask));
        assert!(opened.abs() > LARGEST << 20, "the blind covers the number");
        let request = scene.inquiry.request.clone();
        let elsewhere = Request { place: 0, ..request.clone() };
        assert_eq!(scene.testify(0, &elsewhere), Err(MaskError::Groundless));
        statements[1].masks[0] ^= 1;
        let forged = Request { statements, ..request };
        assert_eq!(scene.testify(0, &forged), Err(MaskError::Groundless));
    }
}

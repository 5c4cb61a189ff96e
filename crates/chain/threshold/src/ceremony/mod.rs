//! Makes a key without a dealer, or shares an existing key among other members.
//!
//! It is Pedersen's protocol: every member deals a polynomial with Feldman's commitments, and the
//! key is the sum of their constant terms. When a key is shared again, each constant term is the
//! dealer's old share, and the terms are combined by Lagrange's weights. All messages are public.
//!
//! 1. **Joining.** Each member posts a key for this ceremony, and proves that it knows the secret.
//! 2. **Dealing.** It posts commitments, and an encrypted piece for each player. It proves that it
//!    knows the constant term and the secret of the encryption.
//! 3. **Confirming.** It says that its pieces are good, or posts the key to a bad one and proves
//!    that this is the key. Everybody then sees the bad piece.
//!
//! A [`Ceremony`] is what everybody computes from the messages, and a [`Player`] is a member's own
//! side. Whoever orders the messages decides when members are late, and calls
//! [`Ceremony::proceed`].
//!
//! The last dealer sees the others' commitments and can choose among public keys by trying. It
//! learns nothing of the secret key by that, and nothing here needs a uniform public key.

mod player;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::traits::VartimeMultiscalarMul as _;
use curve25519_dalek::{RistrettoPoint, Scalar};

use crate::evaluation::Batch;
use crate::group::{self, Element};
use crate::key::{Key, Member, lagrange, threshold};
use crate::knowledge::Knowledge;
use crate::proof::Proof;

pub use player::{Player, rehearse};

/// The public state of a ceremony.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Ceremony {
    context: [u8; 32],
    seats: BTreeSet<Member>,
    previous: Option<Key>,
    phase: Phase,
    players: BTreeMap<Member, Element>,
    deals: BTreeMap<Member, Deal>,
    confirmed: BTreeSet<Member>,
    guilty: BTreeSet<Member>,
}

/// Where a ceremony stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Phase {
    /// Members post their keys.
    Joining,
    /// Dealers post their polynomials.
    Dealing,
    /// Players check their pieces.
    Confirming,
    /// There is a key.
    Done,
    /// Too few members took part. An earlier key stays as it is.
    Failed,
}

/// The message that a member posts in a phase.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
enum Message {
    Join { key: Element, knowledge: Knowledge },
    Deal(Deal),
    Confirm { complaints: BTreeMap<Member, Complaint> },
}

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Deal {
    commitments: Vec<Element>,
    /// The dealer's half of a Diffie-Hellman key with each player.
    ephemeral: Element,
    pieces: BTreeMap<Member, [u8; 32]>,
    /// Of the constant term, so that no dealer cancels the others. And of `ephemeral`, so that no
    /// dealer makes a player disclose the key to another dealer's piece.
    knowledge: Knowledge,
}

/// The Diffie-Hellman key to a bad piece.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Complaint {
    shared: Element,
    proof: Proof,
}

/// Why a message does not count. It changes nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MessageError {
    /// The member has no part in this phase, or has posted already.
    #[error("nothing is awaited of the member")]
    NotAwaited,
    /// The bytes are no message of this phase, or a proof in them does not hold.
    #[error("the message is for another phase, or has an invalid proof")]
    Invalid,
}

impl Ceremony {
    /// Begins a ceremony among the members with a seat. No other ceremony may have its `context`.
    /// With `previous`, that key is shared again.
    pub fn new(context: [u8; 32], seats: BTreeSet<Member>, previous: Option<Key>) -> Self {
        Self {
            context,
            seats,
            previous,
            phase: Phase::Joining,
            players: BTreeMap::new(),
            deals: BTreeMap::new(),
            confirmed: BTreeSet::new(),
            guilty: BTreeSet::new(),
        }
    }

    /// Where it stands.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Whether it has not ended.
    pub fn is_running(&self) -> bool {
        !matches!(self.phase, Phase::Done | Phase::Failed)
    }

    /// The members that may take part.
    pub fn seats(&self) -> &BTreeSet<Member> {
        &self.seats
    }

    /// The dealers of whom a bad piece is proven. Their deals do not count.
    pub fn guilty(&self) -> &BTreeSet<Member> {
        &self.guilty
    }

    /// The members whose message in this phase is missing.
    pub fn awaited(&self) -> BTreeSet<Member> {
        let is_awaited = |member: &Member| match self.phase {
            Phase::Joining => !self.players.contains_key(member),
            Phase::Dealing => self.may_deal(member) && !self.deals.contains_key(member),
            Phase::Confirming => {
                self.players.contains_key(member) && !self.confirmed.contains(member)
            }
            Phase::Done | Phase::Failed => false,
        };
        self.seats.iter().copied().filter(is_awaited).collect()
    }

    /// Takes a member's message. If it is the last of its phase, the next phase begins.
    ///
    /// # Errors
    /// [`MessageError`].
    pub fn take(&mut self, member: Member, message: &[u8]) -> Result<(), MessageError> {
        if !self.awaited().contains(&member) {
            return Err(MessageError::NotAwaited);
        }
        let message = borsh::from_slice(message).map_err(|_| MessageError::Invalid)?;
        match (self.phase, message) {
            (Phase::Joining, Message::Join { key, knowledge })
                if Batch::decode(&key)
                    .is_ok_and(|key| knowledge.holds(&key, &self.context_of(&member))) =>
            {
                self.players.insert(member, key);
            }
            (Phase::Dealing, Message::Deal(deal)) if self.is_deal_of(&member, &deal) => {
                self.deals.insert(member, deal);
            }
            (Phase::Confirming, Message::Confirm { complaints })
                if complaints.iter().all(|(dealer, it)| self.is_proven(dealer, &member, it)) =>
            {
                self.guilty.extend(complaints.into_keys());
                self.confirmed.insert(member);
            }
            _ => return Err(MessageError::Invalid),
        }
        if self.awaited().is_empty() {
            self.proceed();
        }
        Ok(())
    }

    /// Ends the phase without the members that are still awaited.
    pub fn proceed(&mut self) {
        let threshold = threshold(self.seats.len()) as usize;
        let (holders, dealers) = match &self.previous {
            None => (threshold, threshold),
            // Old shares are erased afterwards. If a ceremony could leave slow members out, faulty
            // ones could make themselves indispensable by asking for one at the right moment.
            Some(key) => {
                let seated = key.holders.keys().filter(|it| self.seats.contains(it)).count();
                (threshold.max(seated), key.threshold as usize)
            }
        };
        let may_deal = self.seats.iter().filter(|member| self.may_deal(member)).count();
        let mut former = self.previous.iter().flat_map(|key| key.holders.keys());
        let keeps_all = former.all(|it| !self.seats.contains(it) || self.confirmed.contains(it));
        let is_held = keeps_all && self.confirmed.len() >= holders;
        self.phase = match self.phase {
            Phase::Joining if self.players.len() >= holders && may_deal >= dealers => {
                Phase::Dealing
            }
            Phase::Dealing if self.deals.len() >= dealers => Phase::Confirming,
            Phase::Confirming if is_held && self.dealers().len() >= dealers => Phase::Done,
            Phase::Done => Phase::Done,
            _ => Phase::Failed,
        };
    }

    /// The key, once the ceremony is done. Its holders are the players that have confirmed.
    pub fn key(&self) -> Option<Key> {
        if self.phase != Phase::Done {
            return None;
        }
        let (dealers, threshold) = (self.dealers(), threshold(self.seats.len()));
        let deals = dealers.iter().map(|dealer| self.deals[dealer].points());
        let (deals, weights) = (deals.collect::<Option<Vec<_>>>()?, self.weights(&dealers));
        let term = |at: usize| {
            RistrettoPoint::vartime_multiscalar_mul(&weights, deals.iter().map(|deal| deal[at]))
        };
        let terms: Vec<RistrettoPoint> = (0..threshold as usize).map(term).collect();
        let holder = |member: &Member| (*member, group::element(&value_at(&terms, member)));
        let holders = self.confirmed.iter().map(holder).collect();
        Some(Key { public: group::element(terms.first()?), threshold, holders })
    }

    fn may_deal(&self, member: &Member) -> bool {
        self.players.contains_key(member)
            && self.previous.as_ref().is_none_or(|key| key.holders.contains_key(member))
    }

    /// The dealers that count.
    fn dealers(&self) -> Vec<Member> {
        self.deals.keys().copied().filter(|dealer| !self.guilty.contains(dealer)).collect()
    }

    /// The weights of these dealers' polynomials in the key's.
    fn weights(&self, dealers: &[Member]) -> Vec<Scalar> {
        if self.previous.is_some() { lagrange(dealers) } else { vec![Scalar::ONE; dealers.len()] }
    }

    fn context_of(&self, member: &Member) -> Vec<u8> {
        [self.context, member.0].concat()
    }

    fn is_deal_of(&self, dealer: &Member, deal: &Deal) -> bool {
        let is_whole = deal.commitments.len() == threshold(self.seats.len()) as usize
            && deal.pieces.keys().eq(self.players.keys())
            && deal.points().is_some();
        let Some(constant) = deal.commitments.first().filter(|_| is_whole) else { return false };
        self.previous.as_ref().is_none_or(|key| key.holders.get(dealer) == Some(constant))
            && Batch::decode(&[*constant, deal.ephemeral].concat())
                .is_ok_and(|known| deal.knowledge.holds(&known, &self.context_of(dealer)))
    }

    /// Whether a complaint has the true key to a piece that is bad.
    fn is_proven(&self, dealer: &Member, player: &Member, complaint: &Complaint) -> bool {
        let (Some(deal), Some(key)) = (self.deals.get(dealer), self.players.get(player)) else {
            return false;
        };
        let (Ok(ephemeral), Ok(shared)) =
            (Batch::decode(&deal.ephemeral), Batch::decode(&complaint.shared))
        else {
            return false;
        };
        complaint.proof.holds(key, &ephemeral, &shared)
            && self.piece(dealer, player, &complaint.shared).is_none()
    }

    /// Decrypts a piece. `None` if it does not fit the dealer's commitments.
    fn piece(&self, dealer: &Member, player: &Member, shared: &Element) -> Option<Scalar> {
        let deal = self.deals.get(dealer)?;
        let piece = group::scalar(deal.pieces.get(player)?)? - self.pad(dealer, player, shared);
        (RistrettoPoint::mul_base(&piece) == value_at(&deal.points()?, player)).then_some(piece)
    }

    fn pad(&self, dealer: &Member, player: &Member, shared: &Element) -> Scalar {
        group::derive("pad", &[&self.context, &dealer.0, &player.0, shared])
    }
}

impl Deal {
    fn points(&self) -> Option<Vec<RistrettoPoint>> {
        self.commitments.iter().map(group::point).collect()
    }
}

/// The commitment to a member's value of a polynomial, from those to its terms.
fn value_at(terms: &[RistrettoPoint], member: &Member) -> RistrettoPoint {
    let place = member.place();
    let powers = std::iter::successors(Some(Scalar::ONE), |power| Some(power * place));
    RistrettoPoint::vartime_multiscalar_mul(powers.take(terms.len()).collect::<Vec<_>>(), terms)
}

//! A member's side of distributed key generation.

use std::collections::BTreeMap;
use std::fmt;

use curve25519_dalek::{RistrettoPoint, Scalar};
use zeroize::Zeroizing;

use super::{Ceremony, Complaint, Deal, Message, MessageError, Phase};
use crate::evaluation::Batch;
use crate::group::{self, Element, element};
use crate::key::{Key, Member, Share, threshold};
use crate::knowledge::Knowledge;

/// A member with its secret for one ceremony. The secret and the public messages give the member's
/// share, so it is all that the member keeps, and erasing it erases the share.
pub struct Player {
    member: Member,
    secret: Share,
}

impl Player {
    /// The player with this secret, which must be random and serve one ceremony only.
    pub fn new(member: Member, secret: &[u8; 32]) -> Self {
        Self { member, secret: Share(Zeroizing::new(group::derive("player", &[secret]))) }
    }

    /// The message that the ceremony awaits of this player, if it can make it. `share` is its share
    /// of the previous key. `seed` must be random, and be forgotten: with it and the player's
    /// secret a thief could compute the previous share.
    pub fn message(
        &self,
        ceremony: &Ceremony,
        share: Option<&Share>,
        seed: &[u8; 32],
    ) -> Option<Vec<u8>> {
        let key = Batch::of(vec![RistrettoPoint::mul_base(&self.secret.0)]);
        let is_own = |joined: &Element| joined == key.as_bytes();
        if !ceremony.awaited().contains(&self.member)
            || !ceremony.players.get(&self.member).is_none_or(is_own)
        {
            return None;
        }
        let message = match ceremony.phase {
            Phase::Joining => {
                let context = ceremony.context_of(&self.member);
                let knowledge = Knowledge::new(&[*self.secret.0], &key, &context);
                Message::Join { key: key.elements()[0], knowledge }
            }
            Phase::Dealing => Message::Deal(self.deal(ceremony, share, seed)?),
            Phase::Confirming => Message::Confirm { complaints: self.complaints(ceremony, seed) },
            Phase::Done | Phase::Failed => return None,
        };
        borsh::to_vec(&message).ok()
    }

    /// The player's share, if the ceremony is done and has this player among the holders.
    pub fn share(&self, ceremony: &Ceremony) -> Option<Share> {
        if ceremony.phase != Phase::Done || !ceremony.confirmed.contains(&self.member) {
            return None;
        }
        let dealers = ceremony.dealers();
        let mut share = Zeroizing::new(Scalar::ZERO);
        for (dealer, weight) in dealers.iter().zip(ceremony.weights(&dealers)) {
            let shared = *self.secret.0 * group::point(&ceremony.deals[dealer].ephemeral)?;
            *share += weight * ceremony.piece(dealer, &self.member, &element(&shared))?;
        }
        Some(Share(share))
    }

    pub(super) fn deal(
        &self,
        ceremony: &Ceremony,
        share: Option<&Share>,
        seed: &[u8; 32],
    ) -> Option<Deal> {
        let context = ceremony.context_of(&self.member);
        let random = |at: u32| group::derive("deal", &[seed, &context, &at.to_be_bytes()]);
        let count = threshold(ceremony.seats.len());
        let mut terms = Zeroizing::new((0..count).map(random).collect::<Vec<_>>());
        if ceremony.previous.is_some() {
            terms[0] = *share?.0;
        }
        let secrets = Zeroizing::new([terms[0], random(count)]);
        let known = Batch::of(secrets.iter().map(RistrettoPoint::mul_base).collect());
        let piece = |(player, key): (&Member, &Element)| {
            let place = player.place();
            let value = terms.iter().rev().fold(Scalar::ZERO, |sum, term| sum * place + term);
            let shared = element(&(secrets[1] * group::point(key)?));
            Some((*player, (value + ceremony.pad(&self.member, player, &shared)).to_bytes()))
        };
        Some(Deal {
            commitments: terms.iter().map(|it| element(&RistrettoPoint::mul_base(it))).collect(),
            ephemeral: known.elements()[1],
            pieces: ceremony.players.iter().map(piece).collect::<Option<_>>()?,
            knowledge: Knowledge::new(&*secrets, &known, &context),
        })
    }

    fn complaints(&self, ceremony: &Ceremony, seed: &[u8; 32]) -> BTreeMap<Member, Complaint> {
        let complaint = |(dealer, deal): (&Member, &Deal)| {
            let complaint = self.disclose(deal, seed)?;
            let is_bad = ceremony.piece(dealer, &self.member, &complaint.shared).is_none();
            is_bad.then_some((*dealer, complaint))
        };
        ceremony.deals.iter().filter_map(complaint).collect()
    }

    /// The key to this player's piece of a deal.
    pub(super) fn disclose(&self, deal: &Deal, seed: &[u8; 32]) -> Option<Complaint> {
        let answer = self.secret.answer(&Batch::decode(&deal.ephemeral).ok()?, seed);
        Some(Complaint { shared: answer.products.elements()[0], proof: answer.proof })
    }
}

impl fmt::Debug for Player {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Player").field("member", &self.member).finish_non_exhaustive()
    }
}

/// Holds a whole ceremony in one process, for benchmarks and tests. The caller has all shares, so
/// such a key protects nothing.
///
/// # Errors
/// There are no members.
pub fn rehearse(
    members: &[Member],
    seed: &[u8; 32],
) -> Result<(Key, BTreeMap<Member, Share>), MessageError> {
    let secret = |member: &Member| group::derive("rehearsal", &[seed, &member.0]).to_bytes();
    let players: Vec<Player> = members.iter().map(|it| Player::new(*it, &secret(it))).collect();
    let mut ceremony = Ceremony::new(*seed, members.iter().copied().collect(), None);
    for player in players.iter().cycle().take(3 * players.len()) {
        let message = player.message(&ceremony, None, seed).ok_or(MessageError::NotAwaited)?;
        ceremony.take(player.member, &message)?;
    }
    let shares = players.iter().filter_map(|it| Some((it.member, it.share(&ceremony)?)));
    Ok((ceremony.key().ok_or(MessageError::NotAwaited)?, shares.collect()))
}

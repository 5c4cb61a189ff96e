//! Distributed key generation and resharing, by public messages on the ledger.
//!
//! ```text
//!  phase      posted by    message                                          the ledger checks
//!  Joining    candidates   one-time keys, one for each possible dealer;     keys keep secrets
//!                          whether to deal
//!  Dealing    dealers      commitment to a polynomial;                      degree; in a reshare:
//!                          its value for each player, sealed                the dealer's own share
//!  Answering  players      for each deal: acceptance,                       signature, or who of
//!                          or the disclosed one-time key                    the two has cheated
//!  Closing    dealers      signed log: acceptances,                         it says what was
//!                          and the values of silent players                 posted
//!  finish     the ledger   Committee                                        a quorum of honest
//!                                                                           dealers
//! ```
//!
//! A [`Ceremony`] is a plain value in the ledger's state. Each of its methods takes one message, is
//! deterministic, and changes nothing if it refuses the message. The ledger decides when a phase
//! ends ([`Ceremony::advance`]) and knows who posted each message. [`Seat`] is a member's side. It
//! keeps only one seed and its key and computes everything else from the ceremony, so a restart
//! loses nothing.
//!
//! A player who receives a wrong value can expose its dealer. The player discloses the one-time key
//! for that dealer, and everybody opens the sealed value. Then either the dealer is excluded, or
//! the accusation was false. Since commitments and sealed values are on the ledger, no dealer can
//! give two players contradictory versions.
//!
//! In a first ceremony the dealers create the key. In a reshare, members of the previous committee
//! deal their shares again: the key stays the same, but all shares change. So members that are new
//! or have lost their share get one. A quorum of the previous members must deal.
//!
//! A member that has not joined is not a player, so its absence costs no secrecy. If a member joins
//! and then does not answer, the dealers make its share public. This can happen to at most
//! `(n-1)/3` members ([`Committee::revealed`]).

mod message;
mod seat;

pub use message::{Answer, Answers, Closing, Deal, Join};
pub use seat::{Seat, SeatError};

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use borsh::{BorshDeserialize, BorshSerialize};
use chacha20::ChaCha20Rng;
use commonware_codec::{Copying, Decode, Encode, RangeCfg, modes};
use commonware_cryptography::Verifier as _;
use commonware_cryptography::bls12381::dkg::feldman_desmedt::{
    DealerLog, DealerLogSummary, DealerPubMsg, Failure, Info, Logs, Reveal, SignedDealerLog,
    observe,
};
use commonware_cryptography::bls12381::primitives::group::{G1, Scalar, ScalarReadCfg};
use commonware_cryptography::bls12381::primitives::sharing::Mode;
use commonware_cryptography::bls12381::primitives::variant::MinPk;
use commonware_cryptography::ed25519;
use commonware_cryptography::transcript::{Transcript, Version};
use commonware_math::algebra::CryptoGroup;
use commonware_math::poly::Poly;
use commonware_parallel::Sequential;
use commonware_utils::N3f1;
use commonware_utils::ordered::Set;
use rand_core::SeedableRng;

use super::group::{Committee, MAX_MEMBERS};
use super::member_key::{member, public};
use super::sealed::{BadSealKey, OneTimeSecret, SealKey};
use crate::digest::tagged_hash;
use crate::{Digest, Member};

/// The phase of a ceremony.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Phase {
    /// Candidates declare that they take part.
    Joining,
    /// Dealers deal.
    Dealing,
    /// Players accept or complain.
    Answering,
    /// Dealers post their logs.
    Closing,
}

/// A proven misdeed of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Guilt {
    /// It sealed a wrong value to a player, and the player proved it.
    BadShare { player: Member },
    /// It accused a dealer of a wrong value, but the value was right.
    FalseComplaint {
        /// The accused.
        dealer: Member,
    },
    /// Its log reveals a value that does not fit its commitment, or contains an invalid acceptance.
    BadClosing,
}

/// A ceremony that is under way, as a value of the ledger's state.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Ceremony {
    chain: Digest,
    number: u64,
    minimum: u32,
    candidates: BTreeSet<Member>,
    previous: Option<Committee>,
    phase: Phase,
    joins: BTreeMap<Member, Join>,
    deals: BTreeMap<Member, Deal>,
    answers: BTreeMap<Member, Answers>,
    closings: BTreeMap<Member, Closing>,
    guilty: BTreeMap<Member, Guilt>,
}

/// The reason why a ceremony refuses a message or has failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CeremonyError {
    /// Too few or too many candidates for the least number of players.
    #[error(
        "{candidates} candidates for at least {minimum} players, at most {MAX_MEMBERS} are possible"
    )]
    Candidates {
        /// The number of candidates.
        candidates: u32,
        /// The least number of players.
        minimum: u32,
    },
    /// The key of a member is not a point of the curve.
    #[error("{member} is not an Ed25519 key")]
    NotAKey { member: Member },
    /// The message belongs to another phase.
    #[error("key generation is in phase {found:?}, but the message is for {expected:?}")]
    WrongPhase {
        /// The phase of the ceremony.
        found: Phase,
        /// The phase of the message.
        expected: Phase,
    },
    /// The member does not have this role in the ceremony.
    #[error("{member} is not a participant in this key generation")]
    NotAParticipant { member: Member },
    /// The member has already posted this message.
    #[error("{member} has posted this before")]
    Again { member: Member },
    /// The one-time keys are not one for each possible dealer, or some repeat.
    #[error("{found} one-time keys for {expected} possible dealers, or some repeat")]
    Keys {
        /// The number of keys.
        found: u32,
        /// The number of possible dealers.
        expected: u32,
    },
    /// A one-time key would keep nothing secret.
    #[error("the one-time key for {dealer} is a low-order point")]
    BadKey {
        /// The dealer for whom the key is.
        dealer: Member,
    },
    /// The commitment is not to a polynomial of the required degree.
    #[error("the commitment is not a polynomial of degree {expected}")]
    Commitment {
        /// The required degree: the quorum less one.
        expected: u32,
    },
    /// In a reshare, the dealer deals something other than its own share.
    #[error("the dealer does not deal its own share of the previous key")]
    NotItsShare,
    /// The sealed values are not one for each player, or have a wrong size.
    #[error("expected one encrypted share per player")]
    Values,
    /// An answer refers to a deal that does not exist.
    #[error("there is no deal of {dealer}")]
    NoDeal { dealer: Member },
    /// The signature of an acceptance is invalid.
    #[error("the acceptance of {dealer}'s deal is not signed by the player")]
    BadAcceptance { dealer: Member },
    /// A complaint discloses a different key from the one to which the value was sealed.
    #[error("the key disclosed about {dealer} is not the one that the player gave when it joined")]
    NotTheKey { dealer: Member },
    /// The log does not belong to this ceremony and dealer.
    #[error("invalid log for this dealer and key generation")]
    NotALog,
    /// The log contradicts the posted messages.
    #[error("the log does not match the posted messages")]
    OtherLog,
    /// Too few players joined.
    #[error("{found} players, {needed} are needed")]
    TooFewPlayers {
        /// The number of players that joined.
        found: u32,
        /// The number of players that are needed.
        needed: u32,
    },
    /// Too few dealers remain.
    #[error("{found} dealers, {needed} are needed")]
    TooFewDealers {
        /// The number of remaining dealers.
        found: u32,
        /// The number of dealers that are needed.
        needed: u32,
    },
}

impl Ceremony {
    /// Opens a ceremony on ledger `chain`. `number` must be higher than that of every earlier
    /// ceremony, including failed ones. At least `minimum` of the `candidates` must join. If there
    /// is a `previous` committee, its key is reshared.
    ///
    /// # Errors
    /// Fails if there are too few or too many candidates, or if one is not a valid key.
    pub fn open(
        chain: Digest,
        number: u64,
        candidates: BTreeSet<Member>,
        minimum: u32,
        previous: Option<Committee>,
    ) -> Result<Ceremony, CeremonyError> {
        let count = u32::try_from(candidates.len()).unwrap_or(u32::MAX);
        if minimum == 0 || count < minimum || count > MAX_MEMBERS {
            return Err(CeremonyError::Candidates { candidates: count, minimum });
        }
        if let Some(member) = candidates.iter().find(|member| public(member).is_none()) {
            return Err(CeremonyError::NotAKey { member: *member });
        }
        Ok(Ceremony {
            chain,
            number,
            minimum,
            candidates,
            previous,
            phase: Phase::Joining,
            joins: BTreeMap::new(),
            deals: BTreeMap::new(),
            answers: BTreeMap::new(),
            closings: BTreeMap::new(),
            guilty: BTreeMap::new(),
        })
    }

    /// Takes a member's declaration.
    ///
    /// # Errors
    /// [`CeremonyError`]. The ceremony is then unchanged.
    pub fn join(&mut self, member: Member, join: Join) -> Result<(), CeremonyError> {
        self.expect(Phase::Joining)?;
        let candidate = self.candidates.contains(&member);
        let deals = self.possible_dealers().contains(&member);
        // A candidate becomes a player. A member that leaves the committee may still deal its
        // share.
        let has_part = if candidate { deals || !join.deals } else { deals && join.deals };
        if !has_part {
            return Err(CeremonyError::NotAParticipant { member });
        }
        let dealers = self.possible_dealers();
        let expected = if candidate { dealers.len() } else { 0 };
        let distinct: BTreeSet<&SealKey> = join.keys.values().collect();
        let known = join.keys.keys().all(|dealer| dealers.contains(dealer));
        if join.keys.len() != expected || distinct.len() != expected || !known {
            let (found, expected) = (join.keys.len() as u32, expected as u32);
            return Err(CeremonyError::Keys { found, expected });
        }
        for (dealer, key) in &join.keys {
            key.check().map_err(|BadSealKey| CeremonyError::BadKey { dealer: *dealer })?;
        }
        Self::post(&mut self.joins, member, join)
    }

    /// Takes a dealer's deal.
    ///
    /// # Errors
    /// [`CeremonyError`]. The ceremony is then unchanged.
    pub fn deal(&mut self, dealer: Member, deal: Deal) -> Result<(), CeremonyError> {
        self.expect(Phase::Dealing)?;
        if !self.dealers().contains(&dealer) {
            return Err(CeremonyError::NotAParticipant { member: dealer });
        }
        let players = self.players();
        let degree = quorum(players.len()) - 1;
        let commitment = deal.polynomial().ok_or(CeremonyError::Commitment { expected: degree })?;
        if commitment.degree_exact() != degree {
            return Err(CeremonyError::Commitment { expected: degree });
        }
        if let Some(previous) = &self.previous
            && previous.share_key(&dealer).as_ref() != Some(commitment.constant())
        {
            return Err(CeremonyError::NotItsShare);
        }
        if deal.values.len() != players.len()
            || !deal.values.iter().all(|(player, value)| {
                players.contains(player) && value.len() == VALUE_BYTES + SEAL_TAG_BYTES
            })
        {
            return Err(CeremonyError::Values);
        }
        Self::post(&mut self.deals, dealer, deal)
    }

    /// Takes a player's answers and judges its complaints. Returns the members found guilty.
    ///
    /// # Errors
    /// [`CeremonyError`]. The ceremony is then unchanged.
    pub fn answer(
        &mut self,
        player: Member,
        answers: Answers,
    ) -> Result<Vec<(Member, Guilt)>, CeremonyError> {
        self.expect(Phase::Answering)?;
        if !self.players().contains(&player) {
            return Err(CeremonyError::NotAParticipant { member: player });
        }
        if self.answers.contains_key(&player) {
            return Err(CeremonyError::Again { member: player });
        }
        let round = self.round_summary();
        let mut guilty = Vec::new();
        for (dealer, answer) in &answers.0 {
            let dealer = *dealer;
            let deal = self.deals.get(&dealer).ok_or(CeremonyError::NoDeal { dealer })?;
            match answer {
                Answer::Accept(signature) => {
                    if !accepts(&round, &player, &dealer, deal, signature) {
                        return Err(CeremonyError::BadAcceptance { dealer });
                    }
                }
                Answer::Complain(secret) => {
                    let secret = OneTimeSecret::from_bytes(secret);
                    if self.joins[&player].keys.get(&dealer) != Some(&secret.key()) {
                        return Err(CeremonyError::NotTheKey { dealer });
                    }
                    guilty.push(match self.value_is_right(&player, &dealer, deal, &secret) {
                        true => (player, Guilt::FalseComplaint { dealer }),
                        false => (dealer, Guilt::BadShare { player }),
                    });
                }
            }
        }
        for (member, guilt) in &guilty {
            self.guilty.entry(*member).or_insert(*guilt);
        }
        self.answers.insert(player, answers);
        Ok(guilty)
    }

    /// Takes a dealer's log. Returns the dealer's guilt, if the log proves it.
    ///
    /// # Errors
    /// [`CeremonyError`]. The ceremony is then unchanged.
    pub fn close(
        &mut self,
        dealer: Member,
        closing: Closing,
    ) -> Result<Option<Guilt>, CeremonyError> {
        self.expect(Phase::Closing)?;
        let Some(deal) = self.deals.get(&dealer) else {
            return Err(CeremonyError::NotAParticipant { member: dealer });
        };
        let info = self.info();
        let (key, log) = closing.log(&info).ok_or(CeremonyError::NotALog)?;
        if member(&key) != dealer {
            return Err(CeremonyError::NotALog);
        }
        // A log begins with the dealer and its commitment.
        if !closing.0[32..].starts_with(&deal.commitment) {
            return Err(CeremonyError::OtherLog);
        }
        let mut guilt = None;
        if let DealerLogSummary::Ok { acks, .. } = log.summary() {
            let found: BTreeSet<Member> = acks.iter().map(member).collect();
            // This prevents a dealer from revealing a value that the player has accepted.
            if found != self.accepted_by(&dealer) {
                return Err(CeremonyError::OtherLog);
            }
            // A single log either reports too few dealers or a fault of its own.
            let mut alone = Logs::<MinPk, ed25519::PublicKey, N3f1>::new(info);
            alone.record(key.clone(), log);
            if let Err(Failure::InsufficientLogs { faults, .. }) = self.observe(alone, &closing.0)
                && faults.get_value(&key).is_some()
            {
                guilt = Some(Guilt::BadClosing);
            }
        }
        Self::post(&mut self.closings, dealer, closing)?;
        if let Some(guilt) = guilt {
            self.guilty.entry(dealer).or_insert(guilt);
        }
        Ok(guilt)
    }

    /// Goes on to the next phase. The ledger calls it when the time of a phase is over or
    /// [everybody has posted](Ceremony::is_complete).
    ///
    /// # Errors
    /// Fails if too few members have posted. The ceremony has then failed, and another must be
    /// opened.
    pub fn advance(&mut self) -> Result<Phase, CeremonyError> {
        self.phase = match self.phase {
            Phase::Joining => {
                let (found, needed) = (self.players().len() as u32, self.minimum);
                if found < needed {
                    return Err(CeremonyError::TooFewPlayers { found, needed });
                }
                self.need_dealers(self.dealers().len())?;
                Phase::Dealing
            }
            Phase::Dealing => {
                self.need_dealers(self.deals.len())?;
                Phase::Answering
            }
            Phase::Answering => {
                self.need_dealers(
                    self.deals.keys().filter(|dealer| self.may_close(dealer)).count(),
                )?;
                Phase::Closing
            }
            Phase::Closing => Phase::Closing,
        };
        Ok(self.phase)
    }

    /// Whether all members that can post in this phase have done so.
    pub fn is_complete(&self) -> bool {
        self.awaited().is_empty()
    }

    /// The members that can still post in this phase.
    pub fn awaited(&self) -> BTreeSet<Member> {
        match self.phase {
            Phase::Joining => &(&self.candidates | &self.possible_dealers()) - &keys(&self.joins),
            Phase::Dealing => &self.dealers() - &keys(&self.deals),
            Phase::Answering => &self.players() - &keys(&self.answers),
            Phase::Closing => {
                let mut dealers = &keys(&self.deals) - &keys(&self.closings);
                dealers.retain(|dealer| self.may_close(dealer));
                dealers
            }
        }
    }

    /// The outcome, which is the same for everybody.
    ///
    /// # Errors
    /// Fails if too few dealers remain, or if the ceremony is not in its last phase.
    pub fn finish(&self) -> Result<Committee, CeremonyError> {
        self.expect(Phase::Closing)?;
        match self.observe(self.logs(), &[]) {
            Ok(committee) => Ok(committee),
            Err(Failure::InsufficientLogs { required: needed, found, .. }) => {
                Err(CeremonyError::TooFewDealers { found, needed })
            }
        }
    }

    pub fn phase(&self) -> Phase {
        self.phase
    }

    pub fn number(&self) -> u64 {
        self.number
    }

    /// The committee whose key is reshared.
    pub fn previous(&self) -> Option<&Committee> {
        self.previous.as_ref()
    }

    /// The players: the candidates that joined, who will get a share.
    pub fn players(&self) -> BTreeSet<Member> {
        let joined = self.joins.keys().filter(|member| self.candidates.contains(member));
        joined.copied().collect()
    }

    pub fn dealers(&self) -> BTreeSet<Member> {
        self.joins.iter().filter(|(_, join)| join.deals).map(|(member, _)| *member).collect()
    }

    /// The members that were found guilty, with their misdeeds.
    pub fn guilty(&self) -> &BTreeMap<Member, Guilt> {
        &self.guilty
    }

    fn possible_dealers(&self) -> BTreeSet<Member> {
        match &self.previous {
            Some(previous) => previous.members().into_iter().collect(),
            None => self.candidates.clone(),
        }
    }

    /// Checks that at least one of the dealers of the key must be honest. A first ceremony needs a
    /// quorum of the players. A reshare needs a quorum of the previous members, without which the
    /// key could not be kept anyway.
    fn need_dealers(&self, found: usize) -> Result<(), CeremonyError> {
        let needed = match &self.previous {
            Some(previous) => previous.quorum(),
            None => quorum(self.players().len()),
        };
        let found = found as u32;
        if found < needed { Err(CeremonyError::TooFewDealers { found, needed }) } else { Ok(()) }
    }

    /// Whether a dealer may close. A false complaint, made as a player, does not exclude it.
    fn may_close(&self, dealer: &Member) -> bool {
        !matches!(self.guilty.get(dealer), Some(Guilt::BadShare { .. } | Guilt::BadClosing))
    }

    fn accepted_by(&self, dealer: &Member) -> BTreeSet<Member> {
        let accepts = |answers: &Answers| matches!(answers.0.get(dealer), Some(Answer::Accept(_)));
        self.answers
            .iter()
            .filter(|(_, answers)| accepts(answers))
            .map(|(player, _)| *player)
            .collect()
    }

    fn expect(&self, expected: Phase) -> Result<(), CeremonyError> {
        let found = self.phase;
        if found == expected { Ok(()) } else { Err(CeremonyError::WrongPhase { found, expected }) }
    }

    fn post<T>(
        to: &mut BTreeMap<Member, T>,
        member: Member,
        message: T,
    ) -> Result<(), CeremonyError> {
        if to.contains_key(&member) {
            return Err(CeremonyError::Again { member });
        }
        to.insert(member, message);
        Ok(())
    }

    /// The context from which one-time keys of this ceremony are derived.
    fn context(&self) -> Digest {
        tagged_hash("medveil/vault/ceremony/v1", &[&self.chain.0, &self.number.to_le_bytes()])
    }

    /// The digest that names the ceremony once its participants are known.
    fn round(&self) -> Digest {
        let previous = self.previous.as_ref().map(Committee::digest);
        tagged_hash(
            "medveil/vault/round/v1",
            &[
                &self.context().0,
                &bytes(&previous),
                &bytes(&self.dealers()),
                &bytes(&self.players()),
            ],
        )
    }

    /// The associated data with which a value is sealed.
    fn associated(&self, dealer: &Member, player: &Member) -> Vec<u8> {
        [self.round().0, dealer.0, player.0].concat()
    }

    fn value_is_right(
        &self,
        player: &Member,
        dealer: &Member,
        deal: &Deal,
        secret: &OneTimeSecret,
    ) -> bool {
        let value = deal
            .values
            .get(player)
            .and_then(|sealed| sealed.open(secret, VALUE_PURPOSE, &self.associated(dealer, player)))
            .and_then(|bytes| Scalar::decode_cfg(Copying(&bytes), &ScalarReadCfg::RejectZero).ok());
        let position = self.players().iter().position(|at| at == player);
        let (Some(value), Some(position), Some(polynomial)) = (value, position, deal.polynomial())
        else {
            return false;
        };
        // Players are numbered from 1 in the order of their keys (`Mode::NonZeroCounter`).
        let at = Scalar::from_u64(position as u64 + 1);
        polynomial.eval_msm(&at, &Sequential) == G1::generator() * &value
    }

    fn info(&self) -> Info<MinPk, ed25519::PublicKey> {
        Info::new::<N3f1>(
            &self.namespace(),
            self.number,
            self.previous.as_ref().map(|previous| previous.output().clone()),
            Mode::NonZeroCounter,
            Reveal::V1,
            key_set(&self.dealers()),
            key_set(&self.players()),
        )
        .expect(
            "the ceremony went on with enough dealers and players, and dealers are previous \
             members",
        )
    }

    fn namespace(&self) -> Vec<u8> {
        [NAMESPACE, &self.chain.0].concat()
    }

    /// The transcript that acceptances sign. [`Info`] does not expose its own, so it is built again
    /// here, and a test compares the two.
    fn round_summary(&self) -> Transcript {
        let mut transcript = Transcript::new(b"_COMMONWARE_CRYPTOGRAPHY_BLS12381_DKG", Version::V0);
        let previous = self.previous.as_ref().map(|previous| previous.output().clone());
        transcript
            .commit(self.namespace().as_slice())
            .commit(Encode::encode(&self.number))
            .commit(Encode::encode(&previous))
            .commit(Encode::encode(&key_set(&self.dealers())))
            .commit(Encode::encode(&key_set(&self.players())));
        if let Some(modes) = modes![Mode::NonZeroCounter, Reveal::V1] {
            transcript.commit(Encode::encode(&modes));
        }
        Transcript::resume(transcript.summarize(), Version::V0)
    }

    /// The logs of dealers that were not found guilty.
    fn logs(&self) -> Logs<MinPk, ed25519::PublicKey, N3f1> {
        let info = self.info();
        let mut logs = Logs::new(info.clone());
        for (dealer, closing) in &self.closings {
            if self.may_close(dealer)
                && let Some((key, log)) = closing.log(&info)
            {
                logs.record(key, log);
            }
        }
        logs
    }

    fn observe(
        &self,
        logs: Logs<MinPk, ed25519::PublicKey, N3f1>,
        unposted: &[u8],
    ) -> Result<Committee, Failure<ed25519::PublicKey>> {
        observe(&mut self.weights(unposted), logs, &Sequential).map(Committee::new)
    }

    /// Random weights for checking many statements at once. They are derived from everything that
    /// is checked: the posted messages and `unposted`. So everybody gets the same result, and
    /// nobody can choose a statement to fit its weight.
    fn weights(&self, unposted: &[u8]) -> ChaCha20Rng {
        let seed = tagged_hash("medveil/vault/weights/v1", &[&bytes(self), unposted]);
        ChaCha20Rng::from_seed(seed.0)
    }
}

/// Whether `signature` is the player's acceptance of the deal.
fn accepts(
    round: &Transcript,
    player: &Member,
    dealer: &Member,
    deal: &Deal,
    signature: &[u8; 64],
) -> bool {
    let mut transcript = round.fork(b"ack");
    transcript.commit(dealer.0.as_slice());
    transcript.commit(deal.commitment.as_slice());
    let signature = ed25519::Signature::decode_cfg(Copying(signature), &());
    match (public(player), signature) {
        (Some(key), Ok(signature)) => key.verify(b"", transcript.summarize().as_ref(), &signature),
        _ => false,
    }
}

/// The least number of members that is more than two thirds.
fn quorum(members: usize) -> u32 {
    let members = members as u32;
    members - members.saturating_sub(1) / 3
}

fn bytes(value: &impl BorshSerialize) -> Vec<u8> {
    borsh::to_vec(value).expect("writing into memory does not fail")
}

fn keys<T>(map: &BTreeMap<Member, T>) -> BTreeSet<Member> {
    map.keys().copied().collect()
}

fn key_set(members: &BTreeSet<Member>) -> Set<ed25519::PublicKey> {
    Set::from_iter_dedup(members.iter().filter_map(public))
}

fn most() -> NonZeroU32 {
    NonZeroU32::new(MAX_MEMBERS).expect("64 is not zero")
}

const NAMESPACE: &[u8] = b"medveil/vault/committee/v1";
const VALUE_PURPOSE: &str = "medveil/vault/deal/v1";
/// The size of a scalar of BLS12-381.
const VALUE_BYTES: usize = 32;
/// The size of the tag that ChaCha20-Poly1305 adds.
const SEAL_TAG_BYTES: usize = 16;

//! Keyed hash functions: HMAC under a key that is processed only once, for one or many messages.

use std::cell::RefCell;
use std::fmt;

use medveil_lanes::{Function, Lanes, Message};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::cell::identity;
use crate::sha256::HmacSha256;
use crate::sm3::HmacSm3;

/// A pseudorandom function: HMAC under a key that has been processed once.
#[derive(Clone)]
pub enum Prf {
    /// HMAC-SHA256.
    Sha256(HmacSha256),
    /// HMAC-SM3.
    Sm3(HmacSm3),
}

impl Prf {
    /// The function of a suite with this key.
    pub fn new(suite: Suite, key: &[u8; 32]) -> Self {
        match suite {
            Suite::International => Prf::Sha256(HmacSha256::new(key)),
            Suite::National => Prf::Sm3(HmacSm3::new(key)),
        }
    }

    /// The function for the text after `prefix`: `f.after(a).tag(&[b])` equals `f.tag(&[a, b])`. So
    /// a common beginning of many messages is processed only once.
    pub fn after(&self, prefix: &[u8]) -> Prf {
        match self {
            Prf::Sha256(mac) => Prf::Sha256(mac.after(prefix)),
            Prf::Sm3(mac) => Prf::Sm3(mac.after(prefix)),
        }
    }

    /// The tag of the concatenated parts. The caller must make sure that they are unambiguous.
    #[inline]
    pub fn tag(&self, parts: &[&[u8]]) -> [u8; 32] {
        match self {
            Prf::Sha256(mac) => mac.tag(parts),
            Prf::Sm3(mac) => mac.tag(parts),
        }
    }

    /// The tag of `lead` followed by each body. The tags are those of [`Prf::tag`], but several are
    /// computed in parallel if that is faster.
    pub fn tags<'a>(&self, lead: &[u8], bodies: impl Iterator<Item = &'a [u8]>) -> Vec<[u8; 32]> {
        self.tags_of(lead, bodies)
    }

    /// Like [`tags`](Prf::tags), for bodies that may own their bytes.
    pub fn tags_of(&self, lead: &[u8], bodies: impl Iterator<Item: AsRef<[u8]>>) -> Vec<[u8; 32]> {
        let is_alone = matches!(bodies.size_hint(), (_, Some(0 | 1)));
        match self.lanes().zip(self.message(lead, &[])) {
            Some((lanes, model)) if !is_alone => lanes.macs_like(&model, bodies),
            _ => bodies.map(|body| self.tag(&[lead, body.as_ref()])).collect(),
        }
    }

    /// The means to compute many tags in parallel, if that is faster than one by one.
    #[inline]
    pub fn lanes(&self) -> Option<Lanes> {
        Lanes::new(match self {
            Prf::Sha256(_) => Function::Sha256,
            Prf::Sm3(_) => Function::Sm3,
        })
    }

    #[inline]
    fn message<'a>(&'a self, lead: &'a [u8], body: &'a [u8]) -> Option<Message<'a>> {
        match self {
            Prf::Sha256(mac) => mac.message(lead, body),
            Prf::Sm3(mac) => mac.message(lead, body),
        }
    }
}

impl fmt::Debug for Prf {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Prf(..)")
    }
}

/// A message with its function.
#[derive(Clone, Copy, Debug)]
pub struct Keyed<'a> {
    /// The function.
    pub prf: &'a Prf,
    /// The beginning of the message.
    pub lead: &'a [u8],
    /// The rest of the message.
    pub body: &'a [u8],
}

/// The tag of each message. The tags are those of [`Prf::tag`], but several are computed in
/// parallel if that is faster. The functions may differ.
pub fn tags(messages: &[Keyed<'_>]) -> Vec<[u8; 32]> {
    let alone = |keyed: &Keyed<'_>| keyed.prf.tag(&[keyed.lead, keyed.body]);
    let lanes = messages.first().filter(|_| messages.len() > 1).and_then(|keyed| keyed.prf.lanes());
    let together = lanes.and_then(|lanes| {
        let suite = std::mem::discriminant(messages[0].prf);
        let alike = messages.iter().all(|keyed| std::mem::discriminant(keyed.prf) == suite);
        let together = messages
            .iter()
            .filter(|_| alike)
            .map(|keyed| keyed.prf.message(keyed.lead, keyed.body));
        let together: Vec<_> = together.collect::<Option<_>>()?;
        alike.then_some((lanes, together))
    });
    let Some((lanes, together)) = together else { return messages.iter().map(alone).collect() };
    let mut tags = vec![[0; 32]; messages.len()];
    lanes.macs(&together, &mut tags);
    tags
}

/// A [`Prf`] that remembers recent values. The records of a patient stand together, and an HMAC
/// costs more than a comparison. Each thread has its own small memory, whose entries are
/// overwritten.
#[derive(Clone, Debug)]
pub struct RecentPrf {
    prf: Prf,
    /// Identifies the function within the memory of a thread.
    id: u64,
}

impl RecentPrf {
    /// Makes a function that remembers the values of `prf`.
    pub fn new(prf: Prf) -> Self {
        let tag = prf.tag(&[b"medveil/recent"]);
        // Odd, so that it differs from the 0 of an empty place.
        RecentPrf {
            id: u64::from_be_bytes(tag[..8].try_into().expect("a tag has 32 bytes")) | 1,
            prf,
        }
    }

    /// The function itself.
    pub(crate) fn function(&self) -> &Prf {
        &self.prf
    }

    /// The tag of a value.
    pub fn tag(&self, value: &[u8]) -> [u8; 32] {
        Self::recall(self.id, value, || self.prf.tag(&[value]))
    }

    /// The tag of the identity that a value [names](identity). The identity is only computed if the
    /// value is not remembered.
    pub(crate) fn tag_of_identity(&self, value: &str) -> [u8; 32] {
        // The memory has the value as it was typed. So it needs another id than a value that is
        // hashed directly.
        Self::recall(self.id ^ 2, value.as_bytes(), || self.prf.tag(&[identity(value).as_bytes()]))
    }

    /// Remembers the tags of these identities. Computed together, they take a fraction of the time.
    pub(crate) fn prefetch_identities(&self, values: &[&str]) {
        if self.prf.lanes().is_none() {
            return;
        }
        let identities = Vec::from_iter(values.iter().map(|value| identity(value)));
        let tags = self.prf.tags(&[], identities.iter().map(|text| text.as_bytes()));
        for (value, tag) in values.iter().zip(tags) {
            Self::recall(self.id ^ 2, value.as_bytes(), || tag);
        }
    }

    fn recall(id: u64, value: &[u8], make: impl FnOnce() -> [u8; 32]) -> [u8; 32] {
        RECENT.with_borrow_mut(|recent| {
            // A collision costs a computation, but never gives a wrong result.
            let (words, rest) = value.as_chunks();
            let mut last = [0; 8];
            last[..rest.len()].copy_from_slice(rest);
            let hash = words.iter().chain([&last]).fold(id, |hash, word| {
                (hash.rotate_left(23) ^ u64::from_le_bytes(*word))
                    .wrapping_mul(0x9e37_79b9_7f4a_7c15)
            });
            let place = &mut recent[(hash >> 32) as usize % PLACES];
            if place.id != id || place.value.as_slice() != value {
                place.id = id;
                place.tag = make();
                place.value.clear();
                place.value.extend_from_slice(value);
            }
            place.tag
        })
    }
}

/// The number of values that a thread remembers, a power of two. A few dozen prefetched values
/// seldom displace each other.
const PLACES: usize = 1024;

#[derive(Default)]
struct Recent {
    id: u64,
    value: Zeroizing<Vec<u8>>,
    tag: [u8; 32],
}

thread_local! {
    static RECENT: RefCell<Vec<Recent>> =
        RefCell::new(std::iter::repeat_with(Recent::default).take(PLACES).collect());
}

/// The family of cryptographic functions (R26).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Suite {
    /// HMAC-SHA256.
    #[default]
    International,
    /// HMAC-SM3 (GB/T 32905-2016, GB/T 15852.2-2012).
    National,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefetching_changes_no_tag() {
        let values = ["P1", " P1 ", "12.0", "", "P1"];
        for suite in [Suite::International, Suite::National] {
            let [own, other] = [1, 2].map(|key| RecentPrf::new(Prf::new(suite, &[key; 32])));
            own.prefetch_identities(&values);
            for value in values {
                for recent in [&own, &other] {
                    let tag = recent.prf.tag(&[identity(value).as_bytes()]);
                    assert_eq!(recent.tag_of_identity(value), tag);
                }
            }
        }
    }
}

//! HMAC-SM3 that absorbs its key only once. The `sm3` crate hashes single messages, and
//! [lanes](medveil_lanes) hash many at once.

use std::fmt;

use hmac::{Hmac, KeyInit, Mac as _};
use medveil_lanes::{BLOCK, Function, Lanes, Message, State};
use sm3::Sm3;
use zeroize::{Zeroize, ZeroizeOnDrop};

/// HMAC-SM3 under one key.
#[derive(Clone)]
pub struct HmacSm3 {
    mac: Hmac<Sm3>,
    /// The states after the same key, for lanes. `None` if this machine has no lanes, or if the
    /// absorbed part ends within a block.
    states: Option<States>,
}

#[derive(Clone, Zeroize, ZeroizeOnDrop)]
struct States {
    inner: State,
    outer: State,
    absorbed: u64,
}

impl HmacSm3 {
    /// Absorbs `key`.
    pub fn new(key: &[u8; 32]) -> Self {
        let states = Lanes::new(Function::Sm3).map(|lanes| {
            let [inner, outer] = [0x36, 0x5c].map(|pad| {
                let mut block = [pad; BLOCK];
                block.iter_mut().zip(key).for_each(|(byte, key)| *byte ^= key);
                let mut state = Function::Sm3.initial();
                lanes.absorb(&mut state, std::slice::from_ref(&block));
                block.zeroize();
                state
            });
            States { inner, outer, absorbed: BLOCK as u64 }
        });
        HmacSm3 { mac: Hmac::new_from_slice(key).expect("HMAC takes keys of any length"), states }
    }

    /// Returns the HMAC of messages that begin with `prefix`.
    pub fn after(&self, prefix: &[u8]) -> Self {
        let (blocks, rest) = prefix.as_chunks();
        let states = self.states.clone().filter(|_| rest.is_empty()).zip(Lanes::new(Function::Sm3));
        let states = states.map(|(mut states, lanes)| {
            lanes.absorb(&mut states.inner, blocks);
            states.absorbed += prefix.len() as u64;
            states
        });
        HmacSm3 { mac: self.mac.clone().chain_update(prefix), states }
    }

    /// The tag of the concatenated parts.
    pub fn tag(&self, parts: &[&[u8]]) -> [u8; 32] {
        let mut mac = self.mac.clone();
        parts.iter().for_each(|part| mac.update(part));
        mac.finalize().into_bytes().into()
    }

    /// Returns the message `lead || body` in the form that lanes take. `None` if lanes can't
    /// continue this HMAC.
    pub(crate) fn message<'a>(&'a self, lead: &'a [u8], body: &'a [u8]) -> Option<Message<'a>> {
        let States { inner, outer, absorbed } = self.states.as_ref()?;
        Some(Message { inner, outer, absorbed: *absorbed, lead, body })
    }
}

impl fmt::Debug for HmacSm3 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("HmacSm3(..)")
    }
}

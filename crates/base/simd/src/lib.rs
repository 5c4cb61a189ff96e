//! Hashes many messages at once with SHA-256 or SM3, and encrypts many blocks at once with
//! [SM4](Sm4).
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! A run hashes every record twice, all nodes of two trees above the records, and every pseudonym.
//! These are short, independent messages. A processor without instructions for the hash function
//! can hash eight of them side by side, one in each lane of its vectors. This is five times as fast
//! as one after the other, and with AVX-512VL ten times. A processor with instructions for SHA-256
//! hashes two at once.
//!
//! [`Lanes::new`] reports whether this machine can do either. If not, callers hash one message at a
//! time and get the same digests.
//!
//! Plain arrays that the compiler turns into vectors reach only a third of the speed.
//! `ring`, `aws-lc` and OpenSSL have no public interface for many messages.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `message` | a message and its padding |
//! | `sha256`, `sm3` | the compression functions, for eight messages side by side |
//! | `short` | HMAC of many short messages under one key |
//! | `transpose` | eight messages as vectors, and back |
//! | `twins` | SHA-256 of two messages by special instructions |
//! | `sm4` | the encryption of many blocks |
//! | `vectors` | the vectors of a processor (`avx2.rs`), or their absence (`none.rs`) |
//! | `tried` | the test of the vectors before their first use |
//!
//! ```
//! use medveil_lanes::{Function, Lanes};
//!
//! if let Some(lanes) = Lanes::new(Function::Sha256) {
//!     let mut above = [[0; 32]];
//!     lanes.nodes(1, &[[[7; 32], [8; 32]]], &mut above);
//! }
//! ```

mod message;
#[cfg(target_arch = "x86_64")]
mod sha256;
mod short;
#[cfg(target_arch = "x86_64")]
mod sm3;
mod sm4;
#[cfg(target_arch = "x86_64")]
mod transpose;
mod tried;
#[cfg(target_arch = "x86_64")]
mod twins;
#[cfg(target_arch = "x86_64")]
#[path = "avx2.rs"]
mod vectors;
#[cfg(not(target_arch = "x86_64"))]
#[path = "none.rs"]
mod vectors;

pub use message::Message;
use message::Room;
use short::ShortMacs;
pub use sm4::Sm4;
pub use tried::{Alone, alone, announced, refuse, refuse_avx512, usable};

/// The chaining value of both hash functions.
pub type State = [u32; 8];

/// A digest of either hash function.
pub type Digest = [u8; 32];

/// The size of the blocks that the compression functions take, in bytes.
pub const BLOCK: usize = 64;

/// The number of messages that are hashed side by side.
const WIDTH: usize = 8;

/// The number of messages from which it pays to group them as they come. Fewer would leave many
/// lanes empty.
const MANY: usize = 128;

/// One word of each message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(align(32))]
struct Words([u32; WIDTH]);

/// A hash function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    /// SHA-256 (FIPS 180-4).
    Sha256,
    /// SM3 (GB/T 32905-2016).
    Sm3,
}

impl Function {
    /// The chaining value before the first block.
    pub const fn initial(self) -> State {
        match self {
            Function::Sha256 => [
                0x6a09_e667,
                0xbb67_ae85,
                0x3c6e_f372,
                0xa54f_f53a,
                0x510e_527f,
                0x9b05_688c,
                0x1f83_d9ab,
                0x5be0_cd19,
            ],
            Function::Sm3 => [
                0x7380_166f,
                0x4914_b2b9,
                0x1724_42d7,
                0xda8a_0600,
                0xa96f_30bc,
                0x1631_38aa,
                0xe38d_ee4d,
                0xb0fb_0e4e,
            ],
        }
    }
}

/// A hash function that takes several messages at a time.
#[derive(Clone, Copy, Debug)]
pub struct Lanes {
    function: Function,
    way: Method,
}

#[derive(Clone, Copy, Debug)]
enum Method {
    /// Two messages, by instructions for the function.
    Two(vectors::Twins),
    /// Eight messages, in vectors.
    Eight(vectors::Vectors),
}

impl Lanes {
    /// The fastest method that this machine has, if there is one.
    pub fn new(function: Function) -> Option<Lanes> {
        match function == Function::Sha256 && vectors::has_sha256() {
            true => Lanes::twins(),
            false => Lanes::forced(function),
        }
    }

    /// SHA-256 of two messages at a time, by instructions.
    fn twins() -> Option<Lanes> {
        vectors::Twins::new()
            .map(|twins| Lanes { function: Function::Sha256, way: Method::Two(twins) })
    }

    /// The method with vectors, if the processor has them.
    pub fn forced(function: Function) -> Option<Lanes> {
        tried::vectors().ok().map(|vectors| Lanes { function, way: Method::Eight(vectors) })
    }

    /// Updates a state with whole blocks.
    pub fn absorb(self, state: &mut State, blocks: &[[u8; BLOCK]]) {
        match self.way {
            Method::Two(twins) => {
                let mut states = [*state];
                blocks.iter().for_each(|block| twins.compress(&mut states, &[block]));
                [*state] = states;
            }
            Method::Eight(vectors) => {
                let mut states = state.map(|word| Words([word; WIDTH]));
                for block in blocks {
                    vectors.compress(self.function, &mut states, &vectors.words(&[block; WIDTH]));
                }
                *state = states.map(|word| word.0[0]);
            }
        }
    }

    /// The HMAC (RFC 2104) of each message. The message contains the states of its keys.
    ///
    /// Messages are sorted by length, so that those that are hashed together end together.
    ///
    /// # Panics
    /// If `out` has another length than `messages`.
    pub fn macs(self, messages: &[Message<'_>], out: &mut [Digest]) {
        self.hash(messages, out, true);
    }

    /// The HMAC of each body, in a message that is otherwise like `model`.
    pub fn macs_like<Body: AsRef<[u8]>>(
        self,
        model: &Message<'_>,
        bodies: impl Iterator<Item = Body>,
    ) -> Vec<Digest> {
        let (expected, _) = bodies.size_hint();
        let vectors = match self.way {
            Method::Eight(vectors) if expected >= MANY => vectors,
            _ => return self.macs_in_place(model, &Vec::from_iter(bodies)),
        };
        let mut tags = Vec::with_capacity(expected);
        let mut short = ShortMacs::new(vectors, self.function, model);
        let (mut long, mut places) = (Vec::new(), Vec::new());
        for (place, body) in bodies.enumerate() {
            tags.push([0; 32]);
            if !short.take(body.as_ref(), &mut tags) {
                long.push(body);
                places.push(place);
            }
        }
        short.finish(&mut tags);
        for (place, tag) in places.into_iter().zip(self.macs_in_place(model, &long)) {
            tags[place] = tag;
        }
        tags
    }

    fn macs_in_place(self, model: &Message<'_>, bodies: &[impl AsRef<[u8]>]) -> Vec<Digest> {
        let messages = bodies.iter().map(|body| Message { body: body.as_ref(), ..*model });
        let mut tags = vec![[0; 32]; bodies.len()];
        self.macs(&Vec::from_iter(messages), &mut tags);
        tags
    }

    /// The plain hash of each message, starting from `inner`. `outer` is not used.
    ///
    /// # Panics
    /// If `out` has another length than `messages`.
    pub fn digests(self, messages: &[Message<'_>], out: &mut [Digest]) {
        self.hash(messages, out, false);
    }

    fn hash(self, messages: &[Message<'_>], out: &mut [Digest], keyed: bool) {
        assert_eq!(messages.len(), out.len(), "one digest a message");
        match self.way {
            Method::Two(twins) => hash_in_pairs(twins, messages, out, keyed),
            Method::Eight(vectors) => self.hash_in_lanes(vectors, messages, out, keyed),
        }
    }

    fn hash_in_lanes(
        self,
        vectors: vectors::Vectors,
        messages: &[Message<'_>],
        out: &mut [Digest],
        keyed: bool,
    ) {
        let mut order: Vec<(u32, u32)> =
            messages.iter().zip(0..).map(|(message, place)| (message.blocks(), place)).collect();
        order.sort_unstable_by_key(|(blocks, _)| *blocks);
        let mut rooms = [Room::EMPTY; WIDTH];
        for group in order.chunks(WIDTH) {
            let lane = |lane: usize| group[lane.min(group.len() - 1)];
            let lanes: [&Message<'_>; WIDTH] =
                std::array::from_fn(|l| &messages[lane(l).1 as usize]);
            let ends: [u32; WIDTH] = std::array::from_fn(|l| lane(l).0);
            let mut states = vectors.states(&lanes.map(|message| message.inner));
            for k in 0..ends[WIDTH - 1] {
                let mut blocks = [&[0; BLOCK]; WIDTH];
                for (l, room) in rooms.iter_mut().enumerate().filter(|(l, _)| k < ends[*l]) {
                    blocks[l] = lanes[l].block(k, room);
                }
                let words = vectors.words(&blocks);
                if k < ends[0] {
                    vectors.compress(self.function, &mut states, &words);
                    continue;
                }
                // A lane whose message has ended keeps its state.
                let mut next = states;
                vectors.compress(self.function, &mut next, &words);
                for (word, next) in states.iter_mut().zip(next) {
                    (0..WIDTH).filter(|l| k < ends[*l]).for_each(|l| word.0[l] = next.0[l]);
                }
            }
            if keyed {
                let outer = outer_block(&states);
                states = vectors.states(&lanes.map(|message| message.outer));
                vectors.compress(self.function, &mut states, &outer);
            }
            for ((_, place), digest) in group.iter().zip(&vectors.digests(&states)) {
                out[*place as usize] = *digest;
            }
        }
    }

    /// The hash of `prefix || left || right` for each pair. These are the nodes of a Merkle tree
    /// (RFC 6962, 2.1).
    ///
    /// # Panics
    /// If `out` has another length than `below`.
    pub fn nodes(self, prefix: u8, below: &[[Digest; 2]], out: &mut [Digest]) {
        assert_eq!(below.len(), out.len(), "one node a pair");
        let vectors = match self.way {
            Method::Eight(vectors) => vectors,
            Method::Two(twins) => {
                let (twos, one) = below.as_chunks();
                let (twice, once) = out.as_chunks_mut();
                twos.iter()
                    .zip(twice)
                    .for_each(|(pairs, out)| *out = nodes::<2>(twins, prefix, pairs));
                one.as_chunks()
                    .0
                    .iter()
                    .zip(once.as_chunks_mut().0)
                    .for_each(|(pair, out)| *out = nodes::<1>(twins, prefix, pair));
                return;
            }
        };
        // The 65 bytes need two blocks. The second holds the last byte and the padding.
        for (pairs, out) in below.chunks(WIDTH).zip(out.chunks_mut(WIDTH)) {
            let pair = |lane: usize| &pairs[lane.min(pairs.len() - 1)];
            let mut firsts = [[prefix; BLOCK]; WIDTH];
            for (lane, first) in firsts.iter_mut().enumerate() {
                first[1..].copy_from_slice(&pair(lane).as_flattened()[..BLOCK - 1]);
            }
            let mut states = self.function.initial().map(|word| Words([word; WIDTH]));
            vectors.compress(self.function, &mut states, &vectors.words(&firsts.each_ref()));
            let mut words = [Words([0; WIDTH]); 16];
            words[0] =
                Words(std::array::from_fn(|lane| u32::from(pair(lane)[1][31]) << 24 | 0x0080_0000));
            words[15] = Words([(BLOCK as u32 + 1) * 8; WIDTH]);
            vectors.compress(self.function, &mut states, &words);
            out.copy_from_slice(&vectors.digests(&states)[..out.len()]);
        }
    }
}

/// The only block of an HMAC's outer hash: the words of the inner hash and the padding.
#[inline]
fn outer_block(inner: &[Words; 8]) -> [Words; 16] {
    let mut block = [Words([0; WIDTH]); 16];
    block[..8].copy_from_slice(inner);
    block[8] = Words([0x8000_0000; WIDTH]);
    block[15] = Words([(BLOCK as u32 + 32) * 8; WIDTH]);
    block
}

/// Hashes each message together with the next one that has the same number of blocks.
fn hash_in_pairs(twins: vectors::Twins, messages: &[Message<'_>], out: &mut [Digest], keyed: bool) {
    /// The number of waiting messages, one for each number of blocks.
    const PLACES: usize = 64;
    let mut waiting = [None; PLACES];
    for (at, message) in messages.iter().enumerate() {
        let place = &mut waiting[message.blocks() as usize % PLACES];
        match place.replace(at) {
            Some(other) if messages[other].blocks() == message.blocks() => {
                *place = None;
                [out[other], out[at]] = hashes(twins, [&messages[other], message], keyed);
            }
            Some(other) => [out[other]] = hashes(twins, [&messages[other]], keyed),
            None => {}
        }
    }
    for at in waiting.into_iter().flatten() {
        [out[at]] = hashes(twins, [&messages[at]], keyed);
    }
}

/// The digests of messages with the same number of blocks.
fn hashes<const N: usize>(
    twins: vectors::Twins,
    messages: [&Message<'_>; N],
    keyed: bool,
) -> [Digest; N] {
    let mut states = messages.map(|message| *message.inner);
    let mut rooms = [Room::EMPTY; N];
    for k in 0..messages.first().map_or(0, |message| message.blocks()) {
        let mut rooms = rooms.iter_mut();
        let blocks =
            messages.map(|message| message.block(k, rooms.next().expect("a room for each")));
        twins.compress(&mut states, &blocks);
    }
    if keyed {
        // The outer hash takes one block: the inner digest and the padding.
        let blocks = states.map(|state| {
            let mut block = [0; BLOCK];
            block[..32].copy_from_slice(&bytes(&state));
            block[32] = 0x80;
            block[BLOCK - 2..].copy_from_slice(&((BLOCK as u16 + 32) * 8).to_be_bytes());
            block
        });
        states = messages.map(|message| *message.outer);
        twins.compress(&mut states, &blocks.each_ref());
    }
    states.each_ref().map(bytes)
}

/// The nodes above several pairs.
fn nodes<const N: usize>(
    twins: vectors::Twins,
    prefix: u8,
    below: &[[Digest; 2]; N],
) -> [Digest; N] {
    let mut states = [Function::Sha256.initial(); N];
    let firsts = below.each_ref().map(|pair| {
        let mut block = [prefix; BLOCK];
        block[1..].copy_from_slice(&pair.as_flattened()[..BLOCK - 1]);
        block
    });
    twins.compress(&mut states, &firsts.each_ref());
    let lasts = below.each_ref().map(|pair| {
        let mut block = [0; BLOCK];
        [block[0], block[1]] = [pair[1][31], 0x80];
        block[BLOCK - 2..].copy_from_slice(&((BLOCK as u16 + 1) * 8).to_be_bytes());
        block
    });
    twins.compress(&mut states, &lasts.each_ref());
    states.each_ref().map(bytes)
}

fn bytes(state: &State) -> Digest {
    let mut bytes = [0; 32];
    bytes
        .as_chunks_mut()
        .0
        .iter_mut()
        .zip(state)
        .for_each(|(four, word)| *four = word.to_be_bytes());
    bytes
}

#[cfg(test)]
mod tests {
    use ::sm3::Sm3;
    use proptest::prelude::*;
    use sha2::Sha256;
    use sha2::digest::Digest as Hash;

    use super::*;

    /// The same hash function from another library, for one message.
    fn library(function: Function, parts: &[&[u8]]) -> Digest {
        fn of<H: Hash>(parts: &[&[u8]]) -> Vec<u8> {
            parts.iter().fold(H::new(), |hash, part| hash.chain_update(part)).finalize().to_vec()
        }
        let digest = match function {
            Function::Sha256 => of::<Sha256>(parts),
            Function::Sm3 => of::<Sm3>(parts),
        };
        digest.try_into().unwrap()
    }

    /// HMAC exactly as RFC 2104 defines it.
    fn mac(function: Function, key: &[u8; BLOCK], parts: &[&[u8]]) -> Digest {
        let inner = library(function, &[&[&key.map(|byte| byte ^ 0x36)[..]], parts].concat());
        library(function, &[&key.map(|byte| byte ^ 0x5c), &inner])
    }

    /// Every method that this processor has. If it has none, there is nothing to test.
    fn all() -> impl Iterator<Item = (Function, Lanes)> {
        let vectors = vectors::Vectors::new().into_iter().flat_map(|best| [best, best.basic()]);
        let eight = vectors.flat_map(|vectors| {
            let way = Method::Eight(vectors);
            [Function::Sha256, Function::Sm3].map(|function| Lanes { function, way })
        });
        eight.chain(Lanes::twins()).map(|lanes| (lanes.function, lanes))
    }

    fn states(lanes: Lanes, function: Function, key: &[u8; BLOCK]) -> [State; 2] {
        [0x36, 0x5c].map(|pad| {
            let mut state = function.initial();
            lanes.absorb(&mut state, &[key.map(|byte| byte ^ pad)]);
            state
        })
    }

    #[test]
    fn every_length_has_the_digest_of_the_library() {
        let text: Vec<u8> = (0..700u32).map(|i| (i * 7 + i / 256) as u8).collect();
        let key = std::array::from_fn(|i| i as u8);
        for (function, lanes) in all() {
            let [inner, outer] = states(lanes, function, &key);
            let message =
                |body| Message { inner: &inner, outer: &outer, absorbed: 64, lead: &[0], body };
            let messages: Vec<_> = (0..text.len()).map(|length| message(&text[..length])).collect();
            let mut found = vec![[0; 32]; messages.len()];
            lanes.macs(&messages, &mut found);
            for (length, found) in found.iter().enumerate() {
                assert_eq!(
                    *found,
                    mac(function, &key, &[&[0], &text[..length]]),
                    "{function:?}, {length}"
                );
            }
            let initial = function.initial();
            let message = |body| Message {
                inner: &initial,
                outer: &initial,
                absorbed: 0,
                lead: &[0; 32],
                body,
            };
            let messages: Vec<_> = (0..text.len()).map(|length| message(&text[..length])).collect();
            lanes.digests(&messages, &mut found);
            for (length, found) in found.iter().enumerate() {
                assert_eq!(
                    *found,
                    library(function, &[&[0; 32], &text[..length]]),
                    "{function:?}, {length}"
                );
            }
        }
    }

    #[test]
    fn bodies_of_every_length_in_any_order_have_their_own_tags() {
        let text: Vec<u8> = (0..500u32).map(|i| (i * 7 + i / 256) as u8).collect();
        let bodies = || (0..1003).map(|at| &text[..at * 37 % text.len()]);
        let key = std::array::from_fn(|i| i as u8);
        for (function, lanes) in all() {
            let [inner, outer] = states(lanes, function, &key);
            for lead in [0, 1, 70, 400].map(|length| &text[100..][..length]) {
                let model = Message { inner: &inner, outer: &outer, absorbed: 64, lead, body: &[] };
                let expected = bodies().map(|body| mac(function, &key, &[lead, body]));
                assert!(expected.eq(lanes.macs_like(&model, bodies())), "{function:?}");
            }
        }
    }

    #[test]
    fn instructions_for_sha_256_are_preferred() {
        assert!(
            !vectors::has_sha256()
                || Lanes::new(Function::Sha256).is_some_and(|it| matches!(it.way, Method::Two(_)))
        );
        assert_eq!(Lanes::new(Function::Sm3).is_some(), Lanes::forced(Function::Sm3).is_some());
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn messages_under_several_keys_are_hashed_as_one_by_one(
            keys: [[u8; 32]; 2],
            lead in prop::collection::vec(any::<u8>(), 0..150),
            bodies in prop::collection::vec(
                (any::<bool>(), prop::collection::vec(any::<u8>(), 0..400)), 0..20
            ),
        ) {
            for (function, lanes) in all() {
                let keys = keys.map(|key| std::array::from_fn(|i| *key.get(i).unwrap_or(&0)));
                let states = keys.each_ref().map(|key| states(lanes, function, key));
                let messages: Vec<_> = bodies
                    .iter()
                    .map(|(key, body)| {
                        let [inner, outer] = &states[usize::from(*key)];
                        Message { inner, outer, absorbed: 64, lead: &lead, body }
                    })
                    .collect();
                let mut found = vec![[0; 32]; messages.len()];
                lanes.macs(&messages, &mut found);
                for ((key, body), found) in bodies.iter().zip(found) {
                    prop_assert_eq!(found, mac(function, &keys[usize::from(*key)], &[&lead, body]));
                }
            }
        }

        #[test]
        fn nodes_are_the_hashes_of_their_parts(
            prefix: u8, below in prop::collection::vec(any::<[Digest; 2]>(), 0..20)
        ) {
            for (function, lanes) in all() {
                let mut found = vec![[0; 32]; below.len()];
                lanes.nodes(prefix, &below, &mut found);
                for ([left, right], found) in below.iter().zip(found) {
                    prop_assert_eq!(found, library(function, &[&[prefix], left, right]));
                }
            }
        }
    }
}

//! The likeliest way to read a row of ideographs as words and names.
//!
//! Every listed word and every possible name is an edge with a cost. The cheapest path reads the
//! row. The cheapest path that has a name at some place says how much likelier that name is than
//! none. So 于明年 is 于 and 明年, but 于明华 is somebody. The model weighs this with the context.

use std::hint::select_unpredictable;

use medveil_identifiers::name;

use crate::lexicon::mix;
use crate::vocabulary::{Class, RARE_SURNAME, Vocabulary};

/// The place of one ideograph on the paths through its row.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Reading {
    /// The odds that a Chinese name begins there or goes on, and the same of a foreign name. They
    /// are steps of two bits, with 7 for even odds; 0 if there can be none.
    pub(super) odds: [u8; 4],
    /// The sort of its piece on the cheapest path, and where it stands in it.
    pub(super) piece: u32,
    /// Hashes of the pieces before and behind that one; 0 at the ends of the row.
    pub(super) beside: [u32; 2],
    /// The sorts of these pieces.
    pub(super) sorts: u32,
}

impl Reading {
    /// Of a token that is no ideograph.
    pub(super) const NONE: Reading = Reading { odds: [0; 4], piece: 0, beside: [0; 2], sorts: 0 };
}

/// A word or a name that may stand at a place.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub(super) start: usize,
    pub(super) end: usize,
    cost: u32,
    class: Class,
    /// Whether it is a word of several ideographs that anybody uses.
    pub(super) is_usual: bool,
}

/// Reads rows, and keeps its memory between them.
#[derive(Default)]
pub(super) struct Reader {
    /// The edges of the last row, by their beginnings.
    pub(super) edges: Vec<Edge>,
    /// The costs of the cheapest paths to each place, and from it, with the edge that leads on.
    to: Vec<u32>,
    from: Vec<(u32, usize)>,
    /// The costs of the cheapest paths on which an ideograph has each of the roles of
    /// [`Reading::odds`], and on which it is in no name.
    roles: Vec<[u32; 5]>,
}

/// One word in 128 is a Chinese name, and one in 512 a foreign one that no list has.
const NAME: u32 = 4 * 7;
const FOREIGN: u32 = 4 * 9;
/// The costs of a given name of one ideograph and of two.
const LENGTHS: [u32; 2] = [9, 2];
/// The ideographs of the longest foreign name.
const LONGEST: usize = 8;
const NEVER: u32 = u32::MAX;

impl Reader {
    /// Tells the reading of each ideograph of a row. It must be shorter than a million.
    pub(super) fn read(&mut self, row: &[char], some: bool, mut tell: impl FnMut(usize, Reading)) {
        self.lay(row, some);
        self.weigh(row.len());
        let (mut at, mut before) = (0, (0, 0));
        let said = |edge: &Edge| {
            let hash = row[edge.start..edge.end].iter().fold(0, |hash, c| mix(hash, u32::from(*c)));
            let is_name = matches!(edge.class, Class::Name | Class::Sounds | Class::Foreign);
            let sort = 1 + edge.class as u32 + 16 * u32::from(edge.end - edge.start > 1);
            (if is_name { 1 } else { hash }, sort)
        };
        while at < row.len() {
            let edge = self.edges[self.from[at].1];
            let behind = match edge.end < row.len() {
                true => said(&self.edges[self.from[edge.end].1]),
                false => (0, 0),
            };
            let rarity = match edge.class {
                Class::Name | Class::Sounds | Class::Foreign => {
                    (edge.end - edge.start).min(4) as u32
                }
                _ => (edge.cost / 16).clamp(2, 5),
            };
            let sort = match edge.class {
                Class::Verb | Class::Adverb | Class::Other => Class::Noun,
                class => class,
            };
            for (at, &[roles @ .., none]) in (edge.start..).zip(&self.roles[edge.start..edge.end]) {
                let odds = roles.map(|cost| {
                    let steps = ((i64::from(none) - i64::from(cost)) >> 3).clamp(-6, 7) + 7;
                    select_unpredictable(cost == NEVER, 0, steps as u8)
                });
                let place = u32::from(at == edge.start) | u32::from(at + 1 == edge.end) << 1;
                let piece = place | rarity << 2 | (1 + sort as u32) << 5;
                let (beside, sorts) = ([before.0, behind.0], before.1 | behind.1 << 8);
                tell(at, Reading { odds, piece, beside, sorts });
            }
            (at, before) = (edge.end, said(&edge));
        }
    }

    /// Finds the edges.
    fn lay(&mut self, row: &[char], some: bool) {
        let vocabulary = Vocabulary::get();
        self.edges.clear();
        for start in 0..row.len() {
            let mut add = |length: usize, cost: u32, class, is_usual| {
                self.edges.push(Edge { start, end: start + length, cost, class, is_usual });
            };
            let (rest, first) = (&row[start..], vocabulary.ideograph(row[start]));
            add(1, first.alone.cost.into(), first.alone.class, false);
            for (length, word) in vocabulary.words_at(rest.iter().copied(), some) {
                add(length, word.cost.into(), word.class, word.is_usual() && length <= 4);
            }
            let compound =
                if first.is_in_compound && is_compound_surname(rest) { RARE_SURNAME } else { 0 };
            for (surname, cost) in [(1, first.surname), (2, compound)] {
                if cost == 0 {
                    continue;
                }
                let mut cost = NAME + u32::from(cost);
                for (given, c) in rest[surname..].iter().take(2).enumerate() {
                    cost += u32::from(vocabulary.ideograph(*c).given);
                    add(surname + given + 1, cost + LENGTHS[given], Class::Name, false);
                }
            }
            let mut cost = FOREIGN + u32::from(first.sounds[0]);
            let more = if first.sounds[0] == 0 { 0 } else { LONGEST - 1 };
            for (length, c) in (2_u32..).zip(rest[1..].iter().take(more)) {
                let [_, middle, last] = vocabulary.ideograph(*c).sounds.map(u32::from);
                if last == 0 {
                    break;
                }
                let of_length = (4 * (length - 2)).max(6);
                add(length as usize, cost + last + of_length, Class::Sounds, false);
                cost += middle;
            }
        }
    }

    /// Finds the cheapest paths. Each ideograph is an edge by itself, so every place is reached.
    fn weigh(&mut self, length: usize) {
        let Reader { edges, to, from, roles } = self;
        to.clear();
        to.resize(length + 1, NEVER);
        from.clear();
        from.resize(length + 1, (NEVER, 0));
        roles.clear();
        roles.resize(length, [NEVER; 5]);
        (to[0], from[length].0) = (0, 0);
        for edge in edges.iter() {
            to[edge.end] = to[edge.end].min(to[edge.start] + edge.cost);
        }
        for (number, edge) in edges.iter().enumerate().rev() {
            let rest = edge.cost + from[edge.end].0;
            // Of equal paths, that with the earlier edge counts.
            from[edge.start] =
                select_unpredictable(rest <= from[edge.start].0, (rest, number), from[edge.start]);
            let [first, others] = match edge.class {
                Class::Name => [0, 1],
                Class::Sounds | Class::Foreign => [2, 3],
                _ => [4, 4],
            };
            let (whole, mut role) = (to[edge.start] + rest, first);
            for costs in &mut roles[edge.start..edge.end] {
                costs[role] = costs[role].min(whole);
                role = others;
            }
        }
    }
}

/// Whether a row begins with a surname of two ideographs and has more: 欧阳.
fn is_compound_surname(row: &[char]) -> bool {
    let Some(three) = row.get(..3) else { return false };
    let (mut bytes, mut length) = ([0; 12], 0);
    for c in three {
        length += c.encode_utf8(&mut bytes[length..]).len();
    }
    std::str::from_utf8(&bytes[..length]).is_ok_and(|text| name::chinese_surname(text) == Some(6))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The ideographs at which a name is likelier than none.
    fn named(text: &str) -> String {
        let (row, mut found): (Vec<char>, _) = (text.chars().collect(), String::new());
        Reader::default().read(&row, false, |at, reading| {
            found.extend(reading.odds.iter().any(|odds| *odds >= 7).then_some(row[at]));
        });
        found
    }

    #[test]
    fn a_name_is_read_only_where_words_are_less_likely() {
        assert_eq!(named("计划于明年完成"), "");
        assert_eq!(named("计划由于明华完成"), "于明华");
        assert_eq!(named("欧阳晓峰到了莫斯科"), "欧阳晓峰");
        assert_eq!(named("他和科瓦廖夫谈话").chars().next(), Some('科'));
    }
}

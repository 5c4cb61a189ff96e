//! Groups the columns that join into keys, and gives each key its pseudonym space.
//!
//! Columns with one name join, and so do those with the same distinctive values. The classifier
//! names further pairs. How keys are named and spaced is frozen, so that a study keeps its
//! pseudonyms from one delivery to the next.

use std::collections::{BTreeMap, BTreeSet};

use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::header::{Header, compact};
use medveil_schema::sample::{Map, Sample, VALUES};
use medveil_schema::{ValueType, text};

use crate::draft::{Draft, Field, Origin, is_record_number};
use crate::profile::ColumnProfile;

/// What the values of a column say about it as a key.
#[derive(Clone)]
pub(crate) struct KeyValues {
    pub(crate) sample: Sample<()>,
    pub(crate) is_unique: bool,
    /// Whether another column would not have these values by chance.
    is_distinctive: bool,
    /// The fewest and the most digits, if all values are whole numbers.
    digits: Option<(usize, usize)>,
    has_leading_zeros: bool,
    /// The lowest and the highest value, if all are whole numbers.
    pub(crate) range: Option<(u128, u128)>,
}

/// The keys of an extract.
pub(crate) struct Keys {
    pub(crate) keys: Vec<Key>,
    by_field: Map<Place, usize>,
}

/// Columns that join.
pub(crate) struct Key {
    pub(crate) name: String,
    pub(crate) header: Header,
    pub(crate) members: Vec<Place>,
    pub(crate) kind: Kind,
    pub(crate) values: Sample<()>,
}

/// The index of a table, and of a field in it.
pub(crate) type Place = (usize, usize);

impl KeyValues {
    pub(crate) fn new(profile: &ColumnProfile) -> KeyValues {
        let mut sample = Sample::new(VALUES);
        sample.merge(&profile.values);
        let integers: Option<Vec<&str>> = profile.texts().map(text::integer).collect();
        let integers = integers.unwrap_or_default();
        let lengths = || integers.iter().map(|digits| digits.len());
        let numbers = || integers.iter().filter_map(|digits| digits.parse::<u128>().ok());
        let range = numbers().min().zip(numbers().max());
        let is_sparse = range.is_none_or(|(low, high)| {
            low >= 100_000_000 || high - low > 50 * u128::from(sample.distinct())
        });
        KeyValues {
            is_unique: profile.is_unique(),
            is_distinctive: is_sparse && profile.rough_percent(text::is_token) >= 60,
            digits: lengths().min().zip(lengths().max()),
            has_leading_zeros: integers.iter().any(|n| n.len() > 1 && n.starts_with('0')),
            range,
            sample,
        }
    }
}

impl Keys {
    /// `pairs` names the keys that join although their names differ.
    pub(crate) fn find(
        tables: &mut [Draft],
        pairs: impl FnOnce(&[Key], &[Draft]) -> Vec<(usize, usize)>,
    ) -> Keys {
        let mut keys = by_name(tables);
        let pairs = pairs(&keys, tables);
        let mut roots: Vec<usize> = (0..keys.len()).collect();
        for (a, b) in pairs {
            let (a, b) = (roots[a], roots[b]);
            let rank = |at: usize| (keys[at].origin(tables), keys[at].name.len(), at);
            let (kept, merged) = if rank(a) < rank(b) { (a, b) } else { (b, a) };
            let is_apart = keys[kept].fields(tables).any(|it| it.verdict.column.joins_nothing);
            if a == b || is_apart || keys[merged].origin(tables) != Origin::Inferred {
                continue;
            }
            // A table's primary key is not the one that it references, however alike they look.
            let is_primary = |at: usize| {
                keys[at]
                    .fields(tables)
                    .any(|f| f.origin == Origin::Inferred && f.verdict.column.primary)
            };
            if is_primary(a) && is_primary(b) && keys[a].shares_table(&keys[b]) {
                continue;
            }
            roots.iter_mut().filter(|root| **root == merged).for_each(|root| *root = kept);
            let [kept, merged] = keys.get_disjoint_mut([kept, merged]).expect("two different keys");
            kept.members.append(&mut merged.members);
            kept.members.sort_unstable();
            kept.values.merge(&merged.values);
            kept.kind = stronger(kept.kind, merged.kind);
        }
        Keys::new(keys)
    }

    /// Indexes the keys that have members.
    pub(crate) fn new(mut keys: Vec<Key>) -> Keys {
        keys.retain(|key| !key.members.is_empty());
        let places = keys.iter().enumerate();
        let by_field =
            places.flat_map(|(at, key)| key.members.iter().map(move |p| (*p, at))).collect();
        Keys { keys, by_field }
    }

    pub(crate) fn index(&self, place: Place) -> Option<usize> {
        self.by_field.get(&place).copied()
    }

    /// Writes the keys into the columns, once the patients are linked. Their spaces are named after
    /// the [`namesakes`](crate::spaces::namesakes).
    pub(crate) fn apply(mut self, tables: &mut [Draft], namesakes: &Keys) {
        let polymorphic = self.polymorphic(tables);
        // Patients come first: they keep the space that other formats and earlier runs use.
        self.keys.sort_by_cached_key(|key| (!key.is_patient(tables), key.kind));
        let mut taken = BTreeSet::new();
        let mut names: BTreeSet<&String> = self.keys.iter().map(|key| &key.name).collect();
        for key in &self.keys {
            let links = key.members.iter().any(|(table, at)| tables[*table].link == Some(*at));
            if !links && key.is_code(tables) {
                for (table, at) in &key.members {
                    let verdict = &mut tables[*table].fields[*at].verdict;
                    verdict.set(ValueType::Code, verdict.if_shared.and_then(|(_, kind)| kind));
                    (verdict.column.key, verdict.column.primary) = (None, false);
                }
                continue;
            }
            let is_needed =
                links && key.members.len() > 1 || key.origin(tables) != Origin::Inferred;
            if !is_record_number(Some(key.kind)) && !is_needed {
                continue;
            }
            let is_short = |field: &Field| field.values.digits.is_some_and(|(least, _)| least < 6);
            let is_personal = matches!(key.kind, Kind::MedicalRecordNumber | Kind::InpatientNumber);
            let may_collide = !is_personal && key.fields(tables).any(is_short)
                || key.values.entries.keys().any(|hash| taken.contains(hash))
                || key.is_integer(tables);
            let space = if polymorphic.contains(&key.name) {
                polymorphic.first().cloned()
            } else {
                // A newly found reference may rename a key, but must not change its pseudonyms.
                let namesake = key.namesake(namesakes, tables);
                let name = namesake.filter(|name| names.insert(name)).unwrap_or(&key.name);
                (may_collide && !key.is_patient(tables)).then(|| name.clone())
            };
            if space.is_none() {
                taken.extend(key.values.entries.keys().copied());
            }
            key.write(space, tables);
        }
    }

    /// The keys that share a space, because a column with values may reference any of them.
    fn polymorphic(&self, tables: &[Draft]) -> Vec<String> {
        let mut lists = tables.iter().filter_map(|draft| Some(&draft.standard?.polymorphic));
        let list = lists.find(|list| !list.is_empty()).into_iter().flatten();
        let names: Vec<String> = list.map(|name| compact(name)).collect();
        let is_used = |key: &Key| Some(&key.name) == names.first() && key.values.distinct() > 0;
        if self.keys.iter().any(is_used) { names } else { Vec::new() }
    }
}

impl Key {
    pub(crate) fn fields<'a>(&'a self, tables: &'a [Draft]) -> impl Iterator<Item = &'a Field> {
        self.members.iter().map(|(table, at)| &tables[*table].fields[*at])
    }

    pub(crate) fn origin(&self, tables: &[Draft]) -> Origin {
        self.fields(tables).map(|field| field.origin).min().unwrap_or(Origin::Inferred)
    }

    pub(crate) fn names_patient(&self) -> bool {
        matches!(self.kind, Kind::PatientId | Kind::MedicalRecordNumber)
            || self.header.names_patient()
    }

    pub(crate) fn is_patient(&self, tables: &[Draft]) -> bool {
        self.members.iter().any(|(table, at)| {
            tables[*table].link == Some(*at) && tables[*table].table.through.is_none()
        })
    }

    /// The name that other keys give to the column which this key references.
    fn namesake<'a>(&self, namesakes: &'a Keys, tables: &[Draft]) -> Option<&'a String> {
        let primary = self.primary(tables).filter(|_| self.origin(tables) == Origin::Inferred)?;
        Some(&namesakes.keys[namesakes.index(primary)?].name)
    }

    fn is_integer(&self, tables: &[Draft]) -> bool {
        self.fields(tables).any(|field| field.verdict.column.integer)
    }

    /// Whether it is a local code after all.
    fn is_code(&self, tables: &[Draft]) -> bool {
        self.fields(tables).all(|field| field.verdict.if_shared.is_some())
            && self.members.iter().any(|(table, at)| {
                let (draft, needed) = (&tables[*table], tables[*table].fields[*at].verdict.sharing);
                (draft.link.is_some() || needed < 50) && draft.shared(*at) >= needed.min(50)
            })
    }

    pub(crate) fn is_within(&self, other: &Key) -> bool {
        let (found, compared) = self.values.found_in(&other.values);
        found > 0 && found * 10 >= compared * 7
    }

    pub(crate) fn shares_table(&self, other: &Key) -> bool {
        let has = |table: &usize| other.members.binary_search_by_key(table, |p| p.0).is_ok();
        self.members.iter().any(|(table, _)| has(table))
    }

    /// The column that the others reference: one with unique values, best in the table that is
    /// named after the key.
    pub(crate) fn primary(&self, tables: &[Draft]) -> Option<Place> {
        let rank = |(table, at): Place| {
            let (draft, field) = (&tables[table], &tables[table].fields[at]);
            let is_named = field.verdict.column.primary
                || field.header.is_generic()
                || entity(draft) == field.header.stem();
            let distinct = field.values.sample.distinct();
            let is_complete = distinct * 2 >= self.values.distinct();
            (field.values.is_unique && (is_named || is_complete)).then_some((is_named, distinct))
        };
        let ranked = self.members.iter().rev().filter_map(|place| Some((rank(*place)?, *place)));
        ranked.max_by_key(|(rank, _)| *rank).map(|(_, place)| place)
    }

    fn write(&self, space: Option<String>, tables: &mut [Draft]) {
        let declared = self.fields(tables).find(|field| field.origin == Origin::Declared);
        let is_promoted = self.is_patient(tables) && self.kind == Kind::UniqueId;
        let (kind, space, integer) = match declared.map(|field| &field.verdict.column) {
            Some(column) => (column.kind, column.space.clone(), column.integer),
            None if is_promoted => (Some(Kind::PatientId), space, self.is_integer(tables)),
            None => (Some(self.kind), space, self.is_integer(tables)),
        };
        let padded = self.fields(tables).map(|field| &field.values).find_map(|values| {
            let (least, most) = values.digits.filter(|_| values.has_leading_zeros)?;
            (least == most).then(|| (most, values.sample.clone()))
        });
        let primary = self.primary(tables);
        let layout = |(table, at): Place| {
            let names = tables[table].fields.iter().map(|field| &field.verdict.column.name);
            let entity = (!tables[table].is_nameless).then(|| entity(&tables[table]));
            (at, entity, names.collect::<Vec<_>>())
        };
        // A table may come in several files.
        let parent = primary.map(layout);
        let primaries: Vec<bool> =
            self.members.iter().map(|p| Some(layout(*p)) == parent).collect();
        for ((table, at), primary) in self.members.iter().zip(primaries) {
            let Field { verdict, values, origin, .. } = &mut tables[*table].fields[*at];
            if *origin == Origin::Declared {
                continue;
            }
            verdict.set(ValueType::Code, kind);
            let has_lost_zeros = |(width, full): &&(usize, Sample<()>)| {
                values.digits.is_some_and(|(least, _)| least < *width)
                    && values.sample.found_in(full).0 > 0
            };
            let column = &mut verdict.column;
            let width = padded.as_ref().filter(has_lost_zeros).map(|(width, _)| *width);
            column.pad = width.and_then(|width| u8::try_from(width).ok());
            (column.key, column.space) = (Some(self.name.clone()), space.clone());
            (column.primary, column.integer) = (primary, integer);
        }
    }
}

/// One key for each name. A column called `id` is named after its table.
fn by_name(tables: &mut [Draft]) -> Vec<Key> {
    let mut keys: BTreeMap<String, Key> = BTreeMap::new();
    for (table, draft) in tables.iter_mut().enumerate() {
        let entity = entity(draft);
        for (at, field) in draft.fields.iter_mut().enumerate() {
            let identifies = |kind: &Kind| kind.class() == Class::DirectIdentifier;
            if draft.link == Some(at) && field.origin != Origin::Declared {
                let kind = field.verdict.column.kind.filter(identifies);
                field.verdict.set(ValueType::Code, kind.or(Some(Kind::UniqueId)));
            }
            let column = &field.verdict.column;
            let Some(mut kind) = column.kind else { continue };
            let may_join = is_record_number(column.kind) || NUMBERS.contains(&kind);
            let name = match &column.key {
                Some(key) => key.clone(),
                None if field.origin == Origin::Declared => continue,
                None if !may_join && draft.link != Some(at) => continue,
                None if field.header.is_generic() => {
                    let name = format!("{entity} {}", column.name);
                    let named = medveil_detect::header_kind(&name);
                    if kind == Kind::UniqueId
                        && field.values.is_unique
                        && !field.header.numbers_rows()
                    {
                        kind = named.filter(|_| is_record_number(named)).unwrap_or(kind);
                    }
                    compact(&name)
                }
                None => compact(&column.name),
            };
            let key = keys.entry(name.clone()).or_insert_with(|| {
                let header = Header::new(&name, field.header.roles);
                let values = Sample::new(4 * VALUES);
                Key { name, header, members: Vec::new(), kind, values }
            });
            key.members.push((table, at));
            key.values.merge(&field.values.sample);
            key.kind = stronger(key.kind, kind);
        }
    }
    keys.into_values().collect()
}

/// Pairs of a key and a distinctive one that includes it.
pub(crate) fn by_values(keys: &[Key], tables: &[Draft]) -> Vec<(usize, usize)> {
    let mut holders: Map<u64, Vec<usize>> = Map::default();
    for (at, key) in keys.iter().enumerate() {
        if key.fields(tables).any(|field| field.values.is_distinctive) {
            key.values.entries.keys().for_each(|hash| holders.entry(*hash).or_default().push(at));
        }
    }
    let mut pairs = Vec::new();
    for (at, key) in keys.iter().enumerate() {
        let needed = if key.values.distinct() < 3 { 6 } else { 5 };
        let is_short = |field: &Field| field.values.digits.is_some_and(|(_, most)| most < needed);
        if key.fields(tables).all(|field| is_short(field) || field.header.numbers_rows()) {
            continue;
        }
        let others = key.values.entries.keys().filter_map(|hash| holders.get(hash)).flatten();
        let others: BTreeSet<usize> = others.copied().collect();
        pairs.extend(others.into_iter().filter(|o| key.is_within(&keys[*o])).map(|o| (at, o)));
    }
    pairs
}

/// What a row of a table is, by the table's name: `visit` for `Visits_2024.csv`.
pub(crate) fn entity(draft: &Draft) -> String {
    row_noun(&draft.name)
}

/// A table's name in the singular, without numbers.
pub(crate) fn row_noun(table: &str) -> String {
    let name = compact(table).replace(char::is_numeric, "");
    match name.strip_suffix("ies") {
        Some(stem) => format!("{stem}y"),
        None => name.strip_suffix(['s', '表']).unwrap_or(&name).to_owned(),
    }
}

/// The kind that says more about a key.
fn stronger(a: Kind, b: Kind) -> Kind {
    std::cmp::min_by_key(a, b, |kind| (!is_record_number(Some(*kind)), *kind))
}

/// Numbers of people that some extracts use as keys.
const NUMBERS: [Kind; 4] =
    [Kind::CnResidentId, Kind::InsuranceNumber, Kind::SocialSecurityNumber, Kind::BankCard];

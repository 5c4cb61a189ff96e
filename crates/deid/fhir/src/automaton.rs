//! Decides which rule governs which element, with rules compiled over the model into an automaton
//! that reads property names.
//!
//! # Semantics
//! **The first rule that matches an element, or anything above it within its resource, governs the
//! element.** So `nodesByType('Address').country` *keep* before `nodesByType('Address')` *redact*
//! keeps the country of a redacted address. In the other order it does not. Microsoft's FHIR
//! anonymizer documents the same result by the order of execution: rules run in order, and later
//! rules leave alone what an earlier one has processed, with everything below it.
//!
//! Rules do not reach through the root of a contained resource or Bundle entry, which is processed
//! on its own. A rule that names exactly that place, such as `Patient.contained`, governs it like a
//! rule of its own.
//!
//! # Construction
//! Each alternative of each rule's path is a chain of steps. A *position* is a step that waits for
//! a child. A state consists of the node's type, the positions that are alive there, and the
//! governing rule so far. This is the subset construction over FHIR's types. States and edges are
//! made when data first reaches them, so that a run pays only for the few hundred that it meets.
//! Positions whose rule can no longer win are dropped, which keeps the number of states small.

use std::collections::HashMap;
use std::sync::Arc;

pub(super) use self::meaning::form;
use self::meaning::role;
use self::program::{Instruction, Node, ReachedPositions};
use crate::content::Content;
use crate::decided::CriteriaCache;
use crate::masking::STATUS_ELEMENTS;
use crate::model::{Category, TypeId};
use crate::name::Name;
use crate::path::{Criteria, Step};
use crate::recurring::KnownTexts;
use crate::walk::Trace;

mod meaning;
mod program;

pub use self::meaning::{ACTOR, Form, Role};
pub use self::program::{Policy, Program, RuleEffect, RuleId, Scope};

/// A state of the [`Automaton`].
pub type StateId = u32;

/// The identity of a state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Key {
    ty: TypeId,
    part: Part,
    role: Role,
    form: Form,
    content: Content,
    live: Box<[u32]>,
    pending: Box<[u32]>,
    govern: Option<RuleId>,
}

/// The JSON value that represents a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Part {
    Value,
    /// The `_` sibling of a primitive, which holds its id and extensions.
    Sibling,
}

/// The treatment of a node in a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The node stays, with everything below it.
    Keep,
    /// The node is removed, with everything below it.
    Remove,
    /// The members of the node are visited.
    Walk,
    /// The value stays, if the JSON is a value.
    Value,
    /// A rule transforms the value.
    Apply(RuleId),
    /// A rule replaces the object.
    Replace(RuleId),
    /// Criteria must be decided first, by [`Automaton::decide`].
    Undecided,
}

/// An edge: a property of objects in a state.
#[derive(Clone, Copy, Debug)]
pub struct Edge {
    /// The number of the edge within its state, in the order in which data first took them.
    pub number: u32,
    /// The state that the edge leads to; a placeholder for [`Target::Resource`].
    pub child: StateId,
    /// The verdict of `child`, copied here to save a look-up.
    pub verdict: Verdict,
    /// The role of `child`, copied here to save a look-up.
    pub role: Role,
    /// The kind of JSON behind the edge.
    pub target: Target,
    /// Whether an object without this property is invalid.
    pub required: bool,
    /// Whether an object is invalid if only such properties are left in it.
    pub inert: bool,
    /// Whether its element has a primitive type.
    pub primitive: bool,
}

/// The kinds of JSON behind an edge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    Element,
    /// The `_` sibling of a primitive.
    Sibling,
    /// `resourceType`.
    ResourceType,
    /// A resource of its own, as in a Bundle entry.
    Resource,
    /// A contained resource, part of the record around it.
    Contained,
}

#[derive(Debug)]
struct State {
    key: Key,
    verdict: Verdict,
    mismatch: Policy,
    /// Open addressing; a power of two of slots, at most half of them taken.
    table: Vec<Option<Slot>>,
    branches: Vec<Branch>,
    /// The names of the branches.
    names: Vec<Box<[u8]>>,
    /// The first branch that the previous object took.
    first: u32,
    /// Known objects and known lists in which nothing changes.
    recurring: [KnownTexts; 2],
    /// Outcomes of criteria in this state; made when criteria are first decided.
    decided: Option<CriteriaCache>,
}

/// A name and the branch that has it.
#[derive(Clone, Copy, Debug)]
struct Slot {
    name: Name,
    branch: u32,
}

/// An edge with its key. Objects of one state mostly have the same members in the same order. So
/// one comparison with the expected next key saves reading and looking up most keys. Each branch
/// fills one line of the processor's cache.
#[derive(Debug)]
#[repr(align(64))]
struct Branch {
    edge: Edge,
    /// The branch that came after this one last time.
    next: u32,
    /// The length of `spelling`; 0 if the key does not fit.
    length: u32,
    /// `"name":`, padded with zeros.
    spelling: Spelling,
}

/// Bytes as words, so that a comparison takes few steps.
type Spelling = [u64; SPELLING / 8];

/// The longest key that is compared at once. Few keys of FHIR R4 are longer.
const SPELLING: usize = 32;

/// For each length, a mask with ones in the bytes that a key of this length fills.
static MASKS: [Spelling; SPELLING + 1] = {
    let mut masks = [[0; SPELLING / 8]; SPELLING + 1];
    let mut length = 1;
    while length <= SPELLING {
        masks[length] = masks[length - 1];
        masks[length][(length - 1) / 8] |= 0xff << ((length - 1) % 8 * 8);
        length += 1;
    }
    masks
};

/// The bytes as words, with the first byte lowest.
#[inline]
fn words(bytes: &[u8; SPELLING]) -> Spelling {
    let (words, _) = bytes.as_chunks();
    std::array::from_fn(|i| u64::from_le_bytes(words[i]))
}

/// No branch.
pub const NO_EDGE: u32 = u32::MAX;

/// The maximum number of bytes of memory for known objects and lists. Real data takes a fraction of
/// it.
const REMEMBERED: usize = 8 << 20;

/// The states that one thread's data has met.
#[derive(Debug)]
pub struct Automaton {
    program: Arc<Program>,
    states: Vec<State>,
    by_key: HashMap<Key, StateId>,
    /// The bytes of memory that known objects and lists take.
    remembered: usize,
    /// The states of resources that stand by themselves, by type.
    tops: Vec<Option<StateId>>,
    roots: HashMap<(StateId, TypeId), StateId>,
    /// Whether each rule has governed an element.
    met: Vec<bool>,
}

impl Automaton {
    /// Creates an automaton without states.
    pub fn new(program: Arc<Program>) -> Automaton {
        let tops = vec![None; program.model.types().count()];
        Automaton {
            met: vec![false; program.rule_count()],
            program,
            states: Vec::new(),
            by_key: HashMap::new(),
            remembered: 0,
            tops,
            roots: HashMap::new(),
        }
    }

    /// The state at the root of a resource. `inside` is the placeholder state of the edge that
    /// leads to it.
    pub fn root(&mut self, ty: TypeId, inside: Option<StateId>) -> StateId {
        let known = match inside {
            None => self.tops[ty.index()],
            Some(inside) => self.roots.get(&(inside, ty)).copied(),
        };
        if let Some(state) = known {
            return state;
        }
        let node = Node { ty, property: "", name: "" };
        // A rule that names the place of the resource governs the resource. A rule for something
        // above it does not.
        let mut reached = ReachedPositions {
            govern: inside.and_then(|s| self.key(s).govern),
            ..ReachedPositions::default()
        };
        if let Some(place) = inside.map(|state| self.key(state)) {
            place.pending.iter().for_each(|at| self.program.enter(*at, &node, &mut reached));
            reached
                .live
                .extend(place.live.iter().filter(|at| self.program.continues_into_resource(**at)));
        }
        for start in &self.program.starts {
            self.program.enter(*start, &node, &mut reached);
        }
        let state = self.intern(ty, Part::Value, Role::None, Form::Plain, Content::Other, reached);
        match inside {
            None => self.tops[ty.index()] = Some(state),
            Some(inside) => {
                self.roots.insert((inside, ty), state);
            }
        }
        state
    }

    /// The treatment of a node in this state.
    #[inline]
    pub fn verdict(&self, state: StateId) -> Verdict {
        self.states[state as usize].verdict
    }

    /// The treatment of JSON that does not have the shape of its type.
    pub fn mismatch(&self, state: StateId) -> Policy {
        self.states[state as usize].mismatch
    }

    /// The meaning of the node for the record.
    #[inline]
    pub fn role(&self, state: StateId) -> Role {
        self.key(state).role
    }

    /// The kind of a value's text.
    pub fn form(&self, state: StateId) -> Form {
        self.key(state).form
    }

    /// What the node holds.
    #[inline]
    pub(crate) fn content(&self, state: StateId) -> Content {
        self.key(state).content
    }

    /// The node's type.
    pub fn ty(&self, state: StateId) -> TypeId {
        self.key(state).ty
    }

    /// The rule that governs the node.
    pub fn govern(&self, state: StateId) -> Option<RuleId> {
        self.key(state).govern
    }

    /// The edge for this property, if data has taken it before.
    #[inline]
    pub fn edge(&self, state: StateId, property: &[u8]) -> Option<Edge> {
        let state = &self.states[state as usize];
        let name = Name::of(property);
        let mask = state.table.len().wrapping_sub(1);
        let mut at = name.hash() & mask;
        loop {
            let slot = state.table.get(at)?.as_ref()?;
            if slot.name == name
                && (name.is_whole() || *state.names[slot.branch as usize] == *property)
            {
                return Some(state.branches[slot.branch as usize].edge);
            }
            at = (at + 1) & mask;
        }
    }

    /// The edge that followed edge `previous` last time, if its key and a colon stand at the
    /// beginning of `bytes`; and the length of both. [`NO_EDGE`] stands for the beginning of an
    /// object.
    #[inline]
    pub fn expected(&self, state: StateId, previous: u32, bytes: &[u8]) -> Option<(Edge, usize)> {
        let state = &self.states[state as usize];
        let expected = match state.branches.get(previous as usize) {
            Some(branch) => branch.next,
            None => state.first,
        };
        let branch = state.branches.get(expected as usize)?;
        let found = words(bytes.first_chunk()?);
        let length = branch.length as usize;
        let mask = MASKS.get(length)?;
        let differs = |i: usize| (found[i] ^ branch.spelling[i]) & mask[i];
        let difference = differs(0) | differs(1) | differs(2) | differs(3);
        (difference == 0 && length > 0).then_some((branch.edge, length))
    }

    /// Remembers that `edge` followed `previous`.
    #[inline]
    pub fn expect(&mut self, state: StateId, previous: u32, edge: u32) {
        let state = &mut self.states[state as usize];
        match state.branches.get_mut(previous as usize) {
            Some(branch) => branch.next = edge,
            None => state.first = edge,
        }
    }

    /// The byte after the object or list at `at`, if an equal one was met in this state before, was
    /// valid and had nothing to change.
    #[inline]
    pub fn recurs(&mut self, state: StateId, bytes: &[u8], at: usize, depth: u32) -> Option<usize> {
        self.recall(state, bytes, at, depth)
            .and_then(|(end, trace)| trace.is_empty().then_some(end))
    }

    /// The same for any valid object or list, with the trace of its reading.
    #[inline]
    pub(crate) fn recall(
        &mut self,
        state: StateId,
        bytes: &[u8],
        at: usize,
        depth: u32,
    ) -> Option<(usize, &Trace)> {
        let list = usize::from(bytes.get(at) == Some(&b'['));
        self.states[state as usize].recurring[list].find(bytes, at, depth)
    }

    /// Remembers a valid object or list in this state in which nothing changes.
    #[inline]
    pub fn remember(&mut self, state: StateId, bytes: &[u8], at: usize, end: usize, depth: u32) {
        self.remember_with(state, bytes, at, end, depth, |_| ());
    }

    /// Remembers a valid object or list in this state, whose trace `record` writes.
    #[inline]
    pub(crate) fn remember_with(
        &mut self,
        state: StateId,
        bytes: &[u8],
        at: usize,
        end: usize,
        depth: u32,
        record: impl FnOnce(&mut Trace),
    ) {
        if self.remembered < REMEMBERED {
            let list = usize::from(bytes.get(at) == Some(&b'['));
            let recurring = &mut self.states[state as usize].recurring[list];
            self.remembered += recurring.remember(bytes, at, end, depth, record);
        }
    }

    /// Makes the edge for a property that data takes for the first time; `None` if the model does
    /// not know the property.
    pub fn new_edge(&mut self, state: StateId, property: &str) -> Option<Edge> {
        let model = self.program.model;
        let parent = self.key(state).clone();
        let is_resource = model.category(parent.ty) == Category::Resource;
        let edge = if is_resource && property == "resourceType" {
            let (verdict, role) = (Verdict::Value, Role::None);
            Edge {
                child: state,
                verdict,
                role,
                target: Target::ResourceType,
                required: true,
                inert: true,
                primitive: true,
                number: 0,
            }
        } else {
            let (of, wanted_part) = match parent.part {
                Part::Value => (parent.ty, property.strip_prefix('_')),
                Part::Sibling => (model.base_element(), property.strip_prefix('_')),
            };
            let (element, part) = match wanted_part {
                None => (model.element(of, property)?, Part::Value),
                Some(primitive) => (model.element(of, primitive)?, Part::Sibling),
            };
            if part == Part::Sibling && model.category(element.ty) != Category::Primitive {
                return None;
            }
            let of_name = model.get(of).name;
            let target = match (part, element.name) {
                (Part::Sibling, _) => Target::Sibling,
                (_, "contained") if element.ty == model.resource() => Target::Contained,
                _ if element.ty == model.resource() => Target::Resource,
                _ => Target::Element,
            };
            // A rule that governs the place of a resource from above does not reach into it. A rule
            // that names the place does.
            let from = match target {
                Target::Resource | Target::Contained => &Key { govern: None, ..parent.clone() },
                _ if element.name != "value"
                    && self.program.governs_only_figure(parent.govern, parent.ty) =>
                {
                    &Key { govern: None, ..parent.clone() }
                }
                _ => &parent,
            };
            let node = Node { ty: element.ty, property: &element.property, name: element.name };
            let mut reached = self.step(from, &node);
            if part == Part::Sibling {
                // Criteria test the value, which is not here. If the rule would remove the value,
                // its extensions go with it.
                for at in std::mem::take(&mut reached.pending) {
                    if self.program.effects[self.program.rules[at as usize] as usize]
                        != RuleEffect::Keep
                    {
                        let node = Node { ty: element.ty, property, name: element.name };
                        self.program.enter(at + 1, &node, &mut reached);
                    }
                }
                reached.pending.clear();
            }
            let role = if part == Part::Value { role(model, &parent, element) } else { Role::None };
            let type_name = model.instance_name(element.ty);
            let form = form(of_name, element.name, type_name);
            // A rule for a whole extension keeps it on purpose.
            let is_url =
                (of_name, element.name) == ("Extension", "url") && reached.govern != parent.govern;
            let content = match part {
                Part::Value if element.name == "extension" => Content::Extensions,
                Part::Value if is_url => Content::ExtensionUrl,
                Part::Value => Content::new(of_name, element.name, type_name),
                _ => Content::Other,
            };
            let is_masked =
                model.is_required(of, element) || STATUS_ELEMENTS.contains(&element.name);
            let child = self.intern(element.ty, part, role, form, content, reached);
            Edge {
                child,
                verdict: self.verdict(child),
                role,
                target,
                required: is_masked
                    || part == Part::Value
                        && target == Target::Resource
                        && of_name == "Bundle.entry",
                inert: match element.name {
                    "id" => !is_resource || parent.part == Part::Sibling,
                    "url" => of_name == "Extension",
                    "status" => of_name == "Narrative",
                    _ => false,
                },
                primitive: model.category(element.ty) == Category::Primitive,
                number: 0,
            }
        };
        Some(self.states[state as usize].add(edge, property))
    }

    /// The state of a property that the model does not know.
    pub fn unknown(&mut self, state: StateId, property: &str) -> StateId {
        let parent = self.key(state).clone();
        let mut reached =
            self.step(&parent, &Node { ty: TypeId::UNKNOWN, property, name: property });
        // Nothing below an unknown property has a type.
        let typed = |at: &u32| {
            matches!(self.program.steps[*at as usize], Instruction::Step(Step::NodesByType(_)))
        };
        reached.live.retain(|at| !typed(at));
        self.intern(TypeId::UNKNOWN, Part::Value, Role::None, Form::Plain, Content::Other, reached)
    }

    /// The state of the node at `at`, whose criteria are decided by its content.
    pub fn decide(&mut self, state: StateId, bytes: &[u8], at: usize) -> StateId {
        if self.states[state as usize].decided.is_none() {
            let key = self.key(state);
            let decided = CriteriaCache::new(self.program.deciding(&key.pending), key.ty);
            self.states[state as usize].decided = Some(decided);
        }
        let decided = self.states[state as usize].decided.as_mut().expect("it has just been made");
        if let Some(known) = decided.find(bytes, at) {
            return known;
        }
        let Some(found) = decided.take() else {
            return self.resolve(state, |criteria| criteria.holds_at(bytes, at));
        };
        let outcome = self.resolve(state, |criteria| criteria.holds_at(&found, 0));
        if let Some(decided) = &mut self.states[state as usize].decided {
            decided.remember(found, outcome);
        }
        outcome
    }

    /// The state of a node whose criteria have been decided.
    fn resolve(&mut self, state: StateId, holds: impl Fn(&Criteria) -> bool) -> StateId {
        let key = self.key(state).clone();
        let node = Node { ty: key.ty, property: "", name: "" };
        let mut reached =
            ReachedPositions { live: key.live.to_vec(), pending: Vec::new(), govern: key.govern };
        let mut waiting = key.pending.to_vec();
        while let Some(at) = waiting.pop() {
            if self.program.criteria(at).is_some_and(&holds) {
                self.program.enter(at + 1, &node, &mut reached);
                waiting.append(&mut reached.pending);
            }
        }
        self.intern(key.ty, key.part, key.role, key.form, key.content, reached)
    }

    /// Whether each rule has governed an element.
    pub fn met(&self) -> &[bool] {
        &self.met
    }

    /// Notes the rules that govern a node in a new state.
    fn note_governing_rules(&mut self, key: &Key, verdict: Verdict) {
        let program = &*self.program;
        if let Some(rule) = key.govern {
            self.met[rule as usize] |= match program.effects[rule as usize] {
                RuleEffect::Keep | RuleEffect::Remove => true,
                RuleEffect::Apply(scope) => {
                    program.model.category(key.ty) == Category::Primitive
                        && scope.contains(program.model.instance_name(key.ty))
                }
                RuleEffect::Replace => matches!(verdict, Verdict::Replace(_)),
            };
        }
        if matches!(verdict, Verdict::Keep | Verdict::Remove) {
            // Nothing below is visited, since these rules would have the same effect.
            key.live.iter().for_each(|at| self.met[program.rules[*at as usize] as usize] = true);
        }
    }

    fn key(&self, state: StateId) -> &Key {
        &self.states[state as usize].key
    }

    /// The positions that reach a child of a node.
    fn step(&self, parent: &Key, child: &Node<'_>) -> ReachedPositions {
        let mut reached = ReachedPositions { govern: parent.govern, ..ReachedPositions::default() };
        for at in &parent.live {
            self.program.advance(*at, child, &mut reached);
        }
        reached
    }

    fn intern(
        &mut self,
        ty: TypeId,
        part: Part,
        role: Role,
        form: Form,
        content: Content,
        reached: ReachedPositions,
    ) -> StateId {
        let ReachedPositions { mut live, mut pending, govern } = reached;
        // No rule governs yet behind the root of a nested resource. The same holds for the parts of
        // a quantity other than its figure. So all positions count there.
        let all_count = ty != TypeId::UNKNOWN && self.program.model.get(ty).holds_resources
            || self.program.governs_only_figure(govern, ty);
        for positions in [&mut live, &mut pending] {
            let can_win =
                |at: &u32| govern.is_none_or(|govern| self.program.rules[*at as usize] < govern);
            positions.retain(|at| all_count || can_win(at));
            positions.sort_unstable();
            positions.dedup();
        }
        let key = Key {
            ty,
            part,
            role,
            form,
            content,
            live: live.into(),
            pending: pending.into(),
            govern,
        };
        if let Some(state) = self.by_key.get(&key) {
            return *state;
        }
        let (verdict, mismatch) = self.judge(&key);
        self.note_governing_rules(&key, verdict);
        let state = index(self.states.len());
        self.states.push(State {
            key: key.clone(),
            verdict,
            mismatch,
            table: Vec::new(),
            branches: Vec::new(),
            names: Vec::new(),
            first: NO_EDGE,
            recurring: Default::default(),
            decided: None,
        });
        self.by_key.insert(key, state);
        state
    }

    fn judge(&self, key: &Key) -> (Verdict, Policy) {
        let program = &*self.program;
        let effect = program.effect(key.govern, key.ty);
        let mismatch = if effect == RuleEffect::Keep
            && program.unknown == Policy::Keep
            && key.role == Role::None
        {
            Policy::Keep
        } else {
            Policy::Drop
        };
        let category = match key.part {
            Part::Value => program.model.category(key.ty),
            Part::Sibling => Category::Complex,
        };
        let verdict = match (category, effect) {
            _ if !key.pending.is_empty() => Verdict::Undecided,
            (Category::Resource, _) => Verdict::Walk,
            // An object is not a value, and labels must not go into text that a rule has written.
            (Category::Primitive, RuleEffect::Replace) => Verdict::Remove,
            (Category::Complex, RuleEffect::Replace) => match key.role {
                Role::None | Role::Subject(_) if key.part == Part::Value => {
                    Verdict::Replace(key.govern.expect("no action without its rule"))
                }
                _ => Verdict::Remove,
            },
            (Category::Primitive, RuleEffect::Keep) => Verdict::Value,
            (Category::Primitive, RuleEffect::Remove) => Verdict::Remove,
            (Category::Primitive, RuleEffect::Apply(_)) => {
                Verdict::Apply(key.govern.expect("no action without its rule"))
            }
            (Category::Complex, _)
                if key.ty == TypeId::UNKNOWN && program.unknown == Policy::Drop =>
            {
                Verdict::Remove
            }
            // An action applies to the values inside, whatever it would do to a value of this type.
            _ if matches!(key.govern, Some(rule) if is_action(program.effects[rule as usize])) => {
                Verdict::Walk
            }
            (Category::Complex, effect) => {
                let uniform = key
                    .live
                    .iter()
                    .all(|at| program.effects[program.rules[*at as usize] as usize] == effect);
                let holds_resources =
                    key.ty != TypeId::UNKNOWN && program.model.get(key.ty).holds_resources;
                let opaque = key.role != Role::None || holds_resources;
                match effect {
                    RuleEffect::Remove if uniform && !opaque => Verdict::Remove,
                    RuleEffect::Keep if uniform && !opaque && program.unknown == Policy::Keep => {
                        Verdict::Keep
                    }
                    _ => Verdict::Walk,
                }
            }
        };
        (verdict, mismatch)
    }
}

fn is_action(effect: RuleEffect) -> bool {
    matches!(effect, RuleEffect::Apply(_))
}

impl State {
    fn add(&mut self, edge: Edge, property: &str) -> Edge {
        let edge = Edge { number: index(self.branches.len()), ..edge };
        self.branches.push(Branch::new(edge, property));
        self.names.push(property.as_bytes().into());
        if self.branches.len() * 2 > self.table.len() {
            let slots = std::mem::take(&mut self.table);
            self.table = vec![None; (self.branches.len() * 4).next_power_of_two().max(16)];
            slots.into_iter().flatten().for_each(|slot| self.insert(slot));
        }
        self.insert(Slot { name: Name::of(property.as_bytes()), branch: edge.number });
        edge
    }

    fn insert(&mut self, slot: Slot) {
        let mask = self.table.len() - 1;
        let mut at = slot.name.hash() & mask;
        while self.table[at].is_some() {
            at = (at + 1) & mask;
        }
        self.table[at] = Some(slot);
    }
}

impl Branch {
    fn new(edge: Edge, property: &str) -> Branch {
        // Names in the model consist of letters, digits and `_`, so a writer never needs escapes in
        // them.
        let key = format!("\"{property}\":");
        let (mut spelling, mut length) = ([0; SPELLING], 0);
        if let Some(place) = spelling.get_mut(..key.len()) {
            place.copy_from_slice(key.as_bytes());
            length = index(key.len());
        }
        Branch { edge, next: NO_EDGE, length, spelling: words(&spelling) }
    }
}

fn index(value: usize) -> u32 {
    u32::try_from(value).expect("far fewer than 2^32 of them fit into memory")
}

//! Reads a record once: validates every byte, follows the automaton and notes the changes.
//!
//! The result is a [`Tape`]: the values to transform or remove, with the objects and lists around
//! them, in the order of the bytes. Decisions that depend on the patient are left to
//! [`crate::splice`], since the patient may be named after the first date.

use crate::automaton::{Automaton, Edge, NO_EDGE, Policy, Role, RuleId, StateId, Target, Verdict};
use crate::content::{Content, Review};
use crate::model::{Model, TypeId};
use crate::scan;
use crate::scan::{Fault, FaultKind, MAX_DEPTH, Skimmer, Token, fault, space};

mod review;
mod tape;
mod trace;

pub use self::tape::{ABSENT, Area, Entry, Fate, ResourceEntry, Tape, What};
pub(crate) use self::trace::Trace;
pub use crate::resources::NONE;

/// The place of a value in the record.
#[derive(Clone, Copy)]
struct ValuePlace {
    start: usize,
    parent: u32,
    ordinal: u32,
    required: bool,
    inert: bool,
    primitive: bool,
    item: bool,
}

impl ValuePlace {
    /// The place of a member of which the model knows nothing.
    #[inline]
    fn new(start: usize, parent: u32, ordinal: u32) -> ValuePlace {
        ValuePlace {
            start,
            parent,
            ordinal,
            required: false,
            inert: false,
            primitive: false,
            item: false,
        }
    }
}

/// Reads one record.
pub struct Walker<'a> {
    text: &'a str,
    bytes: &'a [u8],
    automaton: &'a mut Automaton,
    tape: &'a mut Tape,
    skimmer: &'a mut Skimmer,
    /// Whether a nested resource of an unknown type is refused. Otherwise it is removed.
    strict: bool,
    resource: u32,
    contained: u32,
    siblings: Vec<(Token, u32)>,
    review: Option<&'a mut Review>,
}

impl<'a> Walker<'a> {
    /// Prepares the reading of a record. `tape` must be empty.
    pub fn new(
        text: &'a str,
        automaton: &'a mut Automaton,
        tape: &'a mut Tape,
        skimmer: &'a mut Skimmer,
        strict: bool,
    ) -> Self {
        Walker {
            text,
            bytes: text.as_bytes(),
            automaton,
            tape,
            skimmer,
            strict,
            resource: NONE,
            contained: 0,
            siblings: Vec::new(),
            review: None,
        }
    }

    /// Reads the whole record, which must be one resource.
    pub fn record(&mut self) -> Result<(), Fault> {
        if self.bytes.len() >= 1 << 31 {
            return fault(0, FaultKind::Size);
        }
        let at = space(self.bytes, 0);
        match self.bytes.get(at) {
            Some(b'{') => {}
            Some(_) => return fault(at, FaultKind::Expected("`{`")),
            None => return fault(at, FaultKind::Truncated),
        }
        let Some(ty) = self.resource_type(at, 0)? else {
            return fault(at, FaultKind::UnknownResource);
        };
        let state = self.root(ty, None, at);
        let place = ValuePlace { item: true, ..ValuePlace::new(at, NONE, 0) };
        let end = self.enter_resource(place, ty, state, at, 0)?;
        match space(self.bytes, end) {
            rest if rest == self.bytes.len() => Ok(()),
            rest => fault(rest, FaultKind::Trailing),
        }
    }

    /// Reads the value at `at`, and returns the offset after it.
    fn value(
        &mut self,
        place: ValuePlace,
        state: StateId,
        at: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let first = self.bytes.get(at);
        match (self.automaton.verdict(state), first) {
            (Verdict::Walk, Some(b'{')) => self.object(place, state, at, depth),
            (Verdict::Value, Some(b'"')) => {
                let token = scan::string(self.bytes, at)?;
                self.note(self.automaton.role(state), token);
                self.screen(place, state, token);
                Ok(token.end + 1)
            }
            (
                Verdict::Walk
                | Verdict::Value
                | Verdict::Apply(_)
                | Verdict::Replace(_)
                | Verdict::Undecided,
                Some(b'['),
            ) if !place.item => self.list(place, state, at, depth),
            (Verdict::Apply(_) | Verdict::Value, Some(b'n')) | (Verdict::Walk, Some(b'n'))
                if place.item || self.automaton.verdict(state) != Verdict::Walk =>
            {
                let end = scan::scalar(self.bytes, at)?;
                if place.item {
                    self.push(place, at, end, What::Null);
                }
                Ok(end)
            }
            (Verdict::Apply(rule), Some(b'"')) => self.apply_to_string(place, state, rule, at),
            (Verdict::Apply(rule), Some(b'-' | b'0'..=b'9' | b't' | b'f')) => {
                let end = scan::scalar(self.bytes, at)?;
                self.push(place, at, end, What::Apply(rule, state));
                Ok(end)
            }
            (Verdict::Replace(rule), Some(b'{')) => {
                if self.contained == 0 {
                    let role = self.automaton.role(state);
                    self.tape.index.note_inside(self.resource, role, at, self.text);
                }
                let end = self.skimmer.value(self.bytes, at, depth)?;
                self.push(place, at, end, What::Apply(rule, state));
                Ok(end)
            }
            (Verdict::Value, Some(b'-' | b'0'..=b'9' | b't' | b'f')) => {
                scan::scalar(self.bytes, at)
            }
            (Verdict::Keep, _) => self.skimmer.value(self.bytes, at, depth),
            (Verdict::Remove, _) => {
                let role = self.automaton.role(state);
                if role != Role::None && first == Some(&b'"') {
                    self.note(role, scan::string(self.bytes, at)?);
                }
                self.remove(place, at, depth)
            }
            (Verdict::Undecided, _) => {
                let decided = self.automaton.decide(state, self.bytes, at);
                self.value(place, decided, at, depth)
            }
            // The JSON does not have the shape of the element.
            (Verdict::Walk | Verdict::Value | Verdict::Apply(_) | Verdict::Replace(_), _) => {
                match self.automaton.mismatch(state) {
                    Policy::Keep => self.skimmer.value(self.bytes, at, depth),
                    Policy::Drop => self.remove_misshapen(place, state, at, depth),
                }
            }
        }
    }

    /// Notes a text that a rule transforms.
    #[inline]
    fn apply_to_string(
        &mut self,
        place: ValuePlace,
        state: StateId,
        rule: RuleId,
        at: usize,
    ) -> Result<usize, Fault> {
        let token = scan::string(self.bytes, at)?;
        self.note(self.automaton.role(state), token);
        let entry = self.push(place, at, token.end + 1, What::Apply(rule, state));
        self.tape.entries[entry as usize].escaped = token.escaped;
        Ok(token.end + 1)
    }

    fn object(
        &mut self,
        place: ValuePlace,
        state: StateId,
        open: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let role = self.automaton.role(state);
        let entry = self.open(place, open, depth)?;
        let is_resource = self.tape.resources[self.resource as usize].entry == entry;
        let first_key = self.skimmer.mark();
        let first_sibling = self.siblings.len();
        let mut seen = 0u64;
        let mut ordinal = 0;
        let mut content = 0;
        let mut previous = NO_EDGE;
        let mut at = space(self.bytes, open + 1);
        let end = if self.bytes.get(at) == Some(&b'}') {
            at + 1
        } else {
            loop {
                let (edge, key, value) = self.key(state, previous, at)?;
                if is_resource {
                    self.add_member(key, value);
                }
                let mut member = ValuePlace::new(at, entry, ordinal);
                let end = match edge {
                    Some(edge) => {
                        if edge.number < u64::BITS {
                            if seen >> edge.number & 1 == 1 {
                                return fault(at, FaultKind::Duplicate);
                            }
                            seen |= 1 << edge.number;
                        } else {
                            self.skimmer.push(key);
                        }
                        previous = edge.number;
                        member.required = edge.required;
                        member.inert = edge.inert;
                        member.primitive = edge.primitive;
                        match self.automaton.content(edge.child) {
                            Content::Other => self.member(member, edge, key, value, depth + 1)?,
                            _ => self.member_with_content(member, edge, key, value, depth + 1)?,
                        }
                    }
                    None => {
                        self.skimmer.push(key);
                        self.tape.unknown_property |= depth == 0;
                        self.unknown_member(member, state, key, value, depth + 1)?
                    }
                };
                ordinal += 1;
                content += u32::from(!member.inert);
                match scan::next(self.bytes, end, b'}', "`,` or `}`")? {
                    Ok(next) => at = next,
                    Err(end) => break end,
                }
            }
        };
        if self.skimmer.mark() > first_key {
            self.skimmer.check(self.bytes, first_key)?;
        }
        if self.siblings.len() > first_sibling {
            self.pair(entry, first_sibling);
        }
        let entry = self.close(entry, end, ordinal, content);
        if role == Role::Meta && self.contained == 0 {
            let area =
                Area { open: offset(open + 1), end: offset(end), entry, empty: ordinal == 0 };
            self.tape.resources[self.resource as usize].meta = Some(area);
        }
        Ok(end)
    }

    /// Reads the key at `at`. Returns its edge, the key and the start of its value.
    #[inline]
    fn key(
        &mut self,
        state: StateId,
        previous: u32,
        at: usize,
    ) -> Result<(Option<Edge>, Token, usize), Fault> {
        if let Some((edge, length)) = self.automaton.expected(state, previous, &self.bytes[at..]) {
            let key = Token { start: at + 1, end: at + length - 2, escaped: false };
            return Ok((Some(edge), key, space(self.bytes, at + length)));
        }
        let (key, value) = scan::key(self.bytes, at)?;
        let edge = self.edge(state, key);
        if let Some(edge) = edge {
            self.automaton.expect(state, previous, edge.number);
        }
        Ok((edge, key, value))
    }

    /// Reads a member that the model knows.
    #[inline]
    fn member(
        &mut self,
        place: ValuePlace,
        edge: Edge,
        key: Token,
        at: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let first = self.bytes.get(at);
        // By far the most members are texts that stay.
        if edge.verdict == Verdict::Value && edge.role == Role::None && first == Some(&b'"') {
            let end = scan::string(self.bytes, at)?.end + 1;
            if edge.target == Target::ResourceType && self.contained == 0 {
                self.tape.resources[self.resource as usize].type_end = offset(end);
            }
            return Ok(end);
        }
        match edge.target {
            Target::Element if edge.role == Role::None && matches!(first, Some(b'{' | b'[')) => {
                self.structure(place, edge.child, edge.verdict, at, depth)
            }
            // `meta.security` must be a list, since labels are added to it.
            Target::Element if edge.role == Role::Security && self.bytes.get(at) != Some(&b'[') => {
                self.remove(place, at, depth)
            }
            Target::Element if edge.verdict == Verdict::Walk && first == Some(&b'{') => {
                self.object(place, edge.child, at, depth)
            }
            Target::Element => self.value(place, edge.child, at, depth),
            Target::Sibling => {
                let before = self.tape.entries.len();
                let end = self.value(place, edge.child, at, depth)?;
                if first == Some(&b'[') {
                    let noted = self.tape.entries.len() > before;
                    self.siblings.push((key, if noted { offset(before) } else { NONE }));
                }
                Ok(end)
            }
            Target::ResourceType => fault(at, FaultKind::NoResource),
            Target::Resource | Target::Contained if first == Some(&b'[') => {
                self.list_of_resources(place, edge, at, depth)
            }
            Target::Resource | Target::Contained => self.nested(place, edge, at, depth),
        }
    }

    /// Reads an object without a role, or a member that is a list. Most of them have been met
    /// before.
    #[inline]
    fn structure(
        &mut self,
        place: ValuePlace,
        state: StateId,
        verdict: Verdict,
        at: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        if verdict == Verdict::Remove {
            return self.remove(place, at, depth);
        }
        if let Some(end) = self.repeat(place, state, at, depth) {
            return Ok(end);
        }
        let before = self.mark();
        let end = self.value(place, state, at, depth)?;
        self.remember(state, at, end, depth, before);
        Ok(end)
    }

    fn list(
        &mut self,
        place: ValuePlace,
        state: StateId,
        open: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let role = self.automaton.role(state);
        if role == Role::Meta {
            return self.remove(place, open, depth);
        }
        let entry = self.open(place, open, depth)?;
        let (end, items, content) =
            self.items(open, entry, |walker, item, at| match (role, walker.bytes.get(at)) {
                (Role::None, Some(b'{')) => {
                    let verdict = walker.automaton.verdict(state);
                    walker.structure(item, state, verdict, at, depth + 1)
                }
                _ => walker.value(item, state, at, depth + 1),
            })?;
        let entry = self.close(entry, end, items, content);
        if role == Role::Security && self.contained == 0 {
            let area = Area { open: offset(open + 1), end: offset(end), entry, empty: items == 0 };
            self.tape.resources[self.resource as usize].security = Some(area);
        }
        Ok(end)
    }

    fn list_of_resources(
        &mut self,
        place: ValuePlace,
        edge: Edge,
        open: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let entry = self.open(place, open, depth)?;
        let (end, items, content) =
            self.items(open, entry, |walker, item, at| walker.nested(item, edge, at, depth + 1))?;
        self.close(entry, end, items, content);
        Ok(end)
    }

    /// Reads the items of a list. Returns the offset after it, the number of items, and the number
    /// of items that are not `null`.
    fn items(
        &mut self,
        open: usize,
        entry: u32,
        mut item: impl FnMut(&mut Self, ValuePlace, usize) -> Result<usize, Fault>,
    ) -> Result<(usize, u32, u32), Fault> {
        let mut at = space(self.bytes, open + 1);
        if self.bytes.get(at) == Some(&b']') {
            return Ok((at + 1, 0, 0));
        }
        let (mut ordinal, mut content) = (0, 0);
        loop {
            let inert = self.bytes.get(at) == Some(&b'n');
            let place = ValuePlace { inert, item: true, ..ValuePlace::new(at, entry, ordinal) };
            let end = item(self, place, at)?;
            ordinal += 1;
            content += u32::from(!inert);
            match scan::next(self.bytes, end, b']', "`,` or `]`")? {
                Ok(next) => at = next,
                Err(end) => return Ok((end, ordinal, content)),
            }
        }
    }

    /// Reads a resource inside another.
    fn nested(
        &mut self,
        place: ValuePlace,
        edge: Edge,
        at: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        if self.bytes.get(at) != Some(&b'{') {
            return self.remove(place, at, depth);
        }
        let ty = match self.resource_type(at, depth) {
            // One faulty entry need not cost the whole Bundle.
            Err(Fault { kind: FaultKind::NoResource, .. })
                if self.review.is_some() && !self.strict =>
            {
                None
            }
            ty => ty?,
        };
        let Some(ty) = ty else {
            if self.strict {
                return fault(at, FaultKind::UnknownResource);
            }
            self.tape.unknown_resources += 1;
            return self.remove(place, at, depth);
        };
        let state = self.root(ty, Some(edge.child), at);
        let outer = self.resource;
        if edge.target == Target::Contained {
            self.contained += 1;
            let end = self.object(place, state, at, depth)?;
            self.contained -= 1;
            return Ok(end);
        }
        let contained = std::mem::take(&mut self.contained);
        let end = self.enter_resource(place, ty, state, at, depth)?;
        self.contained = contained;
        self.resource = outer;
        Ok(end)
    }

    /// The state of the resource at `at`.
    fn root(&mut self, ty: TypeId, inside: Option<StateId>, at: usize) -> StateId {
        let state = self.automaton.root(ty, inside);
        match self.automaton.verdict(state) {
            Verdict::Undecided => self.automaton.decide(state, self.bytes, at),
            _ => state,
        }
    }

    fn enter_resource(
        &mut self,
        place: ValuePlace,
        ty: TypeId,
        state: StateId,
        at: usize,
        depth: u32,
    ) -> Result<usize, Fault> {
        let holder =
            self.tape.entries.get(place.parent as usize).map(|holder| holder.value as usize);
        self.resource = self.tape.index.add(ty, at, holder, self.resource);
        let entry = offset(self.tape.entries.len());
        self.tape.resources.push(ResourceEntry { entry, type_end: 0, meta: None, security: None });
        self.object(place, state, at, depth)
    }

    /// The type of the resource at `at`, wherever its `resourceType` stands; `None` if the type is
    /// unknown.
    fn resource_type(&mut self, open: usize, depth: u32) -> Result<Option<TypeId>, Fault> {
        if depth >= MAX_DEPTH {
            return fault(open, FaultKind::Depth);
        }
        let mut at = space(self.bytes, open + 1);
        if self.bytes.get(at) == Some(&b'}') {
            return fault(open, FaultKind::NoResource);
        }
        loop {
            let (key, value) = scan::key(self.bytes, at)?;
            if key.of(self.text) == "resourceType" {
                if self.bytes.get(value) != Some(&b'"') {
                    return fault(value, FaultKind::NoResource);
                }
                let name = scan::string(self.bytes, value)?.of(self.text);
                return Ok(Model::r4().find_resource(&name));
            }
            let end = self.skimmer.value(self.bytes, value, depth + 1)?;
            match scan::next(self.bytes, end, b'}', "`,` or `}`")? {
                Ok(next) => at = next,
                Err(_) => return fault(open, FaultKind::NoResource),
            }
        }
    }

    #[inline]
    fn edge(&mut self, state: StateId, key: Token) -> Option<Edge> {
        if !key.escaped
            && let Some(edge) = self.automaton.edge(state, key.raw(self.bytes))
        {
            return Some(edge);
        }
        self.uncommon_edge(state, key)
    }

    #[cold]
    fn uncommon_edge(&mut self, state: StateId, key: Token) -> Option<Edge> {
        let name = key.of(self.text);
        let known = self.automaton.edge(state, name.as_bytes());
        known.or_else(|| self.automaton.new_edge(state, &name))
    }

    /// Removes the value at `at`.
    fn remove(&mut self, place: ValuePlace, at: usize, depth: u32) -> Result<usize, Fault> {
        let end = self.skimmer.value(self.bytes, at, depth)?;
        self.push(place, at, end, What::Remove);
        Ok(end)
    }

    #[inline(always)]
    fn push(&mut self, place: ValuePlace, value: usize, end: usize, what: What) -> u32 {
        let entry = offset(self.tape.entries.len());
        self.tape.entries.push(Entry {
            start: offset(place.start),
            value: offset(value),
            end: offset(end),
            parent: place.parent,
            ordinal: place.ordinal,
            after: entry + 1,
            resource: self.resource,
            what,
            required: place.required,
            inert: place.inert,
            primitive: place.primitive,
            escaped: false,
            fate: Fate::Stay,
        });
        entry
    }

    fn open(&mut self, place: ValuePlace, at: usize, depth: u32) -> Result<u32, Fault> {
        if depth >= MAX_DEPTH {
            return fault(at, FaultKind::Depth);
        }
        let resource = self
            .tape
            .resources
            .last()
            .is_some_and(|last| last.entry == offset(self.tape.entries.len()));
        Ok(self.push(place, at, at, What::Container { left: 0, content: 0, resource }))
    }

    /// Closes a container. A container in which nothing changes leaves no entry.
    fn close(&mut self, entry: u32, end: usize, members: u32, inner: u32) -> u32 {
        let after = offset(self.tape.entries.len());
        let found = &mut self.tape.entries[entry as usize];
        let What::Container { left, content, resource } = &mut found.what else { return entry };
        if after == entry + 1 && !*resource {
            self.tape.entries.pop();
            return NONE;
        }
        (*left, *content) = (members, inner);
        found.end = offset(end);
        found.after = after;
        entry
    }

    /// Matches the `_` lists of an object with the lists of their values.
    #[cold]
    fn pair(&mut self, object: u32, first: usize) {
        for (key, sibling) in self.siblings.drain(first..) {
            let name = key.text(self.bytes);
            let is_value = |entry: &Entry| {
                let start = entry.start as usize;
                entry.parent == object
                    && matches!(entry.what, What::Container { .. } | What::Remove)
                    && scan::string(self.bytes, start)
                        .is_ok_and(|k| k.text(self.bytes) == name[1..])
            };
            let inside = &self.tape.entries[object as usize + 1..];
            let value = match inside.iter().position(is_value) {
                Some(at) => object + 1 + offset(at),
                None if has_key(
                    self.bytes,
                    self.tape.entries[object as usize].value as usize,
                    &name[1..],
                ) =>
                {
                    NONE
                }
                None => ABSENT,
            };
            self.tape.pairs.push((value, sibling));
        }
    }

    /// Remembers the id of the resource, or the reference to its patient.
    #[inline]
    fn note(&mut self, role: Role, token: Token) {
        if role != Role::None && self.contained == 0 {
            self.tape.index.note(self.resource, role, token, self.text);
        }
    }
}

/// Whether the object at `open`, which has been validated, has the key.
fn has_key(bytes: &[u8], open: usize, wanted: &str) -> bool {
    let mut skimmer = Skimmer::default();
    let mut at = space(bytes, open + 1);
    while let Ok((key, value)) = scan::key(bytes, at) {
        if key.text(bytes) == wanted {
            return true;
        }
        let next = skimmer
            .value(bytes, value, 0)
            .and_then(|end| scan::next(bytes, end, b'}', "`,` or `}`"));
        let Ok(Ok(member)) = next else { return false };
        at = member;
    }
    false
}

/// An offset in the record or the number of an entry, as a `u32`. The size of the record was
/// checked before, and a record has fewer entries than bytes.
#[inline]
fn offset(value: usize) -> u32 {
    u32::try_from(value).expect("the size of the record was checked")
}

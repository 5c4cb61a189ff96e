//! Compiles a plan into an action for each HL7 v2 field.
//!
//! The first rule that matches a value by its kind or place decides. A rule for a whole field or
//! segment may neither keep nor remove it. Then it applies only to the main value of the field. So
//! `PID-3` with `pseudonymize` replaces the number, and later rules decide about the institution
//! that assigned it.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use medveil_deid_core::action::{
    Change, Effect, GENERALIZE, Method, Reads, RowFilter, Site, Takes, Transform,
};
use medveil_deid_core::identity::PatientIndex;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::{Match, Plan, Unmatched};
use medveil_deid_core::study::Study;

use crate::fault::{PlanFault, RuleFault};
use crate::flat::Segment;
use crate::letters::Letters;
use crate::message::Message;
use crate::model::{
    Field, Meaning, Model, NUMBERS, Name, Part, has_published_date, kind_of_number,
};
use crate::people::pieces;
use crate::place::Place;
use crate::required::NULL;
use crate::separators::Separators;
use crate::{attributes, escape};

/// The treatment of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Fate {
    Keep,
    Remove,
    /// The action with this number changes it.
    Apply(u16),
}

/// The treatment of a value, and the rule of the plan that decides it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Decision {
    pub fate: Fate,
    /// The number of the rule, or [`NO_RULE`].
    pub rule: u16,
}

/// Stands for no rule.
pub(crate) const NO_RULE: u16 = u16::MAX;

/// The shortest value that may contain an identifier.
pub(crate) const SHORTEST: usize = 9;

/// The format that a value must have to be valid for its type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    Any,
    Date,
    Number,
    /// A code of a few letters.
    Code,
}

/// The treatment of a component or subcomponent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PartRule {
    pub decision: Decision,
    /// The treatment if the component before it is empty.
    pub alone: Decision,
    /// Its kind in both cases.
    pub kind: Option<Kind>,
    pub kind_alone: Option<Kind>,
    /// Whether it belongs to the structure of the message, which no rule governs.
    pub is_structure: bool,
    /// Whether it describes the value beside it, and is removed with that value.
    pub beside: bool,
    /// Whether it describes a subcomponent beside it, within its component.
    pub minor: bool,
    pub form: Form,
    /// Whether it is kept for its content, and searched for identifiers that do not belong there.
    pub watched: bool,
    /// The index in [`Rules::filters`] of the rules that select messages by it.
    pub filters: Option<u16>,
}

/// Components with their subcomponents.
pub(crate) type Parts = Vec<Vec<PartRule>>;

/// The treatment of a field.
#[derive(Debug, Default)]
pub(crate) struct FieldRule {
    /// The treatment of the whole field, if all its parts have the same one.
    pub whole: Option<Decision>,
    /// The treatment of a field that has only its first part, if that is kept.
    pub kept_alone: Option<Decision>,
    /// Whether its first part gets a pseudonym.
    pub is_number: bool,
    /// Whether any of it is [watched](PartRule::watched).
    pub watched: bool,
    pub parts: Parts,
    /// The treatment of parts that neither the model nor the plan knows.
    pub beyond: Option<PartRule>,
    /// The parts of numbers whose type determines their kind.
    pub numbers: Vec<(Kind, Parts)>,
}

impl FieldRule {
    /// The treatment of the first component.
    pub fn main(&self) -> Decision {
        let first = self.parts.iter().flatten().chain(&self.beyond).next();
        first.map_or(Decision { fate: Fate::Remove, rule: NO_RULE }, |part| part.decision)
    }

    /// The rules for the parts of a repetition. Those of a number may depend on its type.
    #[inline]
    pub fn parts_of(
        &self,
        message: &Message<'_>,
        repetition: Range<usize>,
        component: u8,
    ) -> &Parts {
        if self.numbers.is_empty() {
            return &self.parts;
        }
        let ty = pieces(message, repetition, component).nth(4);
        let kind = ty.and_then(|ty| kind_of_number(&message.bytes[ty]));
        let found = self.numbers.iter().find(|(number, _)| Some(*number) == kind);
        found.map_or(&self.parts, |(_, parts)| parts)
    }
}

/// The treatment of a segment: the indexes of its fields' rules in [`Rules::fields`].
#[derive(Clone, Debug)]
pub(crate) struct SegmentRule {
    pub fields: Vec<u16>,
    pub beyond: u16,
    /// Whether the segment is unknown and removed as a whole.
    pub goes: bool,
    /// The fields that need more than their rule, as one bit for each number.
    pub special: u64,
    /// Its place among the segments that the standard or the plan names, from 1; 0 for any other.
    pub number: usize,
}

impl SegmentRule {
    /// The rule of the field with this number, counted from 1.
    #[inline]
    pub fn field(&self, number: usize) -> u16 {
        self.fields.get(number - 1).copied().unwrap_or(self.beyond)
    }
}

/// An action bound to the study and a kind.
pub(crate) struct Prepared {
    pub transform: Box<dyn Transform>,
    pub by_value: bool,
    /// Whether it draws noise, which depends on the number of values that it has read before.
    pub draws: bool,
    /// Whether it looks for the people whom the message names.
    pub cleans_text: bool,
    /// Whether it may drop a message.
    pub drops: bool,
    /// Whether it writes pseudonyms.
    pub is_token: bool,
    pub kind: Option<Kind>,
    /// Whether it moves dates.
    pub shifts: bool,
    /// Whether the plan relies on the secrecy of shifts.
    pub hides_shift: bool,
    /// The privacy loss that its noise causes for one value: in millionths of epsilon, and delta in
    /// units of `10^-12`.
    pub cost: (u64, u64),
}

/// The rules for OBX-5 of one type, as indexes into [`Rules::fields`].
pub(crate) struct ValueRule {
    pub declared: u16,
    /// The rules for values that turn out to be of another kind.
    by_kind: Vec<(Kind, u16)>,
    /// Whether the content can overrule the type.
    pub is_judged: bool,
    pub is_text: bool,
    pub is_coded: bool,
}

impl ValueRule {
    pub fn for_kind(&self, kind: Kind) -> Option<u16> {
        self.by_kind.iter().find(|(other, _)| *other == kind).map(|(_, rule)| *rule)
    }
}

/// A plan's treatment of every field, with its actions bound to a study.
pub struct Rules {
    pub(crate) fields: Vec<FieldRule>,
    pub(crate) actions: Vec<Prepared>,
    /// Sets of tests that select messages, each with the number of its rule.
    filters: Vec<Vec<(usize, RowFilter)>>,
    /// Rules for OBX-5, by the type that OBX-2 names.
    values: foldhash::HashMap<&'static [u8], ValueRule>,
    /// The kinds that the plan changes or removes.
    pub(crate) hidden: Vec<Kind>,
    pub(crate) patients: Option<Arc<PatientIndex>>,
    /// Whether any rule drops messages.
    pub(crate) drops: bool,
    /// Whether the plan neither drops nor moves messages, so that their batches stay true.
    pub(crate) allows_batches: bool,
    /// Whether the plan asks for local recoding.
    pub(crate) recodes: bool,
    /// Whether a repeated identifier gets its pseudonym in kept fields.
    pub(crate) links_numbers: bool,
    segments: Vec<Option<(Name, SegmentRule)>>,
    unknown: SegmentRule,
}

/// The size of the hash table: far more than there are segments; a power of two.
const SLOTS: usize = 1024;

fn slot(name: &Name) -> usize {
    let [a, b, c] = name.map(usize::from);
    (a * 31 * 31 + b * 31 + c) % SLOTS
}

impl Rules {
    /// If `is_recoded`, a patient's attributes are left [unpooled](Plan::prepare_unpooled).
    ///
    /// # Errors
    /// A rule whose place is invalid or whose action cannot be bound.
    pub fn new(plan: &Plan, study: &Study, is_recoded: bool) -> Result<Rules, PlanFault> {
        Builder { is_recoded, ..Builder::new(plan, study)? }.build()
    }

    #[inline]
    pub(crate) fn field(&self, index: u16) -> &FieldRule {
        &self.fields[usize::from(index)]
    }

    #[inline]
    pub(crate) fn action(&self, index: u16) -> &Prepared {
        &self.actions[usize::from(index)]
    }

    /// Whether the date of a field is moved.
    pub(crate) fn shifts(&self, field: &FieldRule) -> bool {
        matches!(field.main().fate, Fate::Apply(action) if self.action(action).shifts)
    }

    /// The first of a part's [filters](PartRule::filters) that drops the message of a value.
    pub(crate) fn dropping_rule(
        &self,
        filters: u16,
        raw: &[u8],
        separators: &Separators,
        letters: Letters,
    ) -> Option<usize> {
        // Two quotes state that a value was deleted.
        if raw == NULL.as_bytes() {
            return None;
        }
        let text = escape::read(raw, separators, letters);
        let text = text.unwrap_or_else(|| String::from_utf8_lossy(raw));
        let mut all = self.filters[usize::from(filters)].iter();
        all.find(|(_, filter)| filter.drops(text.trim())).map(|(rule, _)| *rule)
    }

    /// The rules for OBX-5 of a type.
    pub(crate) fn value(&self, named: &[u8]) -> Option<&ValueRule> {
        self.values.get(named)
    }

    /// The treatment of a segment.
    #[inline]
    pub(crate) fn segment(&self, name: &Name) -> &SegmentRule {
        let mut at = slot(name);
        while let Some((found, rule)) = &self.segments[at] {
            if found == name {
                return rule;
            }
            at = (at + 1) % SLOTS;
        }
        &self.unknown
    }
}

/// All that a bound action depends on.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Binding {
    rule: usize,
    kind: Option<Kind>,
    /// The attribute, if local recoding covers it.
    recoded: Option<&'static str>,
    /// Whether it generalises the state of an address.
    is_state: bool,
}

struct Builder<'a> {
    plan: &'a Plan,
    study: &'a Study,
    /// Whether the run's local recoding follows.
    is_recoded: bool,
    /// The place of each rule, if it has one.
    places: Vec<Option<Place>>,
    fields: Vec<FieldRule>,
    actions: Vec<Prepared>,
    filters: Vec<Vec<(usize, RowFilter)>>,
    /// The number of each action that is bound.
    bound: HashMap<Binding, u16>,
    /// Rules of fields that no rule names by place. Fields with the same type and meaning share
    /// them.
    alike: HashMap<(&'static str, Meaning), u16>,
    /// Whether kept values are searched for misplaced identifiers.
    watches: bool,
    /// Whether the rule for places may not keep one that is free text. A birthplace can be a town,
    /// but also a hospital or a home.
    guards_places: bool,
}

impl<'a> Builder<'a> {
    fn new(plan: &'a Plan, study: &'a Study) -> Result<Builder<'a>, PlanFault> {
        let place = |(rule, found): (usize, &medveil_deid_core::plan::Rule)| match &found.matcher {
            Match::Hl7(text) => text
                .parse()
                .map(Some)
                .map_err(|fault| PlanFault { rule, fault: RuleFault::Place(fault) }),
            _ => Ok(None),
        };
        let places = plan.rules.iter().enumerate().map(place).collect::<Result<_, _>>()?;
        let (fields, actions, bound, alike) = Default::default();
        Ok(Builder {
            plan,
            study,
            is_recoded: false,
            places,
            fields,
            actions,
            filters: Vec::new(),
            bound,
            alike,
            watches: hides_identifiers(plan),
            guards_places: hides(plan, Kind::Address),
        })
    }

    fn build(mut self) -> Result<Rules, PlanFault> {
        let model = Model::get();
        let mut names = model.segments();
        names.extend(self.places.iter().flatten().map(|place| place.segment));
        names.sort_unstable();
        names.dedup();
        // If more than half of the slots are taken, a search is slow. If all are taken, it never
        // ends.
        if names.len() > SLOTS / 2 {
            return Err(self.too_many());
        }
        let mut segments = vec![None; SLOTS];
        for (number, name) in (1..).zip(names) {
            let rule = self.segment(&name, number)?;
            let mut at = slot(&name);
            while segments[at].is_some() {
                at = (at + 1) % SLOTS;
            }
            segments[at] = Some((name, rule));
        }
        let mut values = foldhash::HashMap::default();
        for ty in model.value_types() {
            let field = model.value(ty).filter(|field| field.meaning != Meaning::Unknown);
            if let Some(field) = field {
                values.insert(ty.as_bytes(), self.value(field)?);
            }
        }
        let unknown = self.segment(b"???", 0)?;
        let hidden = Kind::ALL.iter().copied().filter(|kind| hides(self.plan, *kind)).collect();
        let Builder { plan, study, fields, actions, filters, .. } = self;
        let drops = plan.rules.iter().any(|rule| {
            rule.action.drops_records() && matches!(rule.matcher, Match::Kind(_) | Match::Hl7(_))
        });
        Ok(Rules {
            fields,
            actions,
            filters,
            values,
            hidden,
            patients: study.patients().cloned(),
            drops,
            allows_batches: !drops && !plan.shuffles(),
            recodes: plan.recodes_locally(),
            links_numbers: study.links_numbers(plan),
            segments,
            unknown,
        })
    }

    fn value(&mut self, field: Field) -> Result<ValueRule, PlanFault> {
        let place = Place { segment: *b"OBX", field: 5, component: 0, subcomponent: 0 };
        let declared = self.field(&place, &field)?;
        let Decision { fate, rule } = self.fields[usize::from(declared)].main();
        let is_text = field.meaning == Meaning::Kind(Kind::FreeText);
        // A plan that names the place, or keeps free text, has decided about any content.
        let is_judged = self.places.get(usize::from(rule)).is_none_or(Option::is_none)
            && (field.meaning == Meaning::Kind(Kind::LaboratoryValue)
                || is_text && fate != Fate::Keep);
        let mut kinds = vec![Kind::Age, Kind::BirthDate];
        if is_judged {
            kinds.extend([Kind::EventDate, Kind::Postcode, Kind::LaboratoryValue]);
        }
        let mut by_kind = Vec::new();
        for kind in kinds {
            let field = Field { meaning: Meaning::Kind(kind), ..field };
            by_kind.push((kind, self.field(&place, &field)?));
        }
        Ok(ValueRule { declared, by_kind, is_judged, is_text, is_coded: field.ty == "CWE" })
    }

    /// The error for too many places. It names the last rule that has a place.
    fn too_many(&self) -> PlanFault {
        let rule = self.places.iter().rposition(Option::is_some).unwrap_or_default();
        PlanFault { rule, fault: RuleFault::TooMany }
    }

    fn segment(&mut self, name: &Name, number: usize) -> Result<SegmentRule, PlanFault> {
        let known = Model::get().fields(name);
        let named = self.named(|place| place.segment == *name).map(|place| place.field).max();
        let place = |field| Place { segment: *name, field, component: 0, subcomponent: 0 };
        let unknown = Field { ty: "", meaning: Meaning::Unknown };
        let mut fields = Vec::new();
        for number in 1..=known.max(named.unwrap_or(0)) {
            let mut field = *Model::get().field(name, number).unwrap_or(&unknown);
            // Many senders write a reference range like a structured number: `>^11.0`.
            if (name, number) == (b"OBX", 7) {
                field.ty = "SN";
            }
            fields.push(self.field(&place(number), &field)?);
        }
        let beyond = self.field(&place(usize::MAX), &unknown)?;
        let removed = |at: &u16| {
            self.fields[usize::from(*at)].whole.is_some_and(|whole| whole.fate == Fate::Remove)
        };
        let goes = known == 0 && fields.iter().chain([&beyond]).all(removed);
        Ok(SegmentRule { fields, beyond, goes, special: special_fields(name), number })
    }

    fn named(&self, wanted: impl Fn(&Place) -> bool) -> impl Iterator<Item = &Place> {
        self.places.iter().flatten().filter(move |place| wanted(place))
    }

    fn field(&mut self, place: &Place, field: &Field) -> Result<u16, PlanFault> {
        let concerns = |rule: &Place| {
            rule.segment == place.segment && (rule.field == 0 || rule.field == place.field)
        };
        let is_named =
            self.named(concerns).next().is_some() || self.is_recoded && place.segment == *b"PID";
        if !is_named && let Some(known) = self.alike.get(&(field.ty, field.meaning)) {
            return Ok(*known);
        }
        let parts = self.parts(place, field, field.meaning)?;
        let beyond = self.part(
            &Place { component: usize::MAX, subcomponent: usize::MAX, ..*place },
            Part::UNKNOWN,
            field,
        )?;
        let mut numbers = Vec::new();
        if field.ty == "CX"
            && matches!(field.meaning, Meaning::Kind(Kind::PatientId | Kind::UniqueId))
        {
            for kind in NUMBERS {
                numbers.push((kind, self.parts(place, field, Meaning::Kind(kind))?));
            }
        }
        let first = parts.first().and_then(|parts| parts.first()).unwrap_or(&beyond).decision;
        let is_same = |part: &PartRule| {
            part.decision == first && part.alone == first && part.filters.is_none()
        };
        let others = numbers.iter().flat_map(|(_, parts)| parts);
        let is_whole = parts.iter().chain(others).flatten().chain([&beyond]).all(is_same);
        let whole = Some(first).filter(|first| is_whole && !matches!(first.fate, Fate::Apply(_)));
        let watched = parts.iter().flatten().chain([&beyond]).any(|part| part.watched);
        let at = u16::try_from(self.fields.len()).map_err(|_| self.too_many())?;
        let main = parts.first().and_then(|parts| parts.first()).unwrap_or(&beyond);
        let kept_alone =
            Some(main.alone).filter(|alone| alone.fate == Fate::Keep && main.filters.is_none());
        let is_number =
            matches!(first.fate, Fate::Apply(at) if self.actions[usize::from(at)].is_token);
        self.fields.push(FieldRule {
            whole,
            is_number,
            kept_alone,
            watched,
            parts,
            beyond: Some(beyond),
            numbers,
        });
        if !is_named {
            self.alike.insert((field.ty, field.meaning), at);
        }
        Ok(at)
    }

    fn parts(
        &mut self,
        place: &Place,
        field: &Field,
        meaning: Meaning,
    ) -> Result<Parts, PlanFault> {
        let mut parts = field.parts(meaning);
        // A part that a rule names is included, even if the model does not know it.
        let named: Vec<Place> = self
            .named(|rule| rule.segment == place.segment && rule.field == place.field)
            .copied()
            .collect();
        for rule in named.iter().filter(|rule| rule.component > 0) {
            let components = parts.len().max(rule.component);
            parts.resize(components, vec![Part::UNKNOWN]);
            let component = &mut parts[rule.component - 1];
            let subcomponents = component.len().max(rule.subcomponent);
            component.resize(subcomponents, Part::UNKNOWN);
        }
        let mut rules = Vec::with_capacity(parts.len());
        for (component, subs) in (1..).zip(parts) {
            let mut found = Vec::with_capacity(subs.len());
            for (subcomponent, part) in (1..).zip(subs) {
                found.push(self.part(&Place { component, subcomponent, ..*place }, part, field)?);
            }
            rules.push(found);
        }
        Ok(rules)
    }

    fn part(&mut self, place: &Place, part: Part, field: &Field) -> Result<PartRule, PlanFault> {
        let form = match part.meaning {
            Meaning::Kind(Kind::BirthDate | Kind::EventDate) => Form::Date,
            _ if part.short => Form::Code,
            _ if field.ty == "NM" => Form::Number,
            Meaning::Kind(Kind::Age) if field.ty == "SN" => Form::Number,
            _ => Form::Any,
        };
        let decision = self.decide(place, field, part.meaning, part.beside)?;
        let alone = if part.alone == part.meaning {
            decision
        } else {
            self.decide(place, field, part.alone, part.beside)?
        };
        let by_place = self
            .plan
            .rules
            .get(usize::from(decision.rule))
            .is_some_and(|rule| matches!(rule.matcher, Match::Hl7(_)));
        let is_kept = decision.fate == Fate::Keep;
        let watched = self.watches && is_kept && !by_place && may_hide(part.meaning);
        let Part { beside, minor, .. } = part;
        let filters = self.filters(place, part)?;
        Ok(PartRule {
            decision,
            alone,
            kind: part.meaning.kind(),
            kind_alone: part.alone.kind(),
            is_structure: part.meaning == Meaning::Structure,
            beside,
            minor,
            form,
            watched,
            filters,
        })
    }

    /// Binds the rules that select messages by a value.
    fn filters(&mut self, place: &Place, part: Part) -> Result<Option<u16>, PlanFault> {
        let kind = part.meaning.kind();
        let mut filters = Vec::new();
        for (rule, found) in self.plan.filters() {
            let by_kind = kind.is_some_and(|kind| found.matcher == Match::Kind(kind));
            let by_place = self.places[rule]
                .is_some_and(|named| named.covers(place) && (named.component > 0 || !part.beside));
            if by_kind || by_place {
                let site = Site { study: self.study, kind, label: "filter" };
                let filter = RowFilter::new(&*found.action, &site)
                    .map_err(|fault| PlanFault { rule, fault: RuleFault::Action(fault) })?;
                filters.push((rule, filter));
            }
        }
        if filters.is_empty() {
            return Ok(None);
        }
        self.filters.push(filters);
        u16::try_from(self.filters.len() - 1).map(Some).map_err(|_| self.too_many())
    }

    /// The treatment by the first rule that matches a value.
    fn decide(
        &mut self,
        place: &Place,
        field: &Field,
        meaning: Meaning,
        beside: bool,
    ) -> Result<Decision, PlanFault> {
        let kind = match meaning {
            Meaning::Structure => return Ok(Decision { fate: Fate::Keep, rule: NO_RULE }),
            Meaning::Kind(kind) => Some(kind),
            Meaning::Unknown | Meaning::Told => None,
        };
        let recoded = attributes::attribute_at(place).filter(|_| self.is_recoded);
        for (number, rule) in self.plan.rules.iter().enumerate() {
            let action = rule.action.method();
            let keeps = action.change == Change::Kept;
            let removes = || rule.action.on_whole() == Some(Effect::Removed);
            let matches = match &rule.matcher {
                Match::Kind(wanted) => kind == Some(*wanted),
                Match::Hl7(_) => self.places[number].is_some_and(|rule| {
                    // A rule for more than this value applies only to the main value of the field.
                    let own =
                        rule.component > 0 || keeps || removes() || !beside && reads(action, kind);
                    rule.covers(place) && own
                }),
                _ => false,
            };
            if !matches || self.plan.skips(rule, "", recoded.unwrap_or_default(), kind) {
                continue;
            }
            let is_state = action == GENERALIZE
                && matches!((field.ty, place.component), ("XAD", 4) | ("DLN", 2));
            let may_be_address = self.guards_places
                && field.ty == "ST"
                && rule.matcher == Match::Kind(Kind::Geography);
            let fate = match (keeps, removes()) {
                (true, _) if may_be_address => Fate::Remove,
                (true, _) => Fate::Keep,
                (_, true) => Fate::Remove,
                _ => Fate::Apply(self.bind(Binding { rule: number, kind, recoded, is_state })?),
            };
            return Ok(Decision { fate, rule: u16::try_from(number).unwrap_or(NO_RULE) });
        }
        let fate = match self.plan.head.unmatched {
            Unmatched::Keep => Fate::Keep,
            Unmatched::Drop => Fate::Remove,
        };
        Ok(Decision { fate, rule: NO_RULE })
    }

    fn bind(&mut self, binding: Binding) -> Result<u16, PlanFault> {
        let Binding { rule, kind, recoded, is_state } = binding;
        if let Some(known) = self.bound.get(&binding) {
            return Ok(*known);
        }
        let found = &self.plan.rules[rule];
        let label = if is_state { "state".to_owned() } else { found.matcher.to_string() };
        let site = Site { study: self.study, kind, label: &label };
        let transform = match recoded {
            Some(name) => self.plan.prepare_unpooled(&*found.action, name, &site),
            None => found.action.prepare(&site),
        };
        let transform =
            transform.map_err(|fault| PlanFault { rule, fault: RuleFault::Action(fault) })?;
        self.actions.push(Prepared {
            by_value: transform.reads() == Reads::Value,
            draws: transform.reads() == Reads::Record && !transform.asks_who(),
            cleans_text: transform.asks_who(),
            transform,
            drops: found.action.drops_records(),
            is_token: found.action.method().change.is_token(),
            kind,
            shifts: found.action.method().change == Change::Shifted,
            hides_shift: self.plan.relies_on_shift(self.study),
            cost: match Loss::of_parameters(&found.action.parameters()) {
                // A loss that does not fit into the integers is more than any budget grants.
                Some(loss) => loss.exactly().unwrap_or((u64::MAX, u64::MAX)),
                None => (0, 0),
            },
        });
        let at = u16::try_from(self.actions.len() - 1).map_err(|_| self.too_many())?;
        self.bound.insert(binding, at);
        Ok(at)
    }
}

/// The fields of a segment that need more than their rule, as one bit for each number.
fn special_fields(name: &Name) -> u64 {
    let row = Segment::new(name, 0);
    let special = (1..64).filter(|number| {
        has_published_date(name, *number)
            || name == b"OBX" && matches!(number, 3 | 5)
            || row.as_ref().is_some_and(|row| row.cell(*number).is_some())
    });
    special.map(|number| 1 << number).sum()
}

/// Whether a plan changes or removes any kind of direct identifier. A plan that keeps them all in
/// their own fields gains nothing if a misplaced one is removed.
fn hides_identifiers(plan: &Plan) -> bool {
    Kind::ALL.iter().any(|kind| kind.class() == Class::DirectIdentifier && hides(plan, *kind))
}

fn hides(plan: &Plan, kind: Kind) -> bool {
    match plan.rule_for_kind(kind) {
        Some(rule) => rule.action.method().change != Change::Kept,
        None => plan.head.unmatched == Unmatched::Drop,
    }
}

/// Whether values of this meaning may contain a misplaced identifier. A plan that keeps identifiers
/// or free text has decided to do so, as in tables.
fn may_hide(meaning: Meaning) -> bool {
    match meaning {
        Meaning::Structure => false,
        Meaning::Unknown | Meaning::Told => true,
        Meaning::Kind(Kind::BirthDate | Kind::EventDate | Kind::Age) => false,
        Meaning::Kind(kind) => !matches!(kind.class(), Class::DirectIdentifier | Class::FreeText),
    }
}

/// Whether an action can read values of a kind.
fn reads(method: &Method, kind: Option<Kind>) -> bool {
    method.takes != Takes::Dates || matches!(kind, None | Some(Kind::BirthDate | Kind::EventDate))
}

//! Compiles a plan into an action for each DICOM attribute.
//!
//! The first rule that matches an attribute by its kind or place decides. Attributes that no rule
//! matches follow the options that the plan selects, and then the Basic Profile.

mod selection;

use std::sync::Arc;

use dicom_core::{Tag, VR};
use dicom_dictionary_std::tags;
use foldhash::{HashMap, HashMapExt};
use medveil_deid_core::action::{Action, Change, Effect, METHODS, Reads, Refusal, Site, Transform};
use medveil_deid_core::identity::PatientIndex;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::loss::Loss;
use medveil_deid_core::plan::{Clean, Images, Invalid, Match, Plan, Retain};
use medveil_deid_core::study::Study;

use self::selection::Selection;
use crate::added::Addition;
use crate::dates;
use crate::element::{is_known, representation};
use crate::facts::DataSet;
use crate::fault::{PlanFault, RuleFault};
use crate::inspection::Inspector;
use crate::pixels::PIXELS;
use crate::place::Place;
use crate::profile::{Attribute, attribute_of, attributes, safe_private};
use crate::recode;
use crate::stamp::CLEAN_PIXELS;
use crate::vendor::{self, Header, Treatment};

/// The remainder of a removed value. The object may require one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// Nothing.
    Gone,
    /// The attribute, without a value.
    Empty,
    /// The attribute, with a meaningless value.
    Dummy,
}

/// The treatment of an attribute. If a sequence stays, each attribute inside has its own treatment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Keep,
    /// It stays unless an identifier is in it.
    Clean,
    Remove,
    /// It is replaced by a new UID of the study.
    Renumber,
    /// The action with this number changes it.
    Apply(u16),
    /// It is a private sequence, even if the file does not state a VR.
    Enter,
    /// A vendor's header is built again.
    Rebuild(Header),
}

impl Fate {
    /// Whether the value may leave unchanged.
    pub fn keeps(self) -> bool {
        matches!(self, Fate::Keep | Fate::Clean)
    }
}

/// The treatment of an attribute, and the rule of the plan that decides it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Decision {
    pub fate: Fate,
    pub form: Form,
    /// The number of the rule, or [`NO_RULE`].
    pub rule: u16,
}

impl Decision {
    /// The number of the rule; `None` for the profile.
    pub fn rule(self) -> Option<u16> {
        (self.rule != NO_RULE).then_some(self.rule)
    }
}

/// Stands for no rule.
pub(crate) const NO_RULE: u16 = u16::MAX;

/// The treatment of unknown attributes: they are not released.
pub(crate) const GONE: Decision = Decision { fate: Fate::Remove, form: Form::Gone, rule: NO_RULE };

/// An action bound to the study and a kind.
pub(crate) struct Prepared {
    pub transform: Box<dyn Transform>,
    pub by_value: bool,
    /// Whether it moves dates.
    pub shifts: bool,
    /// Whether it removes identifiers from free text.
    pub cleans_text: bool,
    /// Whether the action writes tokens, which may be cut to the length of their place.
    pub is_token: bool,
    /// Whether a value may make it drop the image.
    pub may_drop: bool,
    /// The privacy loss that its noise causes for one value: in millionths of epsilon, and delta in
    /// units of `10^-12`.
    pub cost: (u64, u64),
}

/// The statements of a released image about its de-identification (PS3.15, E.1.1; PS3.16, CID
/// 7050).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Claims {
    /// Whether all attributes that identify a person by themselves are removed or replaced.
    pub removed: bool,
    /// The codes of the profile and its options, with their meanings. Empty if a rule keeps more
    /// than they allow.
    pub codes: Vec<(&'static str, &'static str)>,
    /// The treatment of dates: (0028,0303).
    pub dates: &'static str,
    /// Whether objects that may show a face are withheld.
    pub no_faces: bool,
}

/// The treatment of an attribute that may depend on the sequences around it.
struct Placed {
    /// Treatments for the case that these sequences directly contain the attribute.
    within: Vec<(Vec<Tag>, Decision)>,
    decision: Decision,
}

/// All decisions.
pub(crate) struct Rules {
    /// Whether the run's local recoding follows.
    pub is_recoded: bool,
    pub patients: Option<Arc<PatientIndex>>,
    invalid: Invalid,
    /// The number of rules in the plan.
    pub count: usize,
    attributes: HashMap<Tag, Placed>,
    /// The treatment of attributes that are not in the profile, by value representation.
    others: [(VR, Decision); 4],
    rest: Decision,
    /// The treatment of attributes that are not in the standard.
    unknown: Decision,
    /// Sorted by group and element.
    private: Vec<(u16, String, u8, Decision)>,
    pub actions: Vec<Prepared>,
    pub selection: Selection,
    pub claims: Claims,
    /// The transformation that makes new UIDs.
    pub renumber: Box<dyn Transform>,
    /// Whether the answers in reports are kept.
    pub keeps_content: bool,
    pub inspector: Inspector,
    /// Whether the numbers in reports are kept, even if other answers are not.
    pub keeps_numbers: bool,
    /// The attributes that rules add, sorted by tag.
    pub additions: Vec<Addition>,
}

impl Rules {
    pub fn new(plan: &Plan, study: &Study, is_recoded: bool) -> Result<Rules, PlanFault> {
        Builder { is_recoded, ..Builder::new(plan, study)? }.build()
    }

    /// The treatment of a standard attribute inside these sequences.
    pub fn decide(&self, tag: Tag, vr: VR, path: &[Tag]) -> Decision {
        let repeated = match tag {
            Tag(group @ 0x6000..=0x60ff, element) if group % 2 == 0 => Tag(0x6000, element),
            other => other,
        };
        if let Some(found) = self.attributes.get(&repeated) {
            let within = found.within.iter().find(|(sequences, _)| path.ends_with(sequences));
            return within.map_or(found.decision, |(_, decision)| *decision);
        }
        // The profile removes curves with all their attributes: (50xx,xxxx) in Table E.1-1.
        if !is_known(tag) || matches!(tag, Tag(0x5000..=0x50ff, _)) {
            return self.unknown;
        }
        self.others
            .iter()
            .find(|(other, _)| *other == vr)
            .map_or(self.rest, |(_, decision)| *decision)
    }

    pub fn action(&self, action: u16) -> &Prepared {
        &self.actions[usize::from(action)]
    }

    /// Whether a refusal makes the whole image unusable, and not only its value.
    pub fn fails_on(&self, refusal: Refusal) -> bool {
        self.invalid == Invalid::Fail || refusal.stops()
    }

    /// Whether an object holds a PDF or another document that the plan does not keep.
    pub fn loses_document(&self, set: &DataSet<'_>) -> bool {
        set.element(tags::ENCAPSULATED_DOCUMENT).is_some()
            && !self.keeps(tags::ENCAPSULATED_DOCUMENT)
    }

    /// Whether an attribute at the top level leaves unchanged.
    pub fn keeps(&self, tag: Tag) -> bool {
        self.attributes.get(&tag).is_some_and(|found| found.decision.fate.keeps())
    }

    /// The treatment of a private attribute.
    pub fn decide_private(&self, group: u16, creator: &str, element: u8) -> Decision {
        let first = self.private.partition_point(|entry| (entry.0, entry.2) < (group, element));
        let found = (self.private[first..].iter())
            .take_while(|(in_group, _, at, _)| (*in_group, *at) == (group, element))
            .find(|(_, by, ..)| by.eq_ignore_ascii_case(creator));
        found.map_or(self.unknown, |(.., decision)| *decision)
    }

    /// Whether a rule for everything keeps what is not known.
    pub fn keeps_unknown(&self) -> bool {
        self.unknown.fate == Fate::Keep
    }

    /// Whether some private attribute of this creator may be kept.
    pub fn has_private(&self, group: u16, creator: &str) -> bool {
        self.unknown.fate != Fate::Remove
            || self
                .private
                .iter()
                .any(|(in_group, by, ..)| *in_group == group && by.eq_ignore_ascii_case(creator))
    }
}

struct Builder<'a> {
    plan: &'a Plan,
    study: &'a Study,
    /// Whether the run's local recoding follows.
    is_recoded: bool,
    options: Images,
    /// The place of each rule, if it has one.
    places: Vec<Option<Place>>,
    actions: Vec<Prepared>,
    /// Actions by rule, kind and recoded attribute.
    bound: HashMap<(u16, Option<Kind>, Option<&'static str>), u16>,
    inspector: Inspector,
}

impl<'a> Builder<'a> {
    fn new(plan: &'a Plan, study: &'a Study) -> Result<Builder<'a>, PlanFault> {
        let place = |(rule, found): (usize, &medveil_deid_core::plan::Rule)| match &found.matcher {
            Match::Dicom(text) => text
                .parse()
                .map(Some)
                .map_err(|fault| PlanFault { rule, fault: RuleFault::Place(fault) }),
            _ => Ok(None),
        };
        let places = plan.rules.iter().enumerate().map(place).collect::<Result<_, _>>()?;
        let options = plan.dicom.clone().unwrap_or_default();
        let inspector = Inspector::new(plan, study);
        let (actions, bound) = (Vec::new(), HashMap::new());
        Ok(Builder { plan, study, is_recoded: false, options, places, actions, bound, inspector })
    }

    fn build(mut self) -> Result<Rules, PlanFault> {
        // The rules that select images decide about no attribute.
        let selection = Selection::new(self.plan, self.study, &self.places)?;
        self.plan.filters().for_each(|(rule, _)| self.places[rule] = None);

        let mut tags: Vec<Tag> = attributes().map(|(tag, _)| tag).collect();
        tags.extend(self.places.iter().flatten().filter_map(|place| match place {
            Place::Standard(tags) => tags.last().copied(),
            _ => None,
        }));
        tags.sort_unstable();
        tags.dedup();
        let mut all = HashMap::with_capacity(tags.len());
        for tag in tags {
            let known = attribute_of(tag);
            let found = self.place(Some(tag), representation(tag), known)?;
            all.insert(tag, found);
        }
        let other =
            |kind, options| Some(Attribute { basic: "D", options, kind: Some(kind), keyword: "" });
        let (person, date) = (other(Kind::PersonName, ""), other(Kind::EventDate, "fm"));
        let mut others = [(VR::PN, GONE), (VR::DA, GONE), (VR::DT, GONE), (VR::TM, GONE)];
        for (vr, decision) in &mut others {
            let attribute = if *vr == VR::PN { person } else { date };
            *decision = self.place(None, *vr, attribute.as_ref())?.decision;
        }
        let rest = self.place(None, VR::LO, None)?.decision;
        let unknown = self.unknown()?;
        let date_time = self.place(None, VR::DT, date.as_ref())?.decision;
        let private = self.private(Decision { form: Form::Gone, ..date_time })?;
        let renumber =
            action("new-uid").prepare(&Site { study: self.study, kind: None, label: "dicom uid" });
        let renumber =
            renumber.map_err(|fault| PlanFault { rule: 0, fault: RuleFault::Action(fault) })?;
        let claims = self.claims(&all);
        let keeps_content = self.options.cleans(Clean::StructuredContent)
            || self.places.contains(&Some(Place::All));
        Ok(Rules {
            is_recoded: self.is_recoded,
            patients: self.study.patients().cloned(),
            invalid: self.plan.head.invalid,
            count: self.plan.rules.len(),
            selection,
            additions: self.additions(&all)?,
            keeps_numbers: self.keeps_numbers(&all),
            attributes: all,
            others,
            rest,
            unknown,
            private,
            actions: self.actions,
            claims,
            renumber,
            keeps_content,
            inspector: self.inspector,
        })
    }

    /// The `set` rules that no earlier rule overrides.
    fn additions(&self, all: &HashMap<Tag, Placed>) -> Result<Vec<Addition>, PlanFault> {
        let mut additions = Vec::new();
        for ((number, rule), place) in (0..NO_RULE).zip(&self.plan.rules).zip(&self.places) {
            let Some(assignment) = rule.action.assignment() else { continue };
            let addition = Addition::new(number, place.as_ref(), assignment).map_err(|fault| {
                PlanFault { rule: number.into(), fault: RuleFault::Action(fault) }
            })?;
            if all.get(&addition.tag).is_some_and(|placed| placed.decision.rule == number) {
                additions.push(addition);
            }
        }
        additions.sort_by_key(|addition| addition.tag);
        Ok(additions)
    }

    /// Whether the plan keeps measures, and releases the texts of reports.
    fn keeps_numbers(&self, all: &HashMap<Tag, Placed>) -> bool {
        let rule = self.plan.rule_for_kind(Kind::Measure);
        rule.is_some_and(|rule| rule.action.on_whole() == Some(Effect::Kept))
            && all.get(&tags::TEXT_VALUE).is_some_and(|text| text.decision.fate != Fate::Remove)
    }

    /// Decides an attribute: first by the rules, then by the options and the profile.
    fn place(
        &mut self,
        tag: Option<Tag>,
        vr: VR,
        known: Option<&Attribute>,
    ) -> Result<Placed, PlanFault> {
        let form = known.map_or(Form::Empty, |known| form(known.basic));
        let kind = known.and_then(|known| known.kind);
        let recoded = tag.and_then(recode::attribute_at).filter(|_| self.is_recoded);
        let mut within = Vec::new();
        for (number, rule) in self.plan.rules.iter().enumerate() {
            let sequences = match (&rule.matcher, &self.places[number]) {
                (Match::Kind(wanted), _) if kind == Some(*wanted) => Vec::new(),
                (_, Some(Place::All)) => Vec::new(),
                (_, Some(Place::Standard(tags))) if tags.last().copied() == tag => {
                    tags[..tags.len() - 1].to_vec()
                }
                _ => continue,
            };
            if self.plan.skips(rule, "", recoded.unwrap_or_default(), kind) {
                continue;
            }
            let mut decision = self.by_rule(number, vr, kind, form, recoded)?;
            let invalid = |error| PlanFault { rule: number, fault: RuleFault::Place(error) };
            if tag == Some(PIXELS)
                && sequences.is_empty()
                && self.inspector.adopt(&*rule.action).map_err(invalid)?
            {
                // The pixels are covered before the attributes are copied.
                decision.fate = Fate::Keep;
            }
            // A shift keeps only the times of visits, so the time of a birth is removed.
            let shifts = rule.action.method().change == Change::Shifted
                || rule.action.replaced_by_calendar().is_some();
            if vr == VR::TM && shifts && known.is_some_and(|known| !known.options.contains('m')) {
                decision.fate = Fate::Remove;
            }
            if shifts && tag.is_some_and(dates::tells_shift) {
                decision.fate = Fate::Remove;
            }
            if shifts && tag.is_some_and(dates::is_public) {
                decision.fate = Fate::Keep;
            }
            if sequences.is_empty() {
                return Ok(Placed { within, decision });
            }
            within.push((sequences, decision));
        }
        // An attribute that the profile leaves open may be required, such as the meaning of a code.
        let (fate, form) = match known {
            Some(known) => (self.by_profile(tag, known, vr)?, form),
            None => (Fate::Clean, Form::Dummy),
        };
        Ok(Placed { within, decision: Decision { fate, form, rule: NO_RULE } })
    }

    fn by_rule(
        &mut self,
        number: usize,
        vr: VR,
        kind: Option<Kind>,
        form: Form,
        recoded: Option<&'static str>,
    ) -> Result<Decision, PlanFault> {
        let action = &self.plan.rules[number].action;
        let rule = u16::try_from(number).unwrap_or(NO_RULE);
        let by_kind = matches!(self.plan.rules[number].matcher, Match::Kind(_));
        let fate = match action.on_whole() {
            // A value that is kept for its content is searched for identifiers that do not belong
            // there.
            Some(Effect::Kept) if by_kind && kind.is_some_and(is_harmless) => Fate::Clean,
            Some(Effect::Kept) => Fate::Keep,
            Some(Effect::Removed) => Fate::Remove,
            // No other action applies to sequences.
            _ if vr == VR::SQ => Fate::Remove,
            _ if action.replaced_by_calendar().is_some()
                && action.method().change == Change::Kept =>
            {
                Fate::Keep
            }
            // A shift moves whole days, so the time stays.
            _ if vr == VR::TM && action.method().change == Change::Shifted => Fate::Keep,
            _ if vr == VR::TM => Fate::Remove,
            _ => Fate::Apply(self.bind(rule, &**action, kind, recoded)?),
        };
        Ok(Decision { fate, form, rule })
    }

    fn by_profile(
        &mut self,
        tag: Option<Tag>,
        known: &Attribute,
        vr: VR,
    ) -> Result<Fate, PlanFault> {
        for letter in known.options.chars() {
            let (retain, clean) = match letter {
                'u' => (Some(Retain::Uids), None),
                'v' | 'V' => (Some(Retain::DeviceIdentity), None),
                'i' => (Some(Retain::InstitutionIdentity), None),
                'p' | 'P' => (Some(Retain::PatientCharacteristics), None),
                'f' => (Some(Retain::FullDates), None),
                'm' => (Some(Retain::ModifiedDates), None),
                'd' => (None, Some(Clean::Descriptors)),
                's' => (None, Some(Clean::StructuredContent)),
                _ => (None, Some(Clean::Graphics)),
            };
            let is_wanted = retain.is_some_and(|option| self.options.retains(option))
                || clean.is_some_and(|option| self.options.cleans(option));
            if !is_wanted {
                continue;
            }
            return Ok(match letter {
                'm' if tag.is_some_and(dates::is_public) => Fate::Keep,
                'm' if tag.is_some_and(dates::tells_shift) => Fate::Remove,
                // A shift moves whole days, so times stay.
                'm' if vr == VR::TM => Fate::Keep,
                'm' => {
                    let (plan, default) = (self.plan, action("shift-date"));
                    let shift = plan.common_shift().or(plan.true_dates()).unwrap_or(&*default);
                    match shift.method().change {
                        Change::Kept => Fate::Keep,
                        _ => Fate::Apply(self.bind(NO_RULE, shift, known.kind, None)?),
                    }
                }
                'V' | 'P' | 'd' | 's' | 'g' => Fate::Clean,
                _ => Fate::Keep,
            });
        }
        Ok(match known.basic {
            "K" | "X/Z/U*" => Fate::Clean,
            "U" => Fate::Renumber,
            _ => Fate::Remove,
        })
    }

    /// The treatment of unknown attributes. Only a rule for everything keeps them.
    fn unknown(&mut self) -> Result<Decision, PlanFault> {
        match self.places.iter().position(|place| *place == Some(Place::All)) {
            Some(rule) => self.by_rule(rule, VR::UN, None, Form::Gone, None),
            None => Ok(GONE),
        }
    }

    fn private(
        &mut self,
        date_time: Decision,
    ) -> Result<Vec<(u16, String, u8, Decision)>, PlanFault> {
        let mut all = Vec::new();
        for (rule, place) in self.places.clone().into_iter().enumerate() {
            if let Some(Place::Private { group, creator, element }) = place {
                all.push((
                    group,
                    creator,
                    element,
                    self.by_rule(rule, VR::UN, None, Form::Gone, None)?,
                ));
            }
        }
        if self.options.retains(Retain::SafePrivate) {
            let standard = safe_private().iter().map(|safe| (*safe, Treatment::Value));
            for (safe, treatment) in standard.chain(vendor::attributes()) {
                let decision = match treatment {
                    Treatment::Value => Decision { fate: Fate::Clean, ..GONE },
                    Treatment::DateTime => date_time,
                    Treatment::Sequence => Decision { fate: Fate::Enter, ..GONE },
                    Treatment::Header(header) => Decision { fate: Fate::Rebuild(header), ..GONE },
                };
                all.push((safe.group, safe.creator.to_owned(), safe.element, decision));
            }
        }
        all.sort_by_key(|(group, _, element, _)| (*group, *element));
        Ok(all)
    }

    /// Describes the decisions in the terms of the standard.
    fn claims(&self, all: &HashMap<Tag, Placed>) -> Claims {
        let mut letters = String::new();
        let (mut removed, mut conforms) = (true, !self.places.contains(&Some(Place::All)));
        for (tag, known) in attributes() {
            let Some(placed) = all.get(&tag) else { continue };
            let allowed = match placed.decision.fate {
                Fate::Keep => {
                    let direct =
                        known.kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier);
                    removed &= !direct || known.options.contains(['v', 'V', 'i']);
                    known.options.chars().find(|letter| "uvipf".contains(*letter))
                }
                Fate::Clean if !matches!(known.basic, "K" | "X/Z/U*") => {
                    known.options.chars().next_back()
                }
                Fate::Apply(action) if self.actions[usize::from(action)].shifts => Some('m'),
                _ => continue,
            };
            match allowed {
                Some(letter) => letters.push(letter),
                None => conforms = false,
            }
        }
        // Times are kept if dates are shifted.
        let shifts = letters.contains('m');
        let has = |options: &[char]| letters.contains(options);
        let no_faces = self.options.cleans(Clean::RecognizableVisualFeatures);
        let mut codes = vec![("113100", "Basic Application Confidentiality Profile")];
        let options = [
            (self.inspector.covers, CLEAN_PIXELS, "Clean Pixel Data Option"),
            (no_faces, "113102", "Clean Recognizable Visual Features Option"),
            (has(&['g']), "113103", "Clean Graphics Option"),
            (has(&['s']), "113104", "Clean Structured Content Option"),
            (has(&['d']), "113105", "Clean Descriptors Option"),
            (
                has(&['f']) && !shifts,
                "113106",
                "Retain Longitudinal Temporal Information Full Dates Option",
            ),
            (shifts, "113107", "Retain Longitudinal Temporal Information Modified Dates Option"),
            (has(&['p', 'P']), "113108", "Retain Patient Characteristics Option"),
            (has(&['v', 'V']), "113109", "Retain Device Identity Option"),
            (has(&['u']), "113110", "Retain UIDs Option"),
            (self.options.retains(Retain::SafePrivate), "113111", "Retain Safe Private Option"),
            (has(&['i']), "113112", "Retain Institution Identity Option"),
        ];
        codes.extend(
            options
                .into_iter()
                .filter(|(wanted, ..)| *wanted)
                .map(|(_, code, means)| (code, means)),
        );
        if !conforms {
            codes.clear();
        }
        let dates = match (shifts, has(&['f'])) {
            (true, _) => "MODIFIED",
            (_, true) => "UNMODIFIED",
            _ => "REMOVED",
        };
        Claims { removed, codes, dates, no_faces }
    }

    fn bind(
        &mut self,
        rule: u16,
        action: &dyn Action,
        kind: Option<Kind>,
        recoded: Option<&'static str>,
    ) -> Result<u16, PlanFault> {
        if let Some(known) = self.bound.get(&(rule, kind, recoded)) {
            return Ok(*known);
        }
        let matcher = self.plan.rules.get(usize::from(rule)).map(|rule| rule.matcher.to_string());
        let label = matcher.unwrap_or_else(|| "dicom".to_owned());
        let site = Site { study: self.study, kind, label: &label };
        let fail = |fault| PlanFault { rule: rule.into(), fault: RuleFault::Action(fault) };
        let transform = match recoded {
            Some(name) => self.plan.prepare_unpooled(action, name, &site),
            None => action.prepare(&site),
        };
        let transform = transform.map_err(fail)?;
        let change = action.method().change;
        self.actions.push(Prepared {
            by_value: transform.reads() == Reads::Value,
            transform,
            shifts: change == Change::Shifted || action.replaced_by_calendar().is_some(),
            cleans_text: action.is_heuristic(),
            is_token: change.is_token(),
            may_drop: action.method().name == "lookup",
            cost: match Loss::of_parameters(&action.parameters()) {
                // A loss that does not fit into the integers is more than any budget grants.
                Some(loss) => loss.exactly().unwrap_or((u64::MAX, u64::MAX)),
                None => (0, 0),
            },
        });
        // There are at most as many actions as pairs of rule and kind, and a plan has far fewer
        // than the limit.
        let at = u16::try_from(self.actions.len() - 1).unwrap_or(NO_RULE);
        self.bound.insert((rule, kind, recoded), at);
        Ok(at)
    }
}

/// An action with its default parameters.
fn action(name: &str) -> Box<dyn Action> {
    let method = METHODS.iter().find(|method| method.name == name);
    let made = method
        .and_then(|method| (method.parse)(serde_json::Value::Object(Default::default())).ok());
    made.expect("the actions that are named here need no parameters")
}

/// Whether a kind is kept for its content, and not although it identifies people.
fn is_harmless(kind: Kind) -> bool {
    matches!(kind.class(), Class::Sensitive | Class::Other)
}

/// The remainder that an attribute needs in any object.
fn form(basic: &str) -> Form {
    match basic {
        basic if basic.contains('D') => Form::Dummy,
        basic if basic.contains('Z') => Form::Empty,
        "U" => Form::Empty,
        _ => Form::Gone,
    }
}

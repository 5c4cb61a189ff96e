//! Cedar authorisation requests: the applicant, data, time and contract.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::{Arc, LazyLock};

use cedar_policy_core::ast::{
    Context, Eid, Entity, EntityType, EntityUID, EntityUIDEntry, Literal, Name, PartialValue,
    Request, Value,
};
use cedar_policy_core::entities::{Entities, NoEntitiesSchema, TCComputation};
use cedar_policy_core::extensions::Extensions;
use smol_str::SmolStr;

/// The step that is decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Somebody requests data.
    Request,
    /// A release is posted for a request.
    Release(Released),
    /// A release is used.
    Access(Released),
}

/// The size of a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Released {
    /// The number of patients.
    pub patients: u64,
    /// The number of records.
    pub records: u64,
}

/// A requested dataset.
#[derive(Clone, Copy, Debug)]
pub struct Dataset<'a> {
    pub id: &'a str,
    pub owner: &'a str,
    /// Its owner's name for it.
    pub label: &'a str,
    /// Its sensitivity, from 1 to 5.
    pub level: u64,
    /// The number of its records.
    pub records: u64,
}

/// The attributes that policies read. A question needs only these.
#[derive(Debug)]
pub(crate) enum UsedAttributes {
    /// The attributes with these names, of entities and of the context.
    Named(BTreeSet<SmolStr>),
    /// All attributes, since a policy reads the context as a whole.
    All,
}

impl UsedAttributes {
    /// Whether an attribute can change a verdict.
    pub(crate) fn has(&self, name: &str) -> bool {
        match self {
            UsedAttributes::Named(names) => names.contains(name),
            UsedAttributes::All => true,
        }
    }

    /// Adds names.
    pub(crate) fn add<'a>(&mut self, attributes: impl IntoIterator<Item = &'a SmolStr>) {
        if let UsedAttributes::Named(names) = self {
            names.extend(attributes.into_iter().cloned());
        }
    }
}

/// A question to policies. Its words are those of the schema. Cedar's maximum number is 2^63 - 1,
/// which stands for every greater one.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    /// The step that is decided.
    pub step: Step,
    /// The account that asks.
    pub account: &'a str,
    /// The capacity in which it asks.
    pub capacity: &'a str,
    /// The organisation responsible for the account.
    pub organisation: &'a str,
    /// The role of that organisation.
    pub role: &'a str,
    /// The requested datasets.
    pub datasets: &'a [Dataset<'a>],
    /// The number of datasets that are requested together.
    pub together: u64,
    /// The purposes of the use.
    pub purposes: &'a [&'static str],
    /// The purposes, with all broader ones.
    pub within: &'a [&'static str],
    /// The requested classes of data.
    pub classes: &'a [&'static str],
    /// The conditions that the requester accepts.
    pub undertakings: &'a [&'static str],
    /// Whether the use is commercial.
    pub commercial: bool,
    /// Whether the request names an approval by an ethics committee.
    pub ethics: bool,
    /// Whether the data will be used abroad.
    pub abroad: bool,
    /// Whether the request is for a cohort of many patients.
    pub cohort: bool,
    /// The privacy loss, in millionths.
    pub epsilon: u64,
    /// The publisher of the contract.
    pub publisher: &'a str,
    /// The contract's study.
    pub study: Option<&'a str>,
    /// The contract's mode of consent.
    pub consent: &'static str,
    /// The contract's model of release.
    pub release: &'static str,
    /// The contract's smallest cohort.
    pub min_cohort: u64,
    /// The time of the block, in milliseconds since 1970.
    pub now_ms: u64,
    /// The begin of the contract's term.
    pub begins_ms: u64,
    /// The end of the contract's term: the first time that is no longer in it.
    pub ends_ms: u64,
    /// The end of the grant.
    pub until_ms: u64,
}

const DAY_MS: u64 = 86_400_000;

impl Question<'static> {
    /// A question from which examples and tests start: a hospital's staff asks for a cohort's
    /// observations, for research on a disease.
    pub const EXAMPLE: Question<'static> = Question {
        step: Step::Request,
        account: "0a",
        capacity: "staff",
        organisation: "hospital-2",
        role: "hospital",
        datasets: &[Dataset {
            id: "11",
            owner: "hospital-1",
            label: "visits",
            level: 4,
            records: 1000,
        }],
        together: 1,
        purposes: &["disease-research"],
        within: &["no-restriction", "general-research", "health-research", "disease-research"],
        classes: &["observations"],
        undertakings: &[],
        commercial: false,
        ethics: true,
        abroad: false,
        cohort: true,
        epsilon: 1_000_000,
        publisher: "hospital-1",
        study: None,
        consent: "required",
        release: "controlled",
        min_cohort: 5,
        now_ms: 10 * DAY_MS,
        begins_ms: 0,
        ends_ms: 365 * DAY_MS,
        until_ms: 100 * DAY_MS,
    };
}

/// The types of entities.
struct Types {
    account: EntityType,
    action: EntityType,
    capacity: EntityType,
    condition: EntityType,
    consent_mode: EntityType,
    data_class: EntityType,
    dataset: EntityType,
    organisation: EntityType,
    purpose: EntityType,
    release_model: EntityType,
    role: EntityType,
    study: EntityType,
}

static TYPES: LazyLock<Types> = LazyLock::new(|| {
    let named = |name: &str| {
        EntityType::from(Name::parse_unqualified_name(name).expect("these are identifiers"))
    };
    Types {
        account: named("Account"),
        action: named("Action"),
        capacity: named("Capacity"),
        condition: named("Condition"),
        consent_mode: named("ConsentMode"),
        data_class: named("DataClass"),
        dataset: named("Dataset"),
        organisation: named("Organisation"),
        purpose: named("Purpose"),
        release_model: named("ReleaseModel"),
        role: named("Role"),
        study: named("Study"),
    }
});

fn uid(of: &EntityType, id: &str) -> EntityUID {
    EntityUID::from_components(of.clone(), Eid::new(id), None)
}

fn entity(of: &EntityType, id: &str) -> Value {
    Value::from(uid(of, id))
}

fn set(of: &EntityType, words: &[&str]) -> Value {
    Value::set_of_lits(words.iter().map(|word| Literal::from(uid(of, word))), None)
}

fn number(number: u64) -> Value {
    Value::from(i64::try_from(number).unwrap_or(i64::MAX))
}

impl Question<'_> {
    /// The account and the datasets as entities, with the attributes that policies read.
    pub(crate) fn known(&self, used: &UsedAttributes) -> Entities {
        // If two datasets have the same id, they are the same, and the first is used.
        let mut told = BTreeSet::new();
        let datasets = self.datasets.iter().filter(|dataset| told.insert(dataset.id));
        let entities =
            datasets.map(|dataset| self::dataset(dataset, used)).chain([self.account(used)]);
        let closed = TCComputation::AssumeAlreadyComputed;
        Entities::from_entities(entities, None::<&NoEntitiesSchema>, closed, Extensions::none())
            .expect("an account is no dataset: there are no two of one id")
    }

    /// The question for each dataset, as a request to Cedar.
    pub(crate) fn asked(&self, used: &UsedAttributes) -> impl Iterator<Item = (&str, Request)> {
        let (account, action) =
            (uid(&TYPES.account, self.account), uid(&TYPES.action, self.step()));
        let context = self.context(used);
        self.datasets.iter().map(move |dataset| {
            let request = Request::new_unchecked(
                EntityUIDEntry::known(account.clone(), None),
                EntityUIDEntry::known(action.clone(), None),
                EntityUIDEntry::known(uid(&TYPES.dataset, dataset.id), None),
                Some(context.clone()),
            );
            (dataset.id, request)
        })
    }

    fn step(&self) -> &'static str {
        match self.step {
            Step::Request => "request",
            Step::Release(_) => "release",
            Step::Access(_) => "access",
        }
    }

    fn account(&self, used: &UsedAttributes) -> Entity {
        let types = &*TYPES;
        let attributes: [(_, &dyn Fn() -> Value); 3] = [
            ("organisation", &|| entity(&types.organisation, self.organisation)),
            ("role", &|| entity(&types.role, self.role)),
            ("capacity", &|| entity(&types.capacity, self.capacity)),
        ];
        let parents = HashSet::from([uid(&types.organisation, self.organisation)]);
        made(uid(&types.account, self.account), attributes, parents, used)
    }

    /// The attributes of the context that policies read. Building them is most of a decision's
    /// cost.
    fn context(&self, used: &UsedAttributes) -> Context {
        let types = &*TYPES;
        let mut context: BTreeMap<SmolStr, Value> = BTreeMap::new();
        let mut tell = |name: &'static str, value: &dyn Fn() -> Value| {
            if used.has(name) {
                context.insert(SmolStr::new_static(name), value());
            }
        };
        tell("purposes", &|| set(&types.purpose, self.purposes));
        tell("within", &|| set(&types.purpose, self.within));
        tell("classes", &|| set(&types.data_class, self.classes));
        tell("undertakings", &|| set(&types.condition, self.undertakings));
        tell("commercial", &|| Value::from(self.commercial));
        tell("ethics", &|| Value::from(self.ethics));
        tell("abroad", &|| Value::from(self.abroad));
        tell("cohort", &|| Value::from(self.cohort));
        tell("epsilon", &|| number(self.epsilon));
        tell("datasets", &|| number(self.together));
        tell("publisher", &|| entity(&types.organisation, self.publisher));
        tell("consent", &|| entity(&types.consent_mode, self.consent));
        tell("release", &|| entity(&types.release_model, self.release));
        tell("min_cohort", &|| number(self.min_cohort));
        tell("now", &|| number(self.now_ms));
        tell("begins", &|| number(self.begins_ms));
        tell("ends", &|| number(self.ends_ms));
        tell("until", &|| number(self.until_ms));
        tell("day", &|| number(self.now_ms.saturating_sub(self.begins_ms) / DAY_MS));
        if let Some(study) = self.study {
            tell("study", &|| entity(&types.study, study));
        }
        if let Step::Release(released) | Step::Access(released) = self.step {
            tell("patients", &|| number(released.patients));
            tell("records", &|| number(released.records));
        }
        Context::Value(Arc::new(context))
    }
}

fn dataset(dataset: &Dataset<'_>, used: &UsedAttributes) -> Entity {
    let types = &*TYPES;
    let attributes: [(_, &dyn Fn() -> Value); 4] = [
        ("owner", &|| entity(&types.organisation, dataset.owner)),
        ("label", &|| Value::from(dataset.label)),
        ("level", &|| number(dataset.level)),
        ("records", &|| number(dataset.records)),
    ];
    made(uid(&types.dataset, dataset.id), attributes, HashSet::new(), used)
}

/// An entity with only those attributes that policies read.
fn made<const N: usize>(
    uid: EntityUID,
    attributes: [(&'static str, &dyn Fn() -> Value); N],
    parents: HashSet<EntityUID>,
    used: &UsedAttributes,
) -> Entity {
    let attributes = attributes
        .into_iter()
        .filter(|(name, _)| used.has(name))
        .map(|(name, value)| (SmolStr::new_static(name), PartialValue::from(value())));
    Entity::new_with_attr_partial_value(uid, attributes, HashSet::new(), parents, [])
}

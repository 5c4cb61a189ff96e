//! `Consent`: the consents of patients.

use axum::{
    extract::{Path, State},
    http::{HeaderMap, StatusCode, Uri},
    response::Response,
};
use medveil_ledger::{
    AccountId, ConsentId, Digest, ObjectKind, OrganisationId, Versioned,
    role::Role,
    state::{Record as _, consent::Consent, patient::Patient},
    vocabulary::{Commerce, Effect, Provision, Recipients},
};
use medveil_node::index::ObjectFilter;
use serde_json::{Value, json};

use super::{
    codes::{self, coding, concept, logical},
    resource::{Resource, bundle, instant},
    search::Search,
};
use crate::{
    app::App,
    lookup::{VersionQuery, below, decode, key_of, look_up, read as read_state},
    problem::Problem,
    proof::Wanted,
    query::{Cursor as _, hex_id},
};

/// The content of a consent, from a signed transaction or a record of the ledger.
pub(super) struct Statement<'a> {
    pub(super) id: ConsentId,
    pub(super) patient: &'a AccountId,
    pub(super) organisation: &'a OrganisationId,
    pub(super) provisions: &'a [Provision],
    pub(super) form: &'a Digest,
    pub(super) is_withdrawn: bool,
}

impl Statement<'_> {
    /// The members of the resource that the patient signed for.
    pub(super) fn to_json(&self) -> Value {
        json!({
            "status": if self.is_withdrawn { "inactive" } else { "active" },
            "identifier": [{ "system": "urn:medveil:consent", "value": self.id.to_string() }],
            "scope": concept(
                "http://terminology.hl7.org/CodeSystem/consentscope", "patient-privacy"
            ),
            // Consent document.
            "category": [concept("http://loinc.org", "59284-0")],
            "patient": codes::patient(self.patient),
            "organization": [codes::organisation(self.organisation)],
            // Provisions are exceptions to this base policy, which permits nothing.
            "policyRule": concept(ACT_CODES, "OPTOUT"),
            "provision": { "provision": self.exceptions() },
            "extension": [
                { "url": "urn:medveil:consent-form", "valueString": self.form.to_string() }
            ],
        })
    }

    /// The provisions. A denial wins, so it is nested in each permission. It also stands alone,
    /// since it overrides the patient's other consents too.
    fn exceptions(&self) -> Vec<Value> {
        let denials = self.provisions.iter().filter(|one| one.effect == Effect::Deny);
        let denials: Vec<Value> = denials.map(provision).collect();
        let with_denials = |one: &Provision| {
            let mut value = provision(one);
            if one.effect == Effect::Permit && !denials.is_empty() {
                value["provision"] = json!(denials);
            }
            value
        };
        self.provisions.iter().map(with_denials).collect()
    }
}

const ACT_CODES: &str = "http://terminology.hl7.org/CodeSystem/v3-ActCode";

/// One permission or denial.
fn provision(provision: &Provision) -> Value {
    let mut value = json!({
        "type": match provision.effect { Effect::Permit => "permit", Effect::Deny => "deny" },
        "purpose": provision.purposes.iter().map(|one| codes::purpose(*one)).collect::<Vec<_>>(),
        "class": provision.classes.iter()
            .map(|class| coding("urn:medveil:data-class", class.name())).collect::<Vec<_>>(),
    });
    let mut period = json!({});
    period["start"] = json!(instant(provision.from_ms));
    // A denial has no end. That of a period belongs to it, and that of a provision does not.
    if provision.effect == Effect::Permit {
        period["end"] = json!(instant(provision.until_ms.saturating_sub(1)));
    }
    value["period"] = period;
    let actors = actors(&provision.recipients);
    if !actors.is_empty() {
        value["actor"] = json!(actors);
    }
    // These narrow the provision. A reader that does not know them must not use it.
    let mut narrower = Vec::new();
    if provision.commerce != Commerce::Included {
        narrower
            .push(json!({ "url": "urn:medveil:commerce", "valueCode": provision.commerce.name() }));
    }
    if let Some(study) = &provision.study {
        narrower.push(json!({ "url": "urn:medveil:study-tag", "valueString": study.to_string() }));
    }
    if !narrower.is_empty() {
        value["modifierExtension"] = json!(narrower);
    }
    value
}

/// The recipients; none if it is anyone.
fn actors(recipients: &Recipients) -> Vec<Value> {
    // The names and roles are private to the type, but its form in JSON is public.
    let recipients = json!(recipients);
    let texts = |name: &str| -> Vec<String> {
        let texts = recipients[name].as_array().into_iter().flatten();
        texts.filter_map(|text| text.as_str().map(str::to_owned)).collect()
    };
    let (roles, names) = (texts("roles"), texts("organisations"));
    if roles.len() == Role::ALL.len() {
        return Vec::new();
    }
    let of = |system: &str, texts: Vec<String>| -> Vec<Value> {
        let role = concept("http://terminology.hl7.org/CodeSystem/v3-ParticipationType", "IRCP");
        let actor = |text: &String| {
            json!(
                { "role": role, "reference": logical(Some("Organization"), system, text) }
            )
        };
        texts.iter().map(actor).collect()
    };
    let mut actors = of("urn:medveil:role", roles);
    actors.extend(of("urn:medveil:organisation", names));
    actors
}

/// Returns one consent.
pub(crate) async fn read(
    State(app): State<App>,
    Path(id): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    Search::read(&uri, &headers, &[])?;
    let id: ConsentId = hex_id(&id).map_err(|_| Problem::of("object.not_found"))?;
    let resource = latest(&app, id).await?.ok_or_else(|| Problem::of("object.not_found"))?;
    Ok(resource.answer(&headers, StatusCode::OK))
}

/// The latest version of a consent.
pub(super) async fn latest(app: &App, id: ConsentId) -> Result<Option<Resource>, Problem> {
    let found = look_up::<Consent>(app, &id, VersionQuery::Latest, Wanted::Nothing).await?;
    match found.version {
        Some(version) => Ok(Some(resource(app, id, &version).await?)),
        None => Ok(None),
    }
}

/// Lists consents, the newest first; with `patient`, those of one handle.
pub(crate) async fn search(
    State(app): State<App>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let search = Search::read(&uri, &headers, &["patient", "_id", "_count", "_cursor"])?;
    let (ids, next) = match (search.id()?, search.patient()?) {
        (Some(id), _) => (hex_id(id).into_iter().collect(), None),
        (None, Some(patient)) => of_patient(&app, patient, &search).await?,
        (None, None) => all(&app, &search).await?,
    };
    let keys: Vec<_> = ids.iter().map(|id| key_of(Consent::head_key(id))).collect();
    let values =
        if keys.is_empty() { Vec::new() } else { read_state(&app, keys, Wanted::Nothing).await?.1 };
    let mut resources = Vec::with_capacity(ids.len());
    for (id, value) in ids.into_iter().zip(values) {
        if let Some(version) = decode::<Consent>(value)? {
            resources.push(resource(&app, id, &version).await?);
        }
    }
    Ok(bundle(resources, next, &search, &uri, &headers))
}

/// The consents of a patient are numbered from 1, so their ids need no index.
async fn of_patient(
    app: &App,
    patient: AccountId,
    search: &Search,
) -> Result<(Vec<ConsentId>, Option<String>), Problem> {
    let page = search.page::<u64>()?;
    let head = look_up::<Patient>(app, &patient, VersionQuery::Latest, Wanted::Nothing).await?;
    let given = head.version.map_or(0, |head| head.value.consents);
    let numbers: Vec<u64> = below(page.before, given.into()).take(page.limit as usize).collect();
    let next = numbers.last().filter(|last| **last > 1).map(u64::to_string);
    let chain = app.node().rules().chain();
    let ids = numbers.into_iter().filter_map(|number| u32::try_from(number).ok());
    Ok((ids.map(|number| ConsentId::derive(chain, patient, number)).collect(), next))
}

async fn all(app: &App, search: &Search) -> Result<(Vec<ConsentId>, Option<String>), Problem> {
    let page = search.page::<i64>()?;
    let filter =
        ObjectFilter { kind: ObjectKind::Consent, organisation: None, times: Default::default() };
    let rows = app.index(move |index| index.objects(filter, page)).await?;
    let next =
        rows.last().filter(|_| rows.len() >= page.limit as usize).map(|row| row.number.text());
    Ok((rows.iter().map(|row| ConsentId(row.object.id)).collect(), next))
}

async fn resource(
    app: &App,
    id: ConsentId,
    version: &Versioned<Consent>,
) -> Result<Resource, Problem> {
    let Versioned { version: number, height, value: consent, .. } = version;
    let (height, since) = (*height, consent.since);
    let (time_ms, since_ms) =
        app.index(move |index| Ok((index.time_of(height)?, index.time_of(since)?))).await?;
    let statement = Statement {
        id,
        patient: &consent.patient,
        organisation: &consent.organisation,
        provisions: &consent.provisions,
        form: &consent.form,
        is_withdrawn: consent.withdrawn.is_some(),
    };
    let mut content = statement.to_json();
    if let Some(since) = since_ms.and_then(instant) {
        content["dateTime"] = json!(since);
    }
    // The patient or a guardian, who is a patient of the same hospital.
    content["performer"] = json!([codes::patient(&consent.signed_by)]);
    Ok(Resource { kind: "Consent", id: id.to_string(), version: *number, time_ms, content })
}

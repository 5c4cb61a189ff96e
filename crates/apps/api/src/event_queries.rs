//! Filters of events and their form in JSON, for lists and live events.

use medveil_ledger::state::Record as _;
use medveil_ledger::state::consent::{Consent, ConsentEffect};
use medveil_ledger::{AccountId, ConsentId, Event, ObjectRef, OrganisationId};
use medveil_node::index::{EventFilter, EventRow, Page, Place};
use medveil_protocol::{Event as EventBody, build};

use crate::{
    app::App,
    lookup::{decode, key_of, read},
    node_reads::NodeReads,
    problem::Problem,
    proof::Wanted,
    query::{Params, bad},
};

/// The filters that lists and live events share.
pub(crate) const FILTERS: [&str; 4] = ["kind", "organisation", "object", "account"];

/// Reads events of several kinds, newest first.
pub(crate) async fn of_kinds(
    reads: &NodeReads,
    filter: EventFilter,
    kinds: &'static [&'static str],
    page: Page<Place>,
) -> Result<Vec<EventRow>, Problem> {
    reads
        .index(move |index| {
            let mut rows = Vec::new();
            for kind in kinds {
                let filter = EventFilter { kind: Some((*kind).to_owned()), ..filter.clone() };
                rows.extend(index.event_list(&filter, page)?);
            }
            rows.sort_unstable_by_key(|row| std::cmp::Reverse(row.place));
            rows.truncate(page.limit as usize);
            Ok(rows)
        })
        .await
}

/// Reads the filter from the parameters of a request.
pub(crate) fn filter(params: &Params) -> Result<EventFilter, Problem> {
    let kind = match params.get("kind") {
        Some(name) => Some(
            medveil_ledger::event::kind(name)
                .ok_or_else(|| bad("kind", "a kind of event such as `dataset.registered`"))?
                .name
                .to_owned(),
        ),
        None => None,
    };
    Ok(EventFilter {
        kind,
        organisation: params.parse::<OrganisationId>("organisation", "an organisation's name")?,
        object: params.parse::<ObjectRef>("object", "`KIND/ID`, such as `dataset/HEX`")?,
        about: None,
        actor: params.parse::<AccountId>("account", "64 hexadecimal digits")?,
        times: Default::default(),
    })
}

/// An event of the index in JSON.
pub(crate) fn value(row: &EventRow) -> EventBody {
    event_value(&row.event, row.place, row.time_ms)
}

/// Events of the index in JSON. Those about a consent say whether it permits or denies, and
/// attestations whether a node made them. The chain's events say neither.
pub(crate) async fn described(app: &App, rows: &[EventRow]) -> Result<Vec<EventBody>, Problem> {
    /// The number of consents that are read at once.
    const BATCH: usize = 32;
    let mut events: Vec<_> = rows.iter().map(value).collect();
    let is_wanted = |kind: &str| ["consent.granted", "consent.withdrawn"].contains(&kind);
    let mut wanted: Vec<_> = events.iter_mut().filter(|event| is_wanted(&event.kind)).collect();
    for batch in wanted.chunks_mut(BATCH) {
        let ids = batch.iter().map(|event| ConsentId(event.object.id));
        let keys = ids.flat_map(|id| [Consent::version_key(&id, 1), Consent::head_key(&id)]);
        let (_, values, _) = read(app, keys.map(key_of).collect(), Wanted::Nothing).await?;
        for (event, [first, current]) in batch.iter_mut().zip(values.as_chunks().0) {
            // The first version has a key of its own only once a second one replaces it.
            let first = first.clone().filter(|_| event.kind == "consent.granted");
            let consent = decode::<Consent>(first.or_else(|| current.clone()))?;
            event.consent_effect = consent.map(|found| ConsentEffect::of(&found.value.provisions));
        }
    }

    for event in &mut events {
        let is_attestation = ["destruction.attested", "deletion.attested"].contains(&&*event.kind);
        if let Some(actor) = event.actor.filter(|_| is_attestation) {
            let is_node = app.node().is_node(actor).await;
            event.by_node = Some(is_node.map_err(|_| Problem::of("node.not_ready"))?);
        }
    }
    Ok(events)
}

/// An event in JSON.
pub(crate) fn event_value(event: &Event, place: Place, time_ms: u64) -> EventBody {
    build!(EventBody {
        kind: event.kind.to_string(),
        height: event.height,
        transaction: event.transaction,
        actor: event.actor,
        organisation: event.organisation,
        object: event.object,
        facts: event.facts.as_slice().into(),
        id: place.to_string(),
        index: place.index,
        time_ms,
        consent_effect: None,
        by_node: None
    })
}

//! Filters of events and their form in JSON, for lists and live events.

use medveil_ledger::{AccountId, Event, ObjectRef, OrganisationId};
use medveil_node::index::{EventFilter, EventRow, Page, Place};
use medveil_protocol::{Event as EventBody, build};

use crate::{
    node_reads::NodeReads,
    problem::Problem,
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
        time_ms
    })
}

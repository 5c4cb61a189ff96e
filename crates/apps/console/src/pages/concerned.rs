//! The requests and contracts that some events are about, so that a regulator can act on them.

use std::collections::BTreeSet;

use maud::{Html, html};
use medveil_ledger::{
    Digest, ObjectKind, ObjectRef,
    state::{release::Release, request::Request},
};
use medveil_protocol::{Event, Record};

use crate::visit::{Fault, Visit};

/// The number of latest events that are followed.
const FOLLOWED: usize = 20;

/// The contracts first, then the requests.
pub(super) async fn objects(visit: &Visit, events: &[Event]) -> Result<Vec<ObjectRef>, Fault> {
    let mut named = BTreeSet::new();
    for event in events.iter().take(FOLLOWED) {
        named.insert(event.object);
        for (name, kind) in NAMES {
            named.extend(event.facts.get(name).and_then(|id| object(kind, &id.to_string())));
        }
        // A refusal names its object only in its transaction.
        if event.object.kind == ObjectKind::Transaction
            && let Some(transaction) = visit.transaction(Digest(event.object.id)).await?
        {
            let fields = &transaction.action.fields;
            let fields = fields.get("ask").and_then(|ask| ask.as_object()).unwrap_or(fields);
            for (name, kind) in NAMES {
                named.extend(fields.get(name).and_then(|id| object(kind, id.as_str()?)));
            }
        }
    }

    let (mut contracts, mut requests) = (BTreeSet::new(), BTreeSet::new());
    for object in named {
        let id = Digest(object.id);
        match object.kind {
            ObjectKind::Contract => _ = contracts.insert(object),
            ObjectKind::Request => _ = requests.insert(object),
            ObjectKind::Release => {
                let release = visit.allowed::<Record<Release>>(format!("releases/{id}")).await?;
                requests.extend(release.map(|found| ObjectRef::request(found.value.request)));
            }
            _ => {}
        }
    }
    let mut known = Vec::new();
    for object in requests {
        let path = format!("requests/{}", Digest(object.id));
        if let Some(request) = visit.allowed::<Record<Request>>(path).await? {
            contracts.insert(ObjectRef::contract(request.value.ask.contract));
            known.push(object);
        }
    }
    Ok(contracts.into_iter().chain(known).collect())
}

/// A link to each object.
pub(super) fn links(objects: &[ObjectRef]) -> Html {
    html! { @for object in objects { div { (crate::parts::object(&object.to_string())) } } }
}

/// The names under which facts and actions refer to these objects.
const NAMES: [(&str, ObjectKind); 4] = [
    ("contract", ObjectKind::Contract),
    ("request", ObjectKind::Request),
    ("project", ObjectKind::Request),
    ("release", ObjectKind::Release),
];

fn object(kind: ObjectKind, id: &str) -> Option<ObjectRef> {
    id.parse().ok().map(|Digest(id)| ObjectRef { kind, id })
}

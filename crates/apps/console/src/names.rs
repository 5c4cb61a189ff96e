//! Names of organisations, for people.

use std::collections::BTreeMap;

use maud::{Html, html};
use medveil_ledger::{OrganisationId, state::organisation::Organisation};
use medveil_protocol::Record;

use crate::visit::{Fault, Look, Visit, part};

/// The names of all members by their ids.
#[derive(Default)]
pub(crate) struct Names {
    names: BTreeMap<String, String>,
    is_chinese: bool,
}

impl Names {
    /// Asks for the members.
    pub(crate) async fn ask(visit: &Visit) -> Result<Self, Fault> {
        let members = visit.all::<Record<Organisation>>("members", |_| true).await?;
        let name = |member: &Record<Organisation>| {
            let full = member.value.name.to_string();
            (member.id.clone(), in_language(visit, &full).to_owned())
        };
        Ok(Self { names: members.iter().map(name).collect(), is_chinese: visit.is_chinese() })
    }

    /// The name of an organisation, or its id if there is none.
    pub(crate) fn of<'a>(&'a self, id: &'a str) -> &'a str {
        self.names.get(id).map_or(id, String::as_str)
    }

    /// The ids and names of all members, in the order of their ids.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&str, &str)> {
        self.names.iter().map(|(id, name)| (id.as_str(), name.as_str()))
    }

    /// A link to an organisation.
    pub(crate) fn link(&self, id: impl Into<Option<OrganisationId>>) -> Html {
        html! {
            @match id.into().as_ref().map(OrganisationId::as_str) {
                Some(id) => a href={ "/members/" (part(id)) } { bdi { (self.of(id)) } },
                None => "–",
            }
        }
    }

    /// Links to several organisations.
    pub(crate) fn links<'a>(&self, ids: impl IntoIterator<Item = &'a OrganisationId>) -> Html {
        let comma = if self.is_chinese { "、" } else { ", " };
        html! {
            @for (at, id) in ids.into_iter().enumerate() { @if at > 0 { (comma) } (self.link(*id)) }
        }
    }
}

/// The part of a name in the language of the page. Many organisations have a name in both, one
/// after the other: `第一医院 First Hospital`.
pub(crate) fn in_language<'a>(look: &Look, name: &'a str) -> &'a str {
    look.language.part_of(name)
}

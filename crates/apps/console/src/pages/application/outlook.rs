//! What could make a release fail after its approval.
//!
//! The hospital enforces these rules. The form predicts them from the catalogue, the plan and the
//! applicant's own releases, so it reveals nothing about patients.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use maud::{Html, html};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::plan::{Knows, Plan};
use medveil_ledger::{
    OrganisationId,
    state::request::{Ask, Request, Subject},
    vocabulary::DataClass,
};
use medveil_protocol::{CatalogueEntry, Dossier, Record, Variable, document::DocumentKind};
use serde::Deserialize;

use super::{
    Offer,
    variables::{is_unclassified, removes},
};
use crate::{
    pages::catalogue::{self, kind},
    visit::{Fault, Look, Visit},
};

/// An application for a release, before it is signed.
pub(super) struct Outlook<'a> {
    ask: &'a Ask,
    columns: Columns,
    plan: Option<Arc<Plan>>,
}

/// The columns of any selection, including one from the command line. No tables means all.
#[derive(Default, Deserialize)]
struct Columns {
    release: BTreeMap<String, Table>,
}

#[derive(Deserialize)]
struct Table {
    columns: Option<Vec<String>>,
}

impl<'a> Outlook<'a> {
    pub(super) async fn new(
        visit: &Visit,
        offer: &Offer,
        ask: &'a Ask,
        selection: Option<&str>,
    ) -> Result<Self, Fault> {
        let plan = catalogue::plan(visit, offer.id, offer.terms()).await?;
        Ok(Self { ask, columns: selection.and_then(Columns::parse).unwrap_or_default(), plan })
    }

    /// Says which demographic variables to choose, if they differ from an earlier release's.
    pub(super) async fn conflict(
        &self,
        visit: &Visit,
        applicant: OrganisationId,
    ) -> Result<Option<String>, Fault> {
        let overlaps = |it: &Record<Request>| {
            it.value.ask.subject == Subject::Cohort
                && !it.value.released.is_disjoint(&self.ask.datasets)
        };
        let list = format!("requests?organisation={applicant}");
        for earlier in visit.all(&list, overlaps).await? {
            let Some(columns) = Columns::of(visit, &earlier).await? else { continue };
            if columns.release.is_empty() && self.columns.release.is_empty() {
                continue;
            }
            for dataset in earlier.value.released.intersection(&self.ask.datasets) {
                let entry = visit.allowed::<CatalogueEntry>(format!("catalogue/{dataset}")).await?;
                let Some(found) = entry.and_then(|entry| entry.description) else { continue };
                let now = self.demographics(&found.variables, self.ask, &self.columns);
                let before = self.demographics(&found.variables, &earlier.value.ask, &columns);
                if !now.is_empty() && !before.is_empty() && now != before {
                    return Ok(Some(same_or_none(visit, &Vec::from_iter(before))));
                }
            }
        }
        Ok(None)
    }

    /// The conditions that depend on the data, and so are checked only after approval.
    pub(super) fn conditions(&self, look: &Look, offer: &Offer, has_criteria: bool) -> Html {
        let privacy = self.plan.as_ref().and_then(|plan| plan.privacy.as_ref());
        let is_needed = |it: &&Variable| {
            self.columns.has(it) && privacy.is_some_and(|privacy| privacy.needs(&it.name, kind(it)))
        };
        let needed = offer.variables.0.iter().filter(is_needed).map(|it| it.name.as_str());
        let needed = Vec::from_iter(BTreeSet::from_iter(needed)).join(look.say(", ", "、"));
        html! {
            @if !needed.is_empty() {
                p .notice {
                    (look.say(
                        "The contract requires these to stay usable: ", "合同要求保留以下变量："
                    ))
                    bdi { (needed) }
                    (look.say(
                        ". If the cohort is too small to keep them safely, the release fails even \
                         after approval. Only those that the study needs should be requested.",
                        "。队列过小、无法安全保留时，即使获批也无法交付。研究用不到的请勿申请。"
                    ))
                }
            }
            @if has_criteria {
                p .note {
                    (look.say("The criteria must include at least ", "纳入和排除的患者均须至少 "))
                    (offer.terms().min_cohort)
                    (look.say(
                        " patients and exclude at least as many. A cohort that differs only \
                         slightly from one already received is refused.",
                        " 名。与已获得的队列仅有少量差异的，不予交付。"
                    ))
                }
            }
        }
    }

    fn demographics(&self, all: &[Variable], ask: &Ask, columns: &Columns) -> BTreeSet<String> {
        let is_released = |it: &&Variable| {
            kind(it).is_some_and(|kind| Knows::Demographics.of(kind))
                && (!is_unclassified(it) || ask.classes.len() == DataClass::ALL.len())
                && it.classes.iter().all(|class| ask.classes.contains(class))
                && columns.has(it)
                && !self.plan.as_ref().is_some_and(|plan| removes(plan, it))
        };
        all.iter().filter(is_released).map(|it| it.name.to_lowercase()).collect()
    }
}

impl Columns {
    fn parse(selection: &str) -> Option<Self> {
        let all: toml::Table = selection.parse().ok()?;
        // Only the hospital knows which columns a list of variables denotes.
        let keeps_others = all.get("others").and_then(toml::Value::as_str) == Some("keep");
        (keeps_others || !all.contains_key("variables")).then(|| all.try_into().ok())?
    }

    /// `None` if this node cannot read the request's selection.
    async fn of(visit: &Visit, request: &Record<Request>) -> Result<Option<Self>, Fault> {
        if !DocumentKind::Selection.matches(request.value.ask.query) {
            return Ok(Some(Self::default()));
        }
        let dossier = visit.allowed::<Dossier>(format!("requests/{}/dossier", request.id)).await?;
        Ok(dossier.and_then(|dossier| Self::parse(&dossier.criteria?)))
    }

    fn has(&self, variable: &Variable) -> bool {
        let lists = |names: &Vec<String>| names.iter().any(|it| same_header(it, &variable.name));
        self.release.is_empty()
            || self.release.iter().any(|(name, table)| {
                let stem = std::path::Path::new(name).file_stem().unwrap_or_default();
                (*name == variable.table || stem.eq_ignore_ascii_case(&variable.table))
                    && table.columns.as_ref().is_none_or(lists)
            })
    }
}

fn same_or_none(look: &Look, earlier: &[String]) -> String {
    let rule = look.say(
        "Releases with different demographic variables could be combined to identify patients. \
         Use none, also in your criteria, or tick exactly those that your organisation already \
         has: ",
        "人口学变量不同的发布包可被拼接以识别患者。请不使用人口学变量（包括筛选条件），\
         或勾选与贵机构已获数据完全相同的变量：",
    );
    format!("{rule}{}", earlier.join(look.say(", ", "、")))
}

#[cfg(test)]
mod tests {
    use super::{super::cohort::tests::variables, *};

    #[test]
    fn selections_from_the_command_line_are_understood() {
        let names = |columns: Columns| {
            Vec::from_iter(variables().0.into_iter().filter(|it| columns.has(it)).map(|it| it.name))
        };
        let text = "release.'Visits.csv' = { columns = ['age'], required = true }\n[release.labs]";
        assert_eq!(names(Columns::parse(text).unwrap()), ["age", "item"]);
        assert_eq!(names(Columns::default()).len(), 5);
    }
}

//! Authorises cross-border transfers, and counts the people that they affect.
//!
//! Data leave with an access. So that is where persons are counted, and an access that would reach
//! a threshold without the papers for it is refused whole. A request is checked with the smallest
//! cohort that it can get, so that nobody prepares a release that could never leave.

use crate::action::ExportDeclare;
use crate::call::{Call, Halt};
use crate::encoding::Canonical;
use crate::id::{DatasetId, Digest, ObjectRef, OrganisationId, ReleaseId};
use crate::refusal::fact;
use crate::state::dataset::Dataset;
use crate::state::destruction::HOLDER_RULES;
use crate::state::export::{Departure, ExportRefusal, Filing, Outflow, Regime, Review, Route};
use crate::state::key::{self, Domain, Key};
use crate::state::release::Release;
use crate::state::request::Ask;
use crate::state::{Record, State, Versioned};
use crate::terms::Terms;
use crate::vocabulary::DataClass;

/// A use abroad under the rule in force.
pub(crate) struct Crossing<'a> {
    regime: Regime,
    recipient: OrganisationId,
    terms: &'a Terms,
    datasets: &'a [(DatasetId, Versioned<Dataset>)],
}

impl<'a> Crossing<'a> {
    /// EXP-2: the crossing of a request; `None` for a use at home, or while no rule is in force.
    pub(crate) fn of(
        state: &State<'_>,
        ask: &Ask,
        recipient: OrganisationId,
        terms: &'a Terms,
        datasets: &'a [(DatasetId, Versioned<Dataset>)],
    ) -> Result<Option<Self>, Halt> {
        let Some(Versioned { value: regime, .. }) = state.latest::<Regime>(&())? else {
            return Ok(None);
        };
        if ask.abroad.is_none() && regime.abroad.contains(&recipient) {
            return Err(ExportRefusal::Undeclared { organisation: recipient }.into());
        }
        Ok(ask.abroad.map(|_| Crossing { regime, recipient, terms, datasets }))
    }

    /// EXP-4, EXP-5: refuses a request if not even the smallest cohort of a dataset could leave.
    pub(crate) fn check_request(&self, state: &State<'_>) -> Result<(), Halt> {
        let owners = self.datasets.iter().map(|(_, dataset)| dataset.value.organisation);
        state.request_keys(owners.flat_map(|owner| {
            [Filing::head_key(&Filing::id(owner, self.recipient)), Outflow::head_key(&owner)]
        }))?;
        for (id, dataset) in self.datasets {
            self.admit(state, *id, &dataset.value, self.terms.min_cohort.into())?;
        }
        Ok(())
    }

    /// EXP-4 to EXP-7: lets a version of a release leave, and counts its patients.
    pub(crate) fn send(
        &self,
        call: &mut Call<'_, '_>,
        id: ReleaseId,
        version: u64,
        release: &Release,
    ) -> Result<(), Halt> {
        let (exporter, key) = (release.organisation, Departure::last_key(&id));
        let filing = Filing::head_key(&Filing::id(exporter, self.recipient));
        call.state.request_keys([filing, Outflow::head_key(&exporter), key])?;
        let year = Outflow::default().at(call.now_ms()).year;
        let last = call.state.read::<Departure>(&key)?.filter(|last| last.year == year);
        let (is_counted, unbroken) = match last {
            Some(last) if last.version == version => (true, last.unbroken),
            // REL-5: without added patients, an earlier version has them all.
            Some(last) if last.unbroken && last.version + 1 == version => {
                (release.figures.added == 0, true)
            }
            _ => (false, version == 1),
        };
        let mut persons = if is_counted { 0 } else { release.figures.patients };
        if let Some(last) = last.filter(|last| last.version != version)
            && call.parameters.rules >= HOLDER_RULES
        {
            let declared = declared(call.state, (id, version), release, last)?;
            persons = persons.min(declared.unwrap_or(persons));
            // The owner's next declaration needs all versions that have left.
            let before = call.state.latest::<Departure>(&id)?.map_or(0, |before| before.version);
            call.state.append_version(&id, before, last);
        }

        let found = self.datasets.iter().find(|(id, _)| *id == release.dataset);
        let (dataset, record) = found.expect("a release is of a dataset of its request");
        let (count, route) = self.admit(call.state, *dataset, &record.value, persons)?;
        call.state.write(key, Departure { year, version, unbroken }.encode());
        if persons == 0 {
            return Ok(());
        }
        let before = call.state.latest::<Outflow>(&exporter)?.map_or(0, |before| before.version);
        call.state.append_version(&exporter, before, count);
        call.emit(
            "export.counted",
            ObjectRef::organisation(exporter),
            vec![
                fact("release", id),
                fact("recipient", self.recipient),
                fact("persons", persons),
                fact("route", route),
                fact("year", count.year),
                fact("ordinary", count.ordinary),
                fact("sensitive", count.sensitive),
            ],
        );
        Ok(())
    }

    /// The owner's count with more persons, and the route of its papers, if they allow it.
    fn admit(
        &self,
        state: &State<'_>,
        id: DatasetId,
        dataset: &Dataset,
        persons: u64,
    ) -> Result<(Outflow, Route), Halt> {
        let (exporter, recipient) = (dataset.organisation, self.recipient);
        let now_ms = state.block().time_ms;
        let filing = state.latest::<Filing>(&Filing::id(exporter, recipient))?;
        let Filing { route: filed, until_ms, review, .. } =
            filing.ok_or(ExportRefusal::NoPapers { exporter, recipient })?.value;
        if review != Review::Confirmed {
            return Err(ExportRefusal::Unconfirmed { exporter, review }.into());
        }
        if now_ms >= until_ms {
            return Err(ExportRefusal::Expired { exporter, until_ms }.into());
        }
        let before = state.latest::<Outflow>(&exporter)?.map(|count| count.value);
        let mut count = before.unwrap_or_default().at(now_ms);
        let kind =
            if self.is_sensitive(dataset) { &mut count.sensitive } else { &mut count.ordinary };
        *kind = kind.saturating_add(persons);
        let needed = self.regime.route(exporter, self.regime.important.contains(&id), count);
        if !filed.covers(needed) {
            let Outflow { ordinary, sensitive, .. } = count;
            return Err(
                ExportRefusal::Route { exporter, filed, needed, ordinary, sensitive }.into()
            );
        }
        Ok((count, filed))
    }

    /// Information on health is sensitive (PIPL Art. 28), and de-identified data are still personal
    /// information. The contract's classes count, since its plan decides what a release holds.
    fn is_sensitive(&self, dataset: &Dataset) -> bool {
        self.terms.classes.iter().any(|class| *class != DataClass::Demographics)
            || dataset.fingerprint.level.number() > 3
    }
}

/// The key of the [`ExportDeclare`] about a version of a release.
pub(crate) fn declaration_key(release: ReleaseId, version: u64) -> Key {
    let id = Digest::of("medveil/export-declaration/1", &[&release.0, &version.to_be_bytes()]);
    key::plain(Domain::Departure, &id).in_table(1)
}

/// EXP-7: the new persons of a version that leaves after `last`, if its owner has declared them.
fn declared(
    state: &State<'_>,
    (id, version): (ReleaseId, u64),
    release: &Release,
    last: Departure,
) -> Result<Option<u64>, Halt> {
    let found = state.read::<ExportDeclare>(&declaration_key(id, version))?;
    let found = found.filter(|found| (found.root, found.year) == (release.figures.root, last.year));
    let follows_last = last.version + 1 == version;
    Ok(found.map(|found| if follows_last { found.persons_after_present } else { found.persons }))
}

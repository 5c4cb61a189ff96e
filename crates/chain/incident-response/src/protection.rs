//! The steps that follow from who is affected: new data keys, and notices to patients.

use medveil_incidents::{Case, Emergency, Impact, Progress, Remedy, Step, referral_notice};
use medveil_ledger::action::{CustodyRetire, IncidentNotify};
use medveil_ledger::role::Capacity;
use medveil_ledger::state::custody::Custody;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::release::Release;
use medveil_ledger::{Action, CustodyId, ObjectRef, OrganisationId};
use medveil_protocol::{Event, Record};

use crate::remedies::again;
use crate::{Frontend, Response};

impl<F: Frontend> Response<F> {
    /// Has everything sealed again whose data key a stolen key has asked for.
    ///
    /// # Errors
    /// The node cannot be asked.
    pub fn reseal(&mut self, case: &Case, affected: &Impact) -> Result<(), F::Error> {
        if case.emergency != Emergency::StolenKey {
            return Ok(());
        }
        for exposure in &affected.data.releases {
            let release = self.get::<Record<Release>>(&format!("releases/{}", exposure.release))?;
            let object = ObjectRef::release(exposure.release);
            let is_ended =
                self.find::<Record<Destruction>>(&format!("destructions/{object}"))?.is_some();
            let exposed = exposure.versions.keys().max().copied();
            match release.value.figures.custody {
                Some(id) if !is_ended => {
                    // Its custodian retires a delivery that is replaced, under whatever number.
                    let is_current = exposed == Some(release.version);
                    let stored =
                        if is_current { self.stored_at(id, release.height)? } else { None };
                    self.retire(case, id, exposure.owner, stored.or(exposed))?;
                }
                _ => {}
            }
        }
        for (id, owner) in &affected.data.objects {
            if self
                .find::<Record<Destruction>>(&format!("destructions/{}", ObjectRef::custody(*id)))?
                .is_none()
            {
                self.retire(case, *id, *owner, None)?;
            }
        }
        Ok(())
    }

    /// The version that an object had at a height. It counts deliveries that were never posted.
    fn stored_at(&self, id: CustodyId, height: u64) -> Result<Option<u64>, F::Error> {
        let object = ObjectRef::custody(id);
        let events =
            self.recent::<Event>(&format!("events?kind=custody.registered&object={object}"))?;
        let earlier = events.iter().filter(|event| event.height <= height);
        Ok(earlier.filter_map(|event| event.facts.number("version")).max())
    }

    /// Retires an object up to the version that is `exposed`, or else all that it was at the alarm.
    fn retire(
        &mut self,
        case: &Case,
        id: CustodyId,
        owner: OrganisationId,
        exposed: Option<u64>,
    ) -> Result<(), F::Error> {
        let object = ObjectRef::custody(id);
        let kept = self.get::<Record<Custody>>(&format!("custody/{id}"))?;
        let latest = kept.version;
        let retired =
            self.recent::<Event>(&format!("events?kind=custody.retired&object={object}"))?;
        let is_enough = |event: &&Event| match exposed {
            Some(exposed) => event.facts.number("version") >= Some(exposed),
            None => event.time_ms >= case.discovered_ms,
        };
        let retired =
            retired.iter().find(is_enough).and_then(|event| event.facts.number("version"));
        let name = self.frontend.name(owner);
        let version = retired.or(exposed).unwrap_or(latest);
        let step = |remedy, progress| Step::new(remedy, object, progress);
        if retired.is_some() {
            self.steps.push(step(Remedy::RetireKey, Progress::Before));
        } else if (owner == self.organisation || self.is_regulator)
            && self.capacity != Capacity::Staff
        {
            self.take_later(Remedy::RetireKey, object, CustodyRetire { object: id, version })?;
        } else if latest <= version {
            let waits = step(Remedy::RetireKey, Progress::Waits).saying(
                format!("for an administrator of {name} or of a regulator"),
                format!("须由 {name} 或监管机构的管理员办理"),
            );
            self.steps.push(waits.then(again(case)));
        }
        let waits = step(Remedy::Reseal, Progress::Waits);
        self.steps.push(if latest > version {
            step(Remedy::Reseal, Progress::Before)
        } else if is_release_label(kept.value.label.as_str()) {
            waits.saying(
                format!("for the custodian of {name}, which does it automatically"),
                format!("由 {name} 的托管程序自动执行"),
            )
        } else {
            waits
                .saying(format!("for {name}"), format!("须由 {name} 办理"))
                .then(format!("medveil vault reseal {id}"))
        });
        Ok(())
    }

    /// Notifies the signer's own patients.
    ///
    /// # Errors
    /// The node cannot be asked.
    pub fn notify(&mut self, affected: &Impact) -> Result<(), F::Error> {
        let Some(incident) = self.incident else { return Ok(()) };
        let (own, about) = (self.organisation, ObjectRef::incident(incident));
        let affected = affected.of_owner(own);
        let mut releases: Vec<_> =
            affected.data.releases.iter().map(|it| Some(it.release)).collect();
        if !affected.data.datasets.is_empty() || !affected.data.objects.is_empty() {
            releases.push(None);
        }
        let given = self.recent::<Event>(&format!(
            "events?kind=incident.notified&organisation={own}&object={about}"
        ))?;
        for release in releases {
            let object = release.map_or(ObjectRef::organisation(own), ObjectRef::release);
            if given.iter().any(|event| event.facts.parse("release") == release) {
                self.steps.push(Step::new(Remedy::Notify, object, Progress::Before));
            } else {
                self.take_later(Remedy::Notify, object, IncidentNotify { incident, release })?;
            }
        }
        for patient in affected.referred_patients() {
            let notice = referral_notice(incident, patient);
            let object = notice.object;
            let given = self.recent::<Event>(&format!(
                "events?kind=audit.notarised&organisation={own}&object={object}"
            ))?;
            if given.iter().any(|event| event.facts.parse("details") == Some(notice.details)) {
                self.steps.push(Step::new(Remedy::Notify, object, Progress::Before));
            } else {
                self.take(Remedy::Notify, object, notice)?;
            }
        }
        Ok(())
    }

    /// Takes a step of a later edition of the rules, or says that it waits for the vote on them.
    fn take_later(
        &mut self,
        remedy: Remedy,
        object: ObjectRef,
        action: impl Into<Action>,
    ) -> Result<(), F::Error> {
        let action: Action = action.into();
        let needed = action.spec().edition();
        if self.get::<Record<Parameters>>("parameters/current")?.value.rules >= needed {
            return self.take(remedy, object, action).map(drop);
        }
        let step = Step::new(remedy, object, Progress::Waits)
            .saying("for the members to adopt newer rules", "须先由成员表决采用更新的规则")
            .then(format!("medveil governance propose change-parameters rules={needed}"));
        self.steps.push(step);
        Ok(())
    }
}

/// Whether a label is one that a custodian gives to a release.
pub fn is_release_label(label: &str) -> bool {
    label.strip_prefix("r-").is_some_and(|id| id.len() == 24 && hex::decode(id).is_ok())
}

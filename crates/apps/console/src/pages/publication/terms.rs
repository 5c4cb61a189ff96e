//! Reads the terms of a contract from their form.

use chrono::{DateTime, Local, NaiveDate, NaiveTime, TimeZone as _, Utc};
use medveil_deid_core::plan::Plan;
use medveil_ledger::{
    Digest, OrganisationId, Slug,
    bounded::BoundedSet,
    role::Role,
    terms::{
        Approvals, ConsentMode, Epsilon, ExportRule, OnWithdrawal, Price, RateLimit, ReleaseModel,
        Sandbox, Term, Terms,
    },
    vocabulary::{Condition, DataClass, Purpose, Recipients, StudyId},
};

use super::{
    Draft,
    defaults::{beginning, datasets},
    plan,
};
use crate::{
    fields::{Checked, millionths},
    visit::Look,
};

pub(super) const HOUR_MS: u64 = 3_600_000;
pub(super) const DAY_MS: u64 = 24 * HOUR_MS;

pub(crate) fn day_of(ms: u64) -> String {
    let at = i64::try_from(ms).ok().and_then(DateTime::<Utc>::from_timestamp_millis);
    at.map_or(String::new(), |at| at.with_timezone(&Local).format("%Y-%m-%d").to_string())
}

/// Midnight at the node. An unchanged date keeps its time of day.
pub(crate) fn read_date(text: &str, before: u64) -> Option<u64> {
    if text == day_of(before) {
        return Some(before);
    }
    let day = NaiveDate::parse_from_str(text, "%Y-%m-%d").ok()?.and_time(NaiveTime::MIN);
    u64::try_from(Local.from_local_datetime(&day).earliest()?.timestamp_millis()).ok()
}

/// Parses the form. Errors are noted beside their fields.
pub(super) fn read(look: &Look, draft: &Draft, checked: &mut Checked<'_>) -> Option<Terms> {
    let form = checked.form;
    let wrong = look.say("Enter a valid number.", "请输入有效数值。");
    let some = look.say("Choose at least one.", "请至少选择一项。");
    let purposes = form.chosen("purpose", Purpose::ALL, Purpose::name);
    let purposes = checked.need(
        "purpose",
        BoundedSet::new(purposes).ok(),
        look.say("Choose one to sixteen.", "请选择一至十六项。"),
    );
    let classes = form.chosen("class", DataClass::ALL, DataClass::name);
    let classes = checked.need("class", BoundedSet::new(classes).ok(), some);
    let conditions =
        BoundedSet::new(form.chosen("condition", Condition::ALL, Condition::name)).ok();
    let roles = form.chosen("role", Role::ALL, Role::name);
    let members = form.all("member").filter_map(|id| id.parse().ok());
    let recipients = checked.need("role", Recipients::new(roles, members).ok(), some);
    let study = study(look, draft, checked);
    let plan = digest_of_plan(look, draft, checked);
    let ethics = checked.digest(look, "ethics");
    let consent = match form.get("consent") {
        "opt-out" => Some(ConsentMode::OptOut),
        "waiver" => {
            let missing = look.say(
                "A waiver needs its decision or legal basis.",
                "免除知情同意须提供批件或法律依据。",
            );
            checked.need("ethics", ethics, missing).map(|ethics| ConsentMode::Waiver { ethics })
        }
        _ => Some(ConsentMode::Required),
    };
    let mut millionths = |name: &str| checked.need(name, millionths(form.get(name)), wrong);
    let risk = millionths("risk").and_then(|percent| u32::try_from(percent / 100).ok());
    let epsilon =
        [millionths("epsilon"), millionths("epsilon-total"), millionths("epsilon-recipient")];
    let fen = millionths("price").map(|yuan| yuan / 10_000);
    let mut share = |name: &str| millionths(name).and_then(|it| u16::try_from(it / 10_000).ok());
    let patients = share("share-patients");
    let shares =
        draft.owners().into_iter().map(|owner| Some((owner, share(&format!("share-{owner}"))?)));
    let shares: Option<std::collections::BTreeMap<OrganisationId, u16>> = shares.collect();
    let shares = shares.map(|shares| shares.into_iter().filter(|(_, share)| *share > 0).collect());
    let cohort = checked.need("cohort", form.get("cohort").parse().ok(), wrong);
    let needed = checked.need("needed", form.get("needed").parse().ok(), wrong);
    let per_account = checked.need("rate-account", form.get("rate-account").parse().ok(), wrong);
    let per_organisation =
        checked.need("rate-organisation", form.get("rate-organisation").parse().ok(), wrong);
    let mut span = |name: &str| {
        let unit = if form.get(&format!("{name}-unit")) == "hours" { HOUR_MS } else { DAY_MS };
        let ms = form.get(name).parse::<u64>().ok().and_then(|number| number.checked_mul(unit));
        checked.need(name, ms, wrong)
    };
    let (access_ms, destroy_ms, window_ms) = (span("access"), span("destroy"), span("rate-window"));
    let day = look.say("Enter a valid date.", "请输入有效日期。");
    let before = beginning(draft).term;
    let from_ms = checked.need("from", read_date(form.get("from"), before.from_ms), day);
    let until_ms = checked.need("until", read_date(form.get("until"), before.until_ms), day);
    let sandbox = if form.get("sandbox-participants").is_empty() {
        Some(None)
    } else {
        let participants = checked.need(
            "sandbox-participants",
            form.get("sandbox-participants").parse().ok(),
            wrong,
        );
        let records =
            checked.need("sandbox-records", form.get("sandbox-records").parse().ok(), wrong);
        let until_ms = checked.need(
            "sandbox-until",
            read_date(form.get("sandbox-until"), before.until_ms),
            day,
        );
        participants.zip(records).zip(until_ms).map(|((participants, records), until_ms)| {
            Some(Sandbox { participants, records, until_ms })
        })
    };
    let committee = form.all("committee").filter_map(|id| id.parse().ok());
    let committee = checked.need(
        "committee",
        BoundedSet::new(committee).ok(),
        look.say("At most sixteen members.", "最多十六个成员。"),
    );
    let [per_request, total, per_recipient] = epsilon;
    Some(Terms {
        template: draft.template,
        study: study?,
        datasets: datasets(draft),
        purposes: purposes?,
        conditions: conditions?,
        recipients: recipients?,
        classes: classes?,
        commercial: form.get("commercial") == "yes",
        consent: consent?,
        on_withdrawal: only(form.chosen("withdrawal", OnWithdrawal::ALL, OnWithdrawal::name))?,
        plan: plan?,
        release: only(form.chosen("release", ReleaseModel::ALL, ReleaseModel::name))?,
        max_risk_ppm: risk?,
        min_cohort: cohort?,
        epsilon: Epsilon {
            per_request: per_request?,
            total: total?,
            per_recipient: per_recipient?,
        },
        price: Price { fen: fen?, organisations: shares?, patients: patients? },
        rate: RateLimit {
            per_account: per_account?,
            per_organisation: per_organisation?,
            window_ms: window_ms?,
        },
        term: Term {
            from_ms: from_ms?,
            until_ms: until_ms?,
            access_ms: access_ms?,
            destroy_ms: destroy_ms?,
        },
        approvals: approvals(
            form.get("approval"),
            draft,
            Approvals { committee: committee?, needed: needed? },
        )?,
        sandbox: sandbox?,
        export: only(form.chosen("export", ExportRule::ALL, ExportRule::name))?,
    })
}

/// Applies the form's main choice to the committee that its details list.
fn approvals(choice: &str, draft: &Draft, listed: Approvals) -> Option<Approvals> {
    Some(match choice {
        "automatic" => Approvals { committee: BoundedSet::new([]).ok()?, needed: 0 },
        "committee" if listed.committee.is_empty() => {
            Approvals { committee: BoundedSet::new([draft.publisher]).ok()?, needed: 1 }
        }
        "committee" => Approvals { needed: listed.needed.max(1), ..listed },
        _ => listed,
    })
}

fn only<T: Copy>(chosen: Vec<T>) -> Option<T> {
    chosen.first().copied()
}

/// The study: its id, or its sponsor and name.
fn study(look: &Look, draft: &Draft, checked: &mut Checked<'_>) -> Option<Option<StudyId>> {
    let text = checked.form.get("study");
    if text.is_empty() {
        return Some(None);
    }
    let named = text.split_once('/').and_then(|(sponsor, label)| {
        Some(StudyId::derive(draft.chain, sponsor.parse().ok()?, Slug::new(label).ok()?))
    });
    let study = named.or_else(|| text.parse().ok());
    let wrong = look.say("Write it as sponsor/name.", "请按 发起机构/名称 的格式填写。");
    checked.need("study", study, wrong).map(Some)
}

/// The digest of the plan that was chosen or written.
fn digest_of_plan(look: &Look, draft: &Draft, checked: &mut Checked<'_>) -> Option<Digest> {
    if let Some(plan) = plan::agreed(draft, checked.form) {
        let wrong = look.say(
            "This plan links patients, so it needs a study.",
            "此方案需跨院关联患者，请填写所属研究。",
        );
        let fits = !plan.links() || !checked.form.get("study").is_empty();
        return checked.need("study", fits.then(|| Digest(plan.digest())), wrong);
    }
    match checked.form.get(plan::OWN) {
        "" => checked.form.get("plan").parse().ok(),
        text => match Plan::read(text.as_bytes()) {
            Ok(plan) => Some(Digest(plan.digest())),
            Err(fault) => {
                checked.refuse(plan::OWN, fault.to_string());
                None
            }
        },
    }
}

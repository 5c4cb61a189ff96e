//! A patient withdraws. From that block on, the release is refused, and the next version is made
//! without the patient.

use medveil_ledger::action::{AccessRequest, ConsentWithdraw};
use medveil_ledger::state::release::Release;
use medveil_ledger::{ConsentId, ObjectRef};
use medveil_protocol::Record;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::{HOSPITALS, INSTITUTE, INSTITUTE_NODE, Step, Tour, height, organisation};

pub(super) fn shrunk(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let hospital = HOSPITALS[0];
    let owner = organisation(hospital);
    let release = tour.releases[&owner];
    let before = tour.get::<Record<Release>>(hospital, &format!("/api/v1/releases/{release}"))?;
    let version = before.version;
    let (index, visits) = tour.somebody(&owner, 1)?;
    let patient = tour.wallets[&owner][index].handle;
    let consent = ConsentId::derive(tour.chain, patient, 1);
    let withdrawn = tour.act(&tour.patient(&owner, index)?, ConsentWithdraw { consent })?;
    let at = height(&withdrawn);
    // The next version may already exist before the next access.
    let access = AccessRequest { release, version, keys: Default::default() };
    let refused = tour.must_refuse_for(
        &tour.administrator(INSTITUTE)?,
        access,
        &["release.stale", "access.superseded"],
    )?;
    let after = tour.posted(hospital, INSTITUTE_NODE, release, version + 1)?;
    let (old, new) = (&before.value.figures, &after.value.figures);
    let (had, has) = (old.patients, new.patients);
    tour.must(
        has + 1 == had && new.added == 0,
        &format!("the next version has {has} patients after {had}"),
        &format!("下一版有 {has} 名患者，前一版 {had} 名"),
    )?;
    let took = after.time_ms.unwrap_or(0).saturating_sub(tour.time_of(hospital, at)?);
    let next = after.height;
    tour.proofs.push(format!("consent/{consent}"));
    let object = ObjectRef::release(release);
    Ok(Step {
        said: vec![
            tour.say(
                format!(
                    "a patient of {hospital} (visits: {visits}) withdrew at height {at}; the \
                     version before: {}, height {}",
                    refused.name, refused.height
                ),
                format!(
                    "{hospital} 一名有 {visits} 次就诊的患者于高度 {at} 撤回授权；前一版即被拒绝：\
                     {}，高度 {}",
                    refused.name, refused.height
                ),
            ),
            tour.say(
                format!(
                    "{hospital}'s custodian made version {} automatically, posted {:.1} s later: \
                     {has} patients instead of {had}, {} records instead of {}",
                    version + 1,
                    took as f64 / 1e3,
                    new.records,
                    old.records
                ),
                format!(
                    "{hospital} 的托管程序自动生成第 {} 版，{:.1} 秒后登记：\
                     患者 {had} 减为 {has} 名，记录 {} 变为 {} 条",
                    version + 1,
                    took as f64 / 1e3,
                    old.records,
                    new.records
                ),
            ),
        ],
        decided: tour.say("the patient".into(), "患者本人".into()),
        height: next,
        check: format!("medveil audit trail {object} --node {}", tour.url(INSTITUTE_NODE)?),
        facts: json!({
            "consent": consent, "withdrawn_at": at,
            "refused": { "reason": refused.name, "height": refused.height },
            "patients_before": had, "patients_after": has, "posted_at": next,
            "posted_after_ms": took,
        }),
    })
}

//! A grant expires, which blocks access to its release.

use std::time::Duration;

use medveil_ledger::action::AccessRequest;
use medveil_ledger::state::destruction::{Destruction, DestructionCause};
use medveil_protocol::Record;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::consultation::{CONSULTED, Visit};
use super::{HOSPITALS, Step, Tour};

/// The shortest duration of the grant, in milliseconds. In practice it lasts for hours.
const LASTS_MS: u64 = 20_000;

/// The time limit for the custodian to order the destruction after the end of the grant.
const ORDERED: Duration = Duration::from_secs(120);

/// A grant that lasts only a moment.
pub struct ShortGrant(Visit);

pub(super) fn begun(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    // The doctor must see the release within this time. So it is three times as long as an earlier
    // release took on this machine.
    let lasts_ms = LASTS_MS.max(3 * (tour.durations.posted + tour.durations.taken));
    let visit = tour.visited(HOSPITALS[3], "short-consultation", 3, Some(lasts_ms))?;
    let (until, seconds) = (super::time(visit.until_ms), lasts_ms.div_ceil(1000));
    let step = Step {
        said: vec![tour.say(
            format!(
                "a patient of {} let a doctor of `{CONSULTED}` see the history for {seconds} \
                 seconds (visits: {}), until {until}",
                visit.owner, visit.rows
            ),
            format!(
                "{} 的一名患者授权 `{CONSULTED}` 的医生查阅病史 {seconds} 秒：{} 次就诊，\
                 至 {until}",
                visit.owner, visit.rows
            ),
        )],
        decided: tour.say(
            "the patient; the contract decides how long".into(),
            "患者本人；期限依合同".into(),
        ),
        height: visit.height,
        check: format!("medveil request show {} --node {}", visit.request, tour.url(CONSULTED)?),
        facts: json!(
            {
                "request": visit.request, "release": visit.release, "until_ms": visit.until_ms,
                "rows": visit.rows
            }
        ),
    };
    tour.short_grant = Some(ShortGrant(visit));
    Ok(step)
}

pub(super) fn over(tour: &mut Tour<'_>) -> Result<Step, Failure> {
    let Some(ShortGrant(visit)) = tour.short_grant.take() else {
        return Err(Failure::unusable("no grant was given in a step before"));
    };
    let (until_ms, release) = (visit.until_ms, visit.release);
    let what = tour.say("the grant ends".into(), "授权到期".into());
    let left = until_ms.saturating_sub(tour.now_ms(CONSULTED)?);
    tour.wait(&what, Duration::from_millis(left) + Duration::from_secs(60), || {
        Ok((tour.now_ms(CONSULTED)? >= until_ms).then_some(()))
    })?;
    // The custodian may already have ordered the destruction of the ended release.
    let access = AccessRequest { release, version: 1, keys: Default::default() };
    let doctor = tour.administrator(CONSULTED)?;
    let refused = tour.must_refuse_for(&doctor, access, &["request.over", "release.destroyed"])?;
    let what = tour.say("the custodian orders the destruction".into(), "托管程序下令销毁".into());
    let order = tour.wait(&what, ORDERED, || {
        tour.find::<Record<Destruction>>(
            CONSULTED,
            &format!("/api/v1/destructions/release/{release}"),
        )
    })?;
    tour.must(
        order.value.cause == DestructionCause::TermEnded,
        "it is destroyed for another reason than its time",
        "销毁的原因不是期满",
    )?;
    tour.proofs.push(format!("transaction/{}", refused.id));
    let until = super::time(until_ms);
    let compared = refused.compared();
    Ok(Step {
        said: vec![
            tour.say(
                format!(
                    "the grant of {} was over at {until}; the same doctor asked for the same \
                     release: {} ({compared}), recorded at height {}",
                    visit.owner, refused.name, refused.height
                ),
                format!(
                    "{} 的授权于 {until} 期满；同一医生再次访问同一发布：{}（{compared}），\
                     记录于高度 {}",
                    visit.owner, refused.name, refused.height
                ),
            ),
            tour.say(
                format!(
                    "{}'s custodian ordered its destruction automatically: term-ended, height {}",
                    visit.owner, order.height
                ),
                format!("{} 的托管程序自行下令销毁：期满，高度 {}", visit.owner, order.height),
            ),
        ],
        decided: tour.say(
            "the rules on every node, using block time".into(),
            "各节点依规则及区块时间裁决".into(),
        ),
        height: refused.height,
        check: format!("medveil audit trail release/{release} --node {}", tour.url(visit.owner)?),
        facts: json!({
            "release": release, "until_ms": until_ms, "reason": refused.name,
            "facts": refused.facts, "transaction": refused.id,
        }),
    })
}

//! Block heights as times.

use maud::{Html, html};
use medveil_ledger::{Text, state::parameters::Parameters};
use medveil_protocol::{BlockSummary, List, Record};

use crate::{
    node::Problem,
    parts,
    visit::{Fault, Visit},
};

/// The number of recent blocks whose pace is extrapolated.
const SAMPLE: u64 = 1000;

/// A chain makes a block at least this often while a challenge waits for its answer.
const AWAKE_INTERVAL_MS: u64 = 1000;

/// The time of a past block, if the node has it.
pub(super) async fn past(visit: &Visit, height: u64) -> Option<u64> {
    of(visit, height).await.ok()
}

/// The time of a block. It is taken from the list, since the block itself may be megabytes long.
pub(super) async fn of(visit: &Visit, height: u64) -> Result<u64, Fault> {
    let path = format!("blocks?limit=1&cursor={}", height.saturating_add(1));
    let block = visit.get::<List<BlockSummary>>(path).await?.items.pop();
    let block = block.filter(|block| block.height == height);
    let title = Text { en: "This node does not have the block", zh: "本节点没有该区块" };
    Ok(block.ok_or_else(|| visit.fault(Problem::new(404, "block.not_found", title)))?.time_ms)
}

/// A deadline as a time. A future one is estimated, since a busy chain makes blocks faster.
pub(super) async fn deadline(visit: &Visit, height: u64) -> Result<Html, Fault> {
    let (_, tip) = visit.tip().await?;
    if height <= tip.height {
        return Ok(parts::time(past(visit, height).await));
    }
    let parameters = visit.get::<Record<Parameters>>("parameters/current").await?.value;
    let from = tip.height.saturating_sub(SAMPLE).max(1);
    let pace = past(visit, from).await.and_then(|then| {
        tip.time_ms.checked_sub(then)?.checked_div(tip.height.saturating_sub(from))
    });
    // An outage among the recent blocks must not suggest more time than there is.
    let pace = pace.unwrap_or(u64::MAX).min(parameters.idle_interval_ms).min(AWAKE_INTERVAL_MS);
    let left = rounded((height - tip.height).saturating_mul(pace));
    Ok(html! {
        span title={ (visit.say("block ", "区块 ")) (height) } {
            (visit.say("in about ", "约 ")) (parts::span(visit, left)) (visit.say("", "后"))
        }
    })
}

/// Rounds down to whole days, hours or minutes.
fn rounded(ms: u64) -> u64 {
    let unit = [86_400_000, 3_600_000, 60_000].into_iter().find(|unit| ms >= 2 * unit);
    ms - ms % unit.unwrap_or(1)
}

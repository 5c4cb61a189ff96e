//! The last minutes of the chain, as small pictures and as a table.

use maud::{Html, html};
use medveil_protocol::{BlockSummary, List};

use crate::{
    parts,
    visit::{Fault, Look, Visit, part},
};

/// The number of minutes.
const MINUTES: usize = 15;

const MINUTE_MS: u64 = 60_000;

/// A busy chain makes four blocks a second. This many lists of 500 have all of the last minutes.
const LISTS: usize = 8;

/// A minute of the chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Minute {
    from_ms: u64,
    blocks: u64,
    transactions: u64,
    /// The longest time without a block that ended in this minute.
    longest_ms: u64,
}

/// A block: its time and the number of its transactions.
type Block = (u64, u64);

/// Asks for the blocks of the last minutes. There are none for visitors who may not read blocks.
pub(super) async fn ask(visit: &Visit, now_ms: u64) -> Result<Vec<Minute>, Fault> {
    let begin = now_ms.saturating_sub(MINUTES as u64 * MINUTE_MS);
    let (mut blocks, mut cursor) = (Vec::new(), String::new());
    for _ in 0..LISTS {
        let list = visit
            .allowed::<List<BlockSummary>>(format!("blocks?limit=500&from={begin}{cursor}"))
            .await?;
        let Some(list) = list else { return Ok(Vec::new()) };
        blocks.extend(list.items.iter().map(|block| (block.time_ms, block.transactions.into())));
        let Some(next) = list.next.as_deref() else { break };
        cursor = format!("&cursor={}", part(next));
    }
    Ok(minutes(now_ms, &blocks))
}

/// The minutes before `now_ms`, the oldest first. The newest block is the first.
fn minutes(now_ms: u64, blocks: &[Block]) -> Vec<Minute> {
    let begin = now_ms.saturating_sub(MINUTES as u64 * MINUTE_MS);
    let mut minutes: Vec<Minute> = (0..MINUTES as u64)
        .map(|at| Minute { from_ms: begin + at * MINUTE_MS, ..Minute::default() })
        .collect();
    let at = |time: u64| (time.saturating_sub(begin) / MINUTE_MS).min(MINUTES as u64 - 1) as usize;
    let mut last = None;
    for (time, transactions) in blocks.iter().rev() {
        let minute = &mut minutes[at(*time)];
        minute.blocks += 1;
        minute.transactions += transactions;
        let waited = last.map_or(0, |last| time.saturating_sub(last));
        minute.longest_ms = minute.longest_ms.max(waited);
        last = Some(*time);
    }
    // Without a new block, the wait goes on.
    let newest = &mut minutes[MINUTES - 1];
    newest.longest_ms = newest.longest_ms.max(now_ms.saturating_sub(last.unwrap_or(begin)));
    minutes
}

/// The pictures, and the same figures as a table.
pub(super) fn pictures(look: &Look, minutes: &[Minute]) -> Html {
    let seconds = |ms: u64| format!("{:.1}", ms as f64 / 1000.0);
    let columns = [
        (look.say("Minute", "分钟"), false),
        (look.say("Blocks", "区块"), true),
        (look.say("Transactions", "交易"), true),
        (look.say("Longest wait (s)", "最长间隔（秒）"), true),
    ];
    html! {
        div .charts {
            (bars(
                look, look.say("Blocks per minute", "每分钟区块数"), minutes, |it| it.blocks,
                parts::number
            ))
            (bars(
                look, look.say("Transactions per minute", "每分钟交易数"), minutes,
                |it| it.transactions, parts::number
            ))
            (bars(
                look, look.say("Longest wait for a block, in seconds", "区块最长间隔（秒）"),
                minutes, |it| it.longest_ms, seconds
            ))
        }
        details {
            summary { (look.say("Show as a table", "以表格显示")) }
            (parts::table(look, look.say("Last 15 minutes", "最近 15 分钟"), &columns,
            minutes.iter().rev().map(|it| vec![
                parts::time(it.from_ms),
                html! { (parts::number(it.blocks)) },
                html! { (parts::number(it.transactions)) },
                html! { (seconds(it.longest_ms)) },
            ])))
        }
    }
}

/// Width and height of a picture, and the width of a bar with its gap.
const SIZE: (u64, u64) = (300, 72);
const STEP: u64 = SIZE.0 / MINUTES as u64;

/// One bar for each minute. The highest one fills the picture, and its value stands beside the
/// title.
fn bars(
    look: &Look,
    title: &str,
    minutes: &[Minute],
    value: impl Fn(&Minute) -> u64,
    text: impl Fn(u64) -> String,
) -> Html {
    let most = minutes.iter().map(&value).max().unwrap_or(0);
    html! {
        figure {
            figcaption {
                (title) small { (look.say("peak ", "峰值 ")) (text(most)) }
            }
            svg viewBox={ "0 0 " (SIZE.0) " " (SIZE.1 + 1) } role="img"
                aria-label={
                    (title) (look.say("; the table below has the figures", "；数值见下表"))
                } {
                @for (at, minute) in minutes.iter().enumerate() {
                    // Whatever is not nothing can be seen.
                    @let height = (value(minute) * SIZE.1).div_ceil(most.max(1));
                    rect .bar x=(at as u64 * STEP) y=(SIZE.1 - height) width=(STEP - 4)
                        height=(height) {
                        title { (text(value(minute))) }
                    }
                }
                path .floor d={ "M0 " (SIZE.1) "H" (SIZE.0) } {}
            }
            p .note { (MINUTES) (look.say(" minutes ago … now", " 分钟前 … 现在")) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_count_in_their_minutes() {
        let now = 100 * MINUTE_MS;
        // The newest first: two in the last minute, one in the first.
        let blocks = [(now - 1000, 5), (now - 3000, 0), (now - 15 * MINUTE_MS, 2)];
        let minutes = minutes(now, &blocks);
        let (first, last) = (minutes[0], minutes[MINUTES - 1]);
        assert_eq!((first.blocks, first.transactions), (1, 2));
        assert_eq!((last.blocks, last.transactions), (2, 5));
        assert_eq!(last.longest_ms, 15 * MINUTE_MS - 3000);
    }

    #[test]
    fn a_silent_chain_is_seen() {
        let minutes = minutes(100 * MINUTE_MS, &[]);
        assert_eq!(minutes[MINUTES - 1].longest_ms, 15 * MINUTE_MS);
    }
}

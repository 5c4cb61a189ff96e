//! Shows which validators vote, and checks whether a node can be stopped: `medveil node can-stop`.

use std::path::PathBuf;

use clap::Args;
use medveil_node::{Folder, control};
use medveil_protocol::{VoterState, Voting};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use crate::node_failure::refused;

/// `medveil node can-stop`.
#[derive(Args, Debug)]
pub struct CanStopArgs {
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

pub(super) fn can_stop(args: &CanStopArgs, console: &Console) -> Result<(), Failure> {
    let answer = control::ask_voters(&Folder::new(&args.dir), control::Poll::RollCall);
    let Some(control::Voters { key, voting, is_observed }) =
        answer.map_err(|refusal| refused(&refusal, console))?
    else {
        return Err(Failure::unusable(console.text(
            "the node has halted, or has no block yet: see `medveil node status`",
            "节点已停止运行或尚无区块：请查看 `medveil node status`",
        )));
    };
    let others = voting.voting - u64::from(voting.state_of(&key) == Some(VoterState::Voting));
    let can_stop = others >= voting.needed || voting.state_of(&key).is_none();
    if !is_observed {
        console.note(console.text(
            "The running version cannot see votes, so connected and up-to-date validators were \
             counted. Ask whether another member has just restored a backup.",
            "正在运行的版本无法查看投票，因此统计的是在线且已同步的验证者。\
             请确认其他成员最近没有从备份恢复节点。",
        ));
    }
    if args.json {
        console
            .json(&json!({ "can_stop": can_stop, "observed": is_observed, "voting": voting }))?;
    } else if can_stop {
        console.print(console.say(
            format!("This node can be stopped: {others} other validators keep the chain going."),
            format!("可以停止本节点：其余 {others} 个验证者足以继续出块。"),
        ))?;
    }
    if can_stop {
        return Ok(());
    }
    let summary = summary(&voting, console);
    Err(Failure::Refused(console.say(
        format!("the chain cannot go on without this node: {summary}"),
        format!("停止本节点后将无法出块：{summary}"),
    )))
}

/// Says how many validators vote, how many more may fail, and who is missing.
pub(super) fn summary(voting: &Voting, console: &Console) -> String {
    let Voting { validators, voting: count, needed, spare, .. } = voting;
    let all = validators.len();
    let mut parts = vec![console.say(
        format!("{count} of {all} validators vote, and a block needs {needed}"),
        format!("{all} 个验证者中有 {count} 个在投票，出块需要 {needed} 个"),
    )];
    if count >= needed {
        let (english, chinese) =
            (format!("{spare} more may fail"), format!("还可容忍 {spare} 个故障"));
        parts.push(console.say(english, chinese));
    }
    for voter in validators {
        let state = match voter.state {
            VoterState::Voting => continue,
            VoterState::NotVoting => console.text("does not vote", "未投票"),
            VoterState::Offline => console.text("is offline", "离线"),
        };
        parts.push(format!("{} {state}", voter.organisation.as_ref().unwrap_or(&voter.key)));
    }
    parts.join(console.text("; ", "；"))
}

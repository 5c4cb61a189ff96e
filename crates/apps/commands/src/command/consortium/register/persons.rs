//! `medveil consent merge` and `medveil consent split`.

use std::path::PathBuf;

use clap::Args;
use medveil_custodian::store::Store;
use medveil_deid_core::cell::identity;
use medveil_errors::message;
use serde_json::json;

use super::Hospital;
use crate::console::Console;
use crate::failure::Failure;
use crate::node_args::NodeArgs;

/// `medveil consent merge` and `medveil consent split`.
#[derive(Args, Debug)]
pub struct PairArgs {
    /// A patient's id: a number of the hospital, or ISSUER:NUMBER
    #[arg(value_name = "ID")]
    one: String,
    /// The other id
    #[arg(value_name = "OTHER")]
    other: String,
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// Lets the refusals under two ids count for both.
pub fn merge(args: &PairArgs, console: &Console) -> Result<(), Failure> {
    let (store, [one, other]) = open(args, console)?;
    store.confirm_duplicate(&one, &other).map_err(Failure::unusable)?;
    if args.json {
        return console.json(&json!({ "merged": true }));
    }
    console.print(console.text(
        "merged: a refusal under either id now counts for both",
        "已合并：任一编号下的拒绝或撤回现对两者均生效",
    ))
}

/// Undoes whatever has joined two ids.
pub fn split(args: &PairArgs, console: &Console) -> Result<(), Failure> {
    let (store, [one, other]) = open(args, console)?;
    store.split_records(&one, &other).map_err(Failure::unusable)?;
    if args.json {
        return console.json(&json!({ "merged": false }));
    }
    console.print(console.text(
        "split: the node takes back the decisions that it copied from one id to the other",
        "已拆分：节点将撤销此前在两个编号之间复制的决定",
    ))
}

fn open(args: &PairArgs, console: &Console) -> Result<(Store, [String; 2]), Failure> {
    let ids = [&args.one, &args.other].map(|id| identity(id).into_owned());
    if ids[0] == ids[1] {
        let error = message!("consent.hold", "name two different ids", "请指定两个不同的编号");
        return Err(Failure::invalid(error));
    }
    let store = Hospital::open(&args.dir, &args.node.client()?, console)?.store()?;
    for (number, id) in (1..=2).zip(&ids) {
        if !store.knows_id(id).map_err(Failure::unusable)? {
            return Err(Failure::invalid(message!(
                "consent.hold",
                "no dataset has the id in argument {number}",
                "各数据集中均无第 {number} 个参数所指的编号"
            )));
        }
    }
    Ok((store, ids))
}

//! `medveil consent merge` and `medveil consent split`.

use std::path::PathBuf;

use clap::Args;
use medveil_custodian::store::Store;
use medveil_deid_core::cell::identity;
use medveil_errors::message;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::Hospital;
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
    let was_joined = store.is_one_person(&one, &other).map_err(Failure::unusable)?;
    store.split_records(&one, &other).map_err(Failure::unusable)?;
    if args.json {
        return console.json(&json!({ "merged": false }));
    }
    if !was_joined {
        return console.print(console.text(
            "these ids were not joined, and now stay apart",
            "这两个编号原本未关联，今后也不会自动关联",
        ));
    }
    console.print(console.text(
        "split: a refusal under one id no longer excludes the other, who may now be released.\n\
         If they are one person after all, run `medveil consent merge` at once.",
        "已拆分：一个编号下的拒绝或撤回不再排除另一个编号，其数据可能被发布。\n\
         若两者实为同一人，请立即运行 `medveil consent merge`。",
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

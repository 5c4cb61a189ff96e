//! `medveil vitals`: live vital signs, subject to the patient's consent.

mod serve;
mod watch;

use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use medveil_ledger::state::patient::Patient;
use medveil_ledger::{AccountId, Slug};
use medveil_node::clock;
use medveil_protocol::{Record, paths};
use medveil_steward::command::random;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_vitals::device::Device;
use medveil_vitals::sealing::Batch;
use medveil_vitals::store::{Standing, Store};
use serde_json::{Map, Value, json};

use super::{evidence, output};
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;

/// `medveil vitals`.
#[derive(Args, Debug)]
pub struct VitalsArgs {
    /// The command.
    #[command(subcommand)]
    pub command: VitalsCommand,
}

/// The commands of `medveil vitals`.
#[derive(Subcommand, Debug)]
pub enum VitalsCommand {
    /// Pair a device with a patient, and print its token
    #[command(after_help = "Example:\
                            \n  medveil vitals pair watch-17 --patient \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 --dir \
                            vitals\n\n\
                            The token is printed once: give it to the device. A gateway that runs \
                            knows the device at once.")]
    Pair(PairArgs),
    /// Unpair a device and revoke its token
    #[command(after_help = "Example:\n  medveil vitals unpair watch-17 --dir vitals")]
    Unpair {
        /// The device
        name: Slug,
        /// The gateway's folder
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
    },
    /// Run the hospital's gateway, which receives, streams and stores readings
    #[command(after_help = "Examples:\
                            \n  medveil vitals serve --dir vitals --dataset hospital-1/visits \
                            --account administrator.key\
                            \n  medveil vitals serve --dir vitals --dataset hospital-1/visits \
                            --listen 0.0.0.0:8090 --certificate gateway.crt --certificate-key \
                            gateway.key --mqtt mqtts://gateway@broker.example --account \
                            administrator.key")]
    Serve(serve::ServeArgs),
    /// Show the status of devices and stored readings
    #[command(after_help = "Example:\n  medveil vitals status --dir vitals")]
    Status {
        /// The gateway's folder
        #[arg(long, value_name = "DIR")]
        dir: PathBuf,
        /// Print one JSON object
        #[arg(long)]
        json: bool,
    },
    /// Watch a patient's live vital signs; each access is checked and logged
    #[command(after_help = "Examples:\
                            \n  medveil vitals watch \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --gateway https://vitals.hospital-1.example --account doctor.key\n\n\
                            The address that is printed opens the page once, within five \
                            minutes. The patient sees every viewing under My data.")]
    Watch(watch::WatchArgs),
}

/// `medveil vitals pair`.
#[derive(Args, Debug)]
pub struct PairArgs {
    /// The device's name. It appears in logs, so it must not identify the patient
    pub name: Slug,
    /// The patient's handle
    #[arg(long, value_name = "HANDLE")]
    pub patient: AccountId,
    /// The gateway's folder
    #[arg(long, value_name = "DIR")]
    pub dir: PathBuf,
    /// The usual interval between readings, in seconds; three times as long counts as a gap
    #[arg(
        long = "interval", value_name = "SECONDS", default_value_t = 60,
        value_parser = clap::value_parser!(i64).range(1..=604_800)
    )]
    pub every: i64,
    /// Accept unsigned MQTT messages, because the broker lets only this device publish to its topic
    #[arg(long)]
    pub by_broker: bool,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Runs the command.
pub fn run(args: &VitalsArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        VitalsCommand::Pair(args) => pair(args, console),
        VitalsCommand::Unpair { name, dir } => {
            match Store::open(dir).and_then(|mut it| it.unpair(*name)).map_err(Failure::unusable)? {
                true => console
                    .print(format_args!("{name}: {}", console.text("unpaired", "已解除配对"))),
                false => Err(refused(console, "no device has this name", "没有此名称的设备")),
            }
        }
        VitalsCommand::Serve(args) => serve::run(args, console),
        VitalsCommand::Status { dir, json } => status(dir, *json, console),
        VitalsCommand::Watch(args) => watch::run(args, console),
    }
}

/// A refusal in the user's language.
pub fn refused(console: &Console, en: &str, zh: &str) -> Failure {
    Failure::Refused(console.text(en, zh).to_owned())
}

fn pair(args: &PairArgs, console: &Console) -> Result<(), Failure> {
    // A mistyped handle would send the readings to nobody.
    let client = args.node.client()?;
    let found = output::get::<Record<Patient>>(&client, &paths::patient(args.patient), console)?;
    let hospital = client.status().map_err(|error| error.failure(console))?.organisation;
    if Some(found.value.organisation) != hospital {
        return Err(refused(
            console,
            "the patient does not belong to this node's hospital",
            "该患者不属于本节点所在的医院",
        ));
    }
    let device = Device {
        name: args.name,
        patient: args.patient,
        secret: *random()?.first_chunk().expect("32 bytes begin with 16"),
        by_broker: args.by_broker,
        every_ms: args.every * 1000,
        since_ms: clock::now_ms() as i64,
    };
    let store = Store::create(&args.dir, *random()?).map_err(Failure::unusable)?;
    if !store.pair(&device).map_err(Failure::unusable)? {
        return Err(refused(
            console,
            "a device with this name is paired: unpair it first",
            "同名设备已配对：请先解除配对",
        ));
    }
    match args.json {
        true => console.json(&json!({ "device": device.name, "token": device.token() })),
        false => console.print(device.token()),
    }
}

fn status(folder: &Path, as_json: bool, console: &Console) -> Result<(), Failure> {
    let read = |store: Store| Ok((store.standings()?, store.strangers()?, store.sealed()?));
    let (standings, strangers, (batches, waiting)) =
        Store::open(folder).and_then(read).map_err(Failure::unusable)?;
    if as_json {
        let device = |Standing { device, readings, silent, troubles }: &Standing| {
            let troubles = troubles.iter().map(|(it, count)| (it.name().to_owned(), json!(count)));
            json!({
                "device": device.name, "patient": device.patient, "readings": readings,
                "silent": silent, "troubles": troubles.collect::<Map<_, _>>(),
            })
        };
        let batch = |it: &Batch| {
            json!(
                { "label": it.label, "readings": it.readings, "made_ms": it.made_ms }
            )
        };
        return console.json(&json!({
            "devices": standings.iter().map(device).collect::<Value>(), "strangers": strangers,
            "sealed": batches.iter().map(batch).collect::<Value>(), "waiting": waiting,
        }));
    }
    let columns =
        console.say(["device", "readings", "now", "troubles"], ["设备", "读数", "当前", "异常"]);
    let row = |standing: &Standing| {
        let troubles = standing
            .troubles
            .iter()
            .map(|(it, count)| format!("{} {count}", console.text(it.name(), it.words().zh)));
        let now = if standing.silent {
            console.text("silent", "无新读数")
        } else {
            console.text("sending", "发送中")
        };
        vec![
            standing.device.name.to_string(),
            standing.readings.to_string(),
            now.to_owned(),
            troubles.collect::<Vec<_>>().join("\n"),
        ]
    };
    output::table(&columns, console, standings.iter().map(row))?;
    let sealed: u64 = batches.iter().map(|batch| batch.readings).sum();
    let last =
        batches.last().map(|it| format!(" ({}, {})", it.label, evidence::time(it.made_ms as u64)));
    let last = last.unwrap_or_default();
    console.print(console.say(
        format!(
            "readings in custody: {sealed}{last}; waiting: {waiting}; messages of strangers: \
             {strangers}"
        ),
        format!("已托管读数：{sealed}{last}；等待托管：{waiting}；来源不明的消息：{strangers}"),
    ))
}

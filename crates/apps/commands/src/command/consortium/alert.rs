//! `medveil alert`: misuse alerts.

use clap::{Args, Subcommand};
use medveil_ledger::Digest;
use medveil_node::alerts::AlertStatus;
use medveil_protocol::{Alert, AlertDetail, Dismissal, List, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::arguments::{ReadOnlyArgs, vocabulary};
use super::evidence::time;
use super::labels;
use super::output::{self, decode, get};
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;

/// `medveil alert`.
#[derive(Args, Debug)]
pub struct AlertArgs {
    /// The command.
    #[command(subcommand)]
    pub command: AlertCommand,
}

/// The commands of `medveil alert`.
#[derive(Subcommand, Debug)]
pub enum AlertCommand {
    /// List alerts, the newest first
    #[command(after_help = "Example:\n  medveil alert list --status open")]
    List {
        /// Filter by status: open, acknowledged, dismissed or frozen
        #[arg(
            long, value_name = "STATUS",
            value_parser = vocabulary(&AlertStatus::ALL, AlertStatus::name)
        )]
        status: Option<AlertStatus>,
        /// The maximum number of entries
        #[arg(
            long, value_name = "N", default_value_t = 50,
            value_parser = clap::value_parser!(u64).range(1..=500)
        )]
        limit: u64,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
    /// Show an alert with its events
    #[command(after_help = "Example:\
                            \n  medveil alert show \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Show(OneArgs),
    /// Mark an alert as under investigation
    #[command(after_help = "Example:\
                            \n  medveil alert acknowledge \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08")]
    Acknowledge(OneArgs),
    /// Dismiss an alert as a false alarm
    #[command(after_help = "Example:\
                            \n  medveil alert close \
                            9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08 \
                            --reason 'a new project'\n\n\
                            If something was wrong: medveil governance propose freeze OBJECT")]
    Close {
        /// The alert.
        #[command(flatten)]
        one: OneArgs,
        /// The reason, which is stored on the node; do not include patient data
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
}

/// One alert of a node.
#[derive(Args, Debug)]
pub struct OneArgs {
    /// The alert's id
    pub alert: Digest,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// Runs the command.
pub fn run(args: &AlertArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        AlertCommand::List { status, limit, read } => {
            let status = status.map(AlertStatus::name);
            let path = paths::alerts().with("limit", limit).with_optional("status", status);
            let found = get::<List<Value>>(&read.node.client()?, &path, console)?;
            let columns = console.say(
                ["raised", "level", "status", "warning", "about", "id"],
                ["触发时间", "级别", "状态", "预警", "对象", "标识"],
            );
            output::print_items(&found.items, read.json, &columns, console, |alert| {
                row(alert, console)
            })
        }
        AlertCommand::Show(one) => {
            show(&get(&one.node.client()?, &paths::alert(one.alert), console)?, one.json, console)
        }
        AlertCommand::Acknowledge(one) => {
            decide(one, &paths::alert_acknowledge(one.alert), &json!({}), console)
        }
        AlertCommand::Close { one, reason } => {
            decide(one, &paths::alert_dismiss(one.alert), &json!(Dismissal::new(reason)), console)
        }
    }
}

fn decide(one: &OneArgs, path: &str, body: &Value, console: &Console) -> Result<(), Failure> {
    let client = one.node.client()?;
    // Reading it signs in, if the node asks for that.
    get::<IgnoredAny>(&client, &paths::alert(one.alert), console)?;
    let answer = client.post_to_node(path, body);
    show(&answer.map_err(|error| error.failure(console))?, one.json, console)
}

fn title(alert: &Alert, console: &Console) -> String {
    console.text(&alert.title, &alert.title_zh).to_owned()
}

fn row(alert: &Alert, console: &Console) -> Vec<String> {
    vec![
        time(alert.raised_ms),
        labels::ALERT_LEVEL.label(&alert.level, console),
        labels::ALERT.label(&alert.status, console),
        title(alert, console),
        alert.about.to_string(),
        alert.id.to_string(),
    ]
}

fn show(alert: &Value, json: bool, console: &Console) -> Result<(), Failure> {
    if json {
        return console.json(alert);
    }
    let AlertDetail { alert, events, .. } = decode(alert, console)?;
    let Alert { level, status, about, found, limit, .. } = &alert;
    let level = labels::ALERT_LEVEL.label(level, console);
    let status = labels::ALERT.label(status, console);
    console.print(format_args!("{} ({level}, {status})", title(&alert, console)))?;
    let (within, raised) = (output::text(alert.within.as_ref()), time(alert.raised_ms));
    console.print(console.say(
        format!("{about}: {found} within {within}, limit {limit}; raised {raised}"),
        format!("{about}：{within} 内 {found} 次，阈值 {limit}；触发于 {raised}"),
    ))?;
    if let Some(reason) = &alert.reason {
        console.print(reason)?;
    }
    let rows = events.into_iter().map(|event| {
        let organisation = output::text(event.organisation);
        let chinese = event.description().map_or(event.kind.as_str(), |text| text.zh);
        let kind = console.text(&event.kind, chinese).to_owned();
        vec![time(event.time_ms), event.id, kind, organisation, event.object.to_string()]
    });
    output::table(
        &console.say(
            ["time", "event", "kind", "organisation", "object"],
            ["时间", "事件", "内容", "机构", "对象"],
        ),
        console,
        rows,
    )
}

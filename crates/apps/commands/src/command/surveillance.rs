//! `medveil surveillance`: the health office's view of all hospitals that report to it.

use clap::Args;
use medveil_protocol::paths;
use medveil_protocol::surveillance::{DEFAULT_DAYS, MAX_DAYS, ReportingStatus, SurveillanceView};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_syndromes::syndrome::Syndrome;

use super::consortium::{evidence, output};
use crate::node_args::NodeArgs;

/// `medveil surveillance`.
#[derive(Args, Debug)]
pub struct SurveillanceArgs {
    /// The number of days to show
    #[arg(
        long, value_name = "N", default_value_t = DEFAULT_DAYS,
        value_parser = clap::value_parser!(u16).range(1..=i64::from(MAX_DAYS))
    )]
    days: u16,
    /// The office's node.
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

/// Prints the trend, the signals and the hospitals.
pub fn run(args: &SurveillanceArgs, console: &Console) -> Result<(), Failure> {
    let path = paths::surveillance().with("days", args.days);
    let view: SurveillanceView = output::get(&args.node.client()?, &path, console)?;
    if args.json {
        return console.json(&view);
    }
    if view.hospitals.is_empty() {
        return console.print(console.text(
            "no surveillance contract names your organisation as a recipient",
            "尚无以本机构为接收方的监测合同",
        ));
    }

    if !view.series.is_empty() {
        print_trend(&view, console)?;
        console.print("")?;
        print_signals(&view, console)?;
        console.print("")?;
    }
    print_hospitals(&view, console)?;
    if view.hospitals.iter().any(|row| row.status != ReportingStatus::Reporting) {
        console.warn(console.text(
            "not every hospital is reporting: counts may be too low, and signals missing",
            "部分医院未正常上报：计数可能偏低，信号可能遗漏",
        ));
    }
    Ok(())
}

fn print_trend(view: &SurveillanceView, console: &Console) -> Result<(), Failure> {
    let totals: Vec<_> = view.series.iter().filter(|series| series.district.is_none()).collect();
    let mut columns = vec![console.text("day", "日期")];
    columns.extend(totals.iter().map(|series| title(&series.syndrome, console)));
    let rows = view.dates.iter().enumerate().map(|(at, date)| {
        let cases = totals.iter().map(|series| output::text(series.cases.get(at)));
        std::iter::once(date.clone()).chain(cases).collect()
    });
    output::table(&columns, console, rows)
}

fn print_signals(view: &SurveillanceView, console: &Console) -> Result<(), Failure> {
    if view.signals.is_empty() {
        return console
            .print(console.text("no signals in the last seven days", "最近七天没有信号"));
    }
    let columns = console.say(
        ["signal", "district", "day", "cases", "limit", "methods"],
        ["信号", "地区", "日期", "病例数", "上限", "方法"],
    );
    let everywhere = console.text("all districts", "全部地区");
    let rows = view.signals.iter().map(|signal| {
        vec![
            title(&signal.syndrome, console).to_owned(),
            signal.district.as_deref().unwrap_or(everywhere).to_owned(),
            signal.date.clone(),
            signal.cases.to_string(),
            format!("{:.1}", signal.limit),
            signal.methods.join(", "),
        ]
    });
    output::table(&columns, console, rows)
}

fn print_hospitals(view: &SurveillanceView, console: &Console) -> Result<(), Failure> {
    let columns = console
        .say(["hospital", "status", "last report", "note"], ["医院", "状态", "最近报告", "备注"]);
    let rows = view.hospitals.iter().map(|row| {
        let time_ms = row.last_report.as_ref().and_then(|anchor| anchor.time_ms);
        let noise = row.noise.then(|| console.text("with noise", "已加噪"));
        vec![
            row.hospital.to_string(),
            row.status.label().in_language(console.language()).to_owned(),
            output::text(time_ms.map(evidence::time)),
            output::text(row.reason.as_deref().or(noise)),
        ]
    });
    output::table(&columns, console, rows)
}

fn title<'a>(syndrome: &'a str, console: &Console) -> &'a str {
    Syndrome::named(syndrome).map_or(syndrome, |known| known.title.in_language(console.language()))
}

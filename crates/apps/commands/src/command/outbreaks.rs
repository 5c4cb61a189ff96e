//! `medveil outbreaks`: signals in counts by district and syndrome.

use std::path::{Path, PathBuf};

use clap::Args;
use comfy_table::{ContentArrangement, Table, presets};
use medveil_deid_core::input::ReadReport;
use medveil_run::Stage;
use medveil_steward::args::{DatabaseArgs, RunArgs};
use medveil_steward::command::{cores, job, total_size};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::signals::interruptible;
use medveil_syndromes::counts::{Counts, CountsError, Named};
use medveil_syndromes::known::Known;
use medveil_syndromes::map::Map;
use medveil_syndromes::page::page;
use medveil_syndromes::syndrome::Syndrome;
use medveil_syndromes::watch::{Extent, Found, Watch, iso};
use serde_json::{Value, json};

/// `medveil outbreaks`.
#[derive(Args, Debug)]
pub struct OutbreaksArgs {
    /// Files or folders with counts; those of several hospitals are added up
    #[arg(required = true, value_name = "INPUT")]
    pub inputs: Vec<PathBuf>,
    /// A table of known outbreaks (from, to, district, syndrome), to evaluate each method
    #[arg(long, value_name = "FILE")]
    pub known: Option<PathBuf>,
    /// A folder for the page and all signals [default: only print the latest]
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,
    /// The borders of districts, in GeoJSON: the page gets a map for each syndrome
    #[arg(long, value_name = "FILE", requires = "out")]
    pub map: Option<PathBuf>,
    /// The column with days, hours or weeks [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub date: Option<String>,
    /// The column with districts [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub district: Option<String>,
    /// The column with syndromes or diseases [default: recognised]
    #[arg(long, value_name = "COLUMN")]
    pub syndrome: Option<String>,
    /// The column with counts [default: recognised; without one, each record is a case]
    #[arg(long, value_name = "COLUMN")]
    pub count: Option<String>,
    /// The number of recent weeks that the Farrington methods assess [default: 12, or all with
    /// --known]
    #[arg(long, value_name = "N")]
    pub weeks: Option<usize>,
    /// Replace existing output
    #[arg(long)]
    pub overwrite: bool,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
    /// The tables of a database.
    #[command(flatten)]
    pub database: DatabaseArgs,
    /// The settings of the run.
    #[command(flatten)]
    pub run: RunArgs,
}

/// The days for which signals are printed.
const RECENT: i32 = 7;

/// The weeks that are judged if nobody says how many.
const WEEKS: usize = 12;

/// Prints signals, and writes the page.
pub fn run(args: &OutbreaksArgs, console: &Console) -> Result<(), Failure> {
    let map = args.map.as_deref().map(read_map).transpose()?;
    let cancelled = interruptible();
    let bar = console.progress(total_size(&args.inputs));
    let progress = |bytes| bar.inc(bytes);
    let job = job(&args.run, &cancelled, &progress);
    let named = Named {
        district: args.district.clone(),
        date: args.date.clone(),
        syndrome: args.syndrome.clone(),
        count: args.count.clone(),
    };
    let mut report = ReadReport::default();
    let counts = Counts::read(&args.inputs, &named, &job, &mut report);
    let known = args.known.as_ref().map(|known| Known::read(known, &job, &mut report));
    bar.finish_and_clear();
    console.report(&report);
    let counts = counts.map_err(failed)?;
    let known = known.transpose().map_err(failed)?.unwrap_or_default();
    if counts.hidden > 0 {
        let text = console.text(
            "counts that are hidden (read as half their bound) or empty (read as 0): ",
            "隐藏（按上限的一半计）或空白（按 0 计）的计数：",
        );
        console.note(format_args!("{text}{}", counts.hidden));
    }
    let all = usize::MAX / 2;
    let weeks = args.weeks.unwrap_or(if known.is_empty() { WEEKS } else { all });
    let threads = args.run.threads.unwrap_or_else(cores);
    let watch = Watch::new(&counts, &known, Extent { weeks: weeks.min(all), threads });

    if let Some(out) = &args.out {
        let stage = Stage::new(out, &args.inputs, args.overwrite).map_err(Failure::unusable)?;
        let page = page(&watch, None, map.as_ref(), console.language());
        let all =
            serde_json::to_string_pretty(&found(&watch, i32::MAX)).map_err(Failure::unusable)?;
        for (name, text) in [("index.html", page), ("signals.json", all)] {
            std::fs::write(stage.path().join(name), text).map_err(Failure::unusable)?;
        }
        stage.publish().map_err(Failure::unusable)?;
    }
    if args.json {
        return console.json(&found(&watch, RECENT));
    }
    print(&watch, console)?;
    if let Some(out) = &args.out {
        console.note(format_args!(
            "{}: {}",
            console.text("page", "页面"),
            out.join("index.html").display()
        ));
    }
    Ok(())
}

/// Reads the borders of districts.
pub(super) fn read_map(path: &Path) -> Result<Map, Failure> {
    Map::read(path).map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))
}

/// The signals of the last days, as an object.
fn found(watch: &Watch, days: i32) -> Value {
    let records: Vec<Value> = watch
        .records
        .iter()
        .map(|(method, record)| json!({ "method": method, "record": record }))
        .collect();
    json!({
        "from": iso(watch.period.0),
        "to": iso(watch.period.1),
        "series": watch.series.len(),
        "signals": watch.signals(days),
        "known_outbreaks": records,
    })
}

fn print(watch: &Watch, console: &Console) -> Result<(), Failure> {
    let signals = watch.signals(RECENT);
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_content_arrangement(ContentArrangement::Dynamic);
    if signals.is_empty() {
        let text = console.text("no signals in the last seven days", "最近七天没有信号");
        console.print(text)?;
    } else {
        table.set_header([
            console.text("district", "地区"),
            console.text("syndrome", "症候群"),
            console.text("methods", "方法"),
            console.text("newest", "最近"),
            console.text("cases", "病例数"),
            console.text("limit", "上限"),
        ]);
        for found in Found::of(&signals) {
            let syndrome = found.cell.syndrome.as_str();
            let syndrome = Syndrome::named(&medveil_deid_core::cell::meaning(syndrome))
                .map_or(syndrome, |definition| definition.title.in_language(console.language()));
            let newest = found.newest;
            table.add_row([
                found.cell.district.as_str(),
                syndrome,
                &found.methods(),
                &newest.date,
                &newest.count.to_string(),
                &format!("{:.1}", newest.upper),
            ]);
        }
        console.print(&table)?;
    }
    for (method, record) in &watch.records {
        console.print(console.text(
            &format!(
                "{}: found {} of {} outbreaks; {} false signals in {}",
                method.name(),
                record.found,
                record.outbreaks,
                record.false_signals,
                record.quiet
            ),
            &format!(
                "{}：发现 {} / {} 次暴发；{} 个计数中误报 {} 次",
                method.name(),
                record.found,
                record.outbreaks,
                record.quiet,
                record.false_signals
            ),
        ))?;
    }
    Ok(())
}

fn failed(error: CountsError) -> Failure {
    match error {
        CountsError::Data(error) => error.into(),
        error => Failure::invalid(error),
    }
}

//! `medveil bench text`: identifier recall on labelled notes.

use std::fs::File;
use std::io::BufReader;

use medveil_notes::corpus::Example;
use medveil_notes::score::{Counts, Own, Score};
use medveil_notes::{Cleaner, Layer};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_steward::resources::cpu_seconds;
use medveil_synth::Hospital;
use medveil_synth::notes::Notes;
use serde_json::{Value, json};

use super::args::BenchArgs;

/// Notes of so many synthetic patients are measured where no file is named.
const PATIENTS: u64 = 3_000;

/// Cleans each note and compares what is found with its labels.
pub fn run(args: &BenchArgs, console: &Console) -> Result<(), Failure> {
    let examples = match &args.corpus {
        Some(path) => {
            let file = File::open(path).map_err(|error| {
                Failure::unusable(format!("cannot read `{}`: {error}", path.display()))
            })?;
            Example::read_all(BufReader::new(file))
                .map_err(|error| Failure::unusable(format!("`{}`: {error}", path.display())))?
        }
        None => {
            let hospital = Hospital::new(1);
            let notes = Notes::new(&hospital);
            (0..args.patients.unwrap_or(PATIENTS))
                .flat_map(|index| notes.of(index))
                .map(|(_, example)| example)
                .collect()
        }
    };
    if examples.iter().all(|example| example.text.is_empty()) {
        return Err(Failure::unusable("there is no note to measure"));
    }
    let cleaner = medveil_steward::command::clean_text::cleaner(args.caution, args.language_model)?;
    // The first call sets the cleaner up, and is not measured.
    cleaner.find("张伟", &[]);
    let score = Score::of(&cleaner, &examples);
    let rate = rate(&cleaner, &examples);
    if args.json {
        let counts = |counts: &Counts| {
            json!({
                "labelled": counts.labelled, "found": counts.found, "removed": counts.removed,
                "right": counts.right,
                "recall": counts.recall(), "precision": counts.precision(), "f2": counts.f2(),
            })
        };
        let kinds: serde_json::Map<String, Value> =
            score.kinds.iter().map(|(kind, of)| (kind.name().to_owned(), counts(of))).collect();
        let layers: serde_json::Map<String, Value> = score
            .layers
            .iter()
            .map(|(layer, count)| (layer.name().to_owned(), (*count).into()))
            .collect();
        return console.json(&json!({
            "benchmark": "text", "notes": score.notes, "characters": score.characters,
            "characters_per_processor_second": rate, "all": counts(&score.all()), "kinds": kinds,
            "layers": layers,
            "terms": { "labelled": score.terms.0, "removed": score.terms.1 }, "own": score.own,
        }));
    }
    let heading = ["recall", "precision", "F2", "labelled", "removed"];
    let chinese = ["召回率", "精确率", "F2", "标注数", "移除数"];
    let names: Vec<String> = heading
        .iter()
        .zip(chinese)
        .map(|(en, zh)| format!("{:>9}", console.text(en, zh)))
        .collect();
    console.print(format!("{:24} {}", "", names.join(" ")))?;
    let all = score.all();
    let rows = score.kinds.iter().map(|(kind, of)| (kind.name(), of));
    for (name, of) in rows.chain([(console.text("all", "全部"), &all)]) {
        let (recall, precision, f2) = (of.recall(), of.precision(), of.f2());
        console.print(format!(
            "{name:24} {recall:>9.4} {precision:>9.4} {f2:>9.4} {:>9} {:>9}",
            of.labelled, of.removed
        ))?;
    }
    let layers: Vec<String> = Layer::ALL
        .iter()
        .filter_map(|layer| Some(format!("{} {}", layer.name(), score.layers.get(layer)?)))
        .collect();
    console.print(format!("{}: {}", console.text("found by", "识别方式"), layers.join(", ")))?;
    let Own { labelled, without_record, with_record } = score.own;
    if labelled > 0 {
        let recall =
            |found: u64| format!("{:.4} ({found}/{labelled})", found as f64 / labelled as f64);
        console.print(format!(
            "{}: {} {}, {} {}",
            console.text("recall of the patient's own identifiers", "患者本人标识的召回率"),
            console.text("with the record", "提供患者记录时"),
            recall(with_record),
            console.text("without it", "不提供时"),
            recall(without_record),
        ))?;
    }
    if score.terms.0 > 0 {
        let (all, cut) = score.terms;
        let share = 100.0 * cut as f64 / all as f64;
        let said = console.text("words of medicine removed", "误删的医学术语");
        console.print(format!("{said}: {cut}/{all} ({share:.2} %)"))?;
    }
    let unit = console.text("characters a CPU second", "字符/处理器秒");
    rate.map_or(Ok(()), |rate| console.print(format!("{rate:.0} {unit}")))
}

/// The characters that are looked through in a CPU second, where the system tells that time.
/// Notes are taken in turn, for two seconds.
fn rate(cleaner: &Cleaner<'_>, examples: &[Example]) -> Option<f64> {
    let (start, mut characters) = (cpu_seconds()?, 0);
    // Asking for the time takes longer than a short note.
    for some in examples.chunks(64).cycle() {
        for example in some {
            std::hint::black_box(cleaner.find(&example.text, &[]));
            characters += example.text.chars().count();
        }
        let spent = cpu_seconds()? - start;
        if spent >= 2.0 {
            return Some(characters as f64 / spent);
        }
    }
    None
}

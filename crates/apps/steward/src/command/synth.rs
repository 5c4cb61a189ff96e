//! `medveil synth`.

use std::time::Instant;

use medveil_run::Stage;
use medveil_synth::{Format, Hospital, csv, dicom, fhir, hl7v2, notes, split};
use serde_json::json;

use crate::args::SynthArgs;
use crate::console::Console;
use crate::failure::Failure;
use crate::resources::Resources;

/// Makes a synthetic hospital.
pub fn run(args: &SynthArgs, console: &Console) -> Result<(), Failure> {
    let start = Instant::now();
    let formats = args
        .formats
        .iter()
        .filter(|_| !args.split)
        .map(|name| name.parse::<Format>().map_err(Failure::unusable))
        .collect::<Result<Vec<_>, _>>()?;
    let stage = Stage::new(&args.out, &[], args.overwrite).map_err(Failure::unusable)?;
    let hospital = Hospital::new(args.seed).with_english_values(args.english);
    let bar = console.progress(0);
    bar.set_length(args.patients * formats.len() as u64);
    for (i, format) in formats.iter().enumerate() {
        let done_before = i as u64 * args.patients;
        let mut progress = |done: u64| bar.set_position(done_before + done);
        let written = match format {
            Format::Csv => csv::write(stage.path(), args.patients, &hospital, &mut progress),
            Format::Fhir => fhir::write(
                stage.path(),
                args.patients,
                &hospital,
                fhir::Layout::Ndjson,
                &mut progress,
            ),
            Format::Hl7v2 => {
                hl7v2::write_all(stage.path(), args.patients, args.seed, &mut progress)
            }
            Format::Dicom | Format::Ultrasound => {
                let modality = match format {
                    Format::Dicom => dicom::Modality::Tomography,
                    _ => dicom::Modality::Ultrasound,
                };
                dicom::write_all(stage.path(), args.patients, args.seed, modality, &mut progress)
            }
            Format::Notes => {
                notes::write_all(stage.path(), args.patients, args.seed, &mut progress)
            }
        };
        written.map_err(Failure::unusable)?;
    }
    if args.split {
        split::write_all(stage.path(), args.patients, args.seed).map_err(Failure::unusable)?;
    }
    bar.finish_and_clear();
    stage.publish().map_err(Failure::unusable)?;
    let resources = Resources::since(start);
    if args.json {
        let formats: Vec<&str> = formats.iter().map(|format| format.name()).collect();
        return console.json(&json!({
            "out": args.out, "patients": args.patients, "seed": args.seed, "formats": formats,
            "resources": resources,
        }));
    }
    let written = ["patient written to", "patients written to", "名患者的数据已写入"];
    console.note(format_args!(
        "{} {} {:.1} s",
        console.count(args.patients, written),
        args.out.display(),
        resources.wall_seconds,
    ));
    Ok(())
}

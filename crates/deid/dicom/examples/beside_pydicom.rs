//! Compares the number of images per CPU second with dicognito, and with pydicom, which only reads
//! and writes the images.
//!
//! ```text
//! python3 -m venv venv && venv/bin/pip install dicognito
//! cargo run --release -p medveil-dicom --example beside_pydicom -- \
//!   venv/bin/python "$MEDVEIL_TEST_DATA"/dicom/*/*.dcm
//! ```
//!
//! All programs read each file, de-identify it and write it again, each time from the start.
//! Medveil does the full work of a run: `hipaa-safe-harbor` on every attribute, text in pixels, the
//! patients' demographics for risk, and the leaves of both sides. Files that one program refuses
//! are left out. The programs take turns. CPU time is measured by the system for each
//! process.

#![expect(clippy::print_stdout, reason = "an example for the terminal")]

use std::error::Error;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::AtomicBool;

use medveil_decisions::{FileAccount, Recorder};
use medveil_deid_core::assess::Assessor;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::{Invalid, builtin};
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_dicom::{Executor, Image, Terms, deidentify, spec};
use medveil_scratch::SpillStore;

const PYTHON: &str = r#"
import io, sys, time, warnings, pydicom
from dicognito.anonymizer import Anonymizer
warnings.simplefilter("ignore")
pydicom.config.settings.reading_validation_mode = pydicom.config.IGNORE
pydicom.config.settings.writing_validation_mode = pydicom.config.IGNORE
clean, names, out = sys.argv[1] == "dicognito", [], sys.argv[2]
anonymizer = Anonymizer()
def once(name):
    with pydicom.dcmread(name, force=True) as dataset:
        if clean:
            anonymizer.anonymize(dataset)
        dataset.save_as(out)
for name in sys.argv[3:]:
    try:
        once(name)
        names.append(name)
    except Exception:
        pass
count, start = 0, time.process_time()
while time.process_time() - start < 3:
    for name in names:
        once(name)
        count += 1
print(count / (time.process_time() - start))
"#;

const ROUNDS: usize = 3;

fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let python = arguments.next().ok_or("name the Python interpreter, then files of images")?;
    let files: Vec<String> = arguments.collect();
    let folder = tempfile::tempdir()?;
    let scratch = folder.path().join("scratch.dcm").display().to_string();
    for round in 0..ROUNDS {
        let theirs = |tool: &str| -> Result<f64, Box<dyn Error>> {
            let output =
                Command::new(&python).args(["-c", PYTHON, tool, &scratch]).args(&files).output()?;
            Ok(String::from_utf8(output.stdout)?.trim().parse()?)
        };
        let (dicognito, pydicom) = (theirs("dicognito")?, theirs("pydicom")?);
        let before = processor_seconds()?;
        let (mut images, mut run) = (0, 0);
        while processor_seconds()? - before < 3.0 {
            images += clean(&files, folder.path().join(format!("{round}-{run}")))?;
            run += 1;
        }
        let ours = images as f64 / (processor_seconds()? - before);
        println!(
            "dicognito {dicognito:.0}, pydicom {pydicom:.0}, medveil {ours:.0} images a CPU \
             second: {:.1} and {:.1} times",
            ours / dicognito,
            ours / pydicom
        );
    }
    Ok(())
}

/// De-identifies the images into a folder, and returns the number of released images.
fn clean(files: &[String], out: PathBuf) -> Result<u64, Box<dyn Error>> {
    let plan = builtin::find("hipaa-safe-harbor").ok_or("the plan is built in")?.plan();
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "speed", Suite::International, None);
    let keys = FileKeys {
        input_leaves: study.prf(&["input-leaves", "images"]),
        output_leaves: Prf::new(study.suite(), &[1; 32]),
        noise: study.noise("images"),
        kinds: None,
    };
    let cancelled = AtomicBool::new(false);
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 1 << 30,
        max_record: 16 << 20,
        hints: Hints::default(),
        cancelled: &cancelled,
        progress: &|_| {},
    };
    let image = |name: &String| -> std::io::Result<Image> {
        Ok(Image { path: name.into(), name: name.clone(), size: std::fs::metadata(name)?.len() })
    };
    let images: Vec<Image> = files.iter().map(image).collect::<Result<_, _>>()?;
    // Binding a plan happens once in a run and not for each image. So the images are repeated.
    let images: Vec<Image> = images.iter().cycle().take(2000).cloned().collect();
    let executor = Executor::new(&plan, &study, job.memory)?;
    let terms = Terms {
        executor: &executor,
        suite: study.suite(),
        keys: &keys,
        invalid: Invalid::Redact,
        selected: None,
    };
    let recorder = Recorder::new(&study, SpillStore::temporary(job.memory));
    let mut account = FileAccount::new(&recorder, "images");
    let done = deidentify(&images, &out, &terms, &mut Assessor::new(spec()), &mut account, &job)?;
    std::fs::remove_dir_all(out)?;
    Ok(done.output.records)
}

/// User and system time of this process, in seconds (proc(5)).
fn processor_seconds() -> Result<f64, Box<dyn Error>> {
    const TICKS: f64 = 100.0;
    let stat = std::fs::read_to_string("/proc/self/stat")?;
    let fields = stat.rsplit_once(')').ok_or("proc(5) has a name in brackets")?.1;
    let times = fields.split_whitespace().skip(11).take(2).map(str::parse::<f64>);
    Ok(times.collect::<Result<Vec<_>, _>>()?.iter().sum::<f64>() / TICKS)
}

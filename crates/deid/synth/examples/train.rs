//! Trains the model of `medveil-notes` on generated texts and writes its weights:
//!
//! ```sh
//! cargo run --release -p medveil-synth --example train
//! ```
//!
//! The same sources give the same file on every machine. With names of labelled files behind it,
//! the model is measured on these as well; `rounds=8` and the like change the
//! [course](medveil_notes::model::train::Course).

use std::error::Error;
use std::io::BufReader;
use std::path::Path;
use std::time::Instant;

use medveil_notes::corpus::Example;
use medveil_notes::model::train::{Course, train};
use medveil_notes::score::Score;
use medveil_notes::{Cleaner, Model};
use medveil_synth::Hospital;
use medveil_synth::notes::{Notes, Textbook, clinical_lessons, lessons, prose, prose_lessons};

#[expect(clippy::print_stdout, reason = "an example tells its result")]
fn main() -> Result<(), Box<dyn Error>> {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    let templates = here.join("src/notes/templates");
    let (mut course, mut count, mut show, mut caution) =
        (Course::default(), 20_000, 0, Cleaner::CAUTION);
    let (mut files, mut proses) = (Vec::new(), 4);
    let mut out = here.join("../notes/src/model/weights.bin");
    for argument in std::env::args().skip(1) {
        match argument.split_once('=') {
            Some(("rounds", value)) => course.rounds = value.parse()?,
            Some(("features", value)) => course.features = value.parse()?,
            Some(("least", value)) => course.least = value.parse()?,
            Some(("missed", value)) => course.margins.0 = value.parse()?,
            Some(("wrong", value)) => course.margins.1 = value.parse()?,
            Some(("unseen", value)) => course.unseen = value.parse()?,
            Some(("unseen-han", value)) => course.unseen_han = value.parse()?,
            Some(("unseen-plain", value)) => course.unseen_plain = value.parse()?,
            Some(("lessons", value)) => count = value.parse()?,
            Some(("prose", value)) => proses = value.parse()?,
            Some(("show", value)) => show = value.parse()?,
            Some(("caution", value)) => caution = value.parse()?,
            Some(("out", value)) => out = value.into(),
            _ => files.push(argument),
        }
    }
    let start = Instant::now();
    let weights = if count > 0 {
        let read = |name: &str| std::fs::read_to_string(templates.join(name));
        let templates =
            [read("learn_zh.txt")?, read("learn_en.txt")?, read("learn_general_zh.txt")?];
        let [chinese, english] = medveil_notes::COMMON_WORDS;
        let book = Textbook {
            templates: templates.each_ref().map(String::as_str),
            words: [chinese, english, chinese],
        };
        let mut lessons = lessons(book, count);
        // Most English comes from the clinical lessons, which have real names.
        let mut index = 0_u64;
        lessons.retain(|lesson| {
            index += 1;
            !index.is_multiple_of(3) || lesson.text.contains(medveil_identifiers::name::is_han)
        });
        let english = read("learn_clinical_en.txt")?.repeat(6) + &templates[1];
        lessons.extend(clinical_lessons(&read("learn_clinical_zh.txt")?, &english, count / 2));
        let prose = prose(&here.join("src/notes/prose"))?;
        // Names in Latin letters are learnt from English: by their letters alone, user names cannot
        // be told from words.
        let is_chinese = |lesson: &Example| {
            let mut labelled = lesson.spans.iter().map(|span| &lesson.text[span.start..span.end]);
            !labelled.any(|words| words.contains(|c: char| c.is_ascii_alphabetic()))
        };
        let prose = (0..proses).flat_map(|round| prose_lessons(&prose, round));
        lessons.extend(prose.filter(is_chinese));
        println!("{:.0} s for the lessons", start.elapsed().as_secs_f64());
        let weights = train(&lessons, course);
        std::fs::write(&out, &weights)?;
        println!(
            "{} lessons, {} bytes of weights, {:.0} s",
            lessons.len(),
            weights.len(),
            start.elapsed().as_secs_f64()
        );
        weights
    } else {
        std::fs::read(&out)?
    };
    let model = Model::read(&weights).ok_or("the weights cannot be read")?;
    let cleaner = Cleaner::new(&model, caution);

    let hospital = Hospital::new(1);
    let notes = Notes::new(&hospital);
    let written: Vec<_> = (0..3_000).flat_map(|index| notes.of(index)).collect();
    for language in ["zh", "en"] {
        let of: Vec<Example> = written
            .iter()
            .filter(|(other, _)| *other == language)
            .map(|(_, example)| example.clone())
            .collect();
        report(language, &cleaner, &of, show);
    }
    for file in files {
        report(
            &file,
            &cleaner,
            &Example::read_all(BufReader::new(std::fs::File::open(&file)?))?,
            show,
        );
    }
    Ok(())
}

#[expect(clippy::print_stdout, reason = "an example tells its result")]
fn report(name: &str, cleaner: &Cleaner<'_>, examples: &[Example], show: usize) {
    let start = Instant::now();
    let score = Score::of(cleaner, examples);
    let rate = score.characters as f64 / start.elapsed().as_secs_f64() / 1e6;
    println!(
        "\n{name}: {} notes, {:.1} million characters a second; terms cut: {} of {}",
        score.notes, rate, score.terms.1, score.terms.0
    );
    if score.own.labelled > 0 {
        println!("{:?}", score.own);
    }
    for (kind, counts) in score
        .kinds
        .iter()
        .map(|(kind, counts)| (kind.name(), *counts))
        .chain([("all", score.all())])
    {
        println!(
            "{kind:24} recall {:.4} ({:6})  precision {:.4} ({:6})  F2 {:.4}",
            counts.recall(),
            counts.labelled,
            counts.precision(),
            counts.removed,
            counts.f2()
        );
    }
    let mut shown = 0;
    for example in examples {
        let found = cleaner.find(&example.text, &[]);
        let text = |start: usize, end: usize| {
            let open = (0..=start)
                .rev()
                .filter(|at| example.text.is_char_boundary(*at))
                .nth(12)
                .unwrap_or(0);
            let close =
                (end..=example.text.len()).filter(|at| example.text.is_char_boundary(*at)).nth(12);
            let close = close.unwrap_or(example.text.len());
            format!(
                "{}<{}>{}",
                &example.text[open..start],
                &example.text[start..end],
                &example.text[end..close]
            )
            .replace('\n', "⏎")
        };
        let missed = example.spans.iter().filter(|span| {
            !found.iter().any(|found| found.start <= span.start && span.end <= found.end)
        });
        let wrong = found.iter().filter(|found| {
            !example.spans.iter().any(|s| s.start < found.end && found.start < s.end)
        });
        for line in missed
            .map(|s| format!("- {} {}", s.kind, text(s.start, s.end)))
            .chain(wrong.map(|f| format!("+ {} {:?} {}", f.kind, f.reason, text(f.start, f.end))))
        {
            if shown < show {
                println!("{line}");
                shown += 1;
            }
        }
    }
}

//! `medveil clean-text`.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};

use medveil_clinical::dataset::Stage;
use medveil_deid::kind::Kind;
use medveil_deid::known_list::KnownList;
use medveil_notes::{Cleaner, Decision, Known, LanguageModel, Layer, Model, Tags};
use serde_json::json;

use super::explanation::Explanation;
use crate::args::CleanTextArgs;
use crate::console::Console;
use crate::failure::Failure;

/// Cleans files of plain text.
pub fn run(args: &CleanTextArgs, console: &Console) -> Result<(), Failure> {
    let mut skipped = Vec::new();
    let files = files(&args.inputs, &mut skipped)?;
    skipped.sort();
    let list = args.known.as_deref().map(|it| super::known::read(it, console)).transpose()?;
    let known: Vec<&Known> = list.iter().map(KnownList::known).collect();
    let cleaner = cleaner(args.caution, args.language_model)?;
    let others: Vec<&PathBuf> = args.inputs.iter().chain(&args.known).chain([&args.out]).collect();
    let begin = |path| Explanation::begin(path, &others, args.quote, args.overwrite);
    let mut explanation = args.explain.as_deref().map(begin).transpose()?;
    let stage = Stage::new(&args.out, &args.inputs, args.overwrite).map_err(Failure::unusable)?;
    let mut kinds: BTreeMap<Kind, u64> = BTreeMap::new();
    let mut layers: BTreeMap<Layer, u64> = BTreeMap::new();
    for (path, name) in &files {
        let failed = |error: &dyn std::fmt::Display| {
            Failure::unusable(format!("`{}`: {error}", path.display()))
        };
        let target = stage.path().join(name);
        if let Some(folder) = target.parent() {
            std::fs::create_dir_all(folder).map_err(|error| failed(&error))?;
        }
        let mut input = File::open(path).map_err(|error| failed(&error))?;
        let mut output = BufWriter::new(File::create(&target).map_err(|error| failed(&error))?);
        let mut tell = |decision: &Decision<'_>| {
            explanation.as_mut().map_or(Ok(()), |explanation| explanation.add(name, decision))
        };
        let removed = cleaner
            .explain_stream(&mut input, &known, &Tags, &mut output, &mut tell)
            .map_err(|error| failed(&error))?;
        output.flush().map_err(|error| failed(&error))?;
        removed.kinds.iter().for_each(|(kind, count)| *kinds.entry(*kind).or_default() += count);
        removed
            .layers
            .iter()
            .for_each(|(layer, count)| *layers.entry(*layer).or_default() += count);
    }
    explanation.map(Explanation::finish).transpose()?;
    stage.publish().map_err(Failure::unusable)?;
    if args.json {
        let kinds: BTreeMap<&str, u64> =
            kinds.iter().map(|(kind, count)| (kind.name(), *count)).collect();
        let layers: BTreeMap<&str, u64> =
            layers.iter().map(|(layer, count)| (layer.name(), *count)).collect();
        return console.json(&json!({
            "out": args.out,
            "files": files.len(),
            "skipped": skipped,
            "removed": kinds,
            "layers": layers,
        }));
    }
    let reason = console.text("not a .txt file, skipped", "不是 .txt 文件，已跳过");
    super::left_out::print_skipped(&skipped, reason, console);
    let counts: Vec<String> =
        kinds.iter().map(|(kind, count)| format!("{} {count}", kind.name())).collect();
    console.note(format_args!("{} {}", console.text("removed:", "已移除："), counts.join(", ")));
    let counts: Vec<String> =
        layers.iter().map(|(layer, count)| format!("{} {count}", layer.name())).collect();
    console.note(format_args!("{} {}", console.text("found by:", "识别方式："), counts.join(", ")));
    console.note(console.text(
        "file names are kept: if they name patients, rename the inputs and run again",
        "文件名保持不变：若其中含患者姓名或标识，请先重命名输入文件再运行",
    ));
    console.note(format_args!(
        "{} {}",
        console.text(
            "what identifies people is found by heuristics; read a sample before you hand it on:",
            "识别信息由启发式方法找出，交付前请抽样复核："
        ),
        args.out.display()
    ));
    Ok(())
}

/// The cleaner that `--caution` and `--language-model` ask for.
pub fn cleaner(caution: u8, language_model: bool) -> Result<Cleaner<'static>, Failure> {
    let language = language_model.then(LanguageModel::installed).transpose();
    let language = language.map_err(Failure::unusable)?;
    Ok(Cleaner::new(Model::built_in(), caution).with_language_model(language))
}

/// The files with their names in the output: those that are named, and the `.txt` files of folders.
fn files(
    inputs: &[PathBuf],
    skipped: &mut Vec<String>,
) -> Result<Vec<(PathBuf, PathBuf)>, Failure> {
    let mut found = Vec::new();
    for input in inputs {
        let failed =
            |error| Failure::unusable(format!("cannot read `{}`: {error}", input.display()));
        if std::fs::metadata(input).map_err(failed)?.is_dir() {
            walk(input, Path::new(""), &mut found, skipped).map_err(failed)?;
        } else {
            found.push((input.clone(), input.file_name().map(PathBuf::from).unwrap_or_default()));
        }
    }
    found.sort();
    let mut names: Vec<&PathBuf> = found.iter().map(|(_, name)| name).collect();
    names.sort();
    if let Some(pair) = names.windows(2).find(|pair| pair[0] == pair[1]) {
        return Err(Failure::unusable(format!("two inputs are called `{}`", pair[0].display())));
    }
    if found.is_empty() {
        return Err(Failure::unusable("there is no `.txt` file"));
    }
    Ok(found)
}

fn walk(
    folder: &Path,
    below: &Path,
    found: &mut Vec<(PathBuf, PathBuf)>,
    skipped: &mut Vec<String>,
) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let (path, name) = (entry.path(), below.join(entry.file_name()));
        let kind = entry.file_type()?;
        if kind.is_dir() {
            walk(&path, &name, found, skipped)?;
        } else if kind.is_file()
            && !entry.file_name().as_encoded_bytes().starts_with(b"._")
            && path.extension().is_some_and(|end| end.eq_ignore_ascii_case("txt"))
        {
            found.push((path, name));
        } else {
            skipped.push(name.display().to_string());
        }
    }
    Ok(())
}

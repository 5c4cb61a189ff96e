//! `medveil clean-text`.

mod inputs;
mod note;
mod tally;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::{Path, PathBuf};

use medveil_deid_core::known_list::KnownList;
use medveil_deid_core::study::MasterKey;
use medveil_documents::DocumentError;
use medveil_errors::Coded;
use medveil_notes::{Cleaner, Decision, EnglishModel, LanguageModel, Model};
use medveil_run::{Loss, Stage, input_name, require_accepted};
use medveil_schema::Inclusion;
use serde_json::json;

use self::inputs::{Inputs, Note};
use self::note::{NoteCleaner, Omitted};
use self::tally::Tally;
use super::explanation::Explanation;
use crate::args::CleanTextArgs;
use crate::console::Console;
use crate::failure::Failure;

/// What a run did.
#[derive(Default)]
struct Summary {
    files: usize,
    skipped: Vec<String>,
    /// The input of each file that has another name.
    renamed: BTreeMap<String, String>,
    /// The accepted losses, with their causes.
    withheld: BTreeMap<String, String>,
    /// Documents that lost any part, and those of them that lost more than hidden text.
    incomplete: Vec<String>,
    lost_parts: Vec<String>,
    /// The input names of documents whose hidden text nobody has answered for.
    unanswered: Vec<String>,
    tally: Tally,
}

/// Cleans notes.
pub fn run(args: &CleanTextArgs, console: &Console) -> Result<(), Failure> {
    let mut inputs = Inputs::list(&args.inputs)?;
    let renamed = inputs.rename(&key(args.key.as_deref())?)?;
    let Inputs { notes, skipped } = inputs;
    let dictionary = super::plan_file::load_schema(args.schema.as_deref())?;
    let list = args.known.as_deref().map(|it| super::known::read(it, console)).transpose()?;
    let list = list.as_ref().map(KnownList::known);
    let cleaner = cleaner(args.caution, args.language_model)?
        .with_english_model(english_model(args.english_model.as_deref())?);
    let others: Vec<&PathBuf> = args.inputs.iter().chain(&args.known).chain([&args.out]).collect();
    let begin = |path| Explanation::begin(path, &others, args.quote, args.overwrite);
    let mut explanation = args.explain.as_deref().map(begin).transpose()?;
    let mut summary = Summary { skipped, renamed, ..Summary::default() };
    let mut losses = Vec::new();
    let mut stage =
        Stage::new(&args.out, &args.inputs, args.overwrite).map_err(Failure::unusable)?;
    let interrupted = crate::signals::interruptible();
    for note in &notes {
        if interrupted.load(std::sync::atomic::Ordering::Relaxed) {
            return Err(Failure::unusable(console.text("interrupted", "已中断")));
        }
        let (path, mut explained) = (note.path.display().to_string(), Ok(()));
        let tell = &mut |decision: &Decision<'_>| {
            summary.tally.add(decision);
            if let Some(explanation) = explanation.as_mut().filter(|_| explained.is_ok()) {
                explained = explanation.add(&note.name, decision);
            }
        };
        let answer =
            dictionary.table(&input_name(&note.origin)).and_then(|table| table.layout.hidden_text);
        let reads_hidden = answer == Some(Inclusion::Read);
        let cleaner = NoteCleaner { cleaner, list, encoding: args.encoding, reads_hidden, tell };
        let written = write(cleaner, note, &stage.path().join(&note.name));
        let is_unreadable = DocumentError::is_cause_of;
        match explained.and(written) {
            Ok(Omitted { parts, hidden_text }) => {
                summary.files += 1;
                if hidden_text && answer.is_none() {
                    summary.unanswered.push(input_name(&note.origin));
                }
                summary.lost_parts.extend(parts.then(|| path.clone()));
                summary.incomplete.extend((parts || hidden_text).then_some(path));
            }
            Err(error) if note.in_folder && is_unreadable(&error) => {
                let bytes = note.path.metadata().map_or(0, |file| file.len());
                losses.push(Loss::of_note(input_name(&note.origin), bytes, error.to_message()));
                summary.withheld.insert(path, error.to_string());
            }
            Err(error) => return Err(Failure::unusable(format!("`{path}`: {error}"))),
        }
    }
    require_accepted(&losses, &dictionary)?;
    super::left_out::print_accepted(&losses, &dictionary, console);
    if summary.files == 0 {
        return Err(Failure::unusable(console.text("no note can be read", "没有可读取的文书")));
    }
    explanation.map(|explanation| explanation.add_to(&mut stage)).transpose()?;
    stage.publish().map_err(Failure::unusable)?;
    print(&summary, args, console)
}

fn key(file: Option<&Path>) -> Result<MasterKey, Failure> {
    if let Some(file) = file {
        return medveil_run::key_file::read(file).map_err(Failure::invalid);
    }
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(Failure::unusable)?;
    Ok(MasterKey::from_bytes(bytes))
}

/// Writes a cleaned note, or nothing.
fn write(mut cleaner: NoteCleaner<'_>, note: &Note, target: &Path) -> io::Result<Omitted> {
    target.parent().map(std::fs::create_dir_all).transpose()?;
    let mut output = BufWriter::new(File::create(target)?);
    match cleaner.clean(note, &mut output) {
        Ok(omitted) => output.flush().map(|()| omitted),
        Err(error) => std::fs::remove_file(target).and(Err(error)),
    }
}

fn print(summary: &Summary, args: &CleanTextArgs, console: &Console) -> Result<(), Failure> {
    let Tally { kinds, layers, .. } = &summary.tally;
    if args.json {
        let kinds: BTreeMap<&str, u64> =
            kinds.iter().map(|(kind, count)| (kind.name(), *count)).collect();
        let layers: BTreeMap<&str, u64> =
            layers.iter().map(|(layer, count)| (layer.name(), *count)).collect();
        return console.json(&json!({
            "out": args.out,
            "files": summary.files,
            "skipped": summary.skipped,
            "renamed": summary.renamed,
            "withheld": summary.withheld,
            "incomplete": summary.incomplete,
            "hidden_text": summary.unanswered,
            "removed": kinds,
            "layers": layers,
        }));
    }
    let reason = console.text("not a note, skipped", "不是文书，已跳过");
    super::left_out::print_skipped(&summary.skipped, reason, console);
    let reason = console.text(
        "images, attachments, form fields, struck-out text or unknown content were left out",
        "图像、附件、表单域、划去的文字或未知内容未予保留",
    );
    super::left_out::print_skipped(&summary.lost_parts, reason, console);
    print_unanswered(&summary.unanswered, console);
    let counts: Vec<String> =
        kinds.iter().map(|(kind, count)| format!("{} {count}", kind.name())).collect();
    console.note(format_args!("{} {}", console.text("removed:", "已移除："), counts.join(", ")));
    let counts: Vec<String> =
        layers.iter().map(|(layer, count)| format!("{} {count}", layer.name())).collect();
    console.note(format_args!("{} {}", console.text("found by:", "识别方式："), counts.join(", ")));
    print_frequent(&summary.tally.frequent(), console);
    print_renamed(&summary.renamed, console);
    console.note(format_args!(
        "{} {}",
        console.text(
            "identifiers are detected by heuristics; review a sample before sharing:",
            "识别信息由启发式方法找出，交付前请抽样复核："
        ),
        args.out.display()
    ));
    Ok(())
}

/// Names the documents with hidden text, and the way to answer for it.
fn print_unanswered(documents: &[String], console: &Console) {
    let Some(first) = documents.first() else { return };
    let reason =
        console.text("covered or invisible text is left out", "被遮盖或不可见的文字未纳入");
    super::left_out::print_skipped(documents, reason, console);

    let first = first.escape_debug().to_string();
    console.warn(console.say(
        format!(
            "answer for each with `medveil review INPUT --schema DICTIONARY --layout \
             {first}.hidden-text=read`, or `=skip`, and run again with that --schema"
        ),
        format!(
            "请用 `medveil review 输入 --schema 源数据字典 --layout {first}.hidden-text=read`\
             （或 `=skip`）逐一决定是否纳入，再加上同一 --schema 重新运行"
        ),
    ));
}

/// The old names may identify patients, so they are only counted.
fn print_renamed(renamed: &BTreeMap<String, String>, console: &Console) {
    if let count @ 1.. = renamed.len() {
        console.note(console.say(
            format!("files renamed, since their names may identify: {count}; --json lists them"),
            format!("{count} 个文件的名称可能识别个人，已改名；--json 可列出对照"),
        ));
    }
}

/// These are words of the notes, so they must not reach a log.
fn print_frequent(lines: &[String], console: &Console) {
    if lines.is_empty() {
        return;
    }
    if !io::stderr().is_terminal() {
        return console.note(console.text(
            "the most frequent removals are listed only on a terminal; see also --explain --quote",
            "最常被移除的词语仅在终端中列出；另见 --explain --quote",
        ));
    }
    console.note(console.text(
        "most frequent removals; to keep one, add `keep: WORD` to the file of --known:",
        "最常被移除的词语；如需保留，请在 --known 的文件中加入 `保留：词语`：",
    ));
    lines.iter().for_each(|line| console.note(line));
}

/// The model that `--english-model` names.
pub fn english_model(source: Option<&str>) -> Result<Option<&'static EnglishModel>, Failure> {
    source.map(EnglishModel::load).transpose().map_err(Failure::unusable)
}

/// The cleaner that `--caution` and `--language-model` ask for.
pub fn cleaner(caution: u8, language_model: bool) -> Result<Cleaner<'static>, Failure> {
    let language = language_model.then(LanguageModel::installed).transpose();
    let language = language.map_err(Failure::unusable)?;
    Ok(Cleaner::new(Model::built_in(), caution).with_language_model(language))
}

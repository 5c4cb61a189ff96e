//! The verdict and the table of what leaves, for the signed page, the desk and the console.

use maud::{Html, html};
use medveil_deid_core::assess::{Accuracy, PatientCount};
use medveil_deid_core::detect::Language;
use medveil_words::{Text, counted};

use super::figure::count;
use super::voice::Voice;
use super::{name, names, needs, pictogram};
use crate::{Conclusion, Manifest, ManifestEntry, Sharing};

pub(super) const MANIFEST_TITLE: Text =
    Text::new("Who gets what, and why", "交给谁、交什么、为什么");

/// The room for the table of what leaves on A4 paper.
const MAX_LINES: usize = 32;
const LINE_BYTES: usize = 90;
const OVERVIEW_ROWS: usize = 6;
const FILES_IN_ROW: usize = 8;

/// The page to sign without its signatures, for those who approve a release at the console.
pub fn decision(conclusion: &Conclusion, contents: &Manifest, language: Language) -> Html {
    let voice = Voice::One(language);
    html! {
        (headline(conclusion, voice))
        @if !contents.contents.is_empty() {
            (voice.heading(MANIFEST_TITLE))
            (manifest(contents, voice))
        }
        (needs::section(conclusion, &[], voice))
        (pictogram::section(conclusion, None, voice))
    }
}

/// The [`decision`] without the table of what leaves.
pub fn verdict_panel(conclusion: &Conclusion, language: Language) -> Html {
    decision(conclusion, &Manifest::default(), language)
}

fn headline(conclusion: &Conclusion, voice: Voice) -> Html {
    let class = match conclusion.sharing() {
        sharing if sharing.is_refusal() => "panel alarm",
        Sharing::LowRisk => "notice good",
        _ => "notice",
    };
    html! { div class=(class) { strong .sentence { (voice.words(&conclusion.headline())) } } }
}

/// The recipient, the purpose, the number of patients and every column that leaves.
pub fn manifest_table(manifest: &Manifest, language: Language) -> Html {
    self::manifest(manifest, Voice::One(language))
}

pub(super) fn manifest(manifest: &Manifest, voice: Voice) -> Html {
    let stated = |text: Option<&str>| text.map_or_else(|| voice.say("not stated", "未说明"), name);
    let facts = [
        (voice.say("Recipient", "接收方"), stated(manifest.recipient.as_deref())),
        (voice.say("Purpose", "用途"), stated(manifest.purpose.as_deref())),
        (voice.say("Patients", "患者数"), patients(manifest.patients, voice)),
    ];
    let mut columns = manifest.contents.iter().flat_map(|entry| &entry.columns);
    let has_unconfirmed = columns.any(|column| column.unconfirmed);
    html! { div .manifest {
        dl .facts { @for (label, value) in facts { div { dt { (label) } dd { (value) } } } }
        @if is_long(manifest) {
            (overview(manifest, voice))
        } @else if !manifest.contents.is_empty() {
            (all_columns(manifest, voice))
        }
        @if has_unconfirmed {
            p .note { (voice.say("† Nobody has confirmed this column.", "† 此列尚未确认。")) }
        }
    } }
}

/// Whether its table would push the signatures off the second sheet.
pub(super) fn is_long(manifest: &Manifest) -> bool {
    manifest.contents.iter().map(printed_lines).sum::<usize>() > MAX_LINES
}

fn printed_lines(entry: &ManifestEntry) -> usize {
    let widths = entry.by_treatment().map(|(treatment, columns)| {
        treatment.title().en.len() + columns.iter().map(|it| it.name.len() + 2).sum::<usize>()
    });
    let items: usize = entry.items.iter().map(|item| item.len() + 2).sum();
    let lines: usize = widths.chain([items]).map(|width| width.div_ceil(LINE_BYTES)).sum();
    lines.max(entry.files.len().min(FILES_IN_ROW) / 2 + 2)
}

pub(super) fn all_columns(manifest: &Manifest, voice: Voice) -> Html {
    table(manifest.contents.iter().map(|entry| row(entry, usize::MAX, voice)), voice)
}

/// The first files with their first columns, and the way to the others.
fn overview(manifest: &Manifest, voice: Voice) -> Html {
    let all = &manifest.contents;
    let files: usize = all.iter().map(|entry| entry.files.len()).sum();
    let columns: usize = all.iter().map(|entry| entry.files.len() * entry.columns.len()).sum();
    let total = voice.say(
        &format!(
            "This list is shortened. Read all {columns} columns of {}",
            counted(files, "file", "files")
        ),
        &format!("上表为节选。请查阅 {files} 个文件的全部 {columns} 列"),
    );
    let rows = all.iter().take(OVERVIEW_ROWS).map(|it| row(it, (24 / all.len()).max(4), voice));
    html! {
        (table(rows, voice))
        @match voice {
            Voice::Both => p {
                a href="#columns" { b { (total) (voice.say(" in the appendix.", "（见附录）。")) } }
            },
            Voice::One(_) => details { summary { (total) } (all_columns(manifest, voice)) },
        }
    }
}

fn table(rows: impl Iterator<Item = Html>, voice: Voice) -> Html {
    html! { div .scroll tabindex="0" { table {
        thead { tr {
            th scope="col" { (voice.say("File", "文件")) }
            th scope="col" { (voice.say("What the recipient gets", "接收方得到的内容")) }
        } }
        tbody { @for row in rows { (row) } }
    } } }
}

fn patients(patients: Option<PatientCount>, voice: Voice) -> Html {
    let Some(patients) = patients else { return voice.say("not counted", "未统计") };
    html! {
        @match patients.accuracy {
            Accuracy::Exact => {}
            Accuracy::Estimate => { (voice.say("about ", "约 ")) }
            Accuracy::AtLeast => { (voice.say("at least ", "至少 ")) }
        }
        (count(patients.count))
    }
}

/// Each list has at most `shown` names.
fn row(entry: &ManifestEntry, shown: usize, voice: Voice) -> Html {
    let items: Vec<&str> = entry.items.iter().map(String::as_str).collect();
    let files: Vec<&str> = entry.files.iter().map(String::as_str).collect();
    html! { tr {
        td { div .name {
            (names(&files, shown.min(FILES_IN_ROW)))
            @if let Some(records) = entry.records.map(count) {
                " " small {
                    (voice.say(
                        &counted(&records, "record", "records"),
                        &format!("{records} 条记录"),
                    ))
                }
            }
        } }
        td { div .name {
            @for (treatment, columns) in entry.by_treatment() { div {
                b { (voice.text(treatment.title())) (voice.say(": ", "：")) }
                @for (at, column) in columns.iter().take(shown).enumerate() {
                    @if at > 0 { ", " }
                    (name(&column.name))
                    @if column.unconfirmed { "†" }
                    @if column.in_part { (voice.say(" (in part)", "（部分）")) }
                }
                @if columns.len() > shown { " … (+" (columns.len() - shown) ")" }
            } }
            @if !items.is_empty() { div {
                b { (voice.say("Only the rows of: ", "仅含这些项目：")) } (names(&items, shown))
            } }
            @if !entry.is_table {
                (voice.say(
                    "Whole records with their clinical content, less what the plan removes",
                    "含临床内容的完整记录，方案删除的部分除外",
                ))
            }
        } }
    } }
}

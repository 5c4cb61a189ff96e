//! The verdict and the table of what leaves, for the signed page, the desk and the console.

use maud::{Markup, html};
use medveil_deid_core::assess::{Accuracy, PatientCount};
use medveil_deid_core::detect::Language;
use medveil_words::{Words, counted};

use super::figure::count;
use super::{name, names};
use crate::{Conclusion, Manifest, ManifestEntry, Sharing};

/// Writes a text in the page's language, or in both.
type Say<'a> = &'a dyn Fn(&str, &str) -> Markup;

/// The decision and its reasons, for the desk and the console.
pub fn verdict_panel(conclusion: &Conclusion, language: Language) -> Markup {
    let class = match conclusion.sharing() {
        sharing if sharing.is_refusal() => "panel alarm",
        Sharing::LowRisk if !conclusion.is_draft() => "notice good",
        _ => "notice",
    };
    let say = |words: Words| words.in_language(language).replace('`', "");
    html! { div class=(class) {
        strong .sentence { (say(conclusion.headline())) }
        ul .notes { @for sentence in conclusion.findings() { li .name { (say(sentence)) } } }
        @for step in conclusion.advice() { p { (say(step)) } }
    } }
}

/// The recipient, the purpose, the number of patients and every column that leaves.
pub fn manifest_table(manifest: &Manifest, language: Language) -> Markup {
    self::manifest(manifest, &|en, zh| html! { (language.say(en, zh)) })
}

pub(super) fn manifest(manifest: &Manifest, say: Say<'_>) -> Markup {
    let stated = |text: Option<&str>| text.map_or_else(|| say("not stated", "未说明"), name);
    let facts = [
        (say("Recipient", "接收方"), stated(manifest.recipient.as_deref())),
        (say("Purpose", "用途"), stated(manifest.purpose.as_deref())),
        (say("Patients", "患者数"), patients(manifest.patients, say)),
    ];
    let mut columns = manifest.contents.iter().flat_map(|entry| &entry.columns);
    let has_unconfirmed = columns.any(|column| column.unconfirmed);
    html! { div .manifest {
        dl .facts { @for (label, value) in facts { div { dt { (label) } dd { (value) } } } }
        @if !manifest.contents.is_empty() {
            div .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (say("File", "文件")) }
                    th scope="col" { (say("What the recipient gets", "接收方得到的内容")) }
                } }
                tbody { @for entry in &manifest.contents { (row(entry, say)) } }
            } }
        }
        @if has_unconfirmed {
            p .note { (say("† Nobody has confirmed this column.", "† 此列尚未确认。")) }
        }
    } }
}

fn patients(patients: Option<PatientCount>, say: Say<'_>) -> Markup {
    let Some(patients) = patients else { return say("not counted", "未统计") };
    html! {
        @match patients.accuracy {
            Accuracy::Exact => {}
            Accuracy::Estimate => { (say("about ", "约 ")) }
            Accuracy::AtLeast => { (say("at least ", "至少 ")) }
        }
        (count(patients.count))
    }
}

fn row(entry: &ManifestEntry, say: Say<'_>) -> Markup {
    let files: Vec<&str> = entry.files.iter().map(String::as_str).collect();
    html! { tr {
        td { div .name {
            (names(&files, 8))
            @if let Some(records) = entry.records.map(count) {
                " " small {
                    (say(&counted(&records, "record", "records"), &format!("{records} 条记录")))
                }
            }
        } }
        td { div .name {
            @for (treatment, columns) in entry.by_treatment() { div {
                b { (say(treatment.title().en, treatment.title().zh)) (say(": ", "：")) }
                @for (at, column) in columns.iter().enumerate() {
                    @if at > 0 { ", " }
                    (name(&column.name))
                    @if column.unconfirmed { "†" }
                }
            } }
            @if !entry.is_table {
                (say(
                    "Whole records with their clinical content, less what the plan removes",
                    "含临床内容的完整记录，方案删除的部分除外",
                ))
            }
        } }
    } }
}

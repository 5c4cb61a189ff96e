//! The verdict and the table of what leaves, for the signed page, the desk and the console.

use maud::{Markup, html};
use medveil_deid_core::assess::{Accuracy, PatientCount};
use medveil_deid_core::detect::Language;
use medveil_words::{Text, counted};

use super::figure::count;
use super::voice::Voice;
use super::{name, names, needs, pictogram};
use crate::{Conclusion, Manifest, ManifestEntry, Sharing};

pub(super) const MANIFEST_TITLE: Text =
    Text::new("Who gets what, and why", "交给谁、交什么、为什么");

/// The page to sign without its signatures, for those who approve a release at the console.
pub fn decision(conclusion: &Conclusion, contents: &Manifest, language: Language) -> Markup {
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
pub fn verdict_panel(conclusion: &Conclusion, language: Language) -> Markup {
    decision(conclusion, &Manifest::default(), language)
}

fn headline(conclusion: &Conclusion, voice: Voice) -> Markup {
    let class = match conclusion.sharing() {
        sharing if sharing.is_refusal() => "panel alarm",
        Sharing::LowRisk if !conclusion.is_draft() => "notice good",
        _ => "notice",
    };
    html! { div class=(class) { strong .sentence { (voice.words(&conclusion.headline())) } } }
}

/// The recipient, the purpose, the number of patients and every column that leaves.
pub fn manifest_table(manifest: &Manifest, language: Language) -> Markup {
    self::manifest(manifest, Voice::One(language))
}

pub(super) fn manifest(manifest: &Manifest, voice: Voice) -> Markup {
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
        @if !manifest.contents.is_empty() {
            div .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (voice.say("File", "文件")) }
                    th scope="col" { (voice.say("What the recipient gets", "接收方得到的内容")) }
                } }
                tbody { @for entry in &manifest.contents { (row(entry, voice)) } }
            } }
        }
        @if has_unconfirmed {
            p .note { (voice.say("† Nobody has confirmed this column.", "† 此列尚未确认。")) }
        }
    } }
}

fn patients(patients: Option<PatientCount>, voice: Voice) -> Markup {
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

fn row(entry: &ManifestEntry, voice: Voice) -> Markup {
    let files: Vec<&str> = entry.files.iter().map(String::as_str).collect();
    html! { tr {
        td { div .name {
            (names(&files, 8))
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
                @for (at, column) in columns.iter().enumerate() {
                    @if at > 0 { ", " }
                    (name(&column.name))
                    @if column.unconfirmed { "†" }
                }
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

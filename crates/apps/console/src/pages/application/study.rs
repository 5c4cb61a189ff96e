//! The study's title, aim, investigator and documents.

use maud::{Html, html};
use medveil_ledger::{terms::ExportRule, vocabulary::Condition};
use medveil_protocol::{Application, Attachment, build, document::Document};
use medveil_words::words;

use super::{Offer, draft, text_area};
use crate::{
    fields::{Checked, Field},
    visit::Look,
};

/// The field and label of each document whose SHA-256 is part of the request.
pub(super) fn papers(look: &Look, offer: &Offer) -> Vec<(&'static str, &'static str)> {
    let ethics = if offer.terms().conditions.contains(&Condition::EthicsApproval) {
        look.say("Ethics approval", "伦理批件")
    } else {
        look.say("Ethics approval (optional)", "伦理批件（选填）")
    };
    let mut papers = vec![("ethics", ethics)];
    if offer.terms().export == ExportRule::Assessed {
        let label =
            look.say("Security assessment (for use abroad)", "数据出境安全评估（出境时必填）");
        papers.push(("abroad", label));
    }
    papers
}

pub(super) fn fields(look: &Look, offer: &Offer, checked: &Checked<'_>) -> Html {
    let line = |name, label, about| checked.text(&Field { name, label, about, ..Field::default() });
    let others = ("other", look.say("Protocol and other documents", "研究方案及其他附件"));
    let limit =
        look.say("Attach up to 16 files of 8 MiB each.", "附件最多 16 个，每个不超过 8 MiB。");
    let uploads = draft::uploads(checked.form);
    html! {
        section .panel {
            h2 { (look.say("Study", "研究信息")) }
            p .note { (look.say(
                "The committee and the data owners read this. Patients see the title and the aim, \
                 so use plain language.",
                "以下内容供委员会和数据提供方审阅。患者可看到研究名称和目的，请尽量通俗易懂。"
            )) }
            (line("title", look.say("Study title", "研究名称"), ""))
            (text_area(checked, "aim", look.say("Aim", "研究目的")))
            (line(
                "investigator", look.say("Principal investigator", "课题负责人"),
                look.say("Name and contact details.", "请填写姓名及联系方式。")
            ))
            @for (field, label) in papers(look, offer).into_iter().chain([others]) {
                label .field {
                    (label)
                    input type="file" name=(field) multiple[field == "other"]
                        data-max-bytes=(draft::MAX_FILE) data-limit=(limit);
                    (checked.fault(field))
                }
                @for upload in uploads.iter().filter(|upload| upload.field == field) {
                    label .check.name {
                        input type="checkbox" name="file" value=(upload.value) checked;
                        span { (look.say("Attached: ", "已上传：")) bdi { (upload.name) } }
                    }
                }
            }
            p .name { (checked.fault("file")) }
            p .note { (limit) }
        }
    }
}

pub(super) fn read(look: &Look, checked: &mut Checked<'_>) -> Option<Document> {
    let form = checked.form;
    let mut text = |field: &str, max: usize| {
        let length = form.get(field).chars().count();
        if length == 0 {
            checked.refuse(field, look.say("This is required.", "此项必填。"));
        } else if length > max {
            let fault = words!("Use at most {max} characters.", "最多 {max} 字。");
            checked.refuse(field, look.text(&fault));
        }
        form.get(field).to_owned()
    };
    let files = draft::uploads(form).into_iter();
    let application = build!(Application {
        title: text("title", 200),
        aim: text("aim", 10_000),
        investigator: text("investigator", 300),
        documents: files.map(|file| Attachment::new(file.name, file.document)).collect()
    });
    if checked.is_wrong() {
        return None;
    }
    Document::encode(&application).map_err(|error| checked.refuse("file", look.text(&error.0))).ok()
}

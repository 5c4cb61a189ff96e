//! The contact sheet: a self-contained page on which the steward decides about the images that a
//! run has covered or withheld. It shows raw pixels, and is never part of a release.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Html, html};
use medveil_deid_core::detect::Language;
use medveil_deid_core::image_review::{ImageDecisions, PendingImage, PendingImages, Preview};
use sha2::{Digest, Sha256};

const SCRIPT: &str = include_str!("sheet.js");
const STYLE: &str = include_str!("sheet.css");

/// The contact sheet as HTML. The file of decisions that it saves includes the `earlier` ones.
pub fn contact_sheet(
    pending: &PendingImages,
    earlier: &ImageDecisions,
    language: Language,
) -> String {
    let text = |en, zh| pick(language, en, zh);
    let title = text("Images to review", "待审核的图像");
    let policy = format!(
        "default-src 'none'; img-src data:; style-src 'unsafe-inline'; script-src 'sha256-{}'",
        STANDARD.encode(Sha256::digest(SCRIPT))
    );
    let earlier: Vec<_> = earlier.iter().map(|(id, choice)| format!("{choice} {id}\n")).collect();
    let page = html! {
        (DOCTYPE)
        html lang=(text("en", "zh-CN")) {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="Content-Security-Policy" content=(policy);
                title { (title) }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                h1 { (title) }
                p { strong { (text(
                    "This page shows patient data. Do not hand it over with the release.",
                    "本页含患者数据，不得随发布包交付。",
                )) } }
                p {
                    (text(
                        "Red marks the areas to cover. Click a picture to enlarge it. Save your \
                         decisions, and repeat the run with the same key file and study, adding ",
                        "红色为遮盖区域，点击图像可放大。保存决定后，\
                         请使用同一密钥文件和研究标识重新运行，并加上 ",
                    ))
                    code { "--image-decisions image-decisions.txt --overwrite" }
                }
                @if pending.omitted > 0 {
                    p { strong {
                        (text("Further images, shown once these are decided: ",
                            "本页审核完毕后还将显示的图像数："))
                        (pending.omitted)
                    } }
                }
                main { @for image in &pending.images { (card(image, language)) } }
                footer {
                    button #save data-earlier=(earlier.concat()) {
                        (text("Save decisions", "保存决定"))
                    }
                    button #rest { (text("Confirm the rest as it is", "其余维持现状")) }
                    output #decided { "0" } " / " (pending.images.len())
                }
                script { (Html::from_already_escaped_const(SCRIPT)) }
            }
        }
    };
    page.into_string()
}

fn card(image: &PendingImage, language: Language) -> Html {
    let text = |en, zh| pick(language, en, zh);
    let can_cover = image.preview.as_ref().is_some_and(|preview| !preview.areas.is_empty());
    let current = if image.withheld.is_some() { "reject" } else { "cover" };
    let choices = [
        ("cover", text("Accept, covered", "遮盖后发布")),
        ("keep", text("Accept, uncovered", "不遮盖发布")),
        ("reject", text("Reject", "拒绝发布")),
    ];
    html! {
        fieldset {
            legend { (image.name) }
            @if let Some(preview) = &image.preview {
                (image_preview(preview, &image.name))
                @if let [frame, frames @ (2..)] = preview.frame {
                    p { (text("Only one frame is shown: ", "仅显示一帧：")) (frame) " / " (frames) }
                }
            } @else {
                p { (text("No preview: use a DICOM viewer.", "无法预览，请用阅片软件查看。")) }
            }
            p {
                @if let Some(reason) = &image.withheld {
                    (text("Withheld: ", "未发布：")) (reason.in_language(language))
                } @else {
                    (text("Covered and released", "已遮盖并发布"))
                }
                br; code { (image.id) }
            }
            @for (value, label) in &choices[usize::from(!can_cover)..] {
                label {
                    input type="radio" name=(image.id) value=(value)
                        data-current[*value == current];
                    (label)
                }
            }
        }
    }
}

/// A frame as SVG, with the areas to cover as a `path`.
pub fn image_preview(preview: &Preview, name: &str) -> Html {
    let [width, height] = preview.size;
    let outline = |[x, y, wide, high]: &[usize; 4]| format!("M{x} {y}h{wide}v{high}h-{wide}z");
    html! {
        svg viewBox={ "0 0 " (width) " " (height) } role="img" aria-label=(name) {
            image width=(width) height=(height)
                href={ "data:image/png;base64," (STANDARD.encode(&preview.png)) } {}
            path d=(preview.areas.iter().map(outline).collect::<String>()) {}
        }
    }
}

fn pick(language: Language, en: &'static str, zh: &'static str) -> &'static str {
    if language == Language::Zh { zh } else { en }
}

//! The document as one page without scripts.

use maud::{DOCTYPE, Html, html};
use serde_json::Value;

/// Renders the document in both languages. `maud` escapes all texts.
pub(super) fn render(document: &Value) -> String {
    let info = &document["info"];
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { (text(&info["title"])) " " (text(&info["version"])) }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                header {
                    h1 { (text(&info["title"])) " " small { (text(&info["version"])) } }
                    p { (text(&info["description"])) }
                    p lang="zh-CN" { (text(&info["x-description-zh"])) }
                    p { a href="openapi.json" { "openapi.json" } }
                    nav {
                        @for tag in items(&document["tags"]) {
                            a href={ "#" (text(&tag["name"])) } { (text(&tag["name"])) } " "
                        }
                    }
                }
                main {
                    @for tag in items(&document["tags"]) { (group(document, tag)) }
                    h2 id="schemas" { "Schemas " span lang="zh-CN" { "数据结构" } }
                    @for (name, schema) in members(&document["components"]["schemas"]) {
                        details id={ "schema-" (name) } {
                            summary { code { (name) } }
                            pre { (serde_json::to_string_pretty(schema).unwrap_or_default()) }
                        }
                    }
                }
            }
        }
    };
    page.into_string()
}

/// The endpoints of one group.
fn group(document: &Value, tag: &Value) -> Html {
    html! {
        h2 id=(text(&tag["name"])) {
            (text(&tag["description"])) " " span lang="zh-CN" { (text(&tag["x-description-zh"])) }
        }
        @for (path, methods) in members(&document["paths"]) {
            @for (method, operation) in members(methods) {
                @if operation["tags"][0] == tag["name"] {
                    section id=(text(&operation["operationId"])) {
                        h3 { code { (method.to_uppercase()) " " (path) } }
                        p {
                            (text(&operation["summary"])) " "
                            span lang="zh-CN" { (text(&operation["x-description-zh"])) }
                        }
                        (parameters(document, operation))
                        (answers(operation))
                    }
                }
            }
        }
    }
}

fn parameters(document: &Value, operation: &Value) -> Html {
    let resolve = |parameter| resolved(document, parameter);
    html! {
        @if !items(&operation["parameters"]).is_empty() {
            table {
                @for parameter in items(&operation["parameters"]).iter().map(resolve) {
                    tr {
                        td { code { (text(&parameter["name"])) } }
                        td { (text(&parameter["in"])) }
                        td { (form(&parameter["schema"])) }
                        td {
                            (text(&parameter["description"])) " "
                            span lang="zh-CN" { (text(&parameter["x-description-zh"])) }
                        }
                    }
                }
            }
        }
    }
}

fn answers(operation: &Value) -> Html {
    html! {
        p {
            @for (status, response) in members(&operation["responses"]) {
                @for (media_type, content) in members(&response["content"]) {
                    code { (status) } " " (media_type) " " (form(&content["schema"])) br;
                }
            }
        }
    }
}

/// A short text for a schema, with a link if it has a name.
fn form(schema: &Value) -> Html {
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
        return html! { a href={ "#schema-" (name) } { (name) } };
    }
    if let Some(words) = schema["enum"].as_array() {
        let words: Vec<_> = words
            .iter()
            .map(|word| word.as_str().map_or(word.to_string(), str::to_owned))
            .collect();
        // Long lists stand with the schemas or in the document itself.
        let (shown, more) = (words.iter().take(8).cloned().collect::<Vec<_>>(), words.len() > 8);
        return html! { (shown.join(", ")) @if more { ", …" } };
    }
    let limits = match (&schema["minimum"], &schema["maximum"]) {
        (Value::Number(least), Value::Number(most)) => format!(" {least} to {most}"),
        (Value::Number(least), _) => format!(" from {least}"),
        _ => String::new(),
    };
    html! {
        (text(&schema["type"])) (limits) @if let Some(pattern) = schema["pattern"].as_str() {
            " " code { (pattern) }
        }
    }
}

fn resolved<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    let pointer = value["$ref"].as_str().and_then(|reference| reference.strip_prefix('#'));
    pointer.and_then(|pointer| document.pointer(pointer)).unwrap_or(value)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

const STYLE: &str = "body{font:15px/1.5 system-ui,sans-serif;max-width:70rem;margin:2rem \
                     auto;padding:0 1rem;color:#1b2733;background:#fff}code,pre{font:13px/1.5 \
                     ui-monospace,monospace}h2{margin-top:2.5rem;border-bottom:1px solid \
                     #ccd5dd}h3{margin:1.5rem 0 .2rem}p{margin:.3rem 0}td{padding:.15rem .8rem \
                     .15rem 0;vertical-align:top}pre{overflow:auto;background:#f4f6f8;\
                     padding:.6rem}span[lang]{color:#51606e}@media(prefers-color-scheme:dark){body{\
                     color:#dde5ec;background:#14191e}pre{background:#1d242b}a{color:#7db7f0}span[l\
                     ang]{color:#9fb0bf}}";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_escaped() {
        let document = serde_json::json!({ "info": { "title": "<script>alert(1)</script>" } });
        let page = render(&document);
        assert!(!page.contains("<script>") && page.contains("&lt;script&gt;"));
    }
}

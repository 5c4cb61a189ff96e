//! Evidence files: what a page says, as a file that anybody can check without the node.

use axum::{
    Router,
    extract::Path,
    http::{HeaderValue, header},
    response::{IntoResponse as _, Response},
    routing::get,
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use maud::{Html, html};
use medveil_protocol::{Empty, WithProof};

use crate::{
    Console, parts,
    signing::unreadable,
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/evidence/{*resource}", get(download))
}

/// Where the resources of the API begin.
const API: &str = "/api/v1/";

/// A folded link to an API resource's evidence, with instructions for verifying it.
pub(super) fn panel(look: &Look, resource: &str) -> Html {
    let resource = resource.trim_start_matches(API);
    let content = html! {
        div .proof {
            p { (look.say(
                "The evidence file can be verified offline on any computer, without trusting \
                 this node.",
                "证据文件可在任意电脑上离线核验，无需信任本节点。"
            )) }
            p {
                a .button.quiet href={ "/evidence/" (resource) }
                download { (look.say("Download the evidence", "下载证据文件")) }
            }
            ol .notes {
                li {
                    (look.say("Get the ", "获取"))
                    a href={ (API) "genesis" }
                    download="genesis.toml" { (look.say("genesis file", "创世文件")) }
                    (look.say(
                        ", and check that it matches another member's copy.",
                        "，确认与其他成员的副本一致。"
                    ))
                }
                li { code { "medveil verify " (file_name(resource)) " --genesis genesis.toml" } }
            }
        }
    };
    parts::technical(look, content)
}

/// The name of the file with the evidence of a resource: `members-hospital-1.evidence`.
fn file_name(resource: &str) -> String {
    let is_plain = |c: &char| c.is_ascii_alphanumeric() || "-_".contains(*c);
    // The beginning of a digest is enough for a name.
    let parts = resource.split('/').map(|part| part.chars().filter(is_plain).take(32));
    let parts: Vec<String> = parts
        .map(|part| part.collect::<String>())
        .map(|part| if part.len() == 32 { part[..10].to_owned() } else { part })
        .collect();
    format!("{}.evidence", parts.join("-"))
}

async fn download(visit: Visit, Path(resource): Path<String>) -> Result<Response, Fault> {
    let path: Vec<String> = resource.split('/').map(|name| part(name).to_string()).collect();
    let found = visit.get::<WithProof<Empty>>(format!("{}?proof=1", path.join("/"))).await?;
    let evidence = found.proof.and_then(|proof| STANDARD.decode(proof.evidence).ok());
    let evidence = evidence.ok_or_else(|| unreadable(&visit))?;
    Ok(file(evidence, "application/vnd.medveil.evidence", &file_name(&resource)))
}

/// A file that the browser saves. INVARIANT: the name has letters, digits, `-`, `_` and `.` only.
pub(super) fn file(content: Vec<u8>, media_type: &'static str, name: &str) -> Response {
    let mut response = content.into_response();
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("private, no-store"));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    if let Ok(value) = HeaderValue::from_str(&format!("attachment; filename=\"{name}\"")) {
        headers.insert(header::CONTENT_DISPOSITION, value);
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_named_after_what_they_prove() {
        assert_eq!(file_name("members/hospital-1"), "members-hospital-1.evidence");
        let digest = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08";
        assert_eq!(file_name(&format!("releases/{digest}")), "releases-9f86d08188.evidence");
        assert_eq!(file_name("events/12/0\"\r\n"), "events-12-0.evidence");
    }
}

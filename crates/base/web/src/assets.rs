//! Style and scripts. They are within the program, and nothing is loaded from elsewhere.
//!
//! All URLs contain one digest of all files, so that a script's relative imports are cached too.

use std::sync::LazyLock;

use axum::{
    Router,
    extract::Path,
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
    routing::get,
};
use sha2::{Digest as _, Sha256};

/// The content security policy of all pages: only what the node itself serves.
pub const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; \
    img-src 'self' data:; connect-src 'self'; form-action 'self'; base-uri 'none'; \
    frame-ancestors 'none'";

struct Asset {
    name: &'static str,
    media_type: &'static str,
    content: &'static str,
}

macro_rules! assets {
    ($($name:literal $media_type:literal;)*) => {
        static ASSETS: &[Asset] = &[$(Asset {
            name: $name,
            media_type: $media_type,
            content: include_str!(concat!("../assets/", $name)),
        }),*];
    };
}

assets! {
    "console.css" "text/css; charset=utf-8";
    "icon.svg" "image/svg+xml";
    "frame.js" "text/javascript; charset=utf-8";
    "notices.js" "text/javascript; charset=utf-8";
    "demo.js" "text/javascript; charset=utf-8";
    "drafts.js" "text/javascript; charset=utf-8";
    "draft_store.js" "text/javascript; charset=utf-8";
    "session_guard.js" "text/javascript; charset=utf-8";
    "live.js" "text/javascript; charset=utf-8";
    "bytes.js" "text/javascript; charset=utf-8";
    "messages.js" "text/javascript; charset=utf-8";
    "passkey.js" "text/javascript; charset=utf-8";
    "key_file.js" "text/javascript; charset=utf-8";
    "wallets.js" "text/javascript; charset=utf-8";
    "digest.js" "text/javascript; charset=utf-8";
    "care.js" "text/javascript; charset=utf-8";
    "research.js" "text/javascript; charset=utf-8";
    "sign.js" "text/javascript; charset=utf-8";
    "dossier.js" "text/javascript; charset=utf-8";
    "enrol.js" "text/javascript; charset=utf-8";
    "wallet.js" "text/javascript; charset=utf-8";
    "sign_in.js" "text/javascript; charset=utf-8";
    "public_files.js" "text/javascript; charset=utf-8";
    "challenge.js" "text/javascript; charset=utf-8";
    "figures.js" "text/javascript; charset=utf-8";
    "drop.js" "text/javascript; charset=utf-8";
    "desk.js" "text/javascript; charset=utf-8";
    "desk_search.js" "text/javascript; charset=utf-8";
    "morph.js" "text/javascript; charset=utf-8";
    "plan.js" "text/javascript; charset=utf-8";
}

static DIGEST: LazyLock<String> = LazyLock::new(|| {
    let hash = ASSETS.iter().fold(Sha256::new(), |hash, asset| hash.chain_update(asset.content));
    hex::encode(&hash.finalize()[..6])
});

/// The URL of a file.
pub(crate) fn address(name: &str) -> String {
    format!("/assets/{}/{name}", *DIGEST)
}

pub fn routes<S: Clone + Send + Sync + 'static>() -> Router<S> {
    Router::new().route("/assets/{digest}/{name}", get(send))
}

async fn send(Path((digest, name)): Path<(String, String)>) -> Response {
    let Some(asset) = ASSETS.iter().find(|asset| asset.name == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    // An old page may ask for an old file. It gets the new one, and does not keep it.
    let caching =
        if digest == *DIGEST { "public, max-age=31536000, immutable" } else { "no-store" };
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static(asset.media_type)),
        (header::CACHE_CONTROL, HeaderValue::from_static(caching)),
        (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    ];
    (headers, asset.content).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_first_visit_loads_at_most_150_kb() {
        let bytes: usize = ASSETS.iter().map(|asset| asset.content.len()).sum();
        assert!(bytes <= 150_000, "{bytes}");
    }
}

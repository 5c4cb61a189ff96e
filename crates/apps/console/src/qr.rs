//! QR codes.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use maud::{Html, html};
use qrcode::{QrCode, render::svg};

/// A QR code of `text`, black on white in either theme. Empty if the text is too long for one.
pub(crate) fn code(text: &str, label: &str) -> Html {
    let Ok(code) = QrCode::new(text) else { return html! {} };
    let image = STANDARD.encode(code.render::<svg::Color<'_>>().module_dimensions(5, 5).build());
    html! { img .qr alt=(label) src={ "data:image/svg+xml;base64," (image) }; }
}

//! Whether a browser shows an element's text.

use std::collections::BTreeMap;

use crate::colour::Colour;

/// What an element has inherited, and passes on.
#[derive(Clone, Copy)]
pub(super) struct Visibility {
    /// No descendant can undo this, unlike the next three.
    is_removed: bool,
    is_hidden: bool,
    is_tiny: bool,
    is_clear: bool,
    /// `None` if it is not known, as for a picture.
    ink: Option<Colour>,
    paper: Option<Colour>,
}

impl Visibility {
    pub(super) const PAGE: Visibility = Visibility {
        is_removed: false,
        is_hidden: false,
        is_tiny: false,
        is_clear: false,
        ink: Some(Colour::BLACK),
        paper: Some(Colour::WHITE),
    };

    pub(super) fn is_invisible(self) -> bool {
        let blends = self.ink.zip(self.paper).is_some_and(|(ink, paper)| ink.blends_with(paper));
        self.is_removed || self.is_hidden || self.is_tiny || self.is_clear || blends
    }

    /// That of a child with these properties, in lower case.
    pub(super) fn of_child(mut self, properties: &BTreeMap<String, String>) -> Visibility {
        let get = |name: &str| properties.get(name).map(String::as_str);
        let is_below =
            |name: &str, limit: f64| get(name).and_then(number).is_some_and(|value| value < limit);

        let is_cut = get("overflow") == Some("hidden")
            && ["height", "max-height", "width", "max-width"]
                .iter()
                .any(|name| get(name).is_some_and(is_tiny));
        let is_off_screen = ["left", "top", "margin-left", "text-indent"]
            .iter()
            .any(|name| is_below(name, -MAX_OUTDENT));
        self.is_removed |= get("display") == Some("none")
            || get("mso-hide") == Some("all")
            || is_below("opacity", MIN_OPACITY)
            || is_cut
            || is_off_screen;

        if let Some(visibility @ ("visible" | "hidden" | "collapse")) = get("visibility") {
            self.is_hidden = visibility != "visible";
        }
        self.is_tiny = get("font-size").map_or(self.is_tiny, is_tiny);

        if let Some(colour) = get("color").filter(|colour| !KEEPS_COLOUR.contains(colour)) {
            self.ink = Colour::parse(colour);
            self.is_clear = is_clear(colour);
        }
        let background =
            get("background-color").filter(|colour| !is_clear(colour) && *colour != "none");
        if let Some(colour) = background.filter(|colour| *colour != "inherit") {
            self.paper = if colour == "currentcolor" { self.ink } else { Colour::parse(colour) };
        }
        if get("background-image").is_some_and(|image| image != "none") {
            self.paper = None;
        }
        self
    }
}

/// The number of a length, without its unit.
fn number(value: &str) -> Option<f64> {
    value.trim_end_matches(|c: char| c.is_ascii_alphabetic() || c == '%').parse().ok()
}

/// Whether a length is at most one pixel or point.
fn is_tiny(value: &str) -> bool {
    let limit = if value.ends_with("px") || value.ends_with("pt") { 1.0 } else { 0.01 };
    number(value).is_some_and(|length| length <= limit)
}

fn is_clear(colour: &str) -> bool {
    let alpha = colour.strip_suffix(')').and_then(|list| list.split([',', '/']).nth(3));
    colour == "transparent"
        || alpha.and_then(|alpha| number(alpha.trim())).is_some_and(|alpha| alpha < MIN_OPACITY)
}

const KEEPS_COLOUR: [&str; 3] = ["inherit", "currentcolor", "unset"];
const MIN_OPACITY: f64 = 0.05;
/// Text that is moved further lies outside every window.
const MAX_OUTDENT: f64 = 900.0;

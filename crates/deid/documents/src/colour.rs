//! Colours, for text that cannot be told from its background.

/// Red, green and blue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Colour(pub(crate) [u8; 3]);

impl Colour {
    pub(crate) const BLACK: Colour = Colour([0; 3]);
    pub(crate) const WHITE: Colour = Colour([255; 3]);

    /// From shares of grey, of RGB or of CMYK.
    pub(crate) fn from_shares(shares: &[f64]) -> Option<Colour> {
        let rgb = match *shares {
            [grey] => [grey; 3],
            [red, green, blue] => [red, green, blue],
            [cyan, magenta, yellow, black] => [cyan, magenta, yellow].map(|ink| 1.0 - ink - black),
            _ => return None,
        };
        Some(Colour(rgb.map(|share| (share.clamp(0.0, 1.0) * 255.0) as u8)))
    }

    /// From hexadecimal digits, `rgb(..)`, or a name that Word and CSS share.
    pub(crate) fn parse(text: &str) -> Option<Colour> {
        let text = text.trim().to_ascii_lowercase();
        if let Some((_, list)) = text.split_once('(').filter(|_| text.starts_with("rgb")) {
            let mut parts = list.split([',', ' ', ')']).filter(|part| !part.is_empty());
            let mut next = || parts.next()?.parse().ok();
            return Some(Colour([next()?, next()?, next()?]));
        }
        let named = NAMES.iter().find(|(name, _)| *name == text).map(|(_, digits)| *digits);
        let digits = named.unwrap_or(text.trim_start_matches('#'));
        let [_, red, green, blue] = u32::from_str_radix(digits, 16).ok()?.to_be_bytes();
        match digits.len() {
            3 => Some(Colour([green, blue >> 4, blue & 15].map(|digit| digit * 17))),
            6 => Some(Colour([red, green, blue])),
            _ => None,
        }
    }

    /// Whether a reader would overlook text of one colour on the other.
    pub(crate) fn blends_with(self, other: Colour) -> bool {
        self.0.into_iter().zip(other.0).all(|(own, other)| own.abs_diff(other) <= MAX_DIFFERENCE)
    }

    /// Whether black text under a marker of this colour is unreadable.
    pub(crate) fn is_dark(self) -> bool {
        self.0.into_iter().all(|channel| channel <= 2 * MAX_DIFFERENCE)
    }
}

/// An eighth of the range. The light grey of small print differs from white by more.
const MAX_DIFFERENCE: u8 = 32;

const NAMES: [(&str, &str); 12] = [
    ("black", "000"),
    ("white", "fff"),
    ("snow", "fffafa"),
    ("whitesmoke", "f5f5f5"),
    ("red", "f00"),
    ("blue", "00f"),
    ("yellow", "ff0"),
    ("cyan", "0ff"),
    ("magenta", "f0f"),
    ("gray", "808080"),
    ("grey", "808080"),
    ("windowtext", "000"),
];

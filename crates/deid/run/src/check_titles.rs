//! The wording of verification checks for people.

use medveil_errors::Message;

use crate::integrity::verification::Check;

impl Check {
    /// The statement for people. Programs match [`what`](Check::what), which never changes.
    pub fn title(&self) -> Message {
        self.title.map(|text| {
            let mut titles = TITLES.iter();
            titles
                .find_map(|(what, title)| Some(format!("{}{title}", text.strip_suffix(*what)?)))
                .unwrap_or_else(|| text.to_owned())
        })
    }
}

/// The end of `what`, which may follow a file name, and the text that is shown instead.
const TITLES: &[(&str, &str)] = &[
    ("agrees with itself", "is internally consistent"),
    ("is the file of the receipt", "matches the receipt"),
    ("holds no other data", "contains no unlisted data files"),
    ("authentication code fit", "authentication code match"),
    ("table of patients is that of the run", "patient table matches the receipt"),
    ("are those of the receipt", "match the receipt"),
    ("are those of the run", "match the files"),
    ("is exactly what the plan makes of the raw data", "follows from the raw data"),
];

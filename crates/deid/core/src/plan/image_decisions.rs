//! Adds the steward's decisions about single images to a plan, and reads them from it.

use serde::Deserialize;
use serde::de::IntoDeserializer;

use crate::action::review_pixels::ReviewPixels;
use crate::csv::encoding::text_of;
use crate::image_review::{ImageDecision, ImageDecisions, ImageDecisionsError, ImageId};
use crate::plan::{Match, Plan, Rule};

impl Plan {
    /// Adds the decisions of a file that was saved from a contact sheet.
    pub fn with_image_decisions(mut self, file: &[u8]) -> Result<Plan, ImageDecisionsError> {
        let text = text_of(file).unwrap_or_else(|_| String::from_utf8_lossy(file).into_owned());
        let mut images = ImageDecisions::new();
        for (number, line) in (1..).zip(text.replace("\r\n", "\n").split(['\n', '\r'])) {
            let line = line.split('#').next().unwrap_or_default().trim().to_lowercase();
            if line.is_empty() {
                continue;
            }
            let (id, decision) = parse_line(&line).ok_or(ImageDecisionsError::Syntax(number))?;
            if images.insert(id, decision).is_some_and(|earlier| earlier != decision) {
                return Err(ImageDecisionsError::Conflict(number));
            }
        }
        let (matcher, action) = (Match::Dicom("PixelData".into()), ReviewPixels { images });
        self.rules.push(Rule { matcher, action: Box::new(action), source: None });
        Ok(self)
    }

    /// The decisions of all rules. Where they disagree, the stricter one holds.
    pub fn image_decisions(&self) -> ImageDecisions {
        let mut all = ImageDecisions::new();
        for (id, decision) in self.rules.iter().filter_map(|rule| rule.action.reviews()).flatten() {
            let strictest = all.entry(id.clone()).or_insert(*decision);
            *strictest = (*strictest).max(*decision);
        }
        all
    }
}

fn parse_line(line: &str) -> Option<(ImageId, ImageDecision)> {
    let (word, id) = line.split_once(char::is_whitespace)?;
    let word = IntoDeserializer::<serde::de::value::Error>::into_deserializer(word);
    Some((id.trim().to_owned().try_into().ok()?, ImageDecision::deserialize(word).ok()?))
}

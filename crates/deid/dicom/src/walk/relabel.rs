//! Writes the labels of visits over what the rules have made of an element.

use dicom_core::VR;
use dicom_dictionary_std::tags::*;
use medveil_deid_core::relabel::{Fact, Label};

use super::{Stop, Walk};
use crate::element::{Element, Encoding};
use crate::letters::Letters;
use crate::rules::{Decision, Form};
use crate::spelling::dummy;

impl Walk<'_, '_> {
    /// Notes the element that was just written for the image's rows, and then labels it. `start`
    /// and `copied` are the lengths of the output before it.
    pub(super) fn relabel(
        &mut self,
        element: &Element,
        (start, copied): (usize, usize),
        (encoding, letters): (Encoding, &Letters),
        Decision { form, rule, .. }: Decision,
    ) -> Result<(), Stop> {
        let Some(fact) = fact(element) else { return Ok(()) };
        let written = match self.out.copied.get(copied) {
            Some((_, range)) => &self.source[range.clone()],
            None => &self.out.bytes[start..],
        };
        let value = written.get(element.value - element.start..).unwrap_or_default();
        if value.is_empty() || value.trim_ascii_end() == dummy(element.vr).trim_ascii_end() {
            return Ok(());
        }
        let text = letters.read(value).filter(|_| element.vr != VR::SQ).unwrap_or_default();
        let text = text.trim_matches([' ', '\0']);
        if fact == Fact::Text || self.path.is_empty() {
            self.facts.push((element.tag, fact, text.to_owned()));
        }
        let Some(labels) = self.labels else { return Ok(()) };
        let is_list = fact == Fact::Date;
        let parts = || text.split(|c| is_list && c == '\\');
        let given = Vec::from_iter(parts().map(|part| labels.get(fact, part)));
        if given.iter().all(|label| *label == Label::Same) {
            return Ok(());
        }
        let new = given.iter().zip(parts()).map(|(label, part)| label.text(part));
        let new = Vec::from_iter(new.filter(|part| !part.is_empty())).join("\\");
        self.executor.amend(rule, text, &new);
        self.out.bytes.truncate(start);
        self.out.copied.truncate(copied);
        match (letters.write(&new).filter(|new| !new.is_empty()), form) {
            (Some(new), _) => self.write(element, encoding, &new),
            (None, _) if element.vr == VR::SQ => Ok(()),
            (None, _)
                if form == Form::Dummy || matches!(element.tag, TEXT_VALUE | DATE | DATE_TIME) =>
            {
                self.write(element, encoding, dummy(element.vr))
            }
            (None, _) => self.write(element, encoding, b""),
        }
    }
}

fn fact(element: &Element) -> Option<Fact> {
    Some(match element.tag {
        PATIENT_BIRTH_DATE => return None,
        tag if matches!(element.vr, VR::DA | VR::DT) && !crate::dates::is_public(tag) => Fact::Date,
        INSTITUTIONAL_DEPARTMENT_NAME => Fact::Department,
        ADMITTING_DIAGNOSES_DESCRIPTION => Fact::Diagnosis,
        ADMITTING_DIAGNOSES_CODE_SEQUENCE
        | INSTITUTIONAL_DEPARTMENT_TYPE_CODE_SEQUENCE
        | REASON_FOR_REQUESTED_PROCEDURE_CODE_SEQUENCE
        | REASON_FOR_THE_REQUESTED_PROCEDURE
        | REASON_FOR_VISIT
        | REASON_FOR_VISIT_CODE_SEQUENCE => Fact::Echo,
        PERFORMED_PROCEDURE_STEP_DESCRIPTION
        | PROCEDURE_CODE_SEQUENCE
        | PROTOCOL_NAME
        | REQUESTED_PROCEDURE_DESCRIPTION
        | SERIES_DESCRIPTION
        | STUDY_DESCRIPTION => Fact::Event,
        ADDITIONAL_PATIENT_HISTORY | IMAGE_COMMENTS | PATIENT_COMMENTS | TEXT_VALUE => Fact::Text,
        _ => return None,
    })
}

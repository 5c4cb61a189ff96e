//! Writes the labels of a visit into a CDA document that the rules have cleaned.

use medveil_deid_core::kind::Kind;
use medveil_deid_core::relabel::{Fact, Label, VisitLabels};
use medveil_documents::DocumentError;
use medveil_documents::cda::{Cda, Field};

pub(super) fn relabel(xml: &str, labels: VisitLabels<'_>) -> Result<String, DocumentError> {
    let is_omitted = |kind: Kind, code: &str| {
        Fact::from_kind(kind).is_some_and(|fact| labels.get(fact, code) == Label::Omitted)
    };
    let pruned = Cda::parse(xml)?.pruned(&is_omitted, !labels.hides(Fact::Text));
    let (mut is_changed, mut is_bare) = (false, false);
    let written = Cda::parse(&pruned)?.rewrite(&mut |field| {
        let label = match fact(field) {
            Some(fact) => labels.get(fact, field.value),
            None if is_bare && is_name_of_code(field) => Label::Hidden,
            None => Label::Same,
        };
        is_bare = matches!(&label, Label::New(text) if text == field.value);
        is_changed |= label != Label::Same;
        Some(label.text(field.value).to_owned())
    });
    Ok(if is_changed { written.text } else { pruned })
}

/// Whether a field is the `displayName` of the code before it, if there is one.
pub(super) fn is_name_of_code(field: &Field<'_>) -> bool {
    field.kind.is_none() && !field.is_code
}

pub(super) fn is_test(field: &Field<'_>) -> bool {
    field.kind.is_none() && field.is_code && field.place == ["observation", "code"]
}

fn fact(field: &Field<'_>) -> Option<Fact> {
    match field.kind {
        None => is_test(field).then_some(Fact::Test),
        Some(Kind::EventDate) if field.is_of_encounter && field.place[1] == "high" => {
            Some(Fact::Discharge)
        }
        Some(Kind::LaboratoryValue) => Some(Fact::Test),
        Some(kind) => Fact::from_kind(kind),
    }
}

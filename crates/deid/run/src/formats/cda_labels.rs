//! Writes the labels of a visit into a CDA document that the rules have cleaned.

use std::collections::BTreeMap;
use std::iter::repeat_n;

use medveil_deid_core::kind::Kind;
use medveil_deid_core::relabel::{Fact, Label, VisitLabels};
use medveil_documents::DocumentError;
use medveil_documents::cda::{Cda, Field};

/// Returns the new document, and the kind of each value that it has lost.
pub(super) fn relabel(
    xml: &str,
    labels: VisitLabels<'_>,
) -> Result<(String, Vec<Kind>), DocumentError> {
    let is_omitted = |kind: Kind, code: &str| {
        Fact::from_kind(kind).is_some_and(|fact| labels.get(fact, code) == Label::Omitted)
    };
    let (document, mut lost) = (Cda::parse(xml)?, BTreeMap::<Kind, usize>::new());
    document.visit(&mut |field| {
        if let Some(kind) = field.kind.filter(|_| !field.value.is_empty()) {
            *lost.entry(kind).or_default() += 1;
        }
    });
    let pruned = document.pruned(&is_omitted, !labels.hides(Fact::Text));
    let (mut is_changed, mut is_bare) = (false, false);
    let written = Cda::parse(&pruned)?.rewrite(&mut |field| {
        let label = match fact(field) {
            Some(fact) => labels.get(fact, field.value),
            None if is_bare && is_name_of_code(field) => Label::Hidden,
            None => Label::Same,
        };
        is_bare = matches!(&label, Label::New(text) if text == field.value);
        is_changed |= label != Label::Same;
        let text = label.text(field.value);
        if let Some(kind) = field.kind.filter(|_| !text.is_empty()) {
            lost.entry(kind).and_modify(|count| *count = count.saturating_sub(1));
        }
        Some(text.to_owned())
    });
    let lost = lost.into_iter().flat_map(|(kind, count)| repeat_n(kind, count)).collect();
    Ok((if is_changed { written.text } else { pruned }, lost))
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

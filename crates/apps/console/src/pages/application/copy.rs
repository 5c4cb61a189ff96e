//! Fills the form from an earlier application.

use medveil_ledger::{
    Digest,
    state::request::{Ask, Request},
};
use medveil_protocol::{Attachment, Dossier, Record};
use sha2::{Digest as _, Sha256};

use super::cohort::Selection;
use crate::{
    documents, fields,
    form::Form,
    visit::{Fault, Visit, part},
};

/// The parameter that names the earlier application.
pub(super) const SOURCE: &str = "copy";
/// Set if documents or criteria could not be copied.
pub(super) const INCOMPLETE: &str = "copy-incomplete";

/// Adds the fields of the source. The applicant must accept the terms again.
pub(super) async fn fill(visit: &Visit, mut form: Form) -> Result<Form, Fault> {
    let path = format!("requests/{}", part(form.get(SOURCE)));
    let ask = visit.get::<Record<Request>>(&path).await?.value.ask;
    usage(&ask, &mut form);
    let dossier = visit.allowed::<Dossier>(format!("{path}/dossier")).await?;
    let mut is_complete = dossier.as_ref().is_some_and(|it| it.unavailable.is_empty());
    let dossier = dossier.unwrap_or_default();
    if let Some(study) = &dossier.application {
        form.push("title", &study.title);
        form.push("aim", &study.aim);
        form.push("investigator", &study.investigator);
        for file in &study.documents {
            match upload(visit, &ask, file).await {
                Some(value) => form.push("file", &value),
                None => is_complete = false,
            }
        }
    }
    if let Some(criteria) = &dossier.criteria {
        is_complete &= Selection::parse(criteria).is_some_and(|it| it.fill(visit, &mut form));
    }
    if !is_complete {
        form.push(INCOMPLETE, "1");
    }
    Ok(form)
}

fn usage(ask: &Ask, form: &mut Form) {
    for purpose in ask.purposes.iter() {
        form.push("purpose", purpose.name());
    }
    for dataset in ask.datasets.iter() {
        form.push("dataset", &dataset.to_string());
    }
    for class in ask.classes.iter() {
        form.push("class", class.name());
    }
    if ask.commercial {
        form.push("commercial", "yes");
    }
    form.push("epsilon", &fields::decimal(ask.epsilon));
}

/// An attachment as a value of the field `file`, if this node holds it for the visitor.
async fn upload(visit: &Visit, ask: &Ask, file: &Attachment) -> Option<String> {
    let document = documents::load(visit, file.digest).await.ok()?;
    let sha256 = Digest(Sha256::digest(document.content()).into());
    let papers = [("ethics", ask.ethics), ("abroad", ask.abroad)];
    let field = papers.iter().find(|it| it.1 == Some(sha256)).map_or("other", |it| it.0);
    Some(format!("{field}/{}/{sha256}/{}", file.digest, file.name))
}

//! Saves the answers on the sheet. Every button first saves the row that is being edited.

use std::sync::Arc;

use axum::{Form, extract::Path, response::Response};
use medveil_run::sheet::{Choice, Sheet, SheetError};
use medveil_schema::Schema;

use super::{Attempt, columns, row, rule, traits};
use crate::{
    Visitor,
    draft::Draft,
    failure::FailurePage,
    form::{Fields, decode, encode},
    needs::{List, Offer},
    tools::Failed,
};

pub(super) async fn save(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    work.state().confirmer = fields.get("by").to_owned();
    let confirms = ["open", "keep", "remove", "only"].iter().all(|it| fields.find(it).is_none());
    let next = if confirms {
        "/columns?confirmed=1".to_owned()
    } else {
        let opened = encode(&decode(fields.get("open")));
        format!("/columns?page={}&open={opened}", visitor.number("page"))
    };

    let (scan, mut answered) = (visitor.scan(&work).await?, None);
    if has_answers(&fields, confirms) {
        let sheet = visitor.sheet(&work).await?;
        match apply(&sheet, &fields, confirms).map_err(Failed::coded) {
            Ok(dictionary) => answered = Some((sheet, dictionary)),
            Err(failed) => {
                let attempt = Attempt { fields, failed: Some(failed) };
                return columns::page(&visitor, &work, &attempt).await;
            }
        }
    }
    Ok(visitor.save(&work, &fields, &next, |draft| {
        if let Some((sheet, dictionary)) = answered {
            draft.dictionary = Arc::new(dictionary);
            unlist_withheld(draft, &sheet, &fields);
        }
        if let Some(table) =
            fields.get("table").parse().ok().and_then(|at: usize| scan.tables.get(at))
        {
            rule::apply(draft, table, &fields);
        }
    }))
}

/// Merely opening a row needs no name, and leaves the dictionary as it is.
fn has_answers(fields: &Fields, confirms: bool) -> bool {
    fields.0.iter().any(|(name, value)| match name.as_str() {
        "keep" | "remove" => true,
        "shown" => confirms && !value.is_empty(),
        _ if name.starts_with(traits::PREFIX) => !value.is_empty(),
        _ => name.starts_with(row::PREFIX) && fields.changed(name).is_some(),
    })
}

fn apply(sheet: &Sheet, fields: &Fields, confirms: bool) -> Result<Schema, SheetError> {
    let mut edit = sheet.edit(fields.get("by"))?;
    row::apply(&mut edit, fields)?;
    for decision in ["keep", "remove"] {
        if let Some(id) = fields.find(decision) {
            edit.confirm(&decode(id), Choice::from_name(decision).as_slice())?;
        }
    }

    // Only what the page showed is confirmed, and a doubt needs an answer of its own.
    for id in fields.get("shown").split_whitespace().filter(|_| confirms).map(decode) {
        if sheet.entry(&id).is_some_and(|it| !it.needs_answer && !it.status.is_confirmed()) {
            edit.confirm(&id, &[])?;
        }
    }
    traits::apply(sheet, &mut edit, fields)?;
    edit.finish()
}

/// A withheld column cannot meet a need.
fn unlist_withheld(draft: &mut Draft, sheet: &Sheet, fields: &Fields) {
    let Some(id) = fields.find("remove").map(decode) else { return };
    let offer = Offer::new(sheet, draft);
    List::edit(draft, |list| {
        list.variables.retain(|name, _| !matches!(offer.named(name)[..], [it] if it.id() == id));
    });
}

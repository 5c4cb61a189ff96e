//! The fields that name a study. Naming an existing one continues it.

use std::sync::Arc;

use maud::{Html, html};
use medveil_deid_core::delivery::Exports;
use medveil_run::key_file;
use medveil_run::recipients::Accounts;
use medveil_web::Look;

use super::exports;
use crate::{
    Visitor, draft::Draft, failure::FailurePage, form::Fields, release::place, tools::Failed,
    work::Work,
};

pub(crate) fn fields(look: &Look, draft: &Draft) -> Html {
    html! {
        div .fields {
            label .field {
                (look.say("Study name", "研究名称"))
                input name="study" required maxlength="200" value=(draft.study());
                small { (look.say("One study for each recipient.", "每个接收方单独建一项研究。")) }
            }
            label .field {
                (look.say("Recipient", "接收方"))
                input name="recipient" maxlength="200" value=(draft.recipient);
            }
            label .field {
                (look.say("Aim of the study", "研究目的"))
                input name="purpose" maxlength="500" value=(draft.purpose);
            }
        }
        @if draft.inherited.is_some() { (exports_field(look, draft)) } @else {
            details .more {
                summary { (look.say("Later deliveries", "后续交付")) }
                (exports_field(look, draft))
            }
        }
    }
}

fn exports_field(look: &Look, draft: &Draft) -> Html {
    html! { label .field {
        (look.say("Each export holds", "每次导出的范围"))
        select name="exports" {
            @if draft.exports.is_none() { option value="" { (look.say("Not stated", "未说明")) } }
            @for kind in Exports::ALL {
                option value=(kind.name()) selected[draft.exports == Some(kind)] {
                    (exports::title(look, kind))
                }
            }
        }
        small { (look.say(
            "Missing patients are listed for deletion only if exports hold all patients.",
            "仅当每次导出全部患者时，缺失的患者才会列入删除清单。"
        )) }
    } }
}

/// The study that a submitted form names.
pub(crate) struct Naming<'a> {
    fields: &'a Fields,
    existing: Option<Arc<Draft>>,
}

impl<'a> Naming<'a> {
    pub(crate) fn read(
        visitor: &Visitor,
        work: &Work,
        fields: &'a Fields,
    ) -> Result<Self, FailurePage> {
        let mut named = Draft::clone(&work.draft().1);
        rename(&mut named, fields);
        let (name, failure) = (named.study(), |failed| visitor.failure(failed, Some(work)));
        let existing = visitor.desk.0.studies.find(&named.key, &name).map_err(failure)?;
        let existing = existing.map(|study| study.settings);

        // The run would stop too, but only after the steward has done all the other steps.
        let key = key_file::read(&named.key).ok().filter(|_| !named.recipient.is_empty());
        if let Some(accounts) = key.and_then(|key| Accounts::open(&named.key, &key).ok().flatten())
        {
            let checked = accounts.check_study(&name, &named.recipient);
            checked.map_err(|reason| failure(Failed::coded(reason)))?;
        }
        Ok(Self { fields, existing })
    }

    /// Returns whether the steward must look again: the study's settings have replaced some that
    /// were chosen here, or another delivery was made meanwhile.
    pub(crate) fn apply(self, draft: &mut Draft) -> bool {
        rename(draft, self.fields);
        let seen = draft.inherited.clone();
        let is_overwritten = self.existing.is_some_and(|study| draft.inherit(study));
        is_overwritten || (seen.is_some() && seen != draft.inherited)
    }
}

fn rename(draft: &mut Draft, fields: &Fields) {
    let (name, key) = (fields.get("study"), fields.get("key"));
    if !name.is_empty() && name != draft.study() {
        (draft.study, draft.inherited) = (Some(name.to_owned()), None);
    }
    if !key.is_empty() && place(key) != draft.key {
        (draft.key, draft.inherited) = (place(key), None);
    }
    draft.exports = Exports::from_name(fields.get("exports")).or(draft.exports);
    for (name, value) in [("recipient", &mut draft.recipient), ("purpose", &mut draft.purpose)] {
        if let Some(typed) = fields.find(name) {
            typed.trim().clone_into(value);
        }
    }
}

//! The fields for what a row is, and for each column's role, codes and parent.

use std::collections::BTreeSet;

use maud::{Html, html};
use medveil_clinical_record::tables::{set_codes, set_parent};
use medveil_run::sheet::{SamplePatients, SheetError};
use medveil_schema::clinical::ClinicalRole::{
    self, Date, Dose, End, Flag, Frequency, ItemCode, ItemName, Organism, Panel, Qualifier, Range,
    RangeHigh, RangeLow, Reaction, Remark, Reported, Route, SkinTest, Specimen, Status, Time, Unit,
    Value,
};
use medveil_schema::clinical::{CodeMeaning, EntryType, is_personal};
use medveil_schema::{Column, Schema, Table};
use medveil_web::Look;
use medveil_words::Text;

use crate::form::{self, Fields, decode, encode};

/// The roles that make an entry. A column keeps its others.
const ROLES: [ClinicalRole; 23] = [
    ItemName, ItemCode, Status, Value, Unit, Flag, RangeLow, RangeHigh, Range, Panel, Specimen,
    Organism, Qualifier, Dose, Route, Frequency, Reaction, SkinTest, Date, Time, End, Reported,
    Remark,
];

pub(super) struct MeaningFields<'a> {
    pub(super) look: &'a Look,
    pub(super) dictionary: &'a Schema,
    pub(super) table: &'a Table,
    pub(super) sample: &'a SamplePatients,
}

impl MeaningFields<'_> {
    pub(super) fn render(&self) -> Html {
        let Self { look, table, .. } = *self;
        let types = EntryType::ALL.iter().map(|it| (it.name(), it.title()));
        let entries = table.entries.unwrap_or(EntryType::Plain).name();
        html! {
            (self.select(look.say("The rows are", "各行的内容"), "entries", entries, types))
            @for column in columns(table) { (self.column(column)) }
        }
    }

    fn column(&self, column: &Column) -> Html {
        let (name, key) = (&column.name, encode(&column.name));
        let none = ("", Text::new("Shown under its own header", "按原列名显示"));
        let roles = [none].into_iter().chain(ROLES.map(|it| (it.name(), it.title())));
        let is_clinical = !column.kind.is_some_and(is_personal);
        let is_used = column.states(Status)
            || self.table.codes.contains_key(name)
            || self.table.belongs_to.contains_key(name);
        html! { div data-column=(name) {
            @if is_clinical { (self.select(name, &format!("{key}.role"), role(column), roles)) }
            @if !column.is_date() && (is_clinical || column.key.is_some()) { details open[is_used] {
                summary .note {
                    bdi { (name) } (self.look.say(": codes and parent", "：代码与所属表"))
                }
                @if is_clinical { (self.codes(name)) }
                (self.parent(name))
            } }
        } }
    }

    fn codes(&self, header: &str) -> Html {
        let listed = self.table.codes.get(header).cloned().unwrap_or_default();
        let found = self.sample.codes(&self.table.file, header).into_iter().flatten();
        let meanings = CodeMeaning::all().map(|it| (it.name(), it.title()));
        let none = ("", Text::new("Not explained", "未说明"));
        let meanings = Vec::from_iter([none].into_iter().chain(meanings));
        let codes = BTreeSet::from_iter(found.chain(listed.keys()));
        html! { @for (at, code) in codes.into_iter().enumerate() {
            @let row = format!("{}.{at}.", encode(header));
            @let label = if code.is_empty() { self.look.say("(empty)", "（空）") } else { code };
            @let current = listed.get(code).map_or("", |meaning| meaning.name());
            input type="hidden" name={ (row) "code" } value=(encode(code));
            (self.select(label, &format!("{row}meaning"), current, meanings.iter().copied()))
        } }
    }

    fn parent(&self, header: &str) -> Html {
        let (look, name) = (self.look, format!("{}.parent", encode(header)));
        let current = self.table.belongs_to.get(header);
        let others = self.dictionary.tables().iter().filter(|it| it.file != self.table.file);
        let keys = others.flat_map(|table| {
            let keys = columns(table).filter(|column| table.reference || column.key.is_some());
            keys.map(|column| table.qualify(&column.name))
        });
        html! {
            (form::was(&name, &encode(current.map_or("", String::as_str))))
            label .field {
                (look.say("Finds its report, order or code in", "所属报告、医嘱或字典项见于"))
                select name=(name) {
                    option value="" {
                        @if self.table.through.as_deref() == Some(header) {
                            (look.say("The table that it joins", "所关联的表"))
                        } @else { "–" }
                    }
                    @for id in BTreeSet::from_iter(keys.chain(current.cloned())) {
                        option value=(encode(&id)) selected[Some(&id) == current] { (id) }
                    }
                }
            }
        }
    }

    fn select(
        &self,
        label: &str,
        name: &str,
        current: &str,
        options: impl Iterator<Item = (&'static str, Text)>,
    ) -> Html {
        html! {
            (form::was(name, current))
            label .field {
                bdi .name { (label) }
                select name=(name) { @for (value, title) in options {
                    option value=(value) selected[value == current] { (self.look.text(&title)) }
                } }
            }
        }
    }
}

/// The dictionary with a form's answers about one of its tables.
pub(super) fn apply(
    dictionary: &Schema,
    table: &Table,
    fields: &Fields,
) -> Result<Schema, SheetError> {
    let mut answered = table.clone();
    answered.entries = EntryType::from_name(fields.get("entries"));
    answered.confirmed_by = Some(fields.get("by").to_owned());
    for column in &mut answered.columns {
        let chosen = fields.find(&format!("{}.role", encode(&column.name)));
        if let Some(chosen) = chosen.filter(|chosen| *chosen != role(column)) {
            let roles = column.clinical_role.get_or_insert_default();
            roles.retain(|role| !ROLES.contains(role));
            roles.extend(ClinicalRole::from_name(chosen));
        }
    }

    let others = dictionary.tables().iter().filter(|other| other.file != table.file);
    let mut dictionary = dictionary.with_tables(others.cloned().chain([answered]).collect());
    for column in columns(table) {
        let (id, key) = (format!("{}.{}", table.file, column.name), encode(&column.name));
        let rows = fields.rows(&format!("{key}."), "code").into_iter();
        let rows =
            Vec::from_iter(rows.map(|(row, code)| (decode(code), fields.get(&(row + "meaning")))));
        let codes = rows.iter().map(|(code, meaning)| (code.as_str(), *meaning));
        if !rows.is_empty() {
            let codes = Vec::from_iter(codes.filter(|(_, meaning)| !meaning.is_empty()));
            dictionary = set_codes(&dictionary, &id, &codes)?;
        }
        if let Some(parent) = fields.find(&format!("{key}.parent")).map(decode) {
            dictionary = set_parent(&dictionary, &id, (!parent.is_empty()).then_some(&*parent))?;
        }
    }
    Ok(dictionary)
}

/// The columns of the file, except the patient's.
fn columns(table: &Table) -> impl Iterator<Item = &Column> {
    table.columns.iter().filter(|it| it.place.is_none() && table.patient.as_ref() != Some(&it.name))
}

fn role(column: &Column) -> &'static str {
    ROLES.into_iter().find(|role| column.states(*role)).map_or("", ClinicalRole::name)
}

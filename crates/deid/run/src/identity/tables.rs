//! Reads the patients of a table who also occur in another format or in the roster.

use std::collections::BTreeSet;

use medveil_deid_core::action::Change;
use medveil_deid_core::cell::{identity, same_header};
use medveil_deid_core::identity::{Demographics, Identifier, Linker, Mention};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, open};
use medveil_intake::table_cells::{read, tolerate};
use medveil_intake::terms::FileTerms;
use medveil_schema::{Cells, ColumnRoles, Role, Schema, Table};
use medveil_table::{SUBJECT_KINDS, subject_of};

/// The column whose pseudonyms name a table's patients in other formats, if the plan removes the
/// kind of their key there.
pub(crate) fn released_number(request: &Request<'_>, table: &Table) -> Option<usize> {
    let plan = request.plan;
    let change = |at: usize| {
        let column = &table.columns[at];
        let rule = plan.rule_in_table(&table.file, &column.name, column.kind)?;
        Some(plan.rules[rule].action.method().change)
    };
    let key = table.position(&table.link()?.name)?;
    let is_removed = matches!(change(key), None | Some(Change::Removed | Change::Masked));
    if !is_removed || plan.looks_up() {
        return None;
    }
    let relatives: Vec<usize> = table.relatives().collect();
    let tokens = (0..table.columns.len())
        .filter(|at| !relatives.contains(at) && change(*at).is_some_and(Change::is_token));
    let rank = |at: usize| SUBJECT_KINDS.iter().position(|it| Some(*it) == table.columns[at].kind);
    tokens.filter_map(|at| Some((rank(at)?, at))).min().map(|(_, at)| at)
}

/// `released` gets the keys that the plan removes, each with a [`released_number`].
pub(super) fn link(
    request: &Request<'_>,
    source: &Source,
    schema: &Schema,
    job: &Job<'_>,
    linker: &mut Linker,
    released: &mut BTreeSet<(Identifier, String)>,
) -> Result<(), DatasetError> {
    let (job, model) = (&FileTerms::new(request, source, job).job(job), schema.table(&source.name));
    let looks_up = request.plan.looks_up();
    let (subject, columns): (_, Vec<(String, Option<Kind>)>) = match model {
        Some(table) => {
            let link =
                table.link().filter(|link| table.through.is_none() && (!link.integer || looks_up));
            let columns = table.columns.iter().map(|column| (column.name.clone(), column.kind));
            (link.map(|link| link.name.clone()), columns.collect())
        }
        None => {
            let findings = medveil_table::kinds(open(source)?, job);
            let findings = tolerate(source, findings)?.unwrap_or_default();
            let subject = request.plan.head.subject.as_deref().or(subject_of(&findings));
            let subject = subject.map(str::to_owned);
            (subject, findings.into_iter().map(|found| (found.name, found.kind)).collect())
        }
    };
    let position = |name: String| columns.iter().position(|(own, _)| same_header(own, &name));
    let Some(subject) = subject.and_then(position) else { return Ok(()) };
    let roles = |at: usize| match model {
        Some(table) => ColumnRoles::for_column(&table.columns[at], false),
        None => ColumnRoles::for_header(&columns[at].0, columns[at].1, false),
    };
    let find = |kind: Kind, role: Role| {
        (0..columns.len()).find(|at| columns[*at].1 == Some(kind) && roles(*at).has(role))
    };
    let number = find(Kind::MedicalRecordNumber, Role::OwnRecordNumber).filter(|at| *at != subject);
    let shown = model.and_then(|table| released_number(request, table));
    let number = shown.or(number);
    let birth = find(Kind::BirthDate, Role::OwnBirth);
    read(source, job, &mut |block: &dyn Cells| {
        let mut last = [""; 3];
        for row in (0..block.rows()).filter(|_| block.columns() == columns.len()) {
            let cells =
                [Some(subject), number, birth].map(|at| at.map_or("", |at| block.text(row, at)));
            if std::mem::replace(&mut last, cells) == cells {
                continue;
            }
            let identifier = |at: usize| {
                let cell = block.text(row, at);
                let value = model.map_or_else(|| identity(cell), |m| m.columns[at].identity(cell));
                Identifier::in_table(&value, columns[at].1)
            };
            let primary = identifier(subject);
            let is_known = linker.knows(primary.value());
            // A record number that only tables have keeps its own pseudonym.
            let other = number
                .map(identifier)
                .filter(|other| looks_up && is_known || linker.knows(other.value()));
            if !primary.value().is_empty() && (other.is_some() || is_known) {
                let shown = shown.map(identifier).filter(|number| !number.value().is_empty());
                released.extend(shown.map(|number| (primary.clone(), number.value().to_owned())));
                let all = [primary].into_iter().chain(other).collect();
                let mention = Mention::new(all, Demographics::new("", "", cells[2].trim()));
                mention.iter().for_each(|mention| linker.add(mention));
            }
        }
    })
}

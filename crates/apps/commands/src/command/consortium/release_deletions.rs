//! The list of deletions that ends a fetch of several datasets.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_custodian::project::{Deletion, DeletionScope, deletions};
use medveil_errors::Coded as _;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;

use crate::command::omop::pool::site_number;

/// Tab-separated. Its extension is not that of data, so no command takes it for a table.
const FILE: &str = "deletions.lst";

/// The numbers of pseudonyms to delete, by scope.
#[derive(Serialize)]
pub(super) struct Counts {
    person: usize,
    site: usize,
}

/// Lists the deletions that the releases with these names order.
pub(super) fn write(out: &Path, names: &[String]) -> Result<Counts, Failure> {
    let found = deletions(&Vec::from_iter(names.iter().map(|name| out.join(name))));
    let site = |name: &String| site_number(out, name).map(|number| number.to_string());
    let sites = Vec::from_iter(names.iter().map(|name| site(name).unwrap_or_default()));
    let mut text = String::from("pseudonym\tscope\tdataset\tcare_site_id\n");
    for Deletion { delivery, pseudonym, scope, .. } in &found {
        let scope = if *scope == DeletionScope::Person { "person" } else { "site" };
        // Another member wrote the pseudonym.
        let pseudonym = pseudonym.escape_debug();
        text += &format!("{pseudonym}\t{scope}\t{}\t{}\n", names[*delivery], sites[*delivery]);
    }
    let path = out.join(FILE);
    if !found.is_empty() || path.exists() {
        std::fs::write(&path, text)
            .map_err(|error| Failure::invalid(error.located(path.display())))?;
    }
    let count = |scope| {
        let in_scope = found.iter().filter(|deletion| deletion.scope == scope);
        in_scope.map(|deletion| &deletion.pseudonym).collect::<BTreeSet<_>>().len()
    };
    Ok(Counts { person: count(DeletionScope::Person), site: count(DeletionScope::Site) })
}

impl Counts {
    pub(super) fn explain(&self, out: &Path, console: &Console) {
        let (Self { person, site }, path) = (self, out.join(FILE));
        let path = path.display();
        if person + site > 0 {
            console.note(console.say(
                format!(
                    "{path}: patients to delete entirely: {person}; patients who stay through \
                     another hospital, and lose only one site's rows: {site}"
                ),
                format!(
                    "{path}：须整体删除 {person} 人；另有 {site} 人仍由其他医院提供，\
                     只须删除所列医院的记录"
                ),
            ));
        }
    }
}

//! Keeps the code to the ways of writing messages that `CONTRIBUTING.md` describes.

use std::path::Path;

use crate::architecture::sources;

/// The files that may look a message up by its text, with the strings that they read. Each string
/// is part of a released type or function, or comes from a library.
const MAY_RECALL: &[(&str, &str)] = &[
    ("analysis/cohort/src/error.rs", "CohortError"),
    ("analysis/jobs/src/error.rs", "JobError"),
    ("analysis/jobs/src/query.rs", "Query::parse_with"),
    ("analysis/syndromes/src/counts/mod.rs", "CountsError"),
    ("apps/steward/src/parser/chinese_errors.rs", "clap's errors"),
    ("apps/steward/src/command/verify.rs", "Check"),
    ("apps/steward/src/console.rs", "the strings of this list, to print them"),
    ("apps/desk/src/inventory.rs", "ScannedInputs"),
    ("apps/desk/src/tools.rs", "Failed, DatasetError"),
    ("chain/protocol/src/refusal.rs", "Refusal"),
    ("deid/anonymity/src/model/mod.rs", "ModelError"),
    ("deid/core/src/action/expression.rs", "fhirpath::Node::found"),
    ("deid/core/src/action/mod.rs", "ParameterError"),
    ("deid/core/src/assess/check.rs", "Breach"),
    ("deid/core/src/error.rs", "Trouble"),
    ("deid/core/src/fhirpath.rs", "SyntaxFault"),
    ("deid/core/src/plan/parse.rs", "PlanError"),
    ("deid/databases/src/error.rs", "DatabaseError"),
    ("deid/dicomweb/src/error.rs", "PacsError"),
    ("deid/dimse/src/error.rs", "DimseError"),
    ("deid/fhir/src/path.rs", "PathFault"),
    ("deid/notes/src/site.rs", "SiteRuleError"),
    ("deid/run/src/check_titles.rs", "Check"),
    ("deid/run/src/earlier.rs", "Check"),
    ("deid/run/src/error.rs", "DatasetError"),
    ("deid/run/src/key_file.rs", "KeyFileError"),
    ("deid/schema/src/model.rs", "SchemaError"),
    ("deid/sheets/src/error.rs", "Fault"),
    ("services/custodian/src/run.rs", "DatasetError"),
    ("services/custodian/src/selection/definition.rs", "SelectionError"),
    ("services/node/src/backup_history.rs", "Refusal"),
    ("services/node/src/control.rs", "SnapshotError"),
];

/// The code that may match on the language. It defines the choice, or its two cases differ in
/// structure.
const MAY_BRANCH: &[&str] = &[
    "apps/steward/src/parser/mod.rs",
    "apps/steward/src/console.rs",
    "apps/console/src/pages/wallet/phrases.rs",
    "base/i18n/src/lib.rs",
    "base/web/src/",
];

#[test]
fn messages_are_recalled_only_from_released_strings() {
    for (path, text) in sources("") {
        let mut used = text.split("medveil_errors::").skip(1);
        let recalls = used.any(|rest| rest.split([';', '(']).next().unwrap().contains("recall"));
        let may = MAY_RECALL.iter().any(|(file, _)| path.ends_with(file));
        assert!(!recalls || may || is_this_file(&path), "{}: hold a `Message`", path.display());
    }
}

#[test]
fn both_languages_stand_side_by_side_in_a_text() {
    for (path, text) in sources("") {
        let may = MAY_BRANCH.iter().any(|file| path.to_string_lossy().contains(file));
        for stray in ["::Zh =>", "::Zh) =>", "en, zh) = match", "fn in_english("] {
            let is_fine = !text.contains(stray) || may || is_this_file(&path);
            assert!(is_fine, "{} has `{stray}`: use `Text` or `say`", path.display());
        }
    }
}

fn is_this_file(path: &Path) -> bool {
    path.ends_with("conformance/messages.rs")
}

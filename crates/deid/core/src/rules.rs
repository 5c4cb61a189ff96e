//! Which version of each behaviour a run follows.
//!
//! A released plan must give the same release for ever, so a correction needs a new version of the
//! rules. This module alone maps plans and receipts to behaviour. Other code asks [`Rules`] for the
//! behaviour that it implements, and compares no versions or names.
//!
//! | version | selected by | adds |
//! |---|---|---|
//! | 2 | `infer = { rules = 2 }` | nothing: the behaviour of Medveil 0.2 |
//! | 2 | a plan without `infer` | text model 2 and linked numbers, unless it is a built-in plan |
//! | 3 | `infer` | the schema stage; safe file names and cells |
//! | 4 | `infer = { rules = 4 }` | the evidence classifier; the check; the measured risk |
//! | 5 | `infer = { rules = 5 }` | the source dictionary; frozen labels; one rule for dates |
//! | 6 | `infer = { rules = 6 }` | variables in the dictionary; no guess after it |

use medveil_schema::Classifier;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::identity::Precedent;
use crate::plan::{Plan, builtin};
use crate::receipt::{ENGINE, RULES};
use crate::study::Study;

/// The version of Medveil 0.2, which infers no schema.
pub(crate) const OLDEST: u32 = 2;

/// The version of an `infer` rule that states none.
pub(crate) const UNSTATED: u32 = 3;

/// The version of the current built-in plans, of drafts and of scans.
pub const NEWEST: u32 = 6;

/// The behaviour of a run: the settings of each component, and the promises that span several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules {
    /// The version, for receipts and messages.
    pub version: u32,
    /// What decides the kinds and keys of columns.
    pub classifier: Classifier,
    /// How inputs are found, read and named.
    pub intake: Intake,
    /// How the cells of tables are transformed, counted and written.
    pub tables: TableRules,
    /// How FHIR resources, DICOM objects, messages and documents are cleaned.
    pub records: RecordRules,
    /// Whether a person confirms the source dictionary. Until then, a release is a draft.
    pub follows_dictionary: bool,
    /// Whether the dictionary says where each variable is and what it means, so that no later
    /// stage guesses.
    pub describes_variables: bool,
    /// Whether a study may list its variables, and a coarsened value contains the true one.
    pub keeps_values_true: bool,
    /// Whether a delivery may be an increment, and states the risk of the earlier ones too.
    pub allows_increments: bool,
    /// Whether a patient keeps the same demographic labels in all deliveries of a study.
    pub freezes_labels: bool,
    /// Whether a date is shifted even if many patients share it.
    pub shifts_every_date: bool,
    /// Whether the release is compared with the input, and protected further where it falls short.
    pub checks_release: bool,
    /// Whether `max-risk` limits the risk that is measured on the joined release. Earlier rules
    /// limit an estimate for each table, and only report the measured risk.
    pub limits_measured_risk: bool,
    /// Whether a patient's date shift follows from the code that all hospitals of a study share.
    pub shares_shifts: bool,
    /// Whether the run also hides what gives a protected value away:
    /// - an age, if a later date shows its patient to be among the oldest;
    /// - demographics among results, such as the answers of a questionnaire;
    /// - the few days of a survey's rounds, which would show each shift;
    /// - the input's quotes in a recoded CSV column, which show the cells that kept their value.
    pub hides_implied_values: bool,
    /// Whether a patient's numbers are linked across issuers and formats.
    pub resolves_identity: bool,
}

/// How inputs are found, read and named.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Intake {
    /// Takes files by their names alone, even on a DICOM CD.
    ByName,
    /// Also takes the images of a DICOM CD, whatever their names.
    Media,
    /// Takes files by their content too. Identifiers in their names are replaced, and the numbers
    /// and dates of a sheet keep their types.
    ByContent {
        /// Applied in this order.
        repairs: &'static [TableRepair],
    },
}

/// A step that corrects how the tables of an input were recognised.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TableRepair {
    /// A stated delimiter makes a table of a file that is named as a text.
    Delimiter,
    /// Recognises comment lines above a header and cut characters. An unreadable data dictionary
    /// stops the run.
    Reading,
}

/// How the cells of tables are transformed, counted and written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TableRules {
    /// Whether an extract with too many tables or columns is refused.
    pub limits_size: bool,
    /// Whether a range of doses is kept, and a removed mark such as `NA` counts as an empty cell.
    pub recognises_notation: bool,
    /// Whether cells that a spreadsheet would run are escaped, and not only reported.
    pub escapes_formulas: bool,
    /// Whether the report repeats the steward's notes on tables.
    pub reports_table_notes: bool,
    /// Whether generalisation reads `03/04/2024` in the order of its column.
    pub generalises_dates_in_column_order: bool,
}

/// How FHIR resources, DICOM objects, messages and documents are cleaned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordRules {
    /// Whether conditional FHIR references are resolved across files.
    pub resolves_conditional_references: bool,
    /// Whether records are judged by their content, and not only field by field:
    /// - FHIR codes are searched for identifiers, and required elements are masked;
    /// - a resource that would lose its meaning is withheld, like an emptied DICOM document;
    /// - documents and wrapped reports are read by their layout, with the corrected rules for text;
    /// - notes find their patients in the other files.
    pub judges_content: bool,
    /// Whether `pseudonymize` gives a UID the new UID that it has in images.
    pub renumbers_uids: bool,
    /// Whether notes, DICOM descriptions and textual HL7 results are read by text model 1.
    pub uses_first_text_model: bool,
    /// Whether a field's own guard comes before the rule for its kind: a city does not pass for the
    /// state of the same name, and a required HL7 field is never left empty.
    pub guards_fields: bool,
    /// Whether cleaned texts keep doses, thresholds and exposures, and past ages as bands.
    pub keeps_clinical_facts: bool,
}

/// What a receipt tells about the rules of its run, beyond its plan. The default is a new run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Recorded {
    /// Whether its engine had other rules than this one.
    is_other_engine: bool,
    /// Whether Medveil 0.2 or earlier made it.
    is_before_0_3: bool,
    /// Whether it names no version of local recoding.
    has_first_recoding: bool,
    /// Whether tables were read as they are stored, like registered datasets. `None` if unknown.
    pub(crate) tables_as_stored: Option<bool>,
    /// What the run took from the study's earlier releases, apart from its schema.
    pub(crate) precedent: Precedent,
}

/// The keys of a receipt for these versions, in the first file's part of `utility`.
const RULES_KEY: &str = "rules";
const TEXT_MODEL_KEY: &str = "text_model";
const RECODING_KEY: &str = "recoding_version";
const PRECEDENT_KEY: &str = "precedent";

impl Rules {
    /// The rules of a new run of this plan.
    pub fn of_plan(plan: &Plan) -> Rules {
        Rules::resolve(plan, Recorded::default())
    }

    /// The rules of a run, which repeats an earlier one if the study comes from a receipt.
    pub fn of_run(plan: &Plan, study: &Study) -> Rules {
        Rules::resolve(plan, study.recorded())
    }

    fn resolve(plan: &Plan, recorded: Recorded) -> Rules {
        let Recorded { is_other_engine, is_before_0_3, has_first_recoding, precedent, .. } =
            recorded;
        let version = version(plan);
        let is_from_0_2 = follows_0_2(plan);
        Rules {
            version,
            classifier: match version {
                ..=3 => Classifier::Version3,
                4 => Classifier::Evidence,
                5 => Classifier::Dictionary,
                6.. => Classifier::Variables,
            },
            intake: match version {
                ..=2 if is_other_engine => Intake::ByName,
                ..=2 => Intake::Media,
                3 => Intake::ByContent { repairs: &[] },
                4 => Intake::ByContent { repairs: &[TableRepair::Reading] },
                5.. => {
                    Intake::ByContent { repairs: &[TableRepair::Delimiter, TableRepair::Reading] }
                }
            },
            tables: TableRules {
                limits_size: version >= 4,
                recognises_notation: version >= 4,
                escapes_formulas: version >= 3,
                reports_table_notes: version >= 3,
                generalises_dates_in_column_order: !(is_before_0_3
                    || has_first_recoding && plan.recodes_locally()),
            },
            records: RecordRules {
                resolves_conditional_references: version >= 3,
                judges_content: version >= 4,
                renumbers_uids: version >= 4,
                guards_fields: version >= 6,
                keeps_clinical_facts: version >= 6,
                uses_first_text_model: plan.text_model().map_or(is_from_0_2, |model| model == 1),
            },
            follows_dictionary: version >= 5,
            describes_variables: version >= 6,
            keeps_values_true: version >= 6,
            allows_increments: version >= 6,
            freezes_labels: version >= 5,
            shifts_every_date: version >= 5,
            checks_release: version >= 4,
            limits_measured_risk: version >= 4,
            shares_shifts: version >= 4 && plan.links(),
            hides_implied_values: version >= 4,
            // Consortium pseudonyms are computed from the plain numbers.
            resolves_identity: !(is_before_0_3
                || is_from_0_2
                || precedent.unlinked
                || plan.links()),
        }
    }
}

impl Recorded {
    /// `entry` is the first file's part of the receipt's `utility`.
    pub(crate) fn read(engine: &str, entry: &Value) -> Recorded {
        let is_other_engine = !repeats(engine);
        let stated = entry[RULES_KEY]["tables_as_stored"].as_bool();
        Recorded {
            is_other_engine,
            is_before_0_3: is_engine(engine, "0.1") || is_engine(engine, "0.2"),
            has_first_recoding: entry.get(RECODING_KEY).is_none(),
            tables_as_stored: stated.or(is_other_engine.then_some(true)),
            precedent: Precedent::deserialize(&entry[PRECEDENT_KEY]).unwrap_or_default(),
        }
    }

    /// Whether a rule may list identifiers, although the receipt publishes the plan.
    pub(crate) fn allows_listed_identifiers(self) -> bool {
        self.is_before_0_3
    }

    pub(crate) fn recodes_omissions_and_births(self) -> bool {
        !self.has_first_recoding
    }
}

/// The entries that record the rules in a receipt. Each is absent where an earlier version of
/// Medveil wrote none, because a repeated run must give the same receipt.
pub(crate) fn receipt_entries(plan: &Plan, study: &Study) -> Vec<(&'static str, Value)> {
    let rules = Rules::of_run(plan, study);
    let mut entries = Vec::new();
    if let Some(model @ 2..) = plan.text_model() {
        entries.push((TEXT_MODEL_KEY, model.into()));
    }
    if plan.recodes_locally() && study.recodes_omissions_and_births() {
        entries.push((RECODING_KEY, 2.into()));
    }
    if rules.version > UNSTATED {
        let mut entry = json!({ "version": rules.version });
        if let Some(as_stored) = study.recorded().tables_as_stored {
            entry["tables_as_stored"] = as_stored.into();
        }
        entries.push((RULES_KEY, entry));
    }
    if study.precedent() != Precedent::default() {
        entries.push((PRECEDENT_KEY, json!(study.precedent())));
    }
    entries
}

/// Whether a receipt's run cleaned text with model 1. `entry` is as in [`Recorded::read`].
pub(crate) fn recorded_first_text_model(entry: &Value) -> bool {
    entry.get(TEXT_MODEL_KEY).is_none()
}

/// Whether this version gives the same results as `engine`, for the same data. Receipts name
/// engines like [`ENGINE`]. On a ledger, the name is a slug: `medveil-0-2-0`.
pub fn repeats(engine: &str) -> bool {
    let version = |engine: &str| -> Option<[u32; 3]> {
        let mut numbers =
            engine.strip_prefix("medveil")?.split([' ', '.', '-']).skip(1).map(str::parse::<u32>);
        let mut next = || numbers.next()?.ok();
        Some([next()?, next()?, next()?])
    };
    version(engine).is_some_and(|of| of >= RULES && Some(of) <= version(ENGINE))
}

/// Whether the reports of an engine name the DICOM studies that lack images.
pub fn reports_incomplete_studies(engine: &str) -> bool {
    repeats(engine)
}

/// Whether an `infer` rule may state this version.
pub(crate) fn is_known(version: u32) -> bool {
    (OLDEST..=NEWEST).contains(&version)
}

/// Whether runs under this version of the rules infer a schema.
pub fn infers_schema(version: u32) -> bool {
    version > OLDEST
}

/// Whether this version of the rules lists every patient for deletion whom an export lacks.
pub fn assumes_complete_exports(version: u32) -> bool {
    version == 5
}

/// Whether runs under this version of the rules tell drafts from confirmed releases.
pub(crate) fn can_confirm(version: u32) -> bool {
    version >= 5
}

/// Whether reversible pseudonyms had another form under the engine of a receipt.
pub fn had_former_pseudonyms(engine: &str) -> bool {
    is_engine(engine, "0.1")
}

/// The text of a built-in plan for copying. One of Medveil 0.2 gets a rule that states its version,
/// so that the copy gives the same release under any name.
pub fn stating_rules(text: &str) -> String {
    let is_implied = Plan::from_toml(text).is_ok_and(|plan| is_builtin_of_0_2(&plan));
    let statement = "\n# The rules of Medveil 0.2, whatever this plan is called\n\n[[rule]]\n\
                     match = { column = \"*\" }\naction = { infer = { rules = 2 } }\n";
    [text, if is_implied { statement } else { "" }].concat()
}

/// Removes such a rule where the name says the same, because contracts name the plan's digest.
pub(crate) fn without_implied_rules(mut plan: Plan) -> Plan {
    if is_builtin_of_0_2(&plan) {
        plan.rules.retain(|rule| rule.action.rules_version() != Some(OLDEST));
    }
    plan
}

/// Lets the actions of a plan follow its rules.
pub(crate) fn with_versioned_actions(mut plan: Plan) -> Plan {
    let rules = Rules::of_plan(&plan);
    for rule in &mut plan.rules {
        if let Some(action) = rule.action.under(rules) {
            rule.action = action;
        }
    }
    plan
}

/// Whether the plan behaves in all as it did under Medveil 0.2.
pub(crate) fn follows_0_2(plan: &Plan) -> bool {
    stated_version(plan) == Some(OLDEST) || is_builtin_of_0_2(plan)
}

/// Whether the plan has the name and version of a built-in plan of Medveil 0.2 or earlier. Those
/// plans could not state their rules, and contracts name them, so their name must stand for them.
fn is_builtin_of_0_2(plan: &Plan) -> bool {
    let head = &plan.head;
    (1..=2).contains(&head.version)
        && version(plan) <= UNSTATED
        && builtin::list().iter().any(|builtin| builtin.name == head.name)
}

pub(crate) fn version(plan: &Plan) -> u32 {
    stated_version(plan).unwrap_or(OLDEST)
}

fn stated_version(plan: &Plan) -> Option<u32> {
    plan.rules.iter().filter_map(|rule| rule.action.rules_version()).max()
}

fn is_engine(engine: &str, minor_version: &str) -> bool {
    engine.starts_with(&format!("medveil {minor_version}."))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(text: &str) -> Rules {
        Rules::of_plan(&Plan::from_toml(text).unwrap())
    }

    #[test]
    fn renaming_a_plan_that_states_its_rules_changes_nothing() {
        let text = builtin::text("hipaa-limited-data-set").unwrap();
        let stated = rules(text);
        assert_eq!((stated.version, stated.classifier), (NEWEST, Classifier::Variables));
        assert_eq!(rules(&text.replace("name = \"hipaa", "name = \"our")), stated);
        assert_eq!(rules(&text.replace("\nversion = 6", "\nversion = 2")), stated);
    }

    #[test]
    fn a_copy_of_a_plan_of_0_2_keeps_its_rules_under_any_name() {
        for name in ["gbt-37964-enclave@1", "gbt-37964-enclave@2", "gbt-37964-enclave@3"] {
            let text = builtin::text(name).unwrap();
            let copy = stating_rules(text);
            let [own, copied] = [text, &copy].map(|text| Plan::from_toml(text).unwrap());
            assert_eq!(copied.digest(), own.digest());
            let renamed = Plan::from_toml(&copy.replace("name = \"gbt", "name = \"our")).unwrap();
            let stored = Plan::from_json(&renamed.to_json().to_string()).unwrap();
            assert_eq!(Rules::of_plan(&stored), Rules::of_plan(&own));
            assert_eq!(stored.infers_schema(), own.infers_schema());
        }
    }

    #[test]
    fn plans_that_state_no_rules_keep_theirs() {
        let [second, third] = ["@2", "@3"]
            .map(|version| builtin::text(&format!("hipaa-limited-data-set{version}")).unwrap());
        let behaviour = |rules: Rules| {
            (rules.records.uses_first_text_model, rules.resolves_identity, rules.classifier)
        };
        assert_eq!(behaviour(rules(second)), (true, false, Classifier::Version3));
        assert_eq!(behaviour(rules(third)), (false, true, Classifier::Version3));
        let renamed = rules(&second.replace("name = \"hipaa", "name = \"our"));
        assert_eq!(behaviour(renamed), (false, true, Classifier::Version3));
        assert!(!rules(third).checks_release);
    }

    #[test]
    fn unknown_versions_of_the_rules_are_refused() {
        let text = builtin::text("hipaa-safe-harbor").unwrap();
        for version in [OLDEST - 1, NEWEST + 1] {
            let text = text.replace("rules = 6", &format!("rules = {version}"));
            assert!(Plan::from_toml(&text).unwrap_err().message.contains("`rules` must be"));
        }
    }
}

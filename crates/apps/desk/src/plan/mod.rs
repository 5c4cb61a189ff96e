//! A plan with the visitor's changes: which action each column gets, and the text that says so.
//!
//! The pages for files change a plan for the columns of one table. A node has no data of patients
//! for its pages. There the changes are about kinds, such as all birth dates, and rows of a
//! hospital that does not exist show what they do.
//!
//! | file | subject |
//! |---|---|
//! | `action` | an action as a form |
//! | `privacy` | k and needed columns |
//! | `trial` | rows, before and after a plan |
//! | `made_up` | the rows of a hospital that does not exist |
//! | `effect` | what a plan does, in figures and examples |

pub mod action;
pub mod effect;
pub mod made_up;
mod privacy;
pub mod trial;

use std::collections::BTreeMap;

use medveil_deid_core::action::Change;
use medveil_deid_core::plan::builtin::{self, Builtin};
use medveil_identifiers::kind::{Class, Kind};
use medveil_web::Look;
use serde_json::{Map, Value, json};

use crate::{parts, tools::Failed};

/// The action that decides about columns without a kind. It is no action on a column.
const INFER: &str = "infer";

/// A column of a table.
#[derive(Clone, Debug, Default)]
pub struct Column {
    pub name: String,
    pub kind: Option<Kind>,
    pub confidence: u64,
    pub facts: Value,
    /// Its place in the schema, if it has one. `kind` is then the schema's.
    pub model: Option<Model>,
}

/// What the schema adds to a column.
#[derive(Clone, Debug, Default)]
pub struct Model {
    /// The name of its table in rules.
    pub table: String,
    pub is_key: bool,
    /// Whether another table has a column of this name and another kind.
    pub is_ambiguous: bool,
}

impl Column {
    /// The name in a rule for it: `table.column` if the name alone is ambiguous.
    pub fn rule_name(&self) -> String {
        match &self.model {
            Some(model) if model.is_ambiguous => format!("{}.{}", model.table, self.name),
            _ => self.name.clone(),
        }
    }

    pub fn class(&self) -> Option<Class> {
        self.kind.map(Kind::class)
    }

    /// The name of the column's kind, for people.
    pub fn title<'a>(&self, look: &'a Look) -> &'a str {
        match self.kind {
            Some(kind) => look.say(kind.title().en, kind.title().zh),
            None if self.model.is_some() => look.say("Study variable", "一般研究变量"),
            None => look.say("Not recognised", "未识别"),
        }
    }
}

/// A plan, and what the visitor has decided otherwise.
#[derive(Clone, Debug, PartialEq)]
pub struct Plan {
    text: String,
    parsed: Value,
    changes: BTreeMap<Subject, Value>,
    is_general: bool,
}

/// The target of a change: one column, or all columns of a kind.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Column(String),
    Kind(Kind),
}

impl Subject {
    /// The same as a rule has it.
    fn matcher(&self) -> Value {
        match self {
            Subject::Column(name) => json!({ "column": name }),
            Subject::Kind(kind) => json!({ "kind": kind.name() }),
        }
    }
}

impl Plan {
    /// Reads a plan in TOML or JSON. Whether it is valid, the program says.
    pub fn read(text: &str) -> Result<Self, Failed> {
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        if let Ok(mut parsed) = serde_json::from_str::<Value>(&text) {
            remove_nulls(&mut parsed);
            let text = toml::to_string(&parsed).map_err(Failed::new)?;
            return Ok(Self { text, parsed, changes: BTreeMap::new(), is_general: false });
        }
        let parsed = toml::from_str(&text).map_err(Failed::new)?;
        Ok(Self { text, parsed, changes: BTreeMap::new(), is_general: false })
    }

    /// A plan of the program.
    pub fn built_in(plan: &Builtin) -> Self {
        Self::read(plan.text).expect("a test reads every built-in plan")
    }

    /// The same plan, whose changes hold for all data of a kind, whatever a column is called.
    pub fn general(self) -> Self {
        Self { is_general: true, ..self }
    }

    /// The number of people among whom the plan hides each one, if it promises that.
    pub fn group(&self) -> Option<u32> {
        let models = parts::items(&self.privacy()["models"]).iter().filter_map(Value::as_str);
        models.filter_map(|model| model.strip_prefix("k=")).next()?.parse().ok()
    }

    /// The same plan with another such number, if it has one.
    pub fn hiding_among(self, group: u32) -> Result<Self, Failed> {
        let Some(before) = self.group().filter(|before| group > 0 && *before != group) else {
            return Ok(self);
        };
        let risk = max_risk(group);
        let line = |line: &str| match line {
            _ if line.starts_with("models = ") => {
                let line = line.replace(&format!("\"k={before}\""), &format!("\"k={group}\""));
                format!("{line} # instead of k={before}")
            }
            _ if line.starts_with("max-risk = ") => format!("max-risk = {risk}"),
            _ => line.to_owned(),
        };
        let text = renamed(&self.text).lines().map(line).collect::<Vec<_>>().join("\n") + "\n";
        Ok(Self { is_general: self.is_general, ..Self::read(&text)? })
    }

    /// The target of a change that is made on this column.
    fn subject(&self, column: &Column) -> Subject {
        match column.kind.filter(|_| self.is_general) {
            Some(kind) => Subject::Kind(kind),
            None => Subject::Column(column.rule_name()),
        }
    }

    /// A field of `[plan]`.
    pub fn head(&self, field: &str) -> &Value {
        &self.parsed["plan"][field]
    }

    /// The plan's privacy requirements for the release as a whole.
    pub fn privacy(&self) -> &Value {
        &self.parsed["privacy"]
    }

    pub fn name(&self) -> String {
        parts::text(self.head("name"))
    }

    /// Whether this is an unedited version of a built-in plan.
    pub(crate) fn is_version_of(&self, built_in: &Self) -> bool {
        let text = builtin::text(&format!("{}@{}", built_in.name(), self.head("version")));
        text.and_then(|text| Self::read(text).ok()).is_some_and(|plan| plan.parsed == self.parsed)
    }

    /// The action for a column, or `null` if the column is left out.
    pub fn action(&self, column: &Column) -> Value {
        match self.changes.get(&self.subject(column)) {
            Some(action) => action.clone(),
            None => self.own_action(column),
        }
    }

    /// The first rule that matches decides. As in a run, `infer` comes last wherever it stands.
    fn own_action(&self, column: &Column) -> Value {
        let kind = column.kind;
        let is_key = column.model.as_ref().is_some_and(|model| model.is_key);
        let Some(rule) = self.rules(column, kind).find(|rule| name_of(&rule["action"]) != INFER)
        else {
            let infer = self.rules(column, kind).next().filter(|_| kind.is_none());
            let is_kept = infer.is_some_and(|rule| rule["action"][INFER]["content"] == "keep");
            let is_kept = is_kept || self.head("unmatched") == "keep";
            return if is_kept { json!("keep") } else { Value::Null };
        };
        // An identity number by which tables join gets pseudonyms instead of being removed.
        let change = |rule: &Value| Change::of(name_of(&rule["action"]));
        let breaks_join = is_key
            && kind.is_some_and(|kind| kind.namespace() != Kind::UniqueId.namespace())
            && rule["match"]["kind"].is_string()
            && change(rule) == Change::Removed;
        let mut rules = parts::items(&self.parsed["rule"]).iter();
        let for_keys = rules.find(|rule| rule["match"]["kind"] == Kind::UniqueId.name());
        let pseudonyms = for_keys.filter(|rule| breaks_join && change(rule).is_token());
        pseudonyms.unwrap_or(rule)["action"].clone()
    }

    /// The rules that match a column of this kind.
    fn rules(&self, column: &Column, kind: Option<Kind>) -> impl Iterator<Item = &Value> {
        parts::items(&self.parsed["rule"]).iter().filter(move |rule| {
            if self.skips(rule, column, kind) {
                return false;
            }
            let pattern = rule["match"]["column"].as_str();
            let own = || pattern?.strip_prefix(&column.model.as_ref()?.table)?.strip_prefix('.');
            pattern.into_iter().chain(own()).any(|pattern| fits(pattern, &column.name))
                || kind.is_some_and(|kind| rule["match"]["kind"] == kind.name())
        })
    }

    /// Those of the columns that identify people directly and stay as they are.
    pub fn kept_identifiers<'a>(&self, columns: &'a [Column]) -> Vec<&'a Column> {
        let is_kept = |column: &&Column| {
            column.class() == Some(Class::DirectIdentifier)
                && Change::of(name_of(&self.action(column))) == Change::Kept
        };
        columns.iter().filter(is_kept).collect()
    }

    /// Decides about a column. `null` leaves the decision to the plan.
    pub fn change(&mut self, column: &Column, action: Value) {
        let subject = self.subject(column);
        if self.is_exception(column, &action) {
            self.changes.insert(subject, action);
        } else {
            self.changes.remove(&subject);
        }
    }

    /// Whether an action differs from the plan's own for this column.
    pub(crate) fn is_exception(&self, column: &Column, action: &Value) -> bool {
        !action.is_null() && !same(action, &self.own_action(column))
    }

    /// Adds actions by [`Column::rule_name`].
    pub(crate) fn with_actions(mut self, actions: &BTreeMap<String, Value>) -> Self {
        let actions = actions.clone().into_iter();
        self.changes.extend(actions.map(|(name, action)| (Subject::Column(name), action)));
        self
    }

    /// The columns for which something else was decided.
    pub fn is_changed(&self, column: &Column) -> bool {
        self.changes.contains_key(&self.subject(column))
    }

    /// The text. An unchanged plan keeps its own, to the byte, and so its digest.
    pub fn text(&self) -> String {
        if self.changes.is_empty() {
            return self.text.clone();
        }
        let mut rules = String::from("# --- Decided for these data\n\n");
        for (subject, action) in &self.changes {
            let (matcher, action) = (inline(&subject.matcher()), inline(action));
            rules += &format!("[[rule]]\nmatch = {matcher}\naction = {action}\n\n");
        }
        let lines: Vec<&str> = self.text.split_inclusive('\n').collect();
        let first = lines.iter().position(|line| line.trim_start().starts_with("[[rule]]"));
        // The comments above a rule belong to it.
        let belongs = |line: &&&str| line.trim().is_empty() || line.trim_start().starts_with('#');
        let place = match first {
            Some(first) => first - lines[..first].iter().rev().take_while(belongs).count(),
            None => lines.len(),
        };
        let (before, after) = (lines[..place].concat(), lines[place..].concat());
        format!("{}\n\n{rules}{}", renamed(before.trim_end()), after.trim_start())
    }

    /// The plan for rows that bear numbers in a column, which must stay, in their order. Without
    /// the promise about the release as a whole, only the rules are left.
    pub fn for_rows(&self, numbers: &str, promise: bool) -> Result<String, Failed> {
        let mut plan = self.parsed.clone();
        let rule = |(subject, action): (&Subject, &Value)| {
            json!(
                { "match": subject.matcher(), "action": action }
            )
        };
        // Numbers of rows look like ids of people, which public releases may not keep. Rounded to
        // whole numbers, they are the same.
        let whole = json!({ "round": { "to": 1 } });
        let mut rules = vec![rule((&Subject::Column(numbers.to_owned()), &whole))];
        rules.extend(self.changes.iter().map(rule));
        rules.extend(parts::items(&plan["rule"]).iter().cloned());
        plan["rule"] = Value::Array(rules);
        let head =
            plan["plan"].as_object_mut().ok_or_else(|| Failed::new("`plan` must be a table"))?;
        head.insert("order".to_owned(), json!("source"));
        if let Some(plan) = plan.as_object_mut().filter(|_| !promise) {
            plan.remove("privacy");
        }
        toml::to_string(&plan).map_err(Failed::new)
    }
}

/// The risk in a class of `k`, rounded up so that such a class is within the limit.
fn max_risk(k: u32) -> f64 {
    f64::from(100_000_u32.div_ceil(k)) / 100_000.0
}

/// Whether a name fits a pattern in which `*` stands for any letters.
fn fits(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let Some(name) = name.strip_prefix(start) else { return false };
    let ends = name.char_indices().map(|(at, _)| at).chain([name.len()]);
    ends.into_iter().any(|at| fits(rest, &name[at..]))
}

/// Whether two actions are the same. An action without settings may be written in two ways.
fn same(one: &Value, other: &Value) -> bool {
    let parts = |action: &Value| (name_of(action).to_owned(), settings_of(action));
    parts(one) == parts(other)
}

/// The name of an action.
pub fn name_of(action: &Value) -> &str {
    let named = || action.as_object()?.keys().next().map(String::as_str);
    action.as_str().or_else(named).unwrap_or_default()
}

/// The settings of an action.
pub fn settings_of(action: &Value) -> Map<String, Value> {
    action[name_of(action)].as_object().cloned().unwrap_or_default()
}

/// A value as TOML writes it within a line.
fn inline(value: &Value) -> String {
    toml::Value::try_from(value).map(|value| value.to_string()).unwrap_or_default()
}

/// The beginning of a plan with another name: who knows the built-in plan must not take this one
/// for it.
fn renamed(text: &str) -> String {
    let renamed = |line: &str| {
        let name = line.strip_prefix("name = \"")?.split_once('"')?.0;
        Some(match name.ends_with("-adapted") {
            true => line.to_owned(),
            false => format!("name = \"{name}-adapted\""),
        })
    };
    let mut done = false;
    let line = |line: &str| match renamed(line).filter(|_| !done) {
        Some(line) => {
            done = true;
            line
        }
        None => line.to_owned(),
    };
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}

/// Canonical JSON writes an unset option as `null`, which TOML can only omit.
fn remove_nulls(value: &mut Value) {
    match value {
        Value::Object(members) => {
            members.retain(|_, member| !member.is_null());
            members.values_mut().for_each(remove_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_nulls),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAN: &str = "[plan]\nname = \"p\"\nversion = 1\nrelease-model = \"public\"\n\n\
        # Who it is.\n\n[[rule]]\nmatch = { kind = \"age\" }\naction = \"keep\"\n\n\
        [[rule]]\nmatch = { column = \"note*\" }\naction = \"redact\"\n";

    fn column(name: &str, kind: Option<Kind>) -> Column {
        Column { name: name.to_owned(), kind, ..Column::default() }
    }

    #[test]
    fn a_plan_in_canonical_json_opens_with_the_same_digest() {
        for builtin in builtin::all() {
            let opened = Plan::read(&builtin.plan().to_json().to_string()).unwrap();
            let again = medveil_deid_core::plan::Plan::read(opened.text().as_bytes()).unwrap();
            assert_eq!(again.digest(), builtin.plan().digest(), "{}", builtin.name);
        }
    }

    #[test]
    fn the_first_rule_that_matches_decides() {
        let plan = Plan::read(PLAN).unwrap();
        assert_eq!(plan.action(&column("years", Some(Kind::Age))), "keep");
        assert_eq!(plan.action(&column("notes", None)), "redact");
        assert_eq!(plan.action(&column("other", None)), Value::Null);
    }

    fn modelled(name: &str, kind: Option<Kind>, model: Model) -> Column {
        Column { model: Some(model), ..column(name, kind) }
    }

    fn built_in(name: &str) -> Plan {
        Plan::read(builtin::text(name).unwrap()).unwrap()
    }

    #[test]
    fn the_infer_rule_keeps_or_drops_only_columns_without_a_kind() {
        let score = modelled("qrs", None, Model::default());
        assert_eq!(built_in("hipaa-safe-harbor").action(&score), "keep");
        assert_eq!(built_in("gbt-37964-public").action(&score), Value::Null);
        let first = "[[rule]]\nmatch = { column = \"*\" }\n\
            action = { infer = { content = \"keep\" } }\n[[rule]]";
        let plan = Plan::read(&PLAN.replacen("[[rule]]", first, 1)).unwrap();
        assert_eq!(plan.action(&column("notes", None)), "redact");
        assert_eq!(plan.action(&column("tel", Some(Kind::Phone))), Value::Null);
    }

    #[test]
    fn a_plan_follows_the_schema_with_or_without_infer() {
        let kind = Some(Kind::CnResidentId);
        let key = modelled("sfz", kind, Model { is_key: true, ..Model::default() });
        let date = modelled("t0", Some(Kind::EventDate), Model::default());
        let actions = |plan| [&key, &date].map(|column| built_in(plan).action(column));
        assert_eq!(actions("hipaa-limited-data-set"), ["pseudonymize", "shift-date"]);
        assert_eq!(actions("hipaa-limited-data-set@2"), ["pseudonymize", "shift-date"]);
    }

    #[test]
    fn a_change_to_an_ambiguous_name_stays_in_its_table() {
        let [drug, patient] =
            [("drugs", Kind::Drug), ("patients", Kind::PersonName)].map(|(table, kind)| {
                let model = Model { table: table.into(), is_ambiguous: true, ..Model::default() };
                modelled("name", Some(kind), model)
            });
        let mut plan = built_in("hipaa-safe-harbor");
        plan.change(&drug, json!("pseudonymize"));
        let saved = Plan::read(&plan.text()).unwrap();
        assert_eq!([saved.action(&drug), saved.action(&patient)], ["pseudonymize", "redact"]);
    }

    #[test]
    fn a_change_is_a_rule_above_the_others() {
        let mut plan = Plan::read(PLAN).unwrap();
        let age = column("years \"now\"", Some(Kind::Age));
        plan.change(&age, json!({ "generalize": { "to": "5" } }));
        let text = plan.text();
        assert!(text.starts_with("[plan]\nname = \"p-adapted\"\n"), "{text}");
        assert!(text.find("Decided").unwrap() < text.find("# Who it is").unwrap(), "{text}");
        let read = Plan::read(&text).unwrap();
        assert_eq!(read.action(&age), json!({ "generalize": { "to": "5" } }));
        assert_eq!(read.action(&column("years", Some(Kind::Age))), "keep");
    }

    #[test]
    fn only_kept_columns_that_identify_people_are_warned_of() {
        let mut plan = Plan::read(PLAN).unwrap();
        let columns = [column("name", Some(Kind::PersonName)), column("years", Some(Kind::Age))];
        assert!(plan.kept_identifiers(&columns).is_empty());
        plan.change(&columns[0], json!("keep"));
        let kept = plan.kept_identifiers(&columns);
        assert!(matches!(kept[..], [column] if column.name == "name"));
    }

    #[test]
    fn a_general_change_is_about_a_kind() {
        let mut plan = Plan::read(PLAN).unwrap().general();
        plan.change(&column("years", Some(Kind::Age)), json!("redact"));
        assert_eq!(plan.action(&column("other name", Some(Kind::Age))), "redact");
        assert!(plan.text().contains("match = { kind = \"age\" }\naction = \"redact\""));
    }

    #[test]
    fn a_promise_can_be_greater() {
        let promise = "[privacy]\nmodels = [\"k=5\", \"l=2\"]\nmax-risk = 0.2\n\n[[rule]]";
        let plan = Plan::read(&PLAN.replacen("[[rule]]", promise, 1)).unwrap();
        assert_eq!(plan.clone().hiding_among(5).unwrap().text(), plan.text());
        let greater = plan.hiding_among(11).unwrap();
        assert_eq!((greater.group(), greater.name().as_str()), (Some(11), "p-adapted"));
        assert_eq!(greater.privacy()["max-risk"], 0.09091);
        assert_eq!(greater.privacy()["models"][1], "l=2");
    }

    #[test]
    fn an_undone_change_leaves_the_plan_as_it_was() {
        let mut plan = Plan::read(PLAN).unwrap();
        let age = column("years", Some(Kind::Age));
        plan.change(&age, json!("redact"));
        plan.change(&age, json!({ "keep": {} }));
        assert_eq!(plan.text(), PLAN);
    }
}

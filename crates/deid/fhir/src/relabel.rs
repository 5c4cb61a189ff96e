//! Writes the labels of visits into a record that the rules have cleaned, and keeps it valid.

use std::borrow::Cow;

use foldhash::{HashMap, HashSet};
use medveil_deid_core::relabel::{Fact, Label, Labeller, VisitLabels};
use serde_json::Value;

use crate::criteria::members;
use crate::facts::{fact_of, is_detail, table};
use crate::flat::concept;
use crate::masking::{MASKED, STATUS_ELEMENTS};
use crate::model::{Element, Model, TypeId};
use crate::node::Node;
use crate::reference::Reference;
use crate::scan;

/// What becomes of a JSON value.
#[derive(PartialEq)]
pub(crate) enum Edit {
    Keep,
    Replace(String),
    Remove,
    /// The value is an omitted resource or refers to one. An object that needs it goes too.
    Omit,
}

/// `visits` has the patient and the visit of each resource of the record, in their order.
pub(crate) fn record(bytes: &[u8], visits: &[[String; 2]], labeller: &Labeller) -> Edit {
    let root = Node { bytes, at: scan::space(bytes, 0) };
    let mut rewriter = Rewriter::default();
    let mut visits = visits.iter().map(|keys| keys.each_ref().map(String::as_str));
    let mut next = || VisitLabels { labeller, keys: visits.next().unwrap_or_default() };
    rewriter.find_resources(root, root, &mut next);
    rewriter.resource(root, VisitLabels { labeller, keys: [""; 2] })
}

#[derive(Default)]
struct Rewriter<'a> {
    /// By the offset of each resource that is not contained in another.
    visits: HashMap<usize, VisitLabels<'a>>,
    /// The `fullUrl` of each omitted entry.
    omitted: HashSet<Cow<'a, str>>,
}

/// The resource around a value.
#[derive(Clone, Copy)]
struct Scope<'a> {
    labels: VisitLabels<'a>,
    resource: TypeId,
    /// Whether its code is generalised or hidden, so that its details go.
    is_concealed: bool,
}

impl<'a> Rewriter<'a> {
    fn find_resources(
        &mut self,
        node: Node<'a>,
        parent: Node<'a>,
        next: &mut dyn FnMut() -> VisitLabels<'a>,
    ) {
        if let Some(name) = node.member_text("resourceType") {
            let labels = next();
            self.visits.insert(node.at, labels);
            if main_label(node, &name, labels).is_some_and(|(label, _)| label == Label::Omitted) {
                self.omitted.extend(parent.member_text("fullUrl"));
            }
            if !matches!(&*name, "Bundle" | "Parameters") {
                return;
            }
        }
        for (_, at) in members(node.bytes, node.at) {
            for child in (Node { at, ..node }).all() {
                self.find_resources(child, node, next);
            }
        }
    }

    /// A contained resource has the labels `around` it.
    fn resource(&self, node: Node<'_>, around: VisitLabels<'a>) -> Edit {
        let name = node.member_text("resourceType").unwrap_or_default();
        let Some(resource) = Model::r4().find_resource(&name) else { return Edit::Keep };
        let own = self.visits.get(&node.at).copied();
        let labels = own.unwrap_or(around);
        let is_concealed = match main_label(node, &name, labels) {
            Some((Label::Omitted, _)) if own.is_some() => return Edit::Omit,
            main => main.is_some_and(|(label, code)| label.conceals(&code)),
        };
        self.object(node, resource, None, Scope { labels, resource, is_concealed })
    }

    /// `fact` is what the object says as a whole.
    fn object(&self, node: Node<'_>, ty: TypeId, fact: Option<Fact>, scope: Scope<'a>) -> Edit {
        let (model, is_resource) = (Model::r4(), ty == scope.resource);
        let (mut written, mut masks, mut is_changed) = (Vec::new(), Vec::new(), false);
        for (key, at) in members(node.bytes, node.at) {
            let (key, value) = (key.text(node.bytes), Node { at, ..node });
            let Some(element) = model.element(ty, &key).filter(|it| it.name != "modifierExtension")
            else {
                written.push((key, Cow::from(value.json())));
                continue;
            };
            let edit = match is_resource && scope.is_concealed && is_detail(element) {
                true => Edit::Remove,
                false => self.list(value, element.ty, fact_of(ty, element, fact), scope),
            };
            is_changed |= edit != Edit::Keep;
            let is_required = model.is_required(ty, element);
            match edit {
                Edit::Keep => written.push((key, value.json().into())),
                Edit::Replace(new) => written.push((key, new.into())),
                Edit::Omit if !is_resource && (is_required || key == "resource") => return edit,
                _ if is_required && !is_resource => return Edit::Remove,
                _ if is_required || STATUS_ELEMENTS.contains(&element.name) => masks.push(element),
                _ => {}
            }
        }
        if !is_changed {
            return Edit::Keep;
        }
        for (key, value) in masks.into_iter().map(|element| mask(ty, element)) {
            written.retain(|(other, _)| *other != key);
            written.push((key.into(), value.into()));
        }
        finish_object(model.get(ty).name, written)
    }

    /// A value, or each item of a list.
    fn list(&self, node: Node<'_>, ty: TypeId, fact: Option<Fact>, scope: Scope<'a>) -> Edit {
        if node.bytes.get(node.at) != Some(&b'[') {
            return self.value(node, ty, fact, scope);
        }
        let (mut written, mut is_changed) = (Vec::new(), false);
        for item in node.all() {
            let edit = self.value(item, ty, fact, scope);
            is_changed |= edit != Edit::Keep;
            match edit {
                Edit::Keep => written.push(Cow::from(item.json())),
                Edit::Replace(new) => written.push(new.into()),
                Edit::Remove | Edit::Omit => {}
            }
        }
        match (is_changed, written.is_empty()) {
            (false, _) => Edit::Keep,
            (true, true) => Edit::Remove,
            (true, false) => Edit::Replace(format!("[{}]", written.join(","))),
        }
    }

    fn value(&self, node: Node<'_>, ty: TypeId, fact: Option<Fact>, scope: Scope<'a>) -> Edit {
        let labels = scope.labels;
        match (Model::r4().get(ty).name, fact) {
            ("Resource", _) => self.resource(node, labels),
            // Later ranks would show how many diagnoses were omitted.
            ("positiveInt", Some(Fact::Echo)) if node.json() == "1" => Edit::Keep,
            (_, Some(fact)) if fact.is_uniform() && labels.hides(fact) => Edit::Remove,
            ("Reference", _) if self.is_gone(node, scope) => Edit::Omit,
            (name @ ("CodeableConcept" | "Coding"), Some(fact)) => coded(node, name, fact, labels),
            (_, Some(fact)) if node.text().is_some() => {
                match labels.get(fact, &node.text().unwrap_or_default()) {
                    Label::Same => Edit::Keep,
                    Label::New(text) => Edit::Replace(quoted(&text)),
                    Label::Hidden | Label::Omitted => Edit::Remove,
                }
            }
            _ => self.object(node, ty, fact, scope),
        }
    }

    /// Whether a reference has lost its target.
    fn is_gone(&self, reference: Node<'_>, scope: Scope<'_>) -> bool {
        let Some(target) = reference.member_text("reference") else { return false };
        match Reference::parse(&target) {
            _ if target.starts_with('#') => scope.is_concealed,
            Reference::Id { id, ty: Some(ty @ ("Condition" | "Procedure")), .. } => {
                scope.labels.get(Fact::Reference, &format!("{ty}/{id}")) == Label::Omitted
            }
            _ => self.omitted.contains(&*target),
        }
    }
}

/// The label of what a resource is about, with its code.
fn main_label(node: Node<'_>, name: &str, labels: VisitLabels<'_>) -> Option<(Label, String)> {
    let fact = table(name).fact(1).filter(|fact| *fact != Fact::VisitType)?;
    let code = node.child("code").or_else(|| node.child("vaccineCode"));
    if fact == Fact::Event && code.is_none() {
        return None;
    }
    let code = code.and_then(concept).and_then(Node::text).unwrap_or_default();
    Some((labels.get(fact, &code), code.into_owned()))
}

/// A `CodeableConcept` or a `Coding` with its label. One that looks like no code becomes a text.
fn coded(node: Node<'_>, ty: &str, fact: Fact, labels: VisitLabels<'_>) -> Edit {
    let is_coding = ty == "Coding";
    let coding = if is_coding { Some(node) } else { node.child("coding") };
    let code = coding.and_then(|coding| coding.member_text("code"));
    let value = code.clone().or_else(|| node.member_text("text")).unwrap_or_default();
    let label = match labels.get(fact, &value) {
        Label::Same => return Edit::Keep,
        Label::New(label) => label,
        Label::Hidden | Label::Omitted => return Edit::Remove,
    };
    let is_code = code.is_some() && (label == value || !label.contains(['*', ' ', '[']));
    let system = coding.and_then(|coding| coding.child("system"));
    let system = system.map(|it| format!("\"system\":{},", it.json())).unwrap_or_default();
    let label = quoted(&label);
    Edit::Replace(match (is_coding, is_code) {
        (true, true) => format!(r#"{{{system}"code":{label}}}"#),
        (true, false) => format!(r#"{{"display":{label}}}"#),
        (false, true) => format!(r#"{{"coding":[{{{system}"code":{label}}}]}}"#),
        (false, false) => format!(r#"{{"text":{label}}}"#),
    })
}

/// The key and value that stand for a removed element which its `owner` needs.
fn mask(owner: TypeId, element: &Element) -> (String, String) {
    let (model, as_text) = (Model::r4(), format!("{}String", element.name));
    let ty = model.get(element.ty);
    let is_primitive = ty.name.starts_with(char::is_lowercase);
    if is_primitive && element.required && model.element(owner, &as_text).is_some() {
        return (as_text, quoted("masked"));
    }
    // Some validators reject a required choice that has only the `_` sibling of a primitive.
    if let Some(period) = model.element(owner, &format!("{}Period", element.name))
        && is_primitive
        && element.required
    {
        return mask(owner, period);
    }
    let mut parts =
        Vec::from_iter(ty.elements.iter().filter(|it| model.is_required(element.ty, it)));
    // Of a choice, one type is enough.
    parts.dedup_by_key(|part| part.name);
    let value = match parts.is_empty() {
        true => MASKED.to_owned(),
        false => write_object(parts.into_iter().map(|part| mask(element.ty, part))),
    };
    let key = format!("{}{}", if is_primitive { "_" } else { "" }, element.property);
    (key, if element.list { format!("[{value}]") } else { value })
}

/// Writes a changed object of this type, unless nothing of substance is left in it.
fn finish_object(ty: &str, mut members: Vec<(Cow<'_, str>, Cow<'_, str>)>) -> Edit {
    if members.iter().all(|(key, _)| key == "id" || key == "url" && ty == "Extension") {
        return Edit::Remove;
    }
    // Two days of a shortened stay may become one, with their times in the wrong order.
    let position = |name: &str| members.iter().position(|(key, _)| key == name);
    if let (Some(start), Some(end)) = (position("start"), position("end"))
        && ty == "Period"
        && members[end].1 < members[start].1
    {
        members[end].1 = members[start].1.clone();
    }
    Edit::Replace(write_object(members.into_iter()))
}

fn write_object<T: AsRef<str>>(members: impl Iterator<Item = (T, T)>) -> String {
    let members = members.map(|(key, value)| quoted(key.as_ref()) + ":" + value.as_ref());
    format!("{{{}}}", Vec::from_iter(members).join(","))
}

fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}

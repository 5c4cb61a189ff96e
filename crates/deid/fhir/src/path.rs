//! The part of FHIRPath in which de-identification rules are written.
//!
//! A rule names elements. So it uses the navigating part of FHIRPath (HL7 FHIRPath 2.0.0, N1) and
//! two functions that configurations of FHIR anonymizers know:
//!
//! | form | elements |
//! |---|---|
//! | `Patient.contact.name` | on that path of a Patient |
//! | `Observation.value` | of the choice `value[x]`; `valueQuantity` for one type |
//! | `Resource.id`, `DomainResource.text`, `id` | in every resource |
//! | `nodesByType('HumanName')` | of exactly that type, at any depth of any resource |
//! | `nodesByName('div')` | of that name, at any depth of any resource |
//! | `X.descendants()`, `X.children()`, `X.nodesByType('Address')` | below X |
//! | `X as Age`, `X.as(Age)`, `X.ofType(Age)` | those of X of the type or a specialisation |
//! | `X.where(use = 'home' and system = 'phone')` | those of X that meet the criteria |
//! | `X.where(coding.where(system = 's').exists())` | the same with criteria inside |
//! | `X.where(value is Quantity)` | those of X with a node of the type |
//! | `X.extension('url')` | `X.extension.where(url = 'url')` |
//! | `X \| Y`, `(X \| Y).name` | either |
//!
//! A path of element names continues in a contained resource or Bundle entry:
//! `Bundle.entry.resource.ofType(Patient).name`. `nodesByType`, `nodesByName` and `descendants` do
//! not leave a resource, because rules are applied to each resource inside on its own.

use medveil_deid_core::fhirpath;
use medveil_deid_core::fhirpath::{Form, Node, Operator, SyntaxError, SyntaxFault};
use medveil_errors::{Coded, Message, phrase};

use crate::model::{Category, Model, TypeId};

/// A parsed path: the alternatives of `|`, each a chain of steps from the root of a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Path {
    /// At least one.
    pub alternatives: Vec<Vec<Step>>,
}

/// One step, from a node to nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Keeps the node, if it has this type or a specialisation of it.
    OfType(TypeId),
    /// Goes to the children of that name.
    Child(String),
    /// Goes to all children.
    Children,
    /// Goes to all nodes below.
    Descendants,
    /// Goes to the node itself and all below, if they have exactly the type of that name.
    NodesByType(String),
    /// Goes to the node itself and all below, if they have that name.
    NodesByName(String),
    /// Keeps the node, if it meets the criteria.
    Where(Criteria),
}

/// A condition on the content of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Criteria {
    /// All of them hold.
    And(Vec<Criteria>),
    /// At least one of them holds.
    Or(Vec<Criteria>),
    /// It does not hold.
    Not(Box<Criteria>),
    /// There is a node on the path.
    Exists(Vec<String>),
    /// Some node on the path compares in this way with the literal.
    Compare(Vec<String>, Comparison, Literal),
    /// Some node on the path meets the criteria.
    Any(Vec<String>, Box<Criteria>),
}

/// The ways to compare a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// `=`
    Equal,
    /// `!=`
    NotEqual,
    /// `.startsWith(..)`
    StartsWith,
    /// `.endsWith(..)`
    EndsWith,
    /// `.contains(..)`
    Contains,
}

/// A constant of a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Literal {
    /// `'text'`
    Text(String),
    /// A number as it is written.
    Number(String),
    /// `true`, `false`
    Boolean(bool),
}

/// The place and the reason of a fault in a path.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("column {column}: {fault}")]
#[coded(fault, "第 {column} 列：{fault}")]
pub struct PathError {
    /// Counted from 1, in characters.
    pub column: usize,
    pub fault: PathFault,
}

/// The faults of a path.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum PathFault {
    /// Another token is expected here.
    #[error("expected {expected}, found {found}")]
    #[coded("plan.fhir_path", "此处应为{expected}，实际为{found}")]
    Expected {
        /// The token that is expected.
        expected: Message,
        /// The token that is there.
        found: Message,
    },
    /// No type that the path can have reached has this element.
    #[error("no element `{name}` here{}", hint(suggestion))]
    #[coded("plan.fhir_path", "此处没有元素 `{name}`{}", hint(suggestion))]
    UnknownElement {
        /// The unknown word.
        name: String,
        /// A similar word.
        suggestion: Option<String>,
    },
    /// No such type in FHIR R4.
    #[error("no type `{name}` in FHIR R4{}", hint(suggestion))]
    #[coded("plan.fhir_path", "FHIR R4 中没有类型 `{name}`{}", hint(suggestion))]
    UnknownType {
        /// The unknown word.
        name: String,
        /// A similar word.
        suggestion: Option<String>,
    },
    /// A path starts at a resource; data types are reached by `nodesByType`.
    #[error("a path starts at a resource; for elements of this type write `nodesByType('{name}')`")]
    #[coded(
        "plan.fhir_path",
        "路径须从资源开始；如需匹配此类型的元素，请写 `nodesByType('{name}')`"
    )]
    StartsAtDataType {
        /// The type.
        name: String,
    },
    /// The function is not in the supported subset.
    #[error("function `{name}` is not part of the supported FHIRPath{}", hint(suggestion))]
    #[coded("plan.fhir_path", "不支持 FHIRPath 函数 `{name}`{}", hint(suggestion))]
    UnknownFunction {
        /// The unknown word.
        name: String,
        /// A similar word.
        suggestion: Option<String>,
    },
    /// Rules treat all items of a list alike.
    #[error("indexes are not supported: a rule treats all items of a list alike")]
    #[coded("plan.fhir_path", "不支持下标：规则对列表中的所有项一律适用")]
    Index,
    /// More nesting than any sensible path has.
    #[error("nested too deep")]
    #[coded("plan.fhir_path", "嵌套过深")]
    TooDeep,
}

fn hint(suggestion: &Option<String>) -> Message {
    let help =
        suggestion.as_ref().map(|word| phrase!("did you mean `{word}`?", "是否想用 `{word}`？"));
    Message::verbatim("").with_help(help)
}

impl Path {
    /// Parses a path and checks its names against the model of FHIR R4.
    pub fn parse(text: &str) -> Result<Path, PathError> {
        let reader = Reader { model: Model::r4() };
        let alternatives = reader.nodes(&fhirpath::parse(text)?)?;
        Ok(Path {
            alternatives: alternatives.into_iter().map(|alternative| alternative.steps).collect(),
        })
    }
}

impl From<SyntaxError> for PathError {
    fn from(error: SyntaxError) -> Self {
        let fault = match error.fault {
            SyntaxFault::Expected { expected, found } => PathFault::Expected { expected, found },
            SyntaxFault::TooDeep => PathFault::TooDeep,
        };
        PathError { column: error.column, fault }
    }
}

/// One alternative: its steps and the types that they can have reached.
#[derive(Clone)]
struct Alternative {
    steps: Vec<Step>,
    reach: Reach,
}

/// The types that a node can have.
#[derive(Clone)]
enum Reach {
    /// One of these.
    Types(Vec<TypeId>),
    /// Not known: below `descendants()`, `nodesByName` and contained resources.
    Any,
}

/// Reads the tree of a path.
struct Reader {
    model: &'static Model,
}

impl Reader {
    /// The nodes of resources to which an expression leads.
    fn nodes(&self, part: &Node) -> Result<Vec<Alternative>, PathError> {
        match &part.form {
            Form::Operation(Operator::Union, parts) => {
                let each = parts.iter().map(|part| self.nodes(part)).collect::<Result<Vec<_>, _>>();
                Ok(each?.into_iter().flatten().collect())
            }
            Form::Operation(Operator::As, parts) => match parts.as_slice() {
                [inner, ty] => Ok(self.of_type(self.nodes(inner)?, self.type_name(ty)?)),
                _ => Err(expected(phrase!("the name of a type", "类型名"), part)),
            },
            Form::Name(None, name) => self.start(name, part.column),
            Form::Name(Some(on), name) => {
                let element = |from| self.element(from, name, part.column);
                let Some((on, ty)) = type_filter(on) else { return element(self.nodes(on)?) };
                let (nodes, ty) = (self.nodes(on)?, self.type_name(ty)?);
                // Some configurations write `Observation.ofType(Quantity).value` for
                // `Observation.value.ofType(Quantity)`. So a type that no node here can have
                // filters the element that follows.
                if nodes.iter().all(|node| self.never_has_type(node, ty)) {
                    return Ok(self.of_type(element(nodes)?, ty));
                }
                element(self.of_type(nodes, ty))
            }
            Form::Call(on, name, arguments) => {
                let from = on.as_ref().map_or_else(|| Ok(vec![self.any()]), |on| self.nodes(on))?;
                self.function(from, name, arguments, part)
            }
            Form::Item(..) => Err(PathError { column: part.column, fault: PathFault::Index }),
            _ => Err(expected(
                phrase!("a resource type, an element or a function", "资源类型、元素或函数"),
                part,
            )),
        }
    }

    /// Any resource.
    fn any(&self) -> Alternative {
        let reach = Reach::Types(self.concrete(self.model.resource()));
        Alternative { steps: Vec::new(), reach }
    }

    /// The root: a resource type, or any resource if the path starts with an element.
    fn start(&self, name: &str, column: usize) -> Result<Vec<Alternative>, PathError> {
        if !name.starts_with(|c: char| c.is_ascii_uppercase()) {
            return self.element(vec![self.any()], name, column);
        }
        let name = name.to_owned();
        let Some(ty) = self.model.find(&name) else {
            let resources = self.model.types().filter(|(_, ty)| ty.category == Category::Resource);
            let suggestion = nearest(&name, resources.map(|(_, ty)| ty.name));
            return Err(PathError { column, fault: PathFault::UnknownType { name, suggestion } });
        };
        if self.model.category(ty) != Category::Resource {
            return Err(PathError { column, fault: PathFault::StartsAtDataType { name } });
        }
        if ty == self.model.resource() {
            return Ok(vec![self.any()]);
        }
        let reach = Reach::Types(self.concrete(ty));
        Ok(vec![Alternative { steps: vec![Step::OfType(ty)], reach }])
    }

    /// Goes to an element. Alternatives that cannot have it end.
    fn element(
        &self,
        from: Vec<Alternative>,
        name: &str,
        column: usize,
    ) -> Result<Vec<Alternative>, PathError> {
        let found: Vec<_> = from.iter().filter_map(|one| self.child(one, name)).collect();
        if found.is_empty() {
            let suggestion = self.nearest_element(&from, name);
            let fault = PathFault::UnknownElement { name: name.to_owned(), suggestion };
            return Err(PathError { column, fault });
        }
        Ok(found)
    }

    fn child(&self, alternative: &Alternative, name: &str) -> Option<Alternative> {
        let mut stepped = alternative.clone();
        stepped.steps.push(Step::Child(name.to_owned()));
        if let Reach::Types(types) = &alternative.reach {
            let elements =
                types.iter().filter(|ty| **ty != TypeId::UNKNOWN).flat_map(|ty| self.elements(*ty));
            let mut found: Vec<TypeId> =
                elements.filter(|e| e.name == name || e.property == name).map(|e| e.ty).collect();
            found.sort();
            found.dedup();
            if found.is_empty() {
                return None;
            }
            stepped.reach = if found.contains(&self.model.resource()) {
                Reach::Any
            } else {
                Reach::Types(found)
            };
        }
        Some(stepped)
    }

    /// The elements of a node of this type. A primitive has those of `Element`, in its `_` sibling.
    fn elements(&self, ty: TypeId) -> &'static [crate::model::Element] {
        let ty = if self.model.category(ty) == Category::Primitive {
            self.model.base_element()
        } else {
            ty
        };
        &self.model.get(ty).elements
    }

    /// Applies a function to nodes.
    fn function(
        &self,
        from: Vec<Alternative>,
        name: &str,
        arguments: &[Node],
        part: &Node,
    ) -> Result<Vec<Alternative>, PathError> {
        const NAMES: [&str; 8] = [
            "nodesByType",
            "nodesByName",
            "descendants",
            "children",
            "ofType",
            "as",
            "where",
            "extension",
        ];
        let step = |step: Step, reach: Option<Reach>| {
            let push = |mut alternative: Alternative| {
                alternative.steps.push(step.clone());
                alternative.reach = reach.clone().unwrap_or(alternative.reach);
                alternative
            };
            from.iter().cloned().map(push).collect::<Vec<_>>()
        };
        Ok(match (name, arguments) {
            ("nodesByType", [ty]) => {
                let name = text(ty, phrase!("the name of a type in quotes", "带引号的类型名"))?;
                self.check_type(&name, ty.column)?;
                let named =
                    self.model.types().filter(|(id, _)| self.model.instance_name(*id) == name);
                let reach = Reach::Types(named.map(|(id, _)| id).collect());
                step(Step::NodesByType(name), Some(reach))
            }
            ("nodesByName", [name]) => {
                let name = text(name, phrase!("the name of elements in quotes", "带引号的元素名"))?;
                step(Step::NodesByName(name), Some(Reach::Any))
            }
            ("descendants", []) => step(Step::Descendants, Some(Reach::Any)),
            ("children", []) => step(Step::Children, Some(Reach::Any)),
            ("ofType" | "as", [ty]) => self.of_type(from, self.type_name(ty)?),
            ("where", [criteria]) => step(Step::Where(self.criteria(criteria)?), None),
            ("extension", [url]) => {
                let criteria = has_url(url)?;
                let extensions = from.iter().filter_map(|one| self.child(one, "extension"));
                let push = |mut alternative: Alternative| {
                    alternative.steps.push(Step::Where(criteria.clone()));
                    alternative
                };
                extensions.map(push).collect()
            }
            _ => return Err(unknown_function(name, &NAMES, part)),
        })
    }

    /// Keeps the nodes of a type.
    fn of_type(&self, from: Vec<Alternative>, ty: TypeId) -> Vec<Alternative> {
        let narrowed = |mut alternative: Alternative| {
            alternative.steps.push(Step::OfType(ty));
            alternative.reach = match alternative.reach {
                Reach::Any => Reach::Types(vec![ty]),
                Reach::Types(types) => {
                    Reach::Types(types.into_iter().filter(|t| self.model.is_a(*t, ty)).collect())
                }
            };
            alternative
        };
        from.into_iter().map(narrowed).collect()
    }

    fn never_has_type(&self, alternative: &Alternative, ty: TypeId) -> bool {
        matches!(&alternative.reach, Reach::Types(types) if
            !types.iter().any(|t| self.model.is_a(*t, ty)))
    }

    /// Reads the condition of a `where(..)`.
    fn criteria(&self, part: &Node) -> Result<Criteria, PathError> {
        const NAMES: [&str; 6] = ["exists", "empty", "startsWith", "endsWith", "contains", "not"];
        let all = |parts: &[Node]| {
            parts.iter().map(|part| self.criteria(part)).collect::<Result<Vec<_>, PathError>>()
        };
        let (on, name, arguments) = match &part.form {
            Form::Operation(Operator::And, parts) => return Ok(Criteria::And(all(parts)?)),
            Form::Operation(Operator::Or, parts) => return Ok(Criteria::Or(all(parts)?)),
            Form::Operation(operator, parts) => {
                return match (operator, parts.as_slice()) {
                    (Operator::Equal, [left, right]) => {
                        self.compare(left, Comparison::Equal, literal(right)?)
                    }
                    (Operator::Different, [left, right]) => {
                        self.compare(left, Comparison::NotEqual, literal(right)?)
                    }
                    (Operator::Is, [left, ty]) => self.is(left, self.type_name(ty)?),
                    _ => Err(expected(
                        phrase!("`=`, `!=`, `is`, `and` or `or`", "`=`、`!=`、`is`、`and` 或 `or`"),
                        part,
                    )),
                };
            }
            Form::Call(on, name, arguments) => (on.as_deref(), name.as_str(), arguments.as_slice()),
            _ => return Err(expected(phrase!("a condition", "条件"), part)),
        };
        let comparison = match (name, arguments) {
            ("not", []) => {
                let on = on.ok_or_else(|| expected(phrase!("a condition", "条件"), part))?;
                return Ok(Criteria::Not(Box::new(self.criteria(on)?)));
            }
            ("exists", []) => return self.some(on, Vec::new(), &Criteria::Exists),
            ("empty", []) => {
                let exists = self.some(on, Vec::new(), &Criteria::Exists)?;
                return Ok(Criteria::Not(Box::new(exists)));
            }
            ("startsWith", [_]) => Comparison::StartsWith,
            ("endsWith", [_]) => Comparison::EndsWith,
            ("contains", [_]) => Comparison::Contains,
            _ => return Err(unknown_function(name, &NAMES, part)),
        };
        let wanted =
            Literal::Text(text(&arguments[0], phrase!("a text in quotes", "带引号的字符串"))?);
        self.some(on, Vec::new(), &|path| Criteria::Compare(path, comparison, wanted.clone()))
    }

    fn compare(
        &self,
        on: &Node,
        comparison: Comparison,
        literal: Literal,
    ) -> Result<Criteria, PathError> {
        let ask = |path| Criteria::Compare(path, comparison, literal.clone());
        self.some(Some(on), Vec::new(), &ask)
    }

    /// Whether the node has a type. A resource names its type, and a choice element has it in its
    /// property.
    fn is(&self, on: &Node, ty: TypeId) -> Result<Criteria, PathError> {
        if self.model.category(ty) == Category::Resource {
            let name = Literal::Text(self.model.get(ty).name.into());
            let ask = |path| Criteria::Compare(path, Comparison::Equal, name.clone());
            return self.some(Some(on), vec!["resourceType".into()], &ask);
        }
        self.some_of_type(on, ty, Vec::new(), &Criteria::Exists)
    }

    /// Asks about the nodes to which an expression leads from the node that is tested, and `rest`
    /// from there. It is enough if one of them answers yes.
    fn some(
        &self,
        part: Option<&Node>,
        mut rest: Vec<String>,
        ask: &dyn Fn(Vec<String>) -> Criteria,
    ) -> Result<Criteria, PathError> {
        let Some(part) = part else { return Ok(ask(rest)) };
        match &part.form {
            Form::This => Ok(ask(rest)),
            Form::Name(on, name) => {
                if !self.model.knows(name) {
                    let fault = PathFault::UnknownElement { name: name.clone(), suggestion: None };
                    return Err(PathError { column: part.column, fault });
                }
                rest.insert(0, name.clone());
                self.some(on.as_deref(), rest, ask)
            }
            Form::Call(on, name, arguments) => match (name.as_str(), arguments.as_slice()) {
                ("where", [criteria]) => {
                    let both = Criteria::And(vec![self.criteria(criteria)?, ask(rest)]);
                    let ask = |path| Criteria::Any(path, Box::new(both.clone()));
                    self.some(on.as_deref(), Vec::new(), &ask)
                }
                ("extension", [url]) => {
                    let both = Criteria::And(vec![has_url(url)?, ask(rest)]);
                    let ask = |path| Criteria::Any(path, Box::new(both.clone()));
                    self.some(on.as_deref(), vec!["extension".into()], &ask)
                }
                ("ofType" | "as", [ty]) => {
                    let ty = self.type_name(ty)?;
                    match on {
                        Some(on) => self.some_of_type(on, ty, rest, ask),
                        None => Ok(ask(rest)),
                    }
                }
                _ => Err(unknown_function(name, &["where", "extension", "ofType"], part)),
            },
            Form::Operation(Operator::As, parts) if parts.len() == 2 => {
                self.some_of_type(&parts[0], self.type_name(&parts[1])?, rest, ask)
            }
            _ => Err(expected(phrase!("an element", "元素"), part)),
        }
    }

    /// The same for the nodes of a type. A choice element has its type in its property: `value` of
    /// type `Quantity` is `valueQuantity`.
    fn some_of_type(
        &self,
        part: &Node,
        ty: TypeId,
        mut rest: Vec<String>,
        ask: &dyn Fn(Vec<String>) -> Criteria,
    ) -> Result<Criteria, PathError> {
        let Form::Name(on, name) = &part.form else { return self.some(Some(part), rest, ask) };
        let (first, others) = self.model.get(ty).name.split_at(1);
        let property = format!("{name}{}{others}", first.to_ascii_uppercase());
        if self.model.choice(&property) != Some(name.as_str()) {
            return self.some(Some(part), rest, ask);
        }
        rest.insert(0, property);
        self.some(on.as_deref(), rest, ask)
    }

    /// A type by its name. `FHIR.Quantity` is the qualified form.
    fn type_name(&self, part: &Node) -> Result<TypeId, PathError> {
        let qualifier = |on: &Node| matches!(&on.form, Form::Name(None, name) if name == "FHIR");
        match &part.form {
            Form::Name(on, name) if on.as_deref().is_none_or(qualifier) => {
                self.check_type(name, part.column)
            }
            _ => Err(expected(phrase!("the name of a type", "类型名"), part)),
        }
    }

    fn check_type(&self, name: &str, column: usize) -> Result<TypeId, PathError> {
        self.model.find(name).ok_or_else(|| {
            let suggestion = nearest(name, self.model.types().map(|(_, ty)| ty.name));
            PathError {
                column,
                fault: PathFault::UnknownType { name: name.to_owned(), suggestion },
            }
        })
    }

    /// The types that are `ty` or specialise it.
    fn concrete(&self, ty: TypeId) -> Vec<TypeId> {
        self.model.types().map(|(id, _)| id).filter(|id| self.model.is_a(*id, ty)).collect()
    }

    fn nearest_element(&self, alternatives: &[Alternative], name: &str) -> Option<String> {
        let types = alternatives.iter().filter_map(|alternative| match &alternative.reach {
            Reach::Types(types) => Some(types),
            Reach::Any => None,
        });
        nearest(name, types.flatten().flat_map(|ty| self.elements(*ty)).map(|e| e.name))
    }
}

/// The nodes and the type of `on.ofType(type)`.
fn type_filter(part: &Node) -> Option<(&Node, &Node)> {
    match &part.form {
        Form::Call(Some(on), name, arguments) if name == "ofType" || name == "as" => {
            Some((on, arguments.first()?))
        }
        _ => None,
    }
}

/// The condition of `extension(url)`.
fn has_url(url: &Node) -> Result<Criteria, PathError> {
    let url =
        Literal::Text(text(url, phrase!("the extension's url in quotes", "带引号的扩展 URL"))?);
    Ok(Criteria::Compare(vec!["url".into()], Comparison::Equal, url))
}

fn text(part: &Node, what: Message) -> Result<String, PathError> {
    match &part.form {
        Form::Text(text) => Ok(text.clone()),
        _ => Err(expected(what, part)),
    }
}

fn literal(part: &Node) -> Result<Literal, PathError> {
    Ok(match &part.form {
        Form::Text(text) => Literal::Text(text.clone()),
        Form::Number(digits) => Literal::Number(digits.clone()),
        Form::Boolean(truth) => Literal::Boolean(*truth),
        Form::Negative(inner) => match &inner.form {
            Form::Number(digits) => Literal::Number(format!("-{digits}")),
            _ => return Err(expected(phrase!("a number", "数字"), inner)),
        },
        _ => {
            return Err(expected(
                phrase!(
                    "a text in quotes, a number, `true` or `false`",
                    "带引号的字符串、数字、`true` 或 `false`",
                ),
                part,
            ));
        }
    })
}

fn expected(expected: Message, part: &Node) -> PathError {
    let fault = PathFault::Expected { expected, found: part.found() };
    PathError { column: part.column, fault }
}

/// The function does not exist here, or has other arguments.
fn unknown_function(name: &str, known: &[&str], part: &Node) -> PathError {
    let suggestion = nearest(name, known.iter().copied()).filter(|suggestion| suggestion != name);
    let fault = PathFault::UnknownFunction { name: name.to_owned(), suggestion };
    PathError { column: part.column, fault }
}

/// The candidate with the fewest edits from `word`, if there are at most two. Of several, the
/// shortest wins.
fn nearest<'a>(word: &str, candidates: impl Iterator<Item = &'a str>) -> Option<String> {
    let scored = candidates.map(|candidate| (edit_distance(word, candidate), candidate));
    let best = scored.min_by_key(|(edits, candidate)| (*edits, candidate.len()))?;
    (best.0 <= 2).then(|| best.1.to_owned())
}

/// The Levenshtein distance, without regard to case. A swap of two neighbours counts as one edit.
fn edit_distance(a: &str, b: &str) -> usize {
    let (a, b): (Vec<u8>, Vec<u8>) = (a.to_ascii_lowercase().into(), b.to_ascii_lowercase().into());
    if a.len().abs_diff(b.len()) > 2 {
        return usize::MAX;
    }
    let mut rows = vec![(0..=b.len()).collect::<Vec<usize>>()];
    for i in 1..=a.len() {
        let mut row = vec![i];
        for j in 1..=b.len() {
            let substitute = rows[i - 1][j - 1] + usize::from(a[i - 1] != b[j - 1]);
            let mut cost = substitute.min(rows[i - 1][j] + 1).min(row[j - 1] + 1);
            if i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] {
                cost = cost.min(rows[i - 2][j - 2] + 1);
            }
            row.push(cost);
        }
        rows.push(row);
    }
    rows[a.len()][b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn steps(text: &str) -> Vec<Vec<Step>> {
        Path::parse(text).unwrap_or_else(|e| panic!("{text}: {e}")).alternatives
    }

    fn error(text: &str) -> String {
        Path::parse(text).unwrap_err().to_string()
    }

    fn child(name: &str) -> Step {
        Step::Child(name.into())
    }

    fn of_type(name: &str) -> Step {
        Step::OfType(Model::r4().find(name).unwrap())
    }

    #[test]
    fn paths_of_elements_parse() {
        assert_eq!(
            steps("Patient.name.given"),
            [vec![of_type("Patient"), child("name"), child("given")]]
        );
        assert_eq!(steps("Resource.id"), [vec![child("id")]]);
        assert_eq!(steps("Observation.value"), [vec![of_type("Observation"), child("value")]]);
        assert_eq!(steps("Observation.valueQuantity.unit")[0].len(), 3);
        assert_eq!(steps("Patient.birthDate.extension.url")[0].len(), 4);
        assert_eq!(steps("Patient"), [vec![of_type("Patient")]]);
        assert_eq!(steps("Questionnaire.item.item.item.text")[0].len(), 5);
    }

    #[test]
    fn functions_parse() {
        assert_eq!(
            steps("nodesByType('HumanName').use"),
            [vec![Step::NodesByType("HumanName".into()), child("use")]]
        );
        assert_eq!(steps("nodesByName(\"div\")"), [vec![Step::NodesByName("div".into())]]);
        assert_eq!(
            steps("Patient.nodesByType('Address')"),
            [vec![of_type("Patient"), Step::NodesByType("Address".into())]]
        );
        assert_eq!(steps("Patient.descendants()"), [vec![of_type("Patient"), Step::Descendants]]);
        let url =
            Criteria::Compare(vec!["url".into()], Comparison::Equal, Literal::Text("u".into()));
        let extension = vec![child("extension"), Step::Where(url)];
        assert_eq!(steps("extension('u')")[0], extension);
        assert_eq!(steps("extension.where(url = 'u')")[0], extension);
    }

    #[test]
    fn a_union_binds_looser_than_a_type() {
        let both = steps("Condition.onset | Condition.abatement as Age");
        assert_eq!(both[0], vec![of_type("Condition"), child("onset")]);
        assert_eq!(both[1], vec![of_type("Condition"), child("abatement"), of_type("Age")]);
        let either = steps("(Condition.onset | Condition.abatement).ofType(Age).value");
        assert!(either.iter().all(|steps| steps.len() == 4 && steps[2] == of_type("Age")));
        let value = steps("(nodesByType('Observation').value as Quantity).value");
        assert_eq!(value[0][2..], [of_type("Quantity"), child("value")]);
    }

    #[test]
    fn a_type_before_its_choice_element_filters_the_element() {
        assert_eq!(
            steps("nodesByType('Observation').ofType(Quantity).value"),
            steps("nodesByType('Observation').value.ofType(Quantity)")
        );
        assert_eq!(
            steps("nodesByType('Observation').ofType(Quantity).value.unit"),
            steps("nodesByType('Observation').value.ofType(Quantity).unit")
        );
    }

    #[test]
    fn criteria_parse() {
        let home = steps(
            "nodesByType('ContactPoint').where(use='home' and (system != 'phone' or \
             rank.exists()))",
        );
        let Step::Where(Criteria::And(parts)) = &home[0][1] else { panic!("{home:?}") };
        assert!(matches!(&parts[1], Criteria::Or(either) if either.len() == 2));
        let not = steps("Patient.identifier.where(system.startsWith('http').not())");
        assert!(matches!(&not[0][2], Step::Where(Criteria::Not(_))));
    }

    #[test]
    fn faults_have_their_column_and_a_suggestion() {
        assert_eq!(
            error("Patient.brithDate"),
            "column 9: no element `brithDate` here; did you mean `birthDate`?"
        );
        assert_eq!(
            error("Pateint.name"),
            "column 1: no type `Pateint` in FHIR R4; did you mean `Patient`?"
        );
        assert_eq!(
            error("nodesByType('HumanNme')"),
            "column 13: no type `HumanNme` in FHIR R4; did you mean `HumanName`?"
        );
        assert_eq!(
            error("HumanName.use"),
            "column 1: a path starts at a resource; for elements of this type write \
             `nodesByType('HumanName')`"
        );
        assert_eq!(
            error("Patient.name[0]"),
            "column 13: indexes are not supported: a rule treats all items of a list alike"
        );
        assert_eq!(error("Patient."), "column 9: expected an element or a function, found the end");
        assert_eq!(
            error("Patient.name given"),
            "column 14: expected an operator or the end, found `given`"
        );
        assert_eq!(
            error("Patient.name.where(use='home'"),
            "column 30: expected `)`, found the end"
        );
        assert_eq!(
            error("Patient.name.where(use='home)"),
            "column 24: expected the closing quote, found the end"
        );
        assert!(error("Patient.name.wher(use='home')").ends_with("did you mean `where`?"));
        assert_eq!(error(""), "column 1: expected a name or a value, found the end");
        assert_eq!(
            error("'Patient'"),
            "column 1: expected a resource type, an element or a function, found `'Patient'`"
        );
        assert_eq!(
            error("Patient.name.where(use)"),
            "column 20: expected a condition, found `use`"
        );
    }

    #[test]
    fn no_input_panics() {
        let sample = "(nodesByType('Observation').ofType(Quantity).value as \
            FHIR.Quantity).where($this='x' or a.not()) | é[";
        for (end, _) in sample.char_indices() {
            let _ = Path::parse(&sample[..end]);
            let _ = Path::parse(&sample[end..]);
        }
    }
}

//! The meaning of the fields of HL7 v2, from two tables of the standard:
//! `segments.txt` and `types.txt`.
//!
//! ```
//! use medveil_deid_core::kind::Kind;
//! use medveil_hl7::model::{Meaning, Model};
//!
//! let birth = Model::get().field(b"PID", 7).unwrap();
//! assert_eq!(birth.parts(birth.meaning)[0][0].meaning, Meaning::Kind(Kind::BirthDate));
//! ```

use std::collections::HashMap;
use std::sync::OnceLock;

use medveil_deid_core::kind::Kind;

/// The name of a segment.
pub type Name = [u8; 3];

/// The meaning of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Meaning {
    /// A part of the message's structure, which reveals nothing about a person.
    Structure,
    /// A value of this kind.
    Kind(Kind),
    /// A meaning that no plan knows.
    Unknown,
    /// A meaning that another field states: OBX-2 names the type of OBX-5.
    Told,
}

impl Meaning {
    pub fn kind(self) -> Option<Kind> {
        if let Meaning::Kind(kind) = self { Some(kind) } else { None }
    }
}

/// The two tables.
pub struct Model {
    types: HashMap<&'static str, Type>,
    segments: HashMap<Name, Vec<Field>>,
}

struct Type {
    meaning: Meaning,
    components: Vec<(usize, Component)>,
}

#[derive(Clone, Copy)]
enum Component {
    Own,
    Text,
    Type(&'static str),
    Kind(Kind),
    Short(Kind),
}

/// A field of a segment.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// The data type.
    pub ty: &'static str,
    pub meaning: Meaning,
}

/// A component or subcomponent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Part {
    pub meaning: Meaning,
    /// Its meaning if the component before it is empty. A text without its code was typed by
    /// somebody.
    pub alone: Meaning,
    /// Whether it only describes the value beside it, such as the institution that assigned a
    /// number.
    pub beside: bool,
    /// Whether it only describes a subcomponent beside it, within its component.
    pub minor: bool,
    /// Whether it is a short code, such as one from the standard's tables.
    pub short: bool,
}

impl Part {
    /// A part that the model does not contain.
    pub const UNKNOWN: Part = Part::from_meaning(Meaning::Unknown);

    const fn from_meaning(meaning: Meaning) -> Part {
        Part { meaning, alone: meaning, beside: false, minor: false, short: false }
    }
}

impl Model {
    /// The tables. They are read once.
    pub fn get() -> &'static Model {
        static MODEL: OnceLock<Model> = OnceLock::new();
        MODEL.get_or_init(|| Model::read(include_str!("types.txt"), include_str!("segments.txt")))
    }

    /// The field with this number, counted from 1.
    pub fn field(&self, segment: &Name, number: usize) -> Option<&Field> {
        self.segments.get(segment)?.get(number.checked_sub(1)?)
    }

    /// The number of known fields of a segment.
    pub fn fields(&self, segment: &Name) -> usize {
        self.segments.get(segment).map_or(0, Vec::len)
    }

    /// The known segments, sorted by name.
    pub fn segments(&self) -> Vec<Name> {
        let mut names: Vec<Name> = self.segments.keys().copied().collect();
        names.sort_unstable();
        names
    }

    /// The field OBX-5 for a type that OBX-2 names (HL7 table 0125).
    pub fn value(&self, named: &str) -> Option<Field> {
        let (ty, _) = self.types.get_key_value(alias(named))?;
        let measured = matches!(*ty, "NM" | "SN" | "NR" | "CWE" | "ID");
        let meaning = match measured {
            true => Meaning::Kind(Kind::LaboratoryValue),
            false => self.types[ty].meaning,
        };
        Some(Field { ty, meaning })
    }

    /// The types that OBX-2 can name.
    pub fn value_types(&self) -> impl Iterator<Item = &'static str> {
        self.types.keys().copied().chain(ALIASES.iter().map(|(name, _)| *name))
    }

    fn read(types: &'static str, segments: &'static str) -> Model {
        let mut model = Model { types: HashMap::new(), segments: HashMap::new() };
        for words in definitions(types) {
            let (name, meaning) = words[0].split_once(':').unwrap_or((words[0], "none"));
            let component = |word: &'static str| {
                let (number, what) = word.split_once('=').expect("the table writes number=what");
                let what = match what {
                    "own" => Component::Own,
                    "text" => Component::Text,
                    "code" => Component::Short(Kind::Measure),
                    "country" => Component::Short(Kind::Nationality),
                    what => Kind::from_name(what).map_or(Component::Type(what), Component::Kind),
                };
                (number.parse().expect("components are numbered"), what)
            };
            let components = words[1..].iter().copied().map(component).collect();
            model.types.insert(name, Type { meaning: meaning_of(meaning), components });
        }
        for words in definitions(segments) {
            let name: Name =
                words[0].as_bytes().try_into().expect("names of segments have three letters");
            let field = |word: &'static str| {
                let (_, what) = word.split_once('=').expect("the table writes number=type");
                let (ty, meaning) = match what.split_once(':') {
                    Some((ty, meaning)) => (ty, meaning_of(meaning)),
                    None => (what, model.types[what].meaning),
                };
                Field { ty, meaning }
            };
            let fields = words[1..].iter().copied().map(field).collect();
            model.segments.insert(name, fields);
        }
        model
    }
}

impl Field {
    /// The components of the field with their subcomponents, for a field of this meaning.
    pub fn parts(&self, meaning: Meaning) -> Vec<Vec<Part>> {
        match meaning {
            // The parts beside an unknown value describe it, so they are unknown as well.
            Meaning::Unknown | Meaning::Told => Vec::new(),
            Meaning::Structure => vec![vec![Part::from_meaning(meaning); 4]; 4],
            Meaning::Kind(_) => parts(self.ty, meaning),
        }
    }
}

/// The components of a type. A type without components consists of one.
fn parts(ty: &str, own: Meaning) -> Vec<Vec<Part>> {
    let Some(found) = Model::get().types.get(ty).filter(|ty| !ty.components.is_empty()) else {
        return vec![vec![Part::from_meaning(own)]];
    };
    let last = found.components.last().map_or(0, |(number, _)| *number);
    let mut all = vec![vec![Part::UNKNOWN]; last];
    for (number, component) in &found.components {
        all[number - 1] = match component {
            Component::Own => vec![Part::from_meaning(own)],
            Component::Text => vec![text(own)],
            Component::Kind(kind) => {
                vec![Part { beside: describes(*kind), ..Part::from_meaning(Meaning::Kind(*kind)) }]
            }
            Component::Short(kind) => {
                vec![Part {
                    beside: describes(*kind),
                    short: true,
                    ..Part::from_meaning(Meaning::Kind(*kind))
                }]
            }
            Component::Type(inner) => {
                let known = Model::get().types.get(inner).map_or(Meaning::Unknown, |ty| ty.meaning);
                let own = if known == Meaning::Unknown { own } else { known };
                let beside =
                    matches!(own, Meaning::Kind(kind) if describes(kind)) && *inner == "HD";
                let inner = parts(inner, own).into_iter().map(|sub| sub[0]);
                inner
                    .map(|part| Part { beside: part.beside || beside, minor: part.beside, ..part })
                    .collect()
            }
        };
    }
    all
}

/// Kinds that describe the value beside them when they are components.
fn describes(kind: Kind) -> bool {
    matches!(kind, Kind::Measure | Kind::Institution | Kind::EventDate)
}

/// The words beside a code. Without the code they may be any text. The exceptions are meanings that
/// tables also contain without codes.
fn text(own: Meaning) -> Part {
    match own {
        Meaning::Kind(Kind::DiagnosisCode) => Part::from_meaning(Meaning::Kind(Kind::Diagnosis)),
        Meaning::Kind(
            Kind::Diagnosis | Kind::Procedure | Kind::Drug | Kind::Institution | Kind::Department,
        ) => Part::from_meaning(own),
        own => Part { alone: Meaning::Kind(Kind::FreeText), ..Part::from_meaning(own) },
    }
}

fn meaning_of(word: &str) -> Meaning {
    match word {
        "!" => Meaning::Structure,
        "*" => Meaning::Told,
        "none" => Meaning::Unknown,
        kind => Meaning::Kind(Kind::from_name(kind).expect("the table names kinds of the product")),
    }
}

/// Other names of types in the table, and types of earlier versions.
const ALIASES: &[(&str, &str)] = &[
    ("CE", "CWE"),
    ("CNE", "CWE"),
    ("CF", "CWE"),
    ("IS", "CWE"),
    ("TS", "DTM"),
    ("CK", "CX"),
    ("CN", "XCN"),
    ("PN", "XPN"),
    ("AD", "XAD"),
    ("TN", "XTN"),
];

fn alias(named: &str) -> &str {
    ALIASES.iter().find(|(name, _)| *name == named).map_or(named, |(_, ty)| *ty)
}

/// The definitions of a table, each as its words. An indented line continues a definition.
fn definitions(text: &'static str) -> Vec<Vec<&'static str>> {
    let mut all: Vec<Vec<&str>> = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match all.last_mut() {
            Some(last) if line.starts_with(' ') => last.extend(line.split_whitespace()),
            _ => all.push(line.split_whitespace().collect()),
        }
    }
    all
}

/// Whether others can know the date in a field: the expiry of a lot, or the installation of the
/// sender's software.
#[inline]
pub(crate) fn has_published_date(name: &Name, number: usize) -> bool {
    matches!((name, number), (b"RXA", 16) | (b"RXD", 19) | (b"RXG", 20) | (b"SFT", 6))
}

/// The kind of a number by its type (HL7 table 0203, component 5 of CX); `None` if the type does
/// not determine it.
pub fn kind_of_number(code: &[u8]) -> Option<Kind> {
    Some(match code {
        b"PI" | b"PT" => Kind::PatientId,
        b"MR" | b"MRT" => Kind::MedicalRecordNumber,
        b"VN" | b"AN" | b"ANT" => Kind::VisitNumber,
        b"NI" | b"NNCHN" => Kind::CnResidentId,
        b"SS" | b"SB" => Kind::SocialSecurityNumber,
        b"PPN" => Kind::Passport,
        b"DL" | b"DN" | b"LN" | b"MD" | b"MI" | b"NPI" => Kind::CertificateNumber,
        b"MA" | b"MC" | b"MB" | b"HC" | b"JHN" | b"NH" | b"SN" => Kind::InsuranceNumber,
        b"BC" | b"BA" => Kind::BankCard,
        _ => return None,
    })
}

/// Every kind that [`kind_of_number`] returns.
pub const NUMBERS: [Kind; 9] = [
    Kind::PatientId,
    Kind::MedicalRecordNumber,
    Kind::VisitNumber,
    Kind::CnResidentId,
    Kind::SocialSecurityNumber,
    Kind::Passport,
    Kind::CertificateNumber,
    Kind::InsuranceNumber,
    Kind::BankCard,
];

#[cfg(test)]
mod tests {
    use super::*;

    fn kind(segment: &Name, field: usize, component: usize) -> Option<Kind> {
        let field = Model::get().field(segment, field)?;
        match field.parts(field.meaning).get(component - 1)?.first()?.meaning {
            Meaning::Kind(kind) => Some(kind),
            _ => None,
        }
    }

    #[test]
    fn fields_are_what_the_standard_says() {
        for (segment, field, component, expected) in [
            (b"PID", 3, 1, Some(Kind::PatientId)),
            (b"PID", 3, 4, Some(Kind::Institution)),
            (b"PID", 5, 1, Some(Kind::PersonName)),
            (b"PID", 7, 1, Some(Kind::BirthDate)),
            (b"PID", 11, 1, Some(Kind::Address)),
            (b"PID", 11, 5, Some(Kind::Postcode)),
            (b"PID", 13, 4, Some(Kind::Email)),
            (b"PID", 17, 1, None),
            (b"PV1", 7, 2, Some(Kind::PersonName)),
            (b"PV1", 19, 1, Some(Kind::VisitNumber)),
            (b"NTE", 3, 1, Some(Kind::FreeText)),
            (b"DG1", 3, 1, Some(Kind::DiagnosisCode)),
            (b"DG1", 3, 2, Some(Kind::Diagnosis)),
            (b"ZPI", 1, 1, None),
        ] {
            assert_eq!(kind(segment, field, component), expected, "{field}.{component}");
        }
    }

    #[test]
    fn fields_are_listed_without_a_gap_and_their_types_are_known() {
        let model = Model::get();
        for words in definitions(include_str!("segments.txt")) {
            for (number, word) in (1..).zip(&words[1..]) {
                let (found, what) = word.split_once('=').unwrap();
                assert_eq!(found, number.to_string(), "{}", words[0]);
                let ty = what.split(':').next().unwrap();
                assert!(ty == "*" || model.types.contains_key(ty), "{} {word}", words[0]);
            }
        }
        for (name, ty) in &model.types {
            for (_, component) in &ty.components {
                let Component::Type(inner) = component else { continue };
                assert!(model.types.contains_key(inner), "{name}: {inner}");
            }
        }
    }

    #[test]
    fn a_text_without_its_code_is_free_text() {
        let code = Model::get().field(b"OBX", 3).unwrap();
        let text = code.parts(code.meaning)[1][0];
        assert_eq!(text.meaning, Meaning::Kind(Kind::Measure));
        assert_eq!(text.alone, Meaning::Kind(Kind::FreeText));
    }
}

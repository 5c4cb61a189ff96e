//! Says in a steward's words what a rule for FHIR, HL7 v2, CDA or DICOM matches.

use medveil_deid_core::kind::Kind;

/// A column, or something that a rule matches.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Name {
    pub(crate) en: String,
    pub(crate) zh: String,
}

impl Name {
    pub(crate) fn new(en: &str, zh: &str) -> Name {
        Name { en: en.to_owned(), zh: zh.to_owned() }
    }
}

/// The names for a rule's place, each with whether the rule matches all that it names.
pub(crate) fn rule_names(place: &str) -> Vec<(Name, bool)> {
    let name = match place.split_once(' ') {
        Some(("fhir", expression)) => return paths(expression).iter().map(Path::name).collect(),
        Some(("kind", kind)) => match Kind::from_name(kind).map(Kind::title) {
            Some(title) => Name::new(title.en, title.zh),
            None => Name::new(place, place),
        },
        Some(("hl7" | "dicom", field)) => Name::new(field, field),
        None if place == "*" => Name::new("Values without a rule", "无对应规则的取值"),
        _ => Name::new(place, place),
    };
    vec![(name, true)]
}

/// One alternative of a FHIRPath expression, reduced to its types and elements.
#[derive(Default)]
struct Path<'a> {
    steps: Vec<&'a str>,
    is_filtered: bool,
}

impl Path<'_> {
    /// The first entry of the glossary that occurs in the path, or else the path itself.
    fn name(&self) -> (Name, bool) {
        let path = self.steps.join(".");
        let delimited = format!(".{path}.");
        for (patterns, en, zh) in GLOSSARY {
            if patterns.split(' ').any(|pattern| delimited.contains(&format!(".{pattern}."))) {
                let is_whole = patterns.split(' ').any(|pattern| pattern == path);
                return (Name::new(en, zh), is_whole && !self.is_filtered);
            }
        }
        (Name::new(&path, &path), !self.is_filtered)
    }
}

fn paths(expression: &str) -> Vec<Path<'_>> {
    let mut all = Vec::new();
    for alternative in split_outermost(expression, '|') {
        let mut found = vec![Path::default()];
        for step in split_outermost(alternative, '.') {
            match step.strip_suffix(')').and_then(|call| call.split_once('(')) {
                Some(("", group)) => found = paths(group),
                Some(("nodesByType" | "nodesByName" | "ofType", name)) => {
                    found.iter_mut().for_each(|path| path.steps.push(name.trim_matches('\'')));
                }
                Some(_) => found.iter_mut().for_each(|path| path.is_filtered = true),
                None => found.iter_mut().for_each(|path| path.steps.push(step)),
            }
        }
        all.extend(found);
    }
    all
}

/// Splits at the separators outside brackets and quotes.
fn split_outermost(text: &str, separator: char) -> impl Iterator<Item = &str> {
    let (mut depth, mut is_quoted, mut is_escaped) = (0, false, false);
    let is_separator = move |character: char| {
        match character {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = true,
            '\'' => is_quoted = !is_quoted,
            '(' if !is_quoted => depth += 1,
            ')' if !is_quoted => depth -= 1,
            _ => {}
        }
        character == separator && depth == 0 && !is_quoted
    };
    text.split(is_separator).map(str::trim)
}

/// FHIR types and elements with their names. Special entries come before general ones.
const GLOSSARY: &[(&str, &str, &str)] = &[
    ("Extension extension modifierExtension", "Extensions", "扩展"),
    ("HumanName", "Person name", "姓名"),
    ("FamilyMemberHistory.name Annotation.author", "Relatives and authors", "亲属及作者"),
    ("ContactPoint", "Contact details", "联系方式"),
    ("Patient.contact", "Contact persons", "联系人"),
    ("Address position", "Address", "地址"),
    ("Patient.birthDate birthDate", "Birth date", "出生日期"),
    ("date dateTime instant", "Date of an event", "事件日期"),
    ("issued", "Time of issue", "签发时间"),
    ("Identifier.value subscriberId", "Identifying numbers", "标识号"),
    ("Resource.id Reference.reference fullUrl request", "Record ids and links", "记录编号及引用"),
    ("uid", "Image UIDs", "影像 UID"),
    ("Meta Bundle id", "Technical metadata", "技术元数据"),
    ("Device deviceName lotNumber", "Devices and lots", "设备及批号"),
    ("Reference.display", "Captions of links", "引用的显示名称"),
    ("CodeableConcept.text Coding.display", "Wording of codes", "编码的文字说明"),
    ("Coding.system", "Code systems", "编码体系"),
    ("Narrative xhtml", "Narratives", "叙述文本"),
    ("Annotation.text DiagnosticReport.conclusion", "Notes and conclusions", "备注及结论"),
    ("Attachment attachment presentedForm Binary base64Binary", "Attachments", "附件"),
    ("Age.value age onset abatement performed born deceased", "Ages and periods", "年龄及时段"),
    ("Observation.value component.value", "Results", "检查检验结果"),
    ("dose doseAndRate", "Doses", "剂量"),
    ("Quantity.value", "Quantities", "数量"),
    ("string markdown", "Other text", "其他文本"),
    ("uri url oid uuid", "Web addresses and URIs", "网址及 URI"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_named_without_their_syntax() {
        for (place, expected, is_whole) in [
            ("kind person-name", "Person name", true),
            ("hl7 MSH-7", "MSH-7", true),
            ("fhir nodesByType('HumanName')", "Person name", true),
            ("fhir nodesByType('HumanName').given", "Person name", false),
            ("fhir nodesByType('Coding').where(code = 'a.b|)').display", "Wording of codes", false),
            ("fhir (Patient | Person).gender", "Patient.gender, Person.gender", true),
        ] {
            let names = rule_names(place);
            let english = Vec::from_iter(names.iter().map(|(name, _)| name.en.as_str()));
            assert_eq!((english.join(", ").as_str(), names[0].1), (expected, is_whole));
        }
    }
}

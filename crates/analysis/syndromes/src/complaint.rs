//! Symptoms in the reason for a visit, as people write it in Chinese and English.

use medveil_deid_core::cell;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    Fever,
    Cough,
    SoreThroat,
    Diarrhoea,
    Vomiting,
    Nausea,
    Rash,
}

/// The begins of words for each symptom.
const WORDS: [(Symptom, &[&str]); 7] = [
    (
        Symptom::Fever,
        &["fever", "febrile", "pyrexia", "发热", "发烧", "高热", "低热", "發熱", "發燒"],
    ),
    (Symptom::Cough, &["cough", "咳"]),
    (
        Symptom::SoreThroat,
        &["sore throat", "throat pain", "咽痛", "喉咙痛", "嗓子疼", "咽喉痛", "喉嚨痛"],
    ),
    (Symptom::Diarrhoea, &["diarrh", "loose stool", "腹泻", "拉肚子", "水样便", "稀便", "腹瀉"]),
    (Symptom::Vomiting, &["vomit", "throwing up", "呕吐", "嘔吐"]),
    (Symptom::Nausea, &["nausea", "nauseous", "恶心", "噁心"]),
    (Symptom::Rash, &["rash", "exanthem", "皮疹", "出疹", "疱疹", "红疹", "疹子"]),
];

/// Words that negate the symptoms after them, until the clause ends.
const NOT: [&str; 13] = [
    "no ",
    "not ",
    "without ",
    "denies ",
    "denied ",
    "negative for ",
    "无",
    "否认",
    "没有",
    "未见",
    "不伴",
    "未诉",
    "否認",
];

/// Texts that end a clause. A Chinese enumeration (、) does not: 无发热、咳嗽 negates both.
const ENDS: [&str; 13] =
    [",", ";", ".", "，", "；", "。", "\n", " but ", " now ", "但", "伴有", "现", ":"];

/// The symptoms of a visit.
#[derive(Clone, Debug, Default)]
pub struct Symptoms(Vec<Symptom>);

impl Symptoms {
    /// Finds the symptoms in texts. Those that a text denies do not count.
    pub fn of(texts: &[String]) -> Symptoms {
        let mut found = Vec::new();
        for text in texts {
            let text = cell::text(text).to_lowercase();
            for clause in clauses(&text) {
                let denied = NOT.iter().filter_map(|not| begin(clause, not)).min();
                for (symptom, words) in WORDS {
                    let at = words.iter().filter_map(|word| begin(clause, word)).min();
                    let said = at.is_some_and(|at| denied.is_none_or(|denied| at < denied));
                    if said && !found.contains(&symptom) {
                        found.push(symptom);
                    }
                }
            }
        }
        Symptoms(found)
    }

    /// Whether one of these is among them.
    pub fn any(&self, wanted: &[Symptom]) -> bool {
        wanted.iter().any(|symptom| self.0.contains(symptom))
    }
}

/// The parts of a text within which a negation holds.
fn clauses(text: &str) -> Vec<&str> {
    let mut clauses = vec![text];
    for end in ENDS {
        clauses = clauses.into_iter().flat_map(|clause| clause.split(end)).collect();
    }
    clauses
}

/// Where a word begins. Letters before it would make it another one: `afebrile`.
fn begin(text: &str, word: &str) -> Option<usize> {
    let is_begin = |at: &usize| {
        !word.is_ascii() || !text[..*at].ends_with(|before: char| before.is_ascii_alphanumeric())
    };
    text.match_indices(word).map(|(at, _)| at).find(is_begin)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn symptoms_that_are_denied_do_not_count() {
        let found = |text: &str| Symptoms::of(&[text.to_owned()]).0;
        assert_eq!(found("Fever without cough"), [Symptom::Fever]);
        assert_eq!(found("no fever, cough x3 days"), [Symptom::Cough]);
        assert_eq!(found("afebrile, VOMITING"), [Symptom::Vomiting]);
        assert_eq!(found("无发热、咳嗽，腹泻3次"), [Symptom::Diarrhoea]);
        assert_eq!(found("ｆｅｖｅｒ"), [Symptom::Fever]);
        assert_eq!(found("fell in a crash; throat pain"), [Symptom::SoreThroat]);
        assert!(found("否认发热").is_empty() && found("").is_empty());
    }
}

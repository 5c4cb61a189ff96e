//! Symptoms in the reason for a visit, as people write it in Chinese and English.
//!
//! A text is read from left to right, always by the longest known phrase. So 无力 (weakness) is no
//! denial, and 止咳 (against coughs) no cough. A denial holds until its clause ends, or until it
//! has found another object: 无明显诱因发热 denies the cause, and is a fever.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;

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

/// The symptoms of a visit.
#[derive(Clone, Debug, Default)]
pub struct Symptoms(Vec<Symptom>);

/// What a phrase does in its clause.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Cue {
    Symptom(Symptom),
    /// It denies a list: 无头痛、发热.
    DeniesList,
    /// It denies only the next word: 不发烧, but 不吃奶发烧.
    DeniesNext,
    /// It may stand between a denial and its object.
    Filler,
    /// It affirms what follows, unless it is denied itself: 伴, but 不伴.
    Verb,
    /// It ends a clause, or is the whole object of a denial.
    End,
    Other,
}

/// The denial in force.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Denial {
    None,
    BeforeWord,
    BeforeList,
    InList,
}

impl Symptoms {
    /// Finds the symptoms in texts. Those that a text denies do not count.
    pub fn of(texts: &[String]) -> Symptoms {
        let mut found = Symptoms::default();
        for text in texts {
            found.read(&cell::text(text).to_lowercase());
        }
        found
    }

    /// Whether one of these is among them.
    pub fn any(&self, wanted: &[Symptom]) -> bool {
        wanted.iter().any(|symptom| self.0.contains(symptom))
    }

    fn read(&mut self, text: &str) {
        let (mut at, mut denial) = (0, Denial::None);
        while let Some((cue, length)) = next_cue(&text[..at], &text[at..]) {
            at += length;
            if let Cue::Symptom(symptom) = cue
                && denial == Denial::None
                && !begins_with_no(&text[at..])
                && !self.0.contains(&symptom)
            {
                self.0.push(symptom);
            }
            denial = denial.after(cue);
        }
    }
}

impl Denial {
    fn after(self, cue: Cue) -> Denial {
        match (self, cue) {
            (_, Cue::DeniesList) => Denial::BeforeList,
            (Denial::None, Cue::DeniesNext) => Denial::BeforeWord,
            (Denial::InList, Cue::DeniesNext) | (Denial::BeforeWord, Cue::Verb) => {
                Denial::BeforeList
            }
            (Denial::None, _)
            | (_, Cue::End)
            | (Denial::BeforeWord, Cue::Other)
            | (Denial::InList, Cue::Verb) => Denial::None,
            (_, Cue::Filler | Cue::Verb | Cue::DeniesNext) => self,
            (_, Cue::Symptom(_) | Cue::Other) => Denial::InList,
        }
    }
}

/// The cue with which `rest` begins, and its length in bytes.
fn next_cue(before: &str, rest: &str) -> Option<(Cue, usize)> {
    let first = rest.chars().next()?;
    // Letters before a word make it another one: `afebrile`.
    let is_within_word = first.is_ascii_alphanumeric()
        && before.ends_with(|last: char| last.is_ascii_alphanumeric());
    if is_within_word {
        return Some((Cue::Other, 1));
    }
    if rest.strip_prefix("体温").is_some_and(is_raised) {
        return Some((Cue::Symptom(Symptom::Fever), "体温".len()));
    }
    // Chinese has no spaces between words, so one stands for a comma or a new line.
    if first == ' ' && before.ends_with(|last: char| ('一'..='\u{9fff}').contains(&last)) {
        return Some((Cue::Verb, 1));
    }
    let mut phrases = BY_INITIAL.get(&first).into_iter().flatten();
    let found = phrases.find(|(phrase, _)| rest.starts_with(*phrase));
    Some(found.map_or((Cue::Other, first.len_utf8()), |(phrase, cue)| (*cue, phrase.len())))
}

/// Whether the number that follows the word for the temperature is a fever, in degrees Celsius.
fn is_raised(text: &str) -> bool {
    let text = text.trim_start_matches(|letter| " :最高达升至为是到在约".contains(letter));
    let number = text.split(|letter: char| !letter.is_ascii_digit() && letter != '.').next();
    let degrees = number.and_then(|number| number.trim_end_matches('.').parse::<f32>().ok());
    degrees.is_some_and(|degrees| (37.3..43.0).contains(&degrees))
}

/// Whether a form's answer to a symptom is no: 发热(-), 发热:无.
fn begins_with_no(text: &str) -> bool {
    let Some(answer) = text.trim_start().strip_prefix([':', '(']) else { return false };
    let word = answer.trim_start().split([')', ',', ';', '.', '。', '、', ' ', '\n']).next();
    word.is_some_and(|word| ["-", "无", "否", "阴性", "no", "none", "denied"].contains(&word))
}

/// The phrases by their first letters, the longest first.
static BY_INITIAL: LazyLock<BTreeMap<char, Vec<(&str, Cue)>>> = LazyLock::new(|| {
    let mut index = BTreeMap::<char, Vec<(&str, Cue)>>::new();
    for (cue, phrases) in PHRASES {
        for phrase in phrases.split('|') {
            index.entry(phrase.chars().next().unwrap_or_default()).or_default().push((phrase, cue));
        }
    }
    for phrases in index.values_mut() {
        phrases.sort_by_key(|(phrase, _)| Reverse(phrase.len()));
    }
    index
});

/// The beginnings of words, separated by `|`.
const PHRASES: [(Cue, &str); 13] = [
    (
        Cue::Symptom(Symptom::Fever),
        "fever|febrile|pyrexia|发热|发烧|高热|低热|高烧|低烧|烧到|体温升高|發熱|發燒|高燒",
    ),
    (Cue::Symptom(Symptom::Cough), "cough|咳"),
    (
        Cue::Symptom(Symptom::SoreThroat),
        "sore throat|throat pain|咽痛|咽疼|咽喉痛|咽部疼|咽喉疼|咽喉肿痛|喉咙痛|喉咙疼|\
         嗓子疼|嗓子痛|喉嚨痛",
    ),
    (
        Cue::Symptom(Symptom::Diarrhoea),
        "diarrh|loose stool|腹泻|拉肚|拉稀|水样便|稀水便|稀便|便稀|下泻|腹瀉",
    ),
    (Cue::Symptom(Symptom::Vomiting), "vomit|throwing up|呕吐|吐了|吐奶|上吐|吐泻|嘔吐"),
    (Cue::Symptom(Symptom::Nausea), "nausea|nauseous|恶心|想吐|干呕|噁心"),
    (Cue::Symptom(Symptom::Rash), "rash|exanthem|皮疹|出疹|疱疹|红疹|疹子|丘疹|斑疹"),
    (Cue::DeniesList, "no |not |without |denies |denied |negative for |无|無|否认|否認"),
    (Cue::DeniesNext, "不|没|沒|未"),
    (Cue::Filler, "明显|明顯|再|曾|会|怎么|任何"),
    (Cue::Verb, "有|伴|见|诉|出现|出現|发现|发生|开始|突发|突然"),
    // A Chinese enumeration (、) does not end a clause: 无发热、咳嗽 denies both.
    (
        Cue::End,
        ",|;|.|。|!|?|:|\n| but | now |但|现|仍|仅|只是|就是|\
         诱因|誘因|原因|征兆|好转|缓解|改善|无效",
    ),
    (Cue::Other, "无力|無力|无法|无痛|无意|无故|止咳|镇咳|咳嗽药|咳嗽糖浆|发热门诊|hay fever"),
];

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

    #[test]
    fn a_denial_covers_only_its_own_object() {
        let has_fever = |text: &str| Symptoms::of(&[text.to_owned()]).any(&[Symptom::Fever]);
        for text in "无明显诱因发热 无明确原因出现高热 四肢无力、发热 咳嗽无痰伴发热 \
                     不吃奶发烧 高烧不退 体温最高38.6℃ 发热：无寒战"
            .split(' ')
        {
            assert!(has_fever(text), "{text}");
        }
        for text in "无明显发热 未再出现发热 不伴有寒战、高热 没发烧 无四肢无力、发热 \
                     无腹部不适及发热 发热（-） 发热：无 体温36.8℃"
            .split(' ')
        {
            assert!(!has_fever(text), "{text}");
        }
    }
}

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
    if begins_with_raised_temperature(before, rest) {
        return Some((Cue::Symptom(Symptom::Fever), first.len_utf8()));
    }
    // Chinese has no spaces between words, so one stands for a comma or a new line.
    if first == ' ' && before.ends_with(|last: char| ('一'..='\u{9fff}').contains(&last)) {
        return Some((Cue::Verb, 1));
    }
    let mut phrases = BY_INITIAL.get(&first).into_iter().flatten();
    let found = phrases.find(|(phrase, _)| rest.starts_with(*phrase));
    Some(found.map_or((Cue::Other, first.len_utf8()), |(phrase, cue)| (*cue, phrase.len())))
}

/// Whether `rest` begins with a temperature that is a fever: 体温38.5, T:38.5 or 38.5℃. Without its
/// colon or unit, T38.5 may be the code of a poisoning.
fn begins_with_raised_temperature(before: &str, rest: &str) -> bool {
    let after_label = ["体温", "體溫", "t:"].iter().find_map(|label| rest.strip_prefix(label));
    let number = match after_label {
        Some(text) => text.trim_start_matches(|letter| BEFORE_DEGREES.contains(letter)),
        None => rest.strip_prefix('t').unwrap_or(rest),
    };
    let Some((degrees, unit)) = leading_degrees(number) else { return false };

    let subject = before.trim_end_matches(|letter| BEFORE_DEGREES.contains(letter));
    let is_of_body = after_label.is_some()
        || unit.trim_start().starts_with("°c")
            && !["气温", "室温", "水温", "高温"].iter().any(|other| subject.ends_with(other));
    is_of_body && (37.3..43.0).contains(&degrees)
}

/// The number with which a text begins, and the rest. 37度8 is 37.8.
fn leading_degrees(text: &str) -> Option<(f32, &str)> {
    let rest = text.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '.');
    let number = text[..text.len() - rest.len()].trim_end_matches('.');
    let tenths = rest.strip_prefix('度').and_then(|rest| rest.chars().next()?.to_digit(10));
    match tenths.filter(|_| !number.contains('.')) {
        Some(tenths) => Some((format!("{number}.{tenths}").parse().ok()?, rest)),
        None => Some((number.parse().ok()?, rest)),
    }
}

/// The letters that may stand between the word for a temperature and its number.
const BEFORE_DEGREES: &str = " :最高时可达升至为是到在约波动于";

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
        "fever|febrile|pyrexia|发热|发烧|高热|低热|高烧|低烧|烧到|发高烧|发低烧|发高热|发低热|\
         体温升高|体温增高|体温上升|体温偏高|体温过高|發熱|發燒|高燒|低燒|高熱|低熱",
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
    (Cue::Verb, "有|伴|见|诉|述|测及|出现|出現|发现|发生|开始|突发|突然"),
    // A Chinese enumeration (、) does not end a clause: 无发热、咳嗽 denies both.
    (
        Cue::End,
        ",|;|.|。|!|?|:|\n| but | now |但|现|仍|仅|只是|就是|\
         诱因|诱引|誘因|原因|征兆|好转|缓解|改善|无效",
    ),
    (
        Cue::Other,
        "无力|無力|无法|无痛|无意|无故|无痰|无汗|无精打采|止咳|镇咳|咳嗽药|咳嗽糖浆|发热门诊|\
         hay fever|高热量|低热量|发烧心|发烧伤|手心发热|足心发热|局部发热|发热患者接触|接触发热",
    ),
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
        for text in "无明显诱因发热 无明确原因出现高热 四肢无力、发热 咳嗽无痰伴发热 \
                     不吃奶发烧 高烧不退 体温最高38.6℃ 发热：无寒战 咳嗽无痰发热2天"
            .split(' ')
        {
            assert!(has_fever(text), "{text}");
        }
        for text in "无明显发热 未再出现发热 不伴有寒战、高热 没发烧 无四肢无力、发热 \
                     无腹部不适及发热 发热（-） 发热：无 体温36.8℃ 不发高烧 未述发热"
            .split(' ')
        {
            assert!(!has_fever(text), "{text}");
        }
    }

    #[test]
    fn a_temperature_is_a_fever_if_it_is_raised_and_of_the_body() {
        for text in
            "T38.5℃ T：39.0 体温最高可达39度 体温波动于38-39℃ 体温37度8 咳嗽，腋温38.2℃".split(' ')
        {
            assert!(has_fever(text), "{text}");
        }
        for text in "T36.5℃ T39.1 体温37度2 气温达39℃，头晕 屈曲40度 138.5℃".split(' ')
        {
            assert!(!has_fever(text), "{text}");
        }
    }

    #[test]
    fn other_words_with_the_same_letters_are_no_fever() {
        for text in "高热量饮食 伴发烧心 并发烧伤感染 手足心发热 有发热患者接触史".split(' ')
        {
            assert!(!has_fever(text), "{text}");
        }
    }

    fn has_fever(text: &str) -> bool {
        Symptoms::of(&[text.to_owned()]).any(&[Symptom::Fever])
    }
}

//! Chinese hospitals, employers and villages, by their endings and by what people do there.

use medveil_identifiers::char_set::CharSet;
use medveil_identifiers::name::{self, is_han};

use crate::context::MEDICAL_CHARACTERS;
use crate::cues::{Cues, Phrase, cues, is_numeral, leading, trailing};
use crate::lexicon::{self, Sense};
use crate::terms;
use crate::vocabulary::{Class, Vocabulary};

cues!(BOUNDARY, GENERIC, DOOR, HOSPITAL_END, CARE_LEAD, CARE_TAIL, CARE_ACT, EXAMINATION);
cues!(WORK_LEAD, WORK_TAIL, PLACE_LEAD, PLACE_TAIL, PLACE_END, TERRAIN);

/// A listed name, with its city and its branch: 武汉同济, 湘雅二院.
pub(super) fn well_known(name: Phrase<'_>) -> Option<Phrase<'_>> {
    let near = trailing(name.before(), 4, is_han);
    let city = lexicon::listed(near).find(|it| it.sense == Sense::Place && it.end == near.len());
    let start = name.start - city.map_or(0, |city| city.end - city.start);
    let after = name.after();
    let rest = HOSPITAL_END.strip_prefix(after).or(after.strip_prefix('院')).unwrap_or(after);
    let whole = Phrase { start, ..name.followed_by(rest) };
    let is_cut = is_inside_word(whole.text, whole.start) && !BOUNDARY.ends(whole.before());
    (!is_cut && !after.starts_with(['保', '堂'])).then_some(whole)
}

/// A listed name that is also a word or a number: 在华山就诊, 301会诊.
pub(super) fn doubtful_hospital(name: Phrase<'_>) -> Option<Phrase<'_>> {
    let whole = well_known(name)?;
    let (after, is_word) = (name.after(), name.as_str().starts_with(is_han));
    let has_act = CARE_ACT.begins(after) || EXAMINATION.begins(after);
    let is_region = ["地区", "一带", "旅游", "出差"].iter().any(|word| after.starts_with(word));
    let is_hospital = CARE_TAIL.begins(after)
        || whole.as_str() != name.as_str()
        || CARE_LEAD.ends(whole.label()) && (has_act || is_word && !is_region)
        || is_word && EXAMINATION.begins(after);
    is_hospital.then_some(whole)
}

/// 市二院 or 郑大一附院, but not 当地医院.
pub(super) fn hospital(ending: Phrase<'_>) -> Option<Phrase<'_>> {
    let name = name_before(ending, 8);
    let is_numbered = ending.as_str().contains(is_numeral);
    let is_short = !ending.as_str().ends_with(['院', '所', '室']);
    if is_inside_word(ending.text, ending.end) && is_short || ending.after().starts_with('外') {
        return None;
    }
    let is_named = match name.as_str().chars().count() {
        _ if is_numbered => !is_short || !has_anatomy(name.as_str()),
        0 | 1 => false,
        _ => !is_made_of(name.as_str(), |word| GENERIC.contains(word) || is_term(word)),
    };
    is_named.then_some(Phrase { end: ending.end, ..name })
}

/// The unlisted name in 至某某就诊.
pub(super) fn place_of_care(act: Phrase<'_>) -> Option<Phrase<'_>> {
    framed(&CARE_LEAD, act).filter(|name| {
        is_proper(name.as_str())
            && !name.as_str().contains('院')
            && !name.as_str().ends_with(['科', '室', '下', '后', '日'])
    })
}

/// The name in 在某某上班.
pub(super) fn place_of_work(act: Phrase<'_>) -> Option<Phrase<'_>> {
    let is_cut = act.as_str().chars().count() == 1 && is_inside_word(act.text, act.end);
    framed(&WORK_LEAD, act).filter(|name| {
        let is_long = name.as_str().chars().count() >= 4 && name.before().ends_with(['在', '系']);
        !is_cut
            && WORK_TAIL.find(name.as_str()).is_none()
            && !name.as_str().ends_with(['下', '中', '里', '内', '上', '间', '境'])
            && (is_proper(name.as_str()) || is_long && !has_anatomy(name.as_str()))
    })
}

/// 红星机械厂, but not 化工厂, which tells of an exposure.
pub(super) fn employer(ending: Phrase<'_>) -> Option<Phrase<'_>> {
    let name = name_before(ending, 10);
    let whole = Phrase { end: ending.end, ..name };
    let is_named = name.as_str().chars().count() >= 2
        && (whole.as_str().chars().count() > 3 || is_proper(whole.as_str()))
        && !has_anatomy(name.as_str())
        && !is_made_of(name.as_str(), |word| GENERIC.contains(word))
        && !["文化", "学历"]
            .iter()
            .any(|it| name.as_str().contains(it) || ending.after().starts_with(it));
    is_named.then_some(whole)
}

/// 县一中, 实验二小, 中铁四局.
pub(super) fn numbered_organisation(number: Phrase<'_>) -> Option<Phrase<'_>> {
    if let Some(rest) = number.after().strip_prefix(['局', '矿']) {
        let is_cut = rest.starts_with(['部', '限', '灶', '麻']) || number.as_str().is_ascii();
        return (!is_cut).then(|| name_before(number, 4).followed_by(rest));
    }
    let rest = number.after().strip_prefix(['中', '小'])?;
    let school = name_before(number, 5).followed_by(rest);
    let is_school = (number.before().ends_with(['县', '市', '镇']) || WORK_TAIL.begins(rest))
        && !rest.starts_with(['时', '心']);
    is_school.then_some(school)
}

/// 柳树屯 or 王庄村三组, but not 农村 or 镇痛.
pub(super) fn settlement(ending: Phrase<'_>) -> Option<Phrase<'_>> {
    let name = name_before(ending, 6);
    let whole = Phrase { end: ending.end, ..name };
    let is_named = match name.as_str().chars().count() {
        0 => false,
        1 => name::chinese_surname(name.as_str()).is_some() && !is_plain_word(whole.as_str()),
        _ => !is_made_of(name.as_str(), |word| GENERIC.contains(word) || is_term(word)),
    };
    let is_other_word = ending
        .after()
        .starts_with(['痛', '静', '咳', '定', '吐', '惊', '稼', '获'])
        || ["农村", "乡村", "乡镇", "城镇", "返乡"].iter().any(|it| whole.as_str().ends_with(it));
    (is_named && !is_other_word && !has_anatomy(name.as_str())).then(|| with_door(whole))
}

/// 回黄泥塘 or 李家沟. Anatomy has such endings too, so the name needs a second sign.
pub(super) fn hamlet(ending: Phrase<'_>) -> Option<Phrase<'_>> {
    let near = trailing(ending.before(), 2, is_han);
    if near.chars().count() < 2 || has_anatomy(near) {
        return None;
    }
    let whole = Phrase { end: ending.end, ..name_before(ending, 4) };
    let is_family = near.ends_with('家') && name::chinese_surname(near).is_some();
    let has_tail = PLACE_TAIL.begins(ending.after()) && !ending.after().starts_with("人工");
    // 回声, 系统, 自觉
    let is_led = PLACE_LEAD.ends(whole.label()) && !is_inside_word(whole.text, whole.start);
    let is_place = (is_family || has_tail || is_led)
        && whole.as_str().chars().count() >= 3
        && (has_tail || !is_inside_word(ending.text, ending.end))
        && is_proper(whole.as_str());
    is_place.then(|| with_door(whole))
}

/// The name after 家住 or 就职于.
pub(super) fn field_value(label: Phrase<'_>) -> Option<Phrase<'_>> {
    let value = label.value();
    let run = leading(value.after(), 14, is_han);
    let ends = [&BOUNDARY, &PLACE_TAIL].into_iter().filter_map(|cues| cues.find(run));
    let name = &run[..ends.min().unwrap_or(run.len())];
    let is_placed =
        PLACE_END.ends(name) || TERRAIN.ends(name) || label.as_str().contains(['职', '读', '位']);
    let is_named = name.chars().count() >= 2
        && !value.after()[name.len()..].starts_with([':', '：'])
        && !is_inside_word(label.text, label.start)
        && (is_proper(name) || is_placed && !has_anatomy(name) && !GENERIC.contains(name));
    is_named.then(|| with_door(Phrase { end: value.start + name.len(), ..value }))
}

/// Extends a place over the numbers of its group, house and door.
pub(crate) fn with_door(mut place: Phrase<'_>) -> Phrase<'_> {
    loop {
        let number = leading(place.after(), 5, is_numeral);
        match DOOR.strip_prefix(&place.after()[number.len()..]) {
            Some(rest) if !number.is_empty() => place = place.followed_by(rest),
            _ => return place,
        }
    }
}

/// The characters between a cue and the word that governs them, but no more than `limit`.
fn name_before(cue: Phrase<'_>, limit: usize) -> Phrase<'_> {
    let mut name = Phrase { end: cue.start, ..cue };
    for c in trailing(cue.before(), limit, is_han).chars().rev() {
        let rest = &name.text[..name.start - c.len_utf8()];
        let ends_date = matches!(c, '日' | '月' | '年' | '号') && rest.ends_with(is_numeral);
        if ends_date || BOUNDARY.ends(name.before()) {
            break;
        }
        name = name.preceded_by(rest);
    }
    name
}

/// The name between one of `leads` and an act.
fn framed<'a>(leads: &Cues, act: Phrase<'a>) -> Option<Phrase<'a>> {
    let name = name_before(act, 8);
    (name.as_str().chars().count() >= 2 && leads.ends(name.before())).then_some(name)
}

/// Whether a text is neither medicine nor a row of everyday words.
fn is_proper(text: &str) -> bool {
    !has_anatomy(text) && !is_made_of(text, is_plain_word)
}

fn has_anatomy(text: &str) -> bool {
    static OTHERS: CharSet = CharSet::of("左右侧术疗诊查病症药患肢部");
    text.chars().any(|c| MEDICAL_CHARACTERS.contains(c) || OTHERS.contains(c))
}

/// Whether a text can be cut into words that all pass a test.
pub(super) fn is_made_of(text: &str, is_word: impl Fn(&str) -> bool) -> bool {
    let mut cuts = Vec::with_capacity(16);
    cuts.push(0);
    for end in text.char_indices().map(|(at, c)| at + c.len_utf8()) {
        if cuts.iter().any(|start| is_word(&text[*start..end])) {
            cuts.push(end);
        }
    }
    cuts.last() == Some(&text.len())
}

pub(crate) fn is_term(word: &str) -> bool {
    terms::may_begin_chinese(word) && (terms::is_chinese(word) || terms::is_stock_phrase(word))
        || lexicon::is_medicine(word)
}

/// Whether a word is an everyday or medical one, and no proper name.
pub(crate) fn is_plain_word(word: &str) -> bool {
    Vocabulary::get().whole_word(word).is_some_and(|it| it.is_usual() && it.class != Class::Proper)
        || GENERIC.contains(word)
        || is_term(word)
}

/// Whether the characters on both sides of an offset form a word.
pub(crate) fn is_inside_word(text: &str, at: usize) -> bool {
    let (left, right) = (trailing(&text[..at], 1, is_han), leading(&text[at..], 1, is_han));
    !left.is_empty() && !right.is_empty() && is_plain_word(&text[at - left.len()..at + right.len()])
}

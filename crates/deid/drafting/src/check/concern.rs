//! Ranks questions, and puts those that share a doubt into one.
//!
//! A new source has many columns on which the evidence is thin, but few sorts of doubt. A steward
//! who knows the source reads a short list of such columns at a glance, and names the exceptions.

use std::collections::BTreeMap;

use medveil_words::{Words, words};

use super::question::{Answer, Question};

/// What may be wrong with a column, the most urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ColumnConcern {
    /// Protected values leave in a kept column.
    Leak,
    BrokenJoin,
    /// The check has changed the column.
    Protected,
    PossibleLeak,
    Identifier,
    AgeOrDate,
    Place,
    TypedText,
    /// The column may be destroyed for nothing.
    Loss,
    LostText,
    LooseKey,
    Pseudonymised,
    Uncompared,
    /// A recipient may know it of a patient.
    Attribute,
}

/// The most entries of one question. Numbered siblings are one entry.
const MAX_PARTS: usize = 12;

impl ColumnConcern {
    /// What the columns of a group have in common.
    fn heading(self) -> Words {
        match self {
            ColumnConcern::Leak => words!("disclose protected columns", "会泄露受保护的列"),
            ColumnConcern::BrokenJoin => {
                words!("may not join the right rows or patients", "可能未关联到正确的记录或患者")
            }
            ColumnConcern::Protected => {
                words!("may follow from protected columns or keys", "或可由受保护的列或键推出")
            }
            ColumnConcern::PossibleLeak => words!("may need more protection", "可能需要更强的保护"),
            ColumnConcern::Identifier => {
                words!("may identify people or their records", "可能标识个人或其记录")
            }
            ColumnConcern::AgeOrDate => {
                words!("may be ages or parts of dates", "可能是年龄或日期的一部分")
            }
            ColumnConcern::Place => words!("may be places or their codes", "可能是地点或其代码"),
            ColumnConcern::TypedText => words!("may name people or places", "可能含有人名或地名"),
            ColumnConcern::Loss => {
                words!("are protected on thin evidence", "受到保护，但依据不足")
            }
            ColumnConcern::LostText => {
                words!(
                    "are taken for free text, but may be needed",
                    "被视为自由文本，但研究可能需要"
                )
            }
            ColumnConcern::LooseKey => words!("may reference another table", "可能关联到其他表"),
            ColumnConcern::Pseudonymised => {
                words!("are taken for keys, but may be codes", "被视为键，但可能是编码")
            }
            ColumnConcern::Uncompared => {
                words!("are filled in too few rows to be checked", "有值的行太少，未能核查")
            }
            ColumnConcern::Attribute => words!("may be known to a recipient", "可能为接收方所知"),
        }
    }

    /// The most questions of this sort that are asked one by one. Firm findings deserve it.
    fn most_alone(self) -> usize {
        if self <= ColumnConcern::Protected { 3 } else { 1 }
    }
}

/// Orders the questions, and groups them.
pub(super) fn rank(mut questions: Vec<Question>) -> Vec<Question> {
    questions.sort_by_key(|question| question.concern);
    let mut ranked = Vec::new();
    for similar in merge_siblings(questions).chunk_by_mut(|a, b| a.concern == b.concern) {
        if similar.len() <= similar[0].concern.most_alone() {
            ranked.extend_from_slice(similar);
        } else {
            similar.sort_by(|a, b| a.file.cmp(&b.file));
            let size = similar.len().div_ceil(similar.len().div_ceil(MAX_PARTS));
            ranked.extend(similar.chunks(size).map(group));
        }
    }
    ranked
}

/// Merges the questions about numbered siblings, or about one column in several files.
fn merge_siblings(questions: Vec<Question>) -> Vec<Question> {
    let (mut merged, mut positions) = (Vec::<Question>::new(), BTreeMap::new());
    for question in questions {
        let stem = |text: &str| text.replace(|c: char| c.is_ascii_digit(), "");
        let names: Vec<_> = question.answers.iter().map(|answer| answer.name.clone()).collect();
        let name = &question.content[0].1.name;
        // `q1` and `q2` have nothing in common, and each needs its own answer.
        let name = Some(stem(name)).filter(|stem| stem.len() > 3).unwrap_or_else(|| name.clone());
        let family = (question.concern, name, names, stem(&question.evidence.en));
        let at = *positions.entry(family).or_insert(merged.len());
        match merged.get_mut(at) {
            Some(first) => first.absorb(question),
            None => merged.push(question),
        }
    }
    merged
}

fn group(parts: &[Question]) -> Question {
    let first = &parts[0];
    let mut all = Answer::all();
    let proposals = parts.iter().filter_map(|part| part.answers.first());
    all.declarations = proposals.flat_map(|answer| answer.declarations.clone()).collect();
    let meanwhile = match parts.iter().all(|part| part.meanwhile == first.meanwhile) {
        true => {
            let Words { en, zh } = &first.meanwhile;
            Words { en: en.replacen("it ", "each ", 1), zh: zh.replace("该列", "") }
        }
        false => words!("each is treated as inferred", "各按推断结果处理"),
    };
    Question {
        columns: parts.iter().flat_map(|part| part.columns.clone()).collect(),
        evidence: first.concern.heading(),
        meanwhile,
        samples: Vec::new(),
        answers: vec![all],
        parts: parts.to_vec(),
        concern: first.concern,
        file: first.file.clone(),
        content: parts.iter().flat_map(|part| part.content.clone()).collect(),
        relations: BTreeMap::new(),
    }
}

//! One fact of a clinical record. No type here has `Debug`, if it can hold a patient's values.

use medveil_words::{Words, words};

use crate::{
    Abnormality, ClinicalTime, Concept, Quantity, ReferenceRange, ResultValue, Standing, State,
};

/// The part of a record to which an entry belongs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Section {
    Alerts,
    Allergies,
    Diagnoses,
    Medications,
    Results,
    Visits,
    Procedures,
    Reports,
    #[default]
    Other,
}

/// A diagnosis, drug, result or other fact, with all that qualifies it.
#[derive(Clone, Default)]
pub struct Entry {
    pub section: Section,
    /// What the entry is about.
    pub concept: Concept,
    /// The test or order of which this is a component.
    pub parent: Option<Concept>,
    pub categories: Vec<Concept>,
    pub states: Vec<State>,
    /// When it happened or began.
    pub start: Option<ClinicalTime>,
    pub end: Option<ClinicalTime>,
    /// When it was written down or reported.
    pub recorded: Option<ClinicalTime>,
    pub value: Option<ResultValue>,
    pub ranges: Vec<ReferenceRange>,
    /// The source's judgements of the value.
    pub interpretations: Vec<Concept>,
    /// How the observation of which this is a component is abnormal as a whole.
    pub parent_abnormality: Option<Abnormality>,
    /// The specimen, body site and organism, which tell tests of one name apart.
    pub sample: String,
    /// Whether it is about one isolate of a culture, so that no other result replaces it.
    pub(crate) has_isolate: bool,
    /// The severe ones first.
    pub reactions: Vec<Reaction>,
    /// In the order in which they are taken.
    pub doses: Vec<Dose>,
    pub details: Vec<Detail>,
    pub warnings: Vec<Warning>,
    /// The source's elements that are in no field above. If there are any, it is incomplete.
    pub unread: Vec<SourceElement>,
}

/// A value as the source gave it.
#[derive(Clone)]
pub struct SourceElement {
    /// Such as `extension[0].valueCode` or `OBX-9`.
    pub path: String,
    pub value: String,
}

/// One reaction to an allergen.
#[derive(Clone)]
pub struct Reaction {
    pub is_severe: bool,
    /// All manifestations, with their severity and circumstances.
    pub description: Words,
}

/// One instruction for taking a drug. A taper has several.
#[derive(Clone)]
pub struct Dose {
    /// Instructions of the same step apply together.
    pub step: Option<u32>,
    /// The amount, route, timing and limits.
    pub instruction: Words,
}

/// A further element of an entry, in clinical words.
#[derive(Clone)]
pub struct Detail {
    pub label: Words,
    pub value: Words,
    pub prominence: Prominence,
}

/// How much room a detail deserves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Prominence {
    Normal,
    /// It may be folded away, as a lot number may.
    Minor,
    /// Running text.
    Narrative,
}

/// Something that a reader must know before relying on an entry.
#[derive(Clone, PartialEq, Eq)]
pub enum Warning {
    /// With the source's word.
    UnknownState(String),
    UnknownModifier,
    /// With the source's text.
    UnreadableTime(String),
    FutureTime,
    UnresolvedReference,
    Unnamed,
    NoValue,
    OtherSubject,
    /// It is marked as active, but its end has passed.
    PastItsEnd,
    UnreadableAttachment,
    SeveralUnits,
    UnknownOrder,
    Doubt(Doubt),
}

/// Why the state of an entry from a table or a message is not known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Doubt {
    MissingParent,
    SeveralParents,
    MissingOrder,
    EmptyStatus,
    UnconfirmedStatus,
    EndBeforeStart,
}

impl Doubt {
    pub(crate) const ALL: [Self; 6] = [
        Self::MissingParent,
        Self::SeveralParents,
        Self::MissingOrder,
        Self::EmptyStatus,
        Self::UnconfirmedStatus,
        Self::EndBeforeStart,
    ];

    pub(crate) const fn code(self) -> &'static str {
        match self {
            Self::MissingParent => "missing-parent",
            Self::SeveralParents => "several-parents",
            Self::MissingOrder => "missing-order",
            Self::EmptyStatus => "empty-status",
            Self::UnconfirmedStatus => "unconfirmed-status",
            Self::EndBeforeStart => "end-before-start",
        }
    }

    fn describe(self) -> Words {
        match self {
            Self::MissingParent => words(
                "The report, order or code to which it belongs was not found.",
                "未找到其所属的报告、医嘱或字典项。",
            ),
            Self::SeveralParents => words(
                "Several different reports, orders or codes have its number.",
                "有多条不同的报告、医嘱或字典项与其编号相同。",
            ),
            Self::MissingOrder => words(
                "This stops or changes an order that was not found. Ask the source which one.",
                "该消息停止或变更了某条医嘱，但未找到原医嘱，请向来源医院核实。",
            ),
            Self::EmptyStatus => words("Its status is empty.", "状态为空。"),
            Self::UnconfirmedStatus => words(
                "The source has not said how it marks cancelled results.",
                "来源医院尚未说明如何标记已作废的结果。",
            ),
            Self::EndBeforeStart => words("It ends before it begins.", "结束时间早于开始时间。"),
        }
    }
}

impl Entry {
    /// The time by which it is sorted. A problem is as recent as its last mention.
    pub fn time(&self) -> Option<ClinicalTime> {
        match self.section {
            Section::Allergies | Section::Diagnoses => self.recorded.or(self.start),
            Section::Results => self.start.or(self.end).or(self.recorded),
            _ => self.start.or(self.recorded),
        }
    }

    pub fn standing(&self) -> Standing {
        let stated = self.stated_standing();
        let is_doubtful = self.warnings.iter().any(Warning::casts_doubt);
        if is_doubtful && stated < Standing::Past { Standing::Uncertain } else { stated }
    }

    /// Whether the source states that this is or was so. Analyses must count no other entry.
    pub fn is_fact(&self) -> bool {
        self.stated_standing() <= Standing::Past && !self.states.contains(&State::Differential)
    }

    pub fn quantity(&self) -> Option<&Quantity> {
        match &self.value {
            Some(ResultValue::Quantity(quantity)) => Some(quantity),
            _ => None,
        }
    }

    /// The source's gravest flag. Without one, the side on which the value is outside all normal
    /// ranges: which of them applies to this patient is not guessed.
    pub fn abnormality(&self) -> Option<Abnormality> {
        let flags = self.interpretations.iter().flat_map(|flag| {
            flag.codings.iter().map(|coding| coding.code.as_str()).chain([flag.name()])
        });
        flags.filter_map(Abnormality::parse).max().or_else(|| {
            let result = self.value.as_ref()?;
            let normal = self.ranges.iter().filter(|range| range.is_normal);
            let mut sides = normal.map(|range| range.compare(result));
            sides.next()?.filter(|first| sides.all(|side| side == Some(*first)))
        })
    }

    pub(crate) fn warn(&mut self, warning: Warning) {
        if !self.warnings.contains(&warning) {
            self.warnings.push(warning);
        }
    }

    pub(crate) fn add_state(&mut self, state: State) {
        if !self.states.contains(&state) {
            self.states.push(state);
        }
    }

    fn stated_standing(&self) -> Standing {
        self.states.iter().map(|state| state.standing()).max().unwrap_or(Standing::Unstated)
    }
}

impl Warning {
    /// Whether an entry with this warning must not pass for a current fact.
    fn casts_doubt(&self) -> bool {
        use Warning::*;
        matches!(
            self,
            Unnamed | NoValue | OtherSubject | PastItsEnd | FutureTime | UnreadableTime(_)
        )
    }

    pub fn describe(&self) -> Words {
        match self {
            Self::UnknownState(word) => words!(
                "The source's status “{word}” is not understood.",
                "无法识别来源医院标注的状态“{word}”。"
            ),
            Self::UnknownModifier => words(
                "The source adds a qualifier that is not understood. It may reverse the meaning.",
                "该记录带有无法识别的限定信息，含义可能完全相反。",
            ),
            Self::UnreadableTime(text) => {
                words!("The time “{text}” cannot be read.", "无法识别时间“{text}”。")
            }
            Self::FutureTime => words("Its time is in the future.", "记录时间晚于当前时间。"),
            Self::UnresolvedReference => words(
                "It refers to a record that is not among the shared data.",
                "它引用的记录不在共享的数据中。",
            ),
            Self::Unnamed => words("Its name is missing.", "缺少名称。"),
            Self::NoValue => words("There is no result value.", "没有结果值。"),
            Self::OtherSubject => words(
                "It may be about another person, such as a fetus, donor or relative.",
                "该记录的对象可能不是患者本人，而是胎儿、供者或亲属等。",
            ),
            Self::PastItsEnd => words(
                "The source marks it as active, but its end date has passed.",
                "来源医院标为有效，但已过结束日期。",
            ),
            Self::UnreadableAttachment => words(
                "An attachment, or a part of it, cannot be shown. Ask the source for it.",
                "有附件或附件的部分内容无法显示，请向来源医院索取。",
            ),
            Self::SeveralUnits => words(
                "This test also has results in another unit, which are listed apart and may be \
                 later.",
                "该项目另有使用其他单位的结果，已单独列出，其时间可能更晚。",
            ),
            Self::Doubt(doubt) => doubt.describe(),
            Self::UnknownOrder => words(
                "This test has several results that the times do not put in order. Read all.",
                "该项目有多个结果，无法按时间区分先后，请一并查看。",
            ),
        }
    }
}

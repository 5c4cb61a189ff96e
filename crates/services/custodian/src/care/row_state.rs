//! What a cell says about the state of its row, such as that an order was cancelled.

use medveil_clinical_record::{Standing, State};
use medveil_deid_core::input::value::{DateFormat, Problem, is_missing};
use medveil_deid_core::kind::Kind;
use medveil_schema::dates::is_placeholder;

use super::masking::is_listed;
use super::roles::Column;

const YES: &str = "yes y true t 1 是";
const NO: &str = "no n false f 0 否";

/// Parts of the headers of flags, and what a set flag means.
const FLAGS: [(&str, State); 4] = [
    ("cancel 取消 撤销", State::Cancelled),
    ("deleted delete voided invalid inerror 作废 删除 无效", State::EnteredInError),
    ("stopped discontinued 停用 停嘱 停药", State::Stopped),
    ("ruledout refuted", State::Refuted),
];

/// What else the header of a row's own status may have. `smoking_status` is about something else.
const OWN_STATUS: &str = "order result record clinical verification problem condition diagnosis \
                          allergy medication med drug prescription rx lab test report observation \
                          procedure code name flag date time is at \
                          医嘱 结果 记录 诊断 过敏 用药 处方 检验 报告 审核 执行 \
                          是否 标志 标记 日期 时间";

/// The statement of a cell.
pub(super) enum RowState {
    Known(State),
    /// It is the row's status, in words that are not understood.
    Unknown,
}

/// How a column can state the state of its rows.
#[derive(Clone, Copy)]
pub(super) enum StateColumn {
    /// A flag, or the time at which this state began.
    Flag(State),
    /// A flag whose `no` means this state.
    Unless(State),
    OwnStatus,
    /// Only a cancellation counts.
    OtherStatus,
}

impl StateColumn {
    pub(super) fn detect(column: &Column) -> Option<Self> {
        let header = column.name.to_lowercase().replace(['_', ' ', '-'], "");
        let without = |words: &str, text: &str| {
            words.split(' ').fold(text.to_owned(), |rest, word| rest.replace(word, ""))
        };
        let subject = without("status 状态", &header);
        let is_own = |subject: &str| without(OWN_STATUS, subject).is_empty();
        // `stopped_smoking` and `urine_voided` are findings.
        let flag = FLAGS.iter().find(|(words, state)| {
            let rest = without(words, &subject);
            rest != subject && (*state == State::Cancelled || is_own(&rest))
        });
        match flag {
            // A date on which a drug stops may lie in the future.
            Some((_, State::Stopped)) if column.kind == Some(Kind::EventDate) => None,
            Some((_, state)) => Some(Self::Flag(*state)),
            None if is_listed("void isvoid voidflag delflag isdel", &header) => {
                Some(Self::Flag(State::EnteredInError))
            }
            None if is_listed("valid isvalid validflag 是否有效 有效标志", &header) => {
                Some(Self::Unless(State::EnteredInError))
            }
            None if is_listed("active isactive activeflag", &header) => {
                Some(Self::Unless(State::Inactive))
            }
            None if subject == header || column.kind == Some(Kind::EventDate) => None,
            None if is_own(&subject) => Some(Self::OwnStatus),
            None => Some(Self::OtherStatus),
        }
    }

    /// Whether a flag says only that nothing has happened to the row.
    pub(super) fn is_unset(self, cell: &str) -> bool {
        matches!(self, Self::Flag(_)) && is_listed(NO, &cell.to_lowercase())
    }

    pub(super) fn read(self, column: &Column, cell: &str) -> Option<RowState> {
        let word = cell.to_lowercase();
        let void = State::parse(cell).filter(|state| state.standing() == Standing::Void);
        let state = match self {
            _ if is_missing(cell) => None,
            Self::Flag(state) => {
                let day = DateFormat::default().day(cell);
                let is_dated = column.kind == Some(Kind::EventDate)
                    && day.map_or_else(|why| why == Problem::Ambiguous, |day| !is_placeholder(day));
                let is_set = is_listed(YES, &word) || is_dated;
                (is_set || State::parse(cell) == Some(state)).then_some(state).or(void)
            }
            Self::Unless(state) => is_listed(NO, &word).then_some(state).or(void),
            Self::OtherStatus => void.or(word.starts_with("cancel").then_some(State::Cancelled)),
            // These say only that the row is in order, or judge its result.
            Self::OwnStatus
                if is_listed("valid ok normal abnormal 有效 正常 异常 已执行", &word) =>
            {
                None
            }
            Self::OwnStatus if word == "f" => Some(State::Final),
            Self::OwnStatus if word.starts_with("cancel") => Some(State::Cancelled),
            Self::OwnStatus => {
                return Some(State::parse(cell).map_or(RowState::Unknown, RowState::Known));
            }
        };
        state.map(RowState::Known)
    }
}

/// Whether the wording of a diagnosis says that it is only suspected.
pub(super) fn is_suspected(diagnosis: &str) -> bool {
    let text = diagnosis.to_lowercase();
    ["?", "r/o ", "rule out ", "suspected ", "possible ", "疑似"]
        .iter()
        .any(|it| text.starts_with(it))
        || ["?", "？", "待排", "可能"].iter().any(|sign| text.ends_with(sign))
}

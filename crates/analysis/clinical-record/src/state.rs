//! Whether an entry is true, and whether it still applies.

use medveil_words::Text;

/// How far a reader may rely on an entry. Of several, the last in this order counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// The source does not say whether it still applies.
    Unstated,
    /// It applies now, or is a valid result or event.
    Current,
    /// It is suspected.
    Unconfirmed,
    /// It is on hold, and may be resumed.
    Paused,
    /// It was true, and has ended.
    Past,
    /// It has not happened yet.
    Planned,
    /// The source says that it is not so, or must not be done.
    Negated,
    /// Its meaning could not be established.
    Uncertain,
    /// The source has taken it back.
    Void,
}

macro_rules! states {
    ($($state:ident, $code:literal, $standing:ident, $en:literal, $zh:literal;)*) => {
        /// One thing that a source says about an entry's truth or progress.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum State {
            $(#[doc = $en] $state,)*
        }

        impl State {
            const ALL: &[Self] = &[$(Self::$state),*];

            /// The name for programs.
            pub const fn code(self) -> &'static str {
                match self { $(Self::$state => $code,)* }
            }

            /// The state with this [code](Self::code).
            pub fn from_code(code: &str) -> Option<Self> {
                match code { $($code => Some(Self::$state),)* _ => None }
            }

            pub const fn standing(self) -> Standing {
                match self { $(Self::$state => Standing::$standing,)* }
            }

            /// The clinical term.
            pub const fn title(self) -> Text {
                match self { $(Self::$state => Text::new($en, $zh),)* }
            }
        }
    };
}

states! {
    Confirmed, "confirmed", Unstated, "confirmed", "已确认";
    Dispensed, "dispensed", Unstated, "dispensed", "已发药";
    Active, "active", Current, "active", "当前有效";
    Recurrent, "recurrence", Current, "recurrent", "复发";
    InProgress, "in-progress", Current, "in progress", "进行中";
    Preliminary, "preliminary", Current, "preliminary", "初步报告";
    Final, "final", Current, "final", "正式报告";
    Corrected, "corrected", Current, "corrected", "已更正";
    Provisional, "provisional", Unconfirmed, "not confirmed", "未确认";
    Differential, "differential", Unconfirmed, "differential diagnosis", "鉴别诊断";
    OnHold, "on-hold", Paused, "on hold", "已暂停";
    Completed, "completed", Past, "completed", "已完成";
    Given, "given", Past, "given", "已给药";
    Stopped, "stopped", Past, "stopped", "已停止";
    Ended, "ended", Past, "ended", "已结束";
    Inactive, "inactive", Past, "inactive", "非活动";
    InRemission, "remission", Past, "in remission", "缓解期";
    Resolved, "resolved", Past, "resolved", "已消除";
    Draft, "draft", Planned, "draft", "草稿";
    Proposed, "proposed", Planned, "proposed", "建议";
    Planned, "planned", Planned, "planned", "计划中";
    Ordered, "ordered", Planned, "ordered", "已开立";
    Pending, "pending", Planned, "result pending", "结果未出";
    Refuted, "refuted", Negated, "ruled out", "已排除";
    NoneKnown, "none-known", Negated, "none known", "未发现";
    NotDone, "not-done", Negated, "not done", "未执行";
    NotTaken, "not-taken", Negated, "not taken", "未服用";
    Forbidden, "forbidden", Negated, "must not be given or done", "禁止使用或实施";
    Unrecognised, "unrecognised", Uncertain, "unclear", "状态不明";
    NoInformation, "no-information", Uncertain, "no information", "未采集";
    Cancelled, "cancelled", Void, "cancelled", "已取消";
    Superseded, "superseded", Void, "replaced by a later version", "已被新版本取代";
    EnteredInError, "entered-in-error", Void, "entered in error", "录入错误";
}

impl State {
    /// The terms that [`parse`](Self::parse) reads, each with its state.
    pub(crate) fn terms() -> impl Iterator<Item = (&'static str, Self)> {
        let synonyms = SYNONYMS
            .into_iter()
            .flat_map(|(state, terms)| terms.split(' ').map(move |term| (term, state)));
        Self::ALL.iter().map(|state| (state.code(), *state)).chain(synonyms)
    }

    /// Reads a FHIR status, or one that a table spells out. Only whole terms count, because
    /// `not cancelled` contains `cancelled`.
    pub fn parse(text: &str) -> Option<Self> {
        let term = text.trim().to_lowercase().replace([' ', '_'], "-");
        let term = term.strip_prefix('已').unwrap_or(&term);
        Self::from_code(term).or_else(|| {
            let found = SYNONYMS.iter().find(|(_, terms)| terms.split(' ').any(|one| one == term));
            found.map(|(state, _)| *state)
        })
    }
}

const SYNONYMS: [(State, &str); 24] = [
    (State::Confirmed, "确诊 确认"),
    (State::Dispensed, "发药"),
    (State::Active, "current ongoing accepted 在用 使用中 执行中 现患"),
    (State::Recurrent, "relapse recurrent 复发"),
    (State::InProgress, "arrived triaged onleave 进行中 在院"),
    (State::Preliminary, "partial prelim unverified 初步 初步报告 未审核 待审核"),
    (State::Final, "available verified validated resulted reported signed 审核 发布 报告"),
    (State::Corrected, "amended appended modified 更正 修正"),
    (State::Provisional, "unconfirmed suspected possible probable rule-out 疑似 疑诊 待查 待排"),
    (State::OnHold, "held hold suspended paused 暂停"),
    (State::Completed, "complete finished done 完成"),
    (State::Given, "administered 给药"),
    (State::Stopped, "discontinued ceased aborted 停 停止 停用 停药 停嘱"),
    (State::InRemission, "in-remission 缓解"),
    (State::Resolved, "cured 治愈 痊愈"),
    (State::Draft, "草稿"),
    (State::Proposed, "proposal option 建议"),
    (State::Planned, "intended preparation scheduled 计划 预约 待执行"),
    (State::Pending, "registered 未出 待检"),
    (State::Refuted, "ruled-out excluded disproved 排除"),
    (State::NotDone, "declined refused not-given 未执行 拒绝"),
    (State::Forbidden, "contraindicated do-not-give 禁用"),
    (State::Cancelled, "canceled cancel revoked rejected withdrawn 取消 撤销 撤回 退药"),
    (State::EnteredInError, "error in-error deleted void voided invalid 作废 删除 无效 录入错误"),
];

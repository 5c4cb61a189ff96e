//! Why a step of a hosted study fails. No message quotes data or outputs.

use std::io;

use medveil_errors::{Coded, Message};
use medveil_sandbox::SandboxError;

/// Why a step of a hosted study fails.
#[derive(Debug, thiserror::Error, Coded)]
pub enum EnclaveError {
    #[error("{0} is not a hosted study; make one with `medveil enclave create`")]
    #[coded("enclave.study", "{_0} 不是托管研究；请先运行 `medveil enclave create`")]
    NoStudy(String),
    #[error("{0} is invalid near line {1}")]
    #[coded("enclave.study", "{_0} 第 {_1} 行附近有误")]
    Syntax(String, usize),
    #[error("a file of the study is damaged, or the key belongs to another study")]
    #[coded("enclave.study", "研究的文件已损坏，或密钥属于另一项研究")]
    Damaged,
    #[error("scripts could read {0}; keep studies and keys outside `/usr` and `software`")]
    #[coded("enclave.sandbox", "脚本能够读取 {_0}；请将研究和密钥放在 `/usr` 及 `software` 之外")]
    Exposed(String),
    #[error("the study has no data yet; the host adds them with `medveil enclave load`")]
    #[coded("enclave.state", "研究尚无数据；请托管方用 `medveil enclave load` 载入")]
    NoData,
    #[error("the host is still fetching the data; try again shortly, and tell it if this lasts")]
    #[coded("enclave.state", "托管方正在获取数据，请稍后重试；若长时间如此，请联系托管方")]
    Preparing,
    #[error("this study belongs to a project on the ledger; use `medveil script`")]
    #[coded("enclave.state", "该研究属于账本上的项目；请使用 `medveil script`")]
    OnLedger,
    #[error("the study has ended, and its data are destroyed")]
    #[coded("enclave.state", "研究已结束，数据已销毁")]
    Destroyed,
    #[error(
        "a withdrawal has not found its patient, who may be in this output; the host must correct \
         or dismiss it with `medveil enclave withdraw`"
    )]
    #[coded(
        "enclave.state",
        "有撤回记录尚未对应到患者，本结果可能含有其数据；\
         请托管方用 `medveil enclave withdraw` 更正或忽略该记录"
    )]
    Withdrawals,
    #[error(
        "the recipient's account lacks these data; the host must run `medveil enclave load` again"
    )]
    #[coded("enclave.state", "接收方台账尚未登记这批数据；请托管方重新运行 `medveil enclave load`")]
    NotEntered,
    #[error(
        "`{0}` no longer has the type that was confirmed; correct the export, or run `medveil \
         review`"
    )]
    #[coded(
        "enclave.table",
        "`{_0}` 的类型与确认时不同；请更正导出的数据，或重新运行 `medveil review`"
    )]
    OtherType(String),
    #[error(
        "the dates of `{0}` do not show whether the day or the month comes first; give --date-order"
    )]
    #[coded("enclave.table", "无法判断 `{_0}` 中日和月的先后；请指定 --date-order")]
    DateOrder(String),
    #[error(
        "the times of `{0}` have a zone, and those of `{1}` have none; give the hospital's with \
         --time-zone"
    )]
    #[coded(
        "enclave.table",
        "`{_0}` 的时间带有时区，`{_1}` 则没有；请用 --time-zone 指定医院所在时区"
    )]
    TimeZones(String, String),
    #[error("`{0}` is no time zone; use a name such as Asia/Shanghai, or an offset such as +08:00")]
    #[coded(
        "enclave.table",
        "`{_0}` 不是有效的时区；请使用 Asia/Shanghai 等时区名，或 +08:00 等偏移量"
    )]
    UnknownZone(String),
    #[error("run {0} is not yours, or has ended")]
    #[coded("enclave.state", "第 {_0} 次运行不是您提交的，或已经结束")]
    NotCancellable(u32),
    #[error("there is no run {0}")]
    #[coded("enclave.state", "没有第 {_0} 次运行")]
    NoRun(u32),
    #[error("run {0} is not waiting for your review; the list of runs shows which are")]
    #[coded("enclave.state", "第 {_0} 次运行不在等待您审核；待审核的运行见运行列表")]
    NotHeld(u32),
    #[error("nothing of run {0} is released")]
    #[coded("enclave.state", "第 {_0} 次运行没有已放行的结果")]
    NotReleased(u32),
    #[error("invalid access code; ask the host for a new one")]
    #[coded("enclave.access", "访问码无效；请向托管方重新索取")]
    UnknownCode,
    #[error("only researchers submit scripts, and only reviewers see or approve held outputs")]
    #[coded("enclave.access", "只有研究者能提交脚本，只有审核人能查看或批准待审结果")]
    WrongRole,
    #[error("`{0}` has the other role in this study, and nobody may have both")]
    #[coded("enclave.member", "`{_0}` 已担任本研究的另一角色，不得兼任")]
    OtherRole(String),
    #[error("the study has no member `{0}`")]
    #[coded("enclave.member", "本研究没有成员 `{_0}`")]
    NoMember(String),
    #[error("a name, purpose, title or reason must be one line of 1 to 500 characters")]
    #[coded("enclave.text", "名称、目的、标题或理由须为一行文字，长度为 1 至 500 个字符")]
    Label,
    #[error("the reason quotes a record, and the researcher would read it; reword it")]
    #[coded("enclave.text", "理由中引用了患者记录，而研究者会看到理由；请改写")]
    ReasonQuotesData,
    #[error("submit one `.R` or `.py` file; among several, name the first `main.R` or `main.py`")]
    #[coded(
        "enclave.script",
        "请提交一个 `.R` 或 `.py` 文件；有多个时，入口须名为 `main.R` 或 `main.py`"
    )]
    NoMain,
    #[error("`{0}` must be plain text, with a simple name of its own")]
    #[coded("enclave.script", "`{_0}` 须为纯文本，文件名不得重复或含特殊字符")]
    ScriptFile(String),
    #[error("a script has at most 20 files and 1 MB")]
    #[coded("enclave.script", "脚本最多含 20 个文件，总大小不超过 1 MB")]
    ScriptSize,
    #[error("approve at least one file, and only files of this run that are not blocked")]
    #[coded("enclave.review", "请至少批准一个文件，且只能批准本次运行中未被拦截的文件")]
    Selection,
    #[error("`evidence.json` is damaged, or from a later version of Medveil")]
    #[coded("enclave.evidence", "`evidence.json` 已损坏，或来自更高版本的 Medveil")]
    EvidenceFormat,
    #[error("the evidence was changed, or is not signed with this host's key")]
    #[coded("enclave.evidence", "证据已被改动，或并非由该托管方的密钥签署")]
    Signature,
    #[error("`{0}` was changed, added or removed after the host signed")]
    #[coded("enclave.evidence", "托管方签署之后，`{_0}` 被改动、添加或删除")]
    Altered(String),
    #[error("an output lacks the approval of two people other than the author")]
    #[coded("enclave.evidence", "有结果未经作者以外的两人批准")]
    Unapproved,
    #[error(transparent)]
    Sandbox(#[from] SandboxError),
    #[error(transparent)]
    Io(#[from] io::Error),
    /// An error of the system, with its file.
    #[error(transparent)]
    File(#[from] Message),
}

impl EnclaveError {
    /// Whether the request was understood, and the answer is no.
    pub fn is_refusal(&self) -> bool {
        matches!(self.to_message().code(), "enclave.state" | "enclave.access" | "enclave.evidence")
    }
}

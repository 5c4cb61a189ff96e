//! Errors, as `application/problem+json` (RFC 9457).
//!
//! `code` is for programs. It is the ledger's name of a reason
//! (`transaction.nonce_used`) or one of [`REASONS`]. `type` is `urn:medveil:` followed by the code.
//! `title` and `title_zh` describe it for people. No data from the client are repeated.

use std::borrow::Cow;

use axum::{
    http::{HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use medveil_engine::{NotQueued, ProveError, SubmitError};
use medveil_ledger::{Digest, Facts, Named, Text, Transaction, refusal::CATALOGUE};
use medveil_node::read::ReadError;
use medveil_protocol::{Notice, Problem as ProblemBody, Proof, build};
use serde_json::Value;

/// The answer to a request that failed.
#[derive(Clone, Debug)]
pub(crate) struct Problem {
    pub(crate) status: StatusCode,
    pub(crate) code: Cow<'static, str>,
    pub(crate) title: Text,
    pub(crate) detail: String,
    extensions: Box<Extensions>,
    retry_after: Option<u32>,
}

/// The members that only some problems have.
#[derive(Clone, Debug, Default)]
struct Extensions {
    facts: Option<Facts>,
    proof: Option<Proof>,
    reasons: Option<Vec<Notice>>,
    id: Option<Digest>,
    after: Option<u64>,
    height: Option<u64>,
}

/// A reason that belongs to the API and not to the ledger.
pub(crate) struct Reason {
    /// The name for programs.
    pub(crate) code: &'static str,
    pub(crate) status: StatusCode,
    pub(crate) title: Text,
}

const fn reason(
    code: &'static str,
    status: StatusCode,
    en: &'static str,
    zh: &'static str,
) -> Reason {
    Reason { code, status, title: Text { en, zh } }
}

/// All reasons that do not come from the ledger.
pub(crate) const REASONS: &[Reason] = &[
    reason(
        "request.malformed",
        StatusCode::BAD_REQUEST,
        "The request cannot be read",
        "请求无法解析",
    ),
    reason(
        "request.unknown_parameter",
        StatusCode::BAD_REQUEST,
        "There is no such parameter here",
        "未知的查询参数",
    ),
    reason(
        "request.repeated_parameter",
        StatusCode::BAD_REQUEST,
        "A parameter is given twice",
        "查询参数重复",
    ),
    reason(
        "request.bad_parameter",
        StatusCode::BAD_REQUEST,
        "A parameter cannot be read",
        "查询参数无效",
    ),
    reason("request.bad_header", StatusCode::BAD_REQUEST, "A header cannot be read", "请求头无效"),
    reason(
        "request.too_many_transactions",
        StatusCode::PAYLOAD_TOO_LARGE,
        "Too many transactions at once",
        "一次提交的交易过多",
    ),
    reason(
        "request.too_large",
        StatusCode::PAYLOAD_TOO_LARGE,
        "The request is too large",
        "请求过大",
    ),
    reason(
        "request.too_slow",
        StatusCode::REQUEST_TIMEOUT,
        "The request did not arrive in time",
        "请求接收超时",
    ),
    reason(
        "request.too_many",
        StatusCode::TOO_MANY_REQUESTS,
        "Too many requests from this client",
        "该访问者的请求过于频繁",
    ),
    reason(
        "request.in_progress",
        StatusCode::CONFLICT,
        "The first request with this key is still in progress",
        "使用该键的首个请求仍在处理",
    ),
    reason(
        "request.key_reused",
        StatusCode::UNPROCESSABLE_ENTITY,
        "This key was used for another request",
        "该键已用于其他请求",
    ),
    reason(
        "request.media_type",
        StatusCode::UNSUPPORTED_MEDIA_TYPE,
        "Unsupported content type",
        "不支持的内容类型",
    ),
    reason("request.no_such_path", StatusCode::NOT_FOUND, "Not found", "路径不存在"),
    reason(
        "request.method",
        StatusCode::METHOD_NOT_ALLOWED,
        "Method not allowed",
        "不支持的请求方法",
    ),
    reason(
        "request.not_encrypted",
        StatusCode::FORBIDDEN,
        "Remote clients must use https://",
        "其他主机须使用 TLS：请改用 https://",
    ),
    reason(
        "request.not_national_tls",
        StatusCode::FORBIDDEN,
        "On this chain, nodes must use national TLS with a member's SM2 key",
        "本链的节点之间须使用国密 TLS，并以成员的 SM2 密钥认证",
    ),
    reason("access.sign_in", StatusCode::UNAUTHORIZED, "Sign in to see this", "请登录后查看"),
    reason(
        "access.session_over",
        StatusCode::UNAUTHORIZED,
        "The session has expired: sign in again",
        "登录已失效，请重新登录",
    ),
    reason(
        "access.role",
        StatusCode::FORBIDDEN,
        "This account may not see this",
        "该账户无权查看此内容",
    ),
    reason(
        "access.other_origin",
        StatusCode::FORBIDDEN,
        "Cross-site requests are not allowed",
        "其他网站的页面不得执行此操作",
    ),
    reason(
        "access.challenge",
        StatusCode::UNAUTHORIZED,
        "The challenge has expired or was used: request a new one",
        "挑战值已过期或已使用，请重新获取",
    ),
    reason(
        "access.signature",
        StatusCode::UNAUTHORIZED,
        "The signature is invalid for this key and challenge",
        "签名与密钥或挑战值不符",
    ),
    reason(
        "access.account",
        StatusCode::FORBIDDEN,
        "The key does not belong to an active account",
        "该密钥不属于可用账户",
    ),
    reason(
        "height.not_reached",
        StatusCode::UNPROCESSABLE_ENTITY,
        "The chain has not reached this height",
        "链尚未到达该高度",
    ),
    reason("block.not_found", StatusCode::NOT_FOUND, "There is no such block", "区块不存在"),
    reason("block.not_kept", StatusCode::GONE, "The block is no longer stored", "区块已不再保留"),
    reason(
        "transaction.not_found",
        StatusCode::NOT_FOUND,
        "There is no such transaction",
        "交易不存在",
    ),
    reason(
        "alert.off",
        StatusCode::NOT_FOUND,
        "Alerts are disabled on this node: enable `[alerts]` in node.toml",
        "本节点未开启预警：可在 node.toml 的 `[alerts]` 中开启",
    ),
    reason(
        "case.outdated",
        StatusCode::CONFLICT,
        "Someone else has revised this statement",
        "该陈述已被他人修改",
    ),
    reason(
        "case.full",
        StatusCode::CONFLICT,
        "An account may open 200 cases, each with 50 revisions",
        "每个账户最多可建立 200 份陈述，每份最多 50 个版本",
    ),
    reason(
        "case.not_notified",
        StatusCode::CONFLICT,
        "Notify the patients of this release first",
        "请先通知此发布包涉及的患者",
    ),
    reason("alert.not_found", StatusCode::NOT_FOUND, "There is no such alert", "预警不存在"),
    reason("alert.closed", StatusCode::CONFLICT, "The alert is already closed", "预警已关闭"),
    reason("event.not_found", StatusCode::NOT_FOUND, "There is no such event", "事件不存在"),
    reason("object.not_found", StatusCode::NOT_FOUND, "There is no such object", "对象不存在"),
    reason(
        "object.no_such_version",
        StatusCode::NOT_FOUND,
        "The object has no such version",
        "对象没有该版本",
    ),
    reason("proof.nothing", StatusCode::CONFLICT, "There is nothing to prove", "没有可证明的内容"),
    reason(
        "proof.not_ready",
        StatusCode::SERVICE_UNAVAILABLE,
        "The proof is not ready yet",
        "证明尚未就绪",
    ),
    reason(
        "mempool.duplicate",
        StatusCode::CONFLICT,
        "The transaction was already submitted",
        "交易已存在",
    ),
    reason(
        "mempool.nonce_taken",
        StatusCode::CONFLICT,
        "Another pending transaction has the same nonce",
        "相同序号的交易正在等待",
    ),
    reason("mempool.full", StatusCode::TOO_MANY_REQUESTS, "The queue is full", "交易队列已满"),
    reason(
        "mempool.account_full",
        StatusCode::TOO_MANY_REQUESTS,
        "The account's queue is full",
        "该账户的交易队列已满",
    ),
    reason(
        "mempool.too_large",
        StatusCode::PAYLOAD_TOO_LARGE,
        "The transaction is too large",
        "交易过大",
    ),
    reason(
        "mempool.expired",
        StatusCode::UNPROCESSABLE_ENTITY,
        "The transaction has expired",
        "交易已过期",
    ),
    reason(
        "node.stopped",
        StatusCode::SERVICE_UNAVAILABLE,
        "The node is not running",
        "节点未运行",
    ),
    reason(
        "access.own_node",
        StatusCode::FORBIDDEN,
        "Sign in as hospital staff at your own hospital's node",
        "请以医院员工身份登录本院节点",
    ),
    reason(
        "front_desk.no_dataset",
        StatusCode::CONFLICT,
        "The hospital must publish a dataset first",
        "医院须先登记数据集",
    ),
    reason(
        "front_desk.not_authorised",
        StatusCode::FORBIDDEN,
        "An administrator must first allow you to issue codes, under Front desk",
        "须先由管理员在“服务台”授权您发放登记码",
    ),
    reason(
        "front_desk.rules",
        StatusCode::CONFLICT,
        "The members must adopt rules 3 before forms can be recorded",
        "成员采用第 3 版规则后才能录入表单",
    ),
    reason(
        "front_desk.no_invitation",
        StatusCode::CONFLICT,
        "The patient has already enrolled, or is in no dataset",
        "该患者已开通，或不在任何数据集中",
    ),
    reason(
        "front_desk.no_undo",
        StatusCode::CONFLICT,
        "Only a form that the front desk recorded in the last 72 hours can be undone",
        "只能撤销服务台在 72 小时内录入的表单",
    ),
    reason(
        "front_desk.no_code",
        StatusCode::CONFLICT,
        "The patient has no code that can still be cancelled. Replace their passkey instead",
        "该患者没有尚可作废的登记码，请改为更换通行密钥",
    ),
    reason(
        "front_desk.failed",
        StatusCode::SERVICE_UNAVAILABLE,
        "This could not be completed; retry, or ask the operator to check the log",
        "操作未完成，请重试或请运维人员查看日志",
    ),
    reason(
        "care.unknown",
        StatusCode::NOT_FOUND,
        "No such referral for you. Check the code, and that it names your hospital",
        "未找到该转诊。请核对转诊码，并确认其指定的是本院",
    ),
    reason(
        "care.expired",
        StatusCode::FORBIDDEN,
        "This referral has expired. Ask the patient for a new code",
        "该转诊已过期，请向患者索取新的转诊码",
    ),
    reason(
        "care.used",
        StatusCode::FORBIDDEN,
        "Another account has already used this code. Ask the patient for a new one",
        "该转诊码已被其他账户使用，请向患者索取新码",
    ),
    reason(
        "care.tries",
        StatusCode::TOO_MANY_REQUESTS,
        "Too many wrong codes. Try again in 15 minutes",
        "输错次数过多，请 15 分钟后再试",
    ),
    reason(
        "care.no_consent",
        StatusCode::FORBIDDEN,
        "The patient has not consented to this, or the consent has ended or been withdrawn",
        "患者未作此授权，或授权已到期、已撤回",
    ),
    reason(
        "care.no_contract",
        StatusCode::CONFLICT,
        "The patient's hospital has no open contract for this purpose and hospital",
        "患者所在医院没有适用于该用途和该医院的有效合同",
    ),
    reason(
        "care.no_records",
        StatusCode::NOT_FOUND,
        "The shared datasets have no records of this patient",
        "共享的数据集中没有该患者的记录",
    ),
    reason(
        "care.ambiguous",
        StatusCode::CONFLICT,
        "This record number has more than one person's data. The source hospital must correct it",
        "该病案号下混有不同人的资料，须由来源医院更正",
    ),
    reason(
        "care.view_only",
        StatusCode::FORBIDDEN,
        "These records are view only, and cannot be downloaded",
        "该病历仅供查看，不能下载",
    ),
    reason(
        "care.refused",
        StatusCode::FORBIDDEN,
        "The ledger did not allow these records to be opened",
        "账本未允许本次调阅",
    ),
    reason(
        "care.rules",
        StatusCode::CONFLICT,
        "The members must adopt rules 4 before referral codes can be used",
        "须先由成员表决采用第 4 版规则，才能使用转诊码",
    ),
    reason(
        "care.preparing",
        StatusCode::SERVICE_UNAVAILABLE,
        "The source hospital is still preparing its records. Try again in a minute",
        "来源医院正在准备病历，请一分钟后再试",
    ),
    reason(
        "care.unreachable",
        StatusCode::SERVICE_UNAVAILABLE,
        "The source hospital cannot be reached, so no records can be shown",
        "无法连接来源医院，暂时不能显示病历",
    ),
    reason(
        "care.failed",
        StatusCode::SERVICE_UNAVAILABLE,
        "The source hospital could not read the records. Its operator can check the log",
        "来源医院读取病历失败，请其运维人员查看日志",
    ),
    reason(
        "surveillance.not_allowed",
        StatusCode::FORBIDDEN,
        "The contract does not allow these counts to be reported or read",
        "合同不允许上报或读取这些计数",
    ),
    reason(
        "surveillance.other_node",
        StatusCode::FORBIDDEN,
        "Sign in at your own organisation's node",
        "请登录本机构的节点",
    ),
    reason(
        "surveillance.failed",
        StatusCode::SERVICE_UNAVAILABLE,
        "The counts could not be read or stored; see the node's log",
        "无法读取或保存计数，请查看节点日志",
    ),
    reason(
        "forecast.one_patient",
        StatusCode::UNPROCESSABLE_ENTITY,
        "Dry runs for a single patient are not allowed, since they would reveal the patient's \
         consent",
        "不提供针对单个患者的预测，以免透露其是否已授权",
    ),
    reason("node.busy", StatusCode::SERVICE_UNAVAILABLE, "The node is overloaded", "节点繁忙"),
    reason(
        "node.behind",
        StatusCode::SERVICE_UNAVAILABLE,
        "The node is behind the height that the client has seen",
        "节点尚未到达客户端已见的高度",
    ),
    reason(
        "node.not_ready",
        StatusCode::SERVICE_UNAVAILABLE,
        "The node is not in sync with the chain",
        "节点未就绪",
    ),
    reason(
        "custody.none",
        StatusCode::SERVICE_UNAVAILABLE,
        "Encrypted storage is disabled on this node",
        "该节点未参与托管",
    ),
    reason(
        "custody.no_committee",
        StatusCode::SERVICE_UNAVAILABLE,
        "There is no custody committee yet",
        "托管委员会尚未成立",
    ),
    reason(
        "custody.not_signed",
        StatusCode::UNAUTHORIZED,
        "The request signature is missing or invalid",
        "请求签名无效",
    ),
    reason(
        "custody.not_allowed",
        StatusCode::FORBIDDEN,
        "The account is not authorised for this request",
        "该账户无权提出此请求",
    ),
    reason(
        "custody.absent",
        StatusCode::NOT_FOUND,
        "The item is not stored on this node",
        "此处没有所求内容",
    ),
    reason(
        "custody.not_taken",
        StatusCode::UNPROCESSABLE_ENTITY,
        "The item was rejected",
        "不予接收",
    ),
    reason(
        "custody.full",
        StatusCode::INSUFFICIENT_STORAGE,
        "Insufficient storage",
        "存储空间不足",
    ),
    reason(
        "custody.slow",
        StatusCode::GATEWAY_TIMEOUT,
        "The request to the member timed out",
        "成员未及时应答",
    ),
    reason("custody.failed", StatusCode::BAD_GATEWAY, "The item is unavailable", "无法取得"),
    reason(
        "runner.other_node",
        StatusCode::FORBIDDEN,
        "Sign in at the node of the study's host",
        "请登录该研究托管方的节点",
    ),
    reason(
        "runner.no_delivery",
        StatusCode::CONFLICT,
        "No hospital has delivered data for this study",
        "尚无医院为该研究交付数据",
    ),
    reason(
        "runner.absent",
        StatusCode::SERVICE_UNAVAILABLE,
        "The host's runner does not answer; tell the host",
        "托管方的运行程序没有响应，请联系托管方",
    ),
    reason(
        "download.other_node",
        StatusCode::FORBIDDEN,
        "Sign in at your organisation's node, or at the data owner's",
        "请登录本机构或数据提供方的节点",
    ),
    reason(
        "download.other_key",
        StatusCode::FORBIDDEN,
        "Open the answer where you submitted the query",
        "请在提交查询的节点或命令行中查看结果",
    ),
    reason(
        "download.expired",
        StatusCode::FORBIDDEN,
        "This download has expired: start again from the release's page",
        "下载已失效，请在发布包页面重新下载",
    ),
    reason(
        "proof.too_large",
        StatusCode::UNPROCESSABLE_ENTITY,
        "Too many entries for one evidence file",
        "单个证明文件容纳不下",
    ),
    reason(
        "state.unreadable",
        StatusCode::INTERNAL_SERVER_ERROR,
        "This version cannot decode the ledger state",
        "状态数据无法读取",
    ),
    reason(
        "index.failed",
        StatusCode::INTERNAL_SERVER_ERROR,
        "The index is unavailable",
        "读模型无响应",
    ),
];

/// The title of the problem if the bytes are not a transaction.
const UNREADABLE: &str = "The transaction cannot be read";

impl Problem {
    /// A problem with one of the API's own reasons. INVARIANT: `code` is in [`REASONS`].
    pub(crate) fn of(code: &'static str) -> Self {
        match REASONS.iter().find(|reason| reason.code == code) {
            Some(reason) => Self::new(reason.status, code, reason.title),
            None => Self::new(
                StatusCode::INTERNAL_SERVER_ERROR,
                code,
                Text { en: "Failed", zh: "失败" },
            ),
        }
    }

    fn new(status: StatusCode, code: impl Into<Cow<'static, str>>, title: Text) -> Self {
        Self {
            status,
            code: code.into(),
            title,
            detail: title.en.to_owned(),
            extensions: Box::default(),
            retry_after: None,
        }
    }

    /// Adds an exact description of the fault.
    pub(crate) fn detail(mut self, detail: impl Into<String>) -> Self {
        self.detail = detail.into();
        self
    }

    /// Adds evidence that the object does not exist.
    pub(crate) fn proof(mut self, proof: Proof) -> Self {
        self.extensions.proof = Some(proof);
        self
    }

    /// Adds the reasons why the node is not ready.
    pub(crate) fn reasons(mut self, reasons: Vec<Notice>) -> Self {
        self.extensions.reasons = Some(reasons);
        self
    }

    /// Names the transaction that the problem is about.
    pub(crate) fn transaction(mut self, id: Digest) -> Self {
        self.extensions.id = Some(id);
        self
    }

    /// Adds the requested height and the node's own.
    pub(crate) fn heights(mut self, after: u64, height: u64) -> Self {
        (self.extensions.after, self.extensions.height) = (Some(after), Some(height));
        self
    }

    /// Sets the number of seconds after which the client may try again.
    pub(crate) fn retry_after(mut self, seconds: u32) -> Self {
        self.retry_after = Some(seconds);
        self
    }

    /// A problem with a reason of the ledger, by its name.
    fn ledger(code: &str, detail: String) -> Self {
        let reason =
            CATALOGUE.iter().flat_map(|module| module.iter()).find(|reason| reason.name == code);
        let (code, title) = match reason {
            // The rule's text looks like `TX-7: the nonce is used.`
            Some(reason) => {
                let en = reason.rule.trim().split_once(": ").map_or(reason.rule, |(_, says)| says);
                (Cow::Borrowed(reason.name), Text { en: en.trim_end_matches('.'), zh: reason.zh })
            }
            None => (Cow::Owned(code.to_owned()), Text { en: "A rule says no", zh: "规则不允许" }),
        };
        Self::new(status_of(&code), code, title).detail(detail)
    }

    /// The problem if a transaction, given by its bytes, was not accepted.
    pub(crate) fn not_taken(error: &SubmitError, bytes: &[u8]) -> Self {
        match error {
            SubmitError::Refused(refusal) => match Transaction::decode(bytes) {
                // If the bytes are no transaction, the answer names the place of the fault, also in
                // Chinese.
                Err(fault) => {
                    let title = Text { en: UNREADABLE, zh: fault.chinese() };
                    let mut problem = Self::new(status_of(fault.name()), fault.name(), title)
                        .detail(fault.to_string());
                    let facts = fault.facts();
                    problem.extensions.facts = (!facts.is_empty()).then(|| facts.as_slice().into());
                    problem
                }
                Ok(_) => Self::ledger(&refusal.code, refusal.message.clone()),
            },
            SubmitError::NotQueued(reason) => {
                let problem = match reason {
                    NotQueued::Duplicate => Self::of("mempool.duplicate"),
                    NotQueued::NonceTaken(_) => Self::of("mempool.nonce_taken"),
                    NotQueued::Full => Self::of("mempool.full").retry_after(1),
                    NotQueued::AccountFull => Self::of("mempool.account_full").retry_after(1),
                    NotQueued::TooLarge(_) => Self::of("mempool.too_large"),
                    NotQueued::Expired(_) => Self::of("mempool.expired"),
                };
                problem.detail(reason.to_string())
            }
            SubmitError::NoBlock => {
                Self::of("node.not_ready").detail(error.to_string()).retry_after(1)
            }
            SubmitError::Stopped => Self::of("node.stopped"),
        }
    }

    /// The body of the answer.
    pub(crate) fn to_json(&self) -> Value {
        let Extensions { facts, proof, reasons, id, after, height } = (*self.extensions).clone();
        let body = build!(ProblemBody {
            kind: format!("urn:medveil:{}", self.code),
            title: capitalised(self.title.en),
            title_zh: self.title.zh.to_owned(),
            status: self.status.as_u16(),
            detail: self.detail.clone(),
            code: self.code.to_string(),
            facts,
            proof,
            reasons,
            id,
            after,
            height
        });
        serde_json::to_value(body).expect("a problem has only string keys")
    }
}

impl From<ProveError> for Problem {
    fn from(error: ProveError) -> Self {
        let problem = match error {
            ProveError::NoSuchBlock(_) => Self::of("block.not_kept"),
            ProveError::NoSuchEntry { .. } => Self::of("event.not_found"),
            ProveError::Stopped => Self::of("node.stopped"),
            ProveError::NoBlock | ProveError::NoCertificate(_) | ProveError::TooFast => {
                Self::of("proof.not_ready").retry_after(1)
            }
        };
        problem.detail(error.to_string())
    }
}

impl From<ReadError> for Problem {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Engine(error) => error.into(),
            ReadError::Unreadable(_) => Problem::of("state.unreadable"),
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let body = self.to_json().to_string();
        let mut response =
            (self.status, [(header::CONTENT_TYPE, "application/problem+json")], body)
                .into_response();
        if let Some(seconds) = self.retry_after {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        response
    }
}

/// The Chinese text of a reason in a receipt.
pub(crate) fn chinese(name: &str) -> Option<&'static str> {
    CATALOGUE
        .iter()
        .flat_map(|module| module.iter())
        .find(|reason| reason.name == name)
        .map(|reason| reason.zh)
}

/// The HTTP status for a reason of the ledger.
fn status_of(code: &str) -> StatusCode {
    match code {
        "encoding.too_large" | "transaction.too_large" => StatusCode::PAYLOAD_TOO_LARGE,
        "transaction.nonce_used" => StatusCode::CONFLICT,
        "transaction.unknown_key" => StatusCode::UNAUTHORIZED,
        code if code.starts_with("encoding.") => StatusCode::BAD_REQUEST,
        code if code.starts_with("signature.") => StatusCode::UNAUTHORIZED,
        _ => StatusCode::UNPROCESSABLE_ENTITY,
    }
}

/// A text with a capital letter at its beginning.
pub(crate) fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_of_the_ledger_has_both_titles() {
        for reason in CATALOGUE.iter().flat_map(|module| module.iter()) {
            let problem = Problem::ledger(reason.name, "detail".to_owned()).to_json();
            assert_eq!(problem["type"], format!("urn:medveil:{}", reason.name));
            assert!(!problem["title"].as_str().unwrap().contains(": "), "{}", problem["title"]);
            assert!(!problem["title_zh"].as_str().unwrap().is_empty());
        }
    }

    #[test]
    fn reasons_have_one_code_each() {
        let mut codes: Vec<_> = REASONS.iter().map(|reason| reason.code).collect();
        codes.sort_unstable();
        assert!(codes.windows(2).all(|pair| pair[0] != pair[1]));
    }
}

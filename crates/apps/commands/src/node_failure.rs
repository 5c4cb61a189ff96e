//! Turns errors of a node, its folder and its clients into failures of a command, in the user's
//! language.

use medveil_client::{ClientError, Problem, RuleRefusal, SignerError};
use medveil_ledger::refusal::CATALOGUE;
use medveil_node::Refusal;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use crate::fact_text::with_dates;

/// A refusal of a node or its folder in the user's language, with its name.
pub fn refused(refusal: &Refusal, console: &Console) -> Failure {
    let text = console.say(
        format!("{} ({})", refusal.english(), refusal.name()),
        format!("{}（{}）", refusal.chinese(), refusal.name()),
    );
    match refusal {
        Refusal::File { .. }
        | Refusal::NotAFolder { .. }
        | Refusal::Configuration { .. }
        | Refusal::Members { .. }
        | Refusal::Genesis { .. }
        | Refusal::KeyDamaged { .. }
        | Refusal::StoreConfiguration { .. }
        | Refusal::UnknownPeer { .. } => Failure::Unusable(text),
        _ => Failure::Refused(text),
    }
}

/// The same for the start of a node. A service manager restarts the node after a failure, but not
/// after a wrong PIN, since a token allows only a few attempts.
pub fn refused_start(refusal: &Refusal, console: &Console) -> Failure {
    match (refusal, refused(refusal, console)) {
        (Refusal::TokenPin { .. } | Refusal::TokenLocked { .. }, failure) => {
            Failure::Final(failure.to_string())
        }
        (_, failure) => failure,
    }
}

/// A refusal of a key file or an account. It always means wrong usage, whatever the reason.
pub fn unusable(refusal: &Refusal, console: &Console) -> Failure {
    Failure::unusable(console.say(refusal.to_string(), refusal.chinese()))
}

/// The advice for a user whom a node asks to sign in.
const NO_ACCOUNT: (&str, &str) = (
    "the node requires authentication: name your account's key file with --account FILE, or in \
     MEDVEIL_ACCOUNT. On the node's machine, you can also run this as the node's user",
    "节点仅向已登录的账户显示此内容：请用 --account 或环境变量 MEDVEIL_ACCOUNT 指定账户密钥文件；\
     在节点主机上，也可以节点所用的系统用户运行此命令",
);

/// An error of a client that can end a command.
pub trait IntoFailure {
    /// The failure of the command. It is a refusal if the node understood the request and said no.
    fn failure(self, console: &Console) -> Failure;
}

impl IntoFailure for ClientError {
    fn failure(self, console: &Console) -> Failure {
        match self {
            ClientError::Problem(problem) if problem.status < 500 && problem.status != 429 => {
                Failure::Refused(problem_text(&problem, console))
            }
            ClientError::Problem(problem) => Failure::Unusable(problem_text(&problem, console)),
            ClientError::Unreachable(what) => Failure::Unusable(format!(
                "{}: {what}",
                console.text("the node cannot be reached", "无法连接节点")
            )),
            ClientError::Answer(what) => Failure::Unusable(format!(
                "{}: {what}",
                console.text("invalid response from the node", "节点的回答无法解读")
            )),
            ClientError::NoAccount => Failure::unusable(console.text(NO_ACCOUNT.0, NO_ACCOUNT.1)),
            ClientError::Key(refusal) => unusable(&refusal, console),
        }
    }
}

impl IntoFailure for SignerError {
    fn failure(mut self, console: &Console) -> Failure {
        if let SignerError::Refused(refusal) = &mut self {
            refusal.facts = with_dates(&refusal.facts);
        }
        let advice = match &self {
            SignerError::Refused(refusal) => advice(&refusal.name, console),
            _ => "",
        };
        let english = match &self {
            SignerError::Refused(refusal) if refusal.facts.is_empty() => {
                let facts = rule(&refusal.name).to_owned();
                RuleRefusal { facts, ..refusal.clone() }.to_string()
            }
            _ => self.to_string(),
        };
        let chinese = match self {
            SignerError::Client(error) => return error.failure(console),
            SignerError::UnknownAccount(account) => {
                format!("账本上没有此密钥对应的账户 account/{account}")
            }
            SignerError::NonceTaken => "该账户的其他交易总是先行入链，请重试".to_owned(),
            SignerError::Expired { id, expires } => {
                format!("至高度 {expires} 仍没有区块收录交易 {id}")
            }
            SignerError::Refused(RuleRefusal { name, facts, height, id, chinese: Some(title) }) => {
                let reason = if facts.is_empty() { name } else { format!("{name}：{facts}") };
                format!("被规则拒绝：{title}（{reason}）；已记录于高度 {height}，交易 {id}")
            }
            _ => english.clone(),
        };
        Failure::Refused(console.say(english, chinese) + advice)
    }
}

/// The rule behind a refusal, which explains one that compares no values.
fn rule(refusal: &str) -> &'static str {
    let known = CATALOGUE.iter().copied().flatten().find(|reason| reason.name == refusal);
    known.map_or("no details", |reason| reason.rule.trim().trim_end_matches('.'))
}

/// What the user can do about a refusal, on a line of its own.
fn advice(refusal: &str, console: &Console) -> &'static str {
    match refusal {
        "release.stale" => console.text(
            "\nConsents have changed. Try again when the hospital has made the next delivery.",
            "\n患者授权已有变更，请待医院生成下一次交付后重试。",
        ),
        "access.not_yours" => console.text(
            "\nThe account that is named here has applied for the data. For a project, it can add \
             you with `medveil project team`.",
            "\n此处所列账户为数据的申请人。若属项目，可请其用 `medveil project team` \
             将您加入项目组。",
        ),
        "parameters.no_change" => console.text(
            "\nThe consortium already has these values, so no vote is needed.",
            "\n联盟已在使用这些参数值，无需表决。",
        ),
        "incident.kind" => console.text(
            "\nThe cause does not fit this kind of object: see `medveil incident report --help`. \
             A recipient-breach needs access/ID, which `medveil audit trail release/ID` lists.",
            "\n各原因适用的对象见 `medveil incident report --help`。recipient-breach 须指定 \
             access/ID，可用 `medveil audit trail release/ID` 查到。",
        ),
        _ => "",
    }
}

/// A node's problem in the user's language, with its name and the compared values.
pub fn problem_text(problem: &Problem, console: &Console) -> String {
    let english = format!("{} ({})", problem.detail, problem.code);
    match &problem.chinese {
        Some(chinese) => {
            console.say(english, format!("{chinese}（{}：{}）", problem.code, problem.detail))
        }
        None => english,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use medveil_steward::console::Lang;

    fn failure(status: u16, lang: Lang) -> Failure {
        let problem = Problem {
            status,
            code: "transaction.nonce_used".into(),
            detail: "nonce 3 is used".into(),
            chinese: Some("交易序号已被使用".into()),
        };
        ClientError::Problem(Box::new(problem)).failure(&Console::new(Some(lang)))
    }

    #[test]
    fn a_problem_is_told_with_its_name_in_both_languages() {
        assert_eq!(failure(409, Lang::En).to_string(), "nonce 3 is used (transaction.nonce_used)");
        assert!(failure(409, Lang::Zh).to_string().starts_with("交易序号已被使用"));
    }

    #[test]
    fn a_busy_or_broken_node_has_not_refused() {
        assert!(matches!(failure(409, Lang::En), Failure::Refused(_)));
        assert!(matches!(failure(429, Lang::En), Failure::Unusable(_)));
        assert!(matches!(failure(503, Lang::En), Failure::Unusable(_)));
    }

    #[test]
    fn a_refusal_names_dates_in_both_languages() {
        let refusal = RuleRefusal {
            name: "request.over".into(),
            facts: "until_ms 1767225601000".into(),
            height: 8,
            id: "ab".into(),
            chinese: Some("授权已到期".into()),
        };
        for lang in [Lang::En, Lang::Zh] {
            let failure = SignerError::Refused(refusal.clone()).failure(&Console::new(Some(lang)));
            assert!(failure.to_string().contains("= 2026-01-01 00:00:01"), "{failure}");
        }
    }

    #[test]
    fn a_refusal_without_facts_is_explained() {
        let refusal = RuleRefusal {
            name: "parameters.no_change".into(),
            facts: String::new(),
            height: 8,
            id: "ab".into(),
            chinese: None,
        };
        let text = SignerError::Refused(refusal).failure(&Console::new(Some(Lang::En))).to_string();
        assert!(text.contains("no_change (PAR-3: ") && text.contains("already has"), "{text}");
    }
}

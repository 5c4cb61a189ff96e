//! Challenges: an auditor draws rows of a release at random, and checks them.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    Digest, ReleaseId, Text,
    action::AuditChallenge,
    role::Role,
    state::{
        challenge::{ANSWER_HEIGHTS, Challenge, MAX_ROWS, Verdict},
        contract::Contract,
        incident::Incident,
        organisation::Organisation,
        release::Release,
        request::Request,
    },
};
use medveil_protocol::{List, Record};

use super::{block_time, incidents, ledger::evidence};
use crate::{
    Console,
    actor::{self, Actor},
    form::Form,
    names::Names,
    node::Problem,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/challenges", get(challenges))
        .route("/challenges/{id}", get(challenge))
        .route("/releases/{id}/challenge", get(choose).post(draw))
}

/// The numbers of rows to choose from, each with the percentage of wrong rows that it finds with a
/// probability of 95 %: n draws find a fraction p with 1 - (1 - p)^n.
const ROWS: [(u32, &str); 3] = [(60, "5 %"), (300, "1 %"), (3000, "0.1 %")];

/// The verdict on a challenge.
fn verdict(look: &Look, value: &Challenge) -> Html {
    match (value.verdict, value.answer.is_none()) {
        (Some(Verdict::Passed), _) => parts::mark(Tone::Good, look.say("passed", "通过")),
        (Some(verdict), _) => html! {
            (parts::mark(Tone::Bad, look.say("failed", "未通过"))) " "
            (look.say(&verdict.name().replace('-', " "), verdict.chinese()))
        },
        (None, true) => parts::mark(Tone::Waiting, look.say("awaiting an answer", "等待答复")),
        (None, false) => parts::mark(Tone::Waiting, look.say("answered", "已答复")),
    }
}

async fn challenges(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let (challenges, latest, names) = futures::try_join!(
        visit.get::<List<Record<Challenge>>>(format!(
            "challenges?limit=50{}",
            cursor.unwrap_or_default()
        )),
        visit.get::<List<Record<Incident>>>("incidents?limit=10"),
        Names::ask(&visit),
    )?;
    let look = &*visit;
    let columns = [
        (look.say("Started", "时间"), false),
        (look.say("Auditor", "审计方"), false),
        (look.say("Data owner", "数据方"), false),
        (look.say("Rows", "抽样行数"), true),
        (look.say("Verdict", "结论"), false),
        (look.say("Challenge", "质询"), false),
    ];
    let rows = challenges.items.iter().map(|item| {
        let value = &item.value;
        vec![
            parts::created(item),
            names.link(value.organisation),
            names.link(value.owner),
            html! { (parts::number(value.rows)) },
            verdict(look, value),
            parts::link("challenge", &item.id),
        ]
    });
    let title = look.say("Challenges", "质询");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "An auditor samples rows of a release and checks them against the contract's plan.",
                "审计方随机抽取发布包中的记录，核验其是否按合同方案处理。"
            ))
        }
        p {
            a href="/releases" {
                (look.say("Choose a release to challenge", "选择要质询的发布包"))
            }
        }
        (parts::table(look, look.say("Challenges", "质询"), &columns, rows))
        (parts::next(look, &challenges, &[]))
        h2 { (look.say("Latest incidents", "最新安全事件")) }
        (incidents::table(look, &names, &latest))
        p { a href="/incidents" { (look.say("All incidents", "全部安全事件")) } }
    }))
}

async fn challenge(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Challenge>>(format!("challenges/{}", part(&id))).await?;
    let names = Names::ask(&visit).await?;
    let look = &*visit;
    let value = &found.value;
    let title = look.say("Challenge", "质询");
    let due = block_time::deadline(&visit, value.due).await?;
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p { (verdict(look, value)) }
        (parts::facts([
            (look.say("Auditor", "审计方").to_owned(), names.link(value.organisation)),
            (look.say("Data owner", "数据方").to_owned(), names.link(value.owner)),
            (look.say("Release", "发布包").to_owned(), parts::link("release", &value.release)),
            (
                look.say("Sample size", "抽样行数").to_owned(),
                html! { (parts::number(value.rows)) }
            ),
            (look.say("Answer due", "答复期限").to_owned(), due),
        ]))
        @if value.verdict.is_none() { (check(look, &id, value)) }
        (evidence(look, &format!("/api/v1/challenges/{}", part(&id))))
    }))
}

/// How the auditor checks the rows. That runs the contract's plan, so it needs the program.
fn check(look: &Look, id: &str, value: &Challenge) -> Html {
    let reader: String = value.reader.to_string().chars().take(16).collect();
    let secret = format!("challenge-of-{reader}.secret");
    html! {
        h2 { (look.say("For the auditor: check the rows", "审计方：核验抽中的记录")) }
        p { (look.say(
            "This command checks the sample against the plan and records the verdict. Run it \
             in the folder with the secret file:",
            "以下命令对照方案核验样本并提交结论，请在密钥文件所在目录运行："
        )) }
        pre .said {
            "chmod 600 " (secret) "\n"
            "medveil audit check " (id) " \\\n  --secret " (secret)
            " \\\n  --owner-node " (look.say("ADDRESS-OF-THE-OWNER'S-NODE", "数据方节点地址"))
            " --account " (look.say("YOUR-KEY-FILE", "您的密钥文件"))
        }
    }
}

/// A release that may be challenged.
struct Challenged {
    id: ReleaseId,
    version: u64,
    owner: String,
}

impl Challenged {
    /// The release, if the visitor may challenge it (CHA-1).
    async fn find(visit: &Visit, id: &str) -> Result<(Self, Actor), Fault> {
        let actor = Actor::for_action(visit, "audit.challenge").await?;
        let member = visit
            .get::<Record<Organisation>>(format!("members/{}", part(actor.organisation.as_str())))
            .await?;
        let found = visit.get::<Record<Release>>(format!("releases/{}", part(id))).await?;
        if member.value.role != Role::Regulator {
            let request = found.value.request;
            let request = visit.get::<Record<Request>>(format!("requests/{request}")).await?;
            let contract = request.value.ask.contract;
            let contract = visit.get::<Record<Contract>>(format!("contracts/{contract}")).await?;
            if !actor.is_among(&contract.value.terms.approvals.committee) {
                let title = Text {
                    en: "Only regulators and the contract's committee may challenge a release"
                        .to_owned(),
                    zh: "仅监管机构及合同委员会成员可质询发布包".to_owned(),
                };
                return Err(actor::refused(visit, "challenge.not_auditor", title));
            }
        }
        let release = Self {
            id: id.parse().map_err(|_| unreadable(visit))?,
            version: found.version,
            owner: found.value.organisation.to_string(),
        };
        Ok((release, actor))
    }
}

/// Asks how many rows are to be drawn.
async fn choose(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (release, _) = Challenged::find(&visit, &id).await?;
    let names = Names::ask(&visit).await?;
    let look = &*visit;
    let title = look.say("Challenge a release", "质询发布包");
    Ok(visit.page(title).script("challenge.js").body(html! {
        h1 { (title) }
        p .lead {
            (look.say("Check for yourself whether ", "亲自核验 ")) bdi {
                (names.of(&release.owner))
            }
            (look.say(" complied with the contract.", " 是否遵守了合同。"))
        }
        form .panel method="post" action={ "/releases/" (release.id) "/challenge" } data-challenge {
            fieldset {
                legend { (look.say("How many rows?", "抽取多少行？")) }
                @for (rows, share) in ROWS {
                    label .check {
                        input type="radio" name="rows" value=(rows) checked[rows == 300];
                        span {
                            (rows) (look.say(
                                " rows: detects an error rate of ",
                                " 行：若有 "
                            )) (share)
                            (look.say(
                                " with 95 % probability",
                                " 的记录有误，有 95 % 的把握发现"
                            ))
                        }
                    }
                }
            }
            p { (look.say(
                "Only a part of a dataset may be opened in a year, so you may get fewer rows. \
                 The challenge's page shows how many.",
                "每个数据集每年只能开启一部分记录，实际行数可能较少，以质询页面为准。"
            )) }
            input type="hidden" name="reader";
            p { (look.say(
                "Your browser makes a one-time key and saves its secret as a file. Only with this \
                 file can the rows be read, so keep it until the verdict.",
                "浏览器将生成一次性密钥，并将其私钥保存为文件。只有凭此文件才能读取抽中的记录，\
                 请保管至作出结论。"
            )) }
            p .wrong role="alert" {}
            button disabled { (look.say("Save the secret and continue", "保存密钥文件并继续")) }
        }
        (signing::messages(look))
    }))
}

/// Asks for the signature that draws the rows.
async fn draw(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    const TITLE: Text = Text {
        en: "The browser generated no key; try again",
        zh: "浏览器未能生成密钥，请重试",
    };
    let (release, actor) = Challenged::find(&visit, &id).await?;
    let names = Names::ask(&visit).await?;
    let rows = form.get("rows").parse::<u32>().ok().filter(|rows| (1..=MAX_ROWS).contains(rows));
    let chosen = rows.zip(form.get("reader").parse::<Digest>().ok());
    let chosen = chosen.ok_or_else(|| visit.fault(Problem::new(422, "request.malformed", TITLE)));
    let (rows, reader): (u32, Digest) = chosen?;
    let look = &*visit;
    let owner = names.of(&release.owner);
    let due = block_time::deadline(&visit, visit.tip().await?.1.height + ANSWER_HEIGHTS).await?;
    let asked = Asked {
        title: look.say("Start the challenge", "发起质询"),
        words: html! {
            p .sentence {
                bdi { (owner) } (look.say(" must disclose up to ", " 须提供至多 "))
                (parts::number(rows))
                (look.say(" rows to you. Your signature seeds the sample, so nobody can choose it.",
                          " 行记录。记录由您的签名随机抽取，事先无人能够预知或选择。"))
            }
            ul .notes {
                li {
                    (look.say("The answer is due ", "答复期限：")) (due)
                    (look.say(
                        ". After that, you can declare the challenge failed.",
                        "。逾期可判定为未通过。"
                    ))
                }
                li {
                    (look.say(
                        "All members see the challenge and verdict. Only you can read the rows.",
                        "全体成员可见质询及结论，样本仅您可读。"
                    ))
                }
                li { (look.say("A challenge cannot be withdrawn. A release that fails is blocked.",
                               "质询不可撤回。若未通过，发布包将被停用。")) }
                li {
                    (look.say("Keep this file: ", "请保管文件：")) code {
                        "challenge-of-" (reader.to_string()[..16]) ".secret"
                    }
                }
            }
        },
        signers: actor.accounts,
        back: "/challenges".to_owned(),
        at_once: false,
    };
    let action = AuditChallenge { release: release.id, version: release.version, rows, reader };
    signing::ask(&visit, action, asked).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rows_find_what_the_page_says() {
        for (rows, share) in ROWS {
            let share: f64 = share.trim_end_matches(" %").parse().unwrap();
            let found = 1.0 - (1.0 - share / 100.0).powi(rows as i32);
            assert!((0.95..0.955).contains(&found), "{rows}: {found}");
        }
    }
}

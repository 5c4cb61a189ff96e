//! Downloads a release and decrypts it on this computer, so that no node sees its key.

use std::{ffi::OsString, sync::Arc};

use axum::{
    Form, Router,
    extract::Path as At,
    response::{Redirect, Response},
    routing::{get, post},
};
use maud::{Html, html};
use medveil_web::Look;

use super::{
    Desk, Visitor, backend,
    failure::{self, FailurePage},
    files::{Item, links, list, send_all, send_one},
    job::{Job, Outcome, PAGE_TIMEOUT},
    sample::words,
    tools::{Failed, Tools},
    waiting,
    work::{Folder, json},
};
use crate::parts::{Tone, mark, text};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/fetch", get(form).post(begin))
        .route("/fetch/{id}", get(show))
        .route("/fetch/{id}/zip", get(zip))
        .route("/fetch/{id}/files/{number}", get(file))
        .route("/fetch/{id}/remove", post(remove))
}

/// A download. Dropping it deletes its folder.
pub(super) struct Fetch {
    /// The values typed into the form, kept for another attempt.
    typed: Typed,
    folder: Folder,
    job: Job<Fetched>,
}

/// The fields of the form.
#[derive(Default)]
struct Typed {
    release: String,
    account: String,
}

/// A decrypted release.
struct Fetched {
    /// The access on the ledger.
    access: String,
    files: Vec<Item>,
    /// Whether the files are what the receipt says.
    holds: bool,
}

/// The node of this machine.
pub(super) const NODE: &str = "http://127.0.0.1:8080";

/// Splits the address of a release's page, `http://node/releases/ID`. An id alone means a release
/// at the node of this machine.
fn place(address: &str) -> (&str, &str) {
    let (node, release) = address.trim().split_once("/releases/").unwrap_or((NODE, address.trim()));
    (node, release.split(['/', '?', '#']).next().unwrap_or_default())
}

async fn form(visitor: Visitor) -> Response {
    let look = &visitor.look;
    let title = look.say("Open a release", "打开发布包");
    visitor.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "Decrypt a release on this computer, through any member's node. You can also \
                 download it from its page in the console. Each access is checked and logged.",
                "通过任一成员的节点获取发布包，并在本机解密；也可在控制台的发布包页面直接下载。\
                 每次访问都会核验并记录。"
            ))
        }
        (fields(look, &Typed::default()))
    })
}

fn fields(look: &Look, typed: &Typed) -> Html {
    html! {
        form method="post" action="/fetch" {
            label .field {
                strong { (look.say("Address of the release", "发布包页面的网址")) }
                input name="release" required maxlength="500" value=(typed.release) placeholder={
                    (NODE) "/releases/…"
                };
                small {
                    (look.say(
                        "Copy it from the page of the release. If your node runs on this machine, \
                         the release's id is enough.",
                        "从发布包页面复制。若节点在本机运行，填写发布包编号即可。"
                    ))
                }
            }
            label .field {
                strong { (look.say("Your account's key file", "您的账户密钥文件")) }
                input name="account" required value=(typed.account) placeholder="researcher.key";
                small {
                    (look.say(
                        "It signs your request here, and does not leave this machine.",
                        "用于在本机签署申请，不会离开本机。"
                    ))
                }
            }
            button { (look.say("Open", "打开")) }
        }
    }
}

async fn begin(
    visitor: Visitor,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Redirect, FailurePage> {
    let field = |wanted: &str| {
        let found = fields.iter().find(|(name, _)| name == wanted);
        found.map(|(_, value)| value.as_str()).unwrap_or_default()
    };
    let typed =
        Typed { release: field("release").to_owned(), account: field("account").to_owned() };
    let (node, release) = place(&typed.release);
    let account = super::release::place(&typed.account);
    let folder = Folder::new().map_err(|error| visitor.failure(error.into(), None))?;
    // With `=` and after `--`, nothing that a person writes is an option.
    let mut arguments = words(&["release", "fetch", "--json", "--out", "release"]);
    let mut key = OsString::from("--account=");
    key.push(account);
    arguments.extend([key, format!("--node={node}").into(), "--".into(), release.into()]);
    let job = Job::start(fetch(Arc::clone(&visitor.desk.0.tools), folder.aside(), arguments));
    let id = visitor.desk.fetches(|all| {
        let id = all.last_key_value().map_or(1, |(last, _)| last + 1);
        all.insert(id, Arc::new(Fetch { typed, folder, job }));
        id
    });
    Ok(Redirect::to(&format!("/fetch/{id}")))
}

async fn fetch(
    tools: Arc<dyn Tools>,
    folder: std::path::PathBuf,
    arguments: Vec<OsString>,
) -> Result<Fetched, Failed> {
    let fetched = json(&tools.run(&folder, arguments).await?)?;
    let holds = backend::verify(&folder).await.is_ok();
    Ok(Fetched { access: text(&fetched["access"]), files: list(&folder.join("release")), holds })
}

async fn show(visitor: Visitor, At(id): At<u64>) -> Result<Response, FailurePage> {
    let fetch = visitor.fetch(id)?;
    let look = &visitor.look;
    let fetched = match fetch.job.outcome(PAGE_TIMEOUT).await {
        None => {
            let title = look.say("Opening the release", "正在打开发布包");
            let seconds = fetch.job.seconds();
            return Ok(waiting(&visitor, title, seconds, html! {}, &format!("/fetch/{id}/remove")));
        }
        Some(Err(failed)) => {
            let title = failure::title(look, &failed);
            return Ok(visitor.page(title).status(422).body(html! {
                h1 { (title) }
                (failure::explained(look, &failed))
                h2 { (look.say("Try again", "重试")) }
                (fields(look, &fetch.typed))
            }));
        }
        Some(Ok(fetched)) => fetched,
    };
    let title = look.say("Release decrypted", "发布包已解密");
    Ok(visitor.page(title).body(html! {
        h1 { (title) }
        p {
            @if fetched.holds {
                (mark(
                    Tone::Good,
                    look.say("Verified against the receipt", "已核验：与回执一致")
                ))
            } @else {
                (mark(
                    Tone::Bad,
                    look.say(
                        "Verification failed: do not use the data, and tell the hospital",
                        "核验未通过：请勿使用，并告知医院"
                    )
                ))
            }
        }
        (links(look, &fetched.files, &format!("/fetch/{id}")))
        p .note {
            (look.say("Your access is logged as ", "本次访问已记入审计日志："))
            code { "access/" (fetched.access) } ". "
            (look.say(
                "The desk deletes its copy on exit. Store and destroy yours as the contract \
                 requires.",
                "程序结束时会删除此处的副本。请按合同规定的地点和期限保存您的副本。"
            ))
        }
        form method="post" action={ "/fetch/" (id) "/remove" } {
            button .quiet { (look.say("Remove this copy now", "立即删除此副本")) }
        }
    }))
}

async fn zip(visitor: Visitor, At(id): At<u64>) -> Result<Response, FailurePage> {
    let fetch = visitor.fetch(id)?;
    let fetched = visitor.fetched(&fetch).await?;
    let target = fetch.folder.aside().join("release.zip");
    let sent = send_all(fetched.files.clone(), target).await;
    sent.map_err(|failed| visitor.failure(failed, None))
}

async fn file(
    visitor: Visitor,
    At((id, number)): At<(u64, usize)>,
) -> Result<Response, FailurePage> {
    let fetched = visitor.fetched(&*visitor.fetch(id)?).await?;
    match send_one(&fetched.files, number).await {
        Some(sent) => sent.map_err(|failed| visitor.failure(failed, None)),
        None => Err(FailurePage::gone(visitor.look)),
    }
}

async fn remove(visitor: Visitor, At(id): At<u64>) -> Redirect {
    visitor.desk.fetches(|all| all.remove(&id));
    Redirect::to("/")
}

impl Visitor {
    fn fetch(&self, id: u64) -> Result<Arc<Fetch>, FailurePage> {
        let found = self.desk.fetches(|all| all.get(&id).cloned());
        found.ok_or_else(|| FailurePage::gone(self.look.clone()))
    }

    /// The fetched release, if it has arrived.
    async fn fetched(&self, fetch: &Fetch) -> Result<Arc<Fetched>, FailurePage> {
        let outcome: Option<Outcome<Fetched>> = fetch.job.outcome(PAGE_TIMEOUT).await;
        outcome.and_then(Result::ok).ok_or_else(|| FailurePage::gone(self.look.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_names_node_and_release() {
        let address = "https://node.example:8443/releases/9f86?lang=zh ";
        assert_eq!(place(address), ("https://node.example:8443", "9f86"));
        assert_eq!(place(" 9f86 "), (NODE, "9f86"));
    }
}

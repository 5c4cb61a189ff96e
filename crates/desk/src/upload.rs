//! The first page: files are dropped, chosen, or named by their path.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use axum::{
    Form, Router,
    extract::{DefaultBodyLimit, Multipart, Path as At, State, multipart::Field},
    response::{Redirect, Response},
    routing::{get, post},
};
use maud::{Markup, html};
use medveil_errors::message;
use tokio::{fs::File, io::AsyncWriteExt as _};

use super::{
    Desk, Visitor,
    failure::FailurePage,
    files::{files_under, size},
    tools::Failed,
    work::{Folder, Work},
};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/", get(files))
        .route("/files", post(receive).layer(DefaultBodyLimit::disable()))
        .route("/folder", post(open))
        .route("/data/{id}/remove", post(remove))
        .route("/data/{id}/stop", post(stop))
}

/// The most bytes that are copied. A file that is named by its path has no limit.
const MOST: u64 = 4_000_000_000;

async fn files(visitor: Visitor) -> Response {
    let works = visitor.desk.works(|works| works.values().cloned().collect::<Vec<_>>());
    let look = &visitor.look;
    let title = look.say("De-identify a table", "表格去标识化");
    visitor.page(title).script("drop.js").body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "Drop a file with patients' data. You read what is in it, choose what it is for, \
                 and get a file that you may hand over, with a report.",
                "放入含患者数据的文件，查看其内容，选择用途，即可得到可交付的文件及报告。"
            ))
        }
        form .drop method="post" action="/files" enctype="multipart/form-data" data-most=(MOST)
            data-busy=(look.say("Copying…", "正在复制……"))
            data-large=(
                look.say(
                    "This is larger than 4 GB. Give its path below.",
                    "文件超过 4 GB，请在下方填写其路径。"
                )
            )
            data-folder=(
                look.say(
                    "This is a folder. Give its path below.", "这是文件夹，请在下方填写其路径。"
                )
            ) {
            label for="file" {
                strong {
                    (look.say("Drop files here, or choose them", "将文件拖到此处，或点击选择"))
                }
                span {
                    (look.say(
                        "CSV, Excel, OpenDocument, Parquet, FHIR, HL7 v2, DICOM; up to 4 GB \
                         together",
                        "CSV、Excel、OpenDocument、Parquet、FHIR、HL7 v2、DICOM；合计不超过 4 GB"
                    ))
                }
            }
            input #file type="file" name="file" multiple required;
            button { (look.say("Read them", "读取")) }
            p .told role="status" {}
        }
        details .panel {
            summary {
                (look.say(
                    "Or give the path of a file or folder on this machine",
                    "或填写本机文件或文件夹的路径"
                ))
            }
            form .filters method="post" action="/folder" {
                label {
                    (look.say(
                        "Path", "路径"
                    )) input .wide name="path" required placeholder="/data/extract";
                }
                button { (look.say("Read it", "读取")) }
            }
            p .note {
                (look.say("It is read where it is. No copy is made.", "在原处读取，不产生副本。"))
            }
        }
        p .links {
            a href="/fetch" {
                (look.say(
                    "Open a release that a consortium keeps for you", "打开联盟为您保管的发布数据"
                ))
            }
        }
        @if !works.is_empty() {
            h2 { (look.say("Your files", "您的文件")) }
            ul .works { @for work in &works { li { (row(look, work)) } } }
        }
    })
}

fn row(look: &medveil_web::Look, work: &Work) -> Markup {
    html! {
        a href={ "/data/" (work.id) } { bdi { (work.names.join(", ")) } }
        span .note { (size(work.bytes)) }
        form method="post" action={ "/data/" (work.id) "/remove" } {
            button .quiet aria-label={ (look.say("Close", "关闭")) " " (work.names.join(", ")) } {
                (look.say("Close", "关闭"))
            }
        }
    }
}

/// Copies files into a private folder while they arrive.
async fn receive(visitor: Visitor, mut form: Multipart) -> Result<Redirect, FailurePage> {
    let taken = take(&mut form).await;
    // A browser shows an answer only when it has sent everything.
    while let Ok(Some(mut field)) = form.next_field().await {
        while let Ok(Some(_)) = field.chunk().await {}
    }
    let (folder, names, bytes) = taken.map_err(|failed| visitor.failure(failed, None))?;
    let inputs = names.iter().map(PathBuf::from).collect();
    Ok(visitor.desk.begin(names, bytes, inputs, folder))
}

async fn take(form: &mut Multipart) -> Result<(Folder, Vec<String>, u64), Failed> {
    let folder = Folder::new()?;
    let (mut names, mut bytes) = (Vec::new(), 0);
    while let Some(mut field) = form.next_field().await.map_err(Failed::new)? {
        let Some(name) = field.file_name().filter(|name| !name.is_empty()) else { continue };
        let name = free_name(&plain_name(name), &names);
        let written = write(&mut field, &folder.inputs().join(&name), &mut bytes).await;
        if let Err(failed) = written {
            while let Ok(Some(_)) = field.chunk().await {}
            return Err(failed);
        }
        names.push(name);
    }
    if names.is_empty() {
        return Err(Failed::coded(message!("input.empty", "the file is empty", "文件为空")));
    }
    Ok((folder, names, bytes))
}

async fn write(field: &mut Field<'_>, path: &Path, bytes: &mut u64) -> Result<(), Failed> {
    let mut file = File::create_new(path).await?;
    while let Some(chunk) = field.chunk().await.map_err(Failed::new)? {
        *bytes += chunk.len() as u64;
        if *bytes > MOST {
            return Err(Failed::coded(message!(
                "desk.upload_too_large",
                "the files are larger than the limit of 4 GB",
                "文件超过 4 GB 的上限"
            )));
        }
        file.write_all(&chunk).await?;
    }
    Ok(file.flush().await?)
}

/// The name of a file without folders and without what no name of a file should have.
fn plain_name(name: &str) -> String {
    let name = name.rsplit(['/', '\\']).next().unwrap_or_default();
    let name: String = name.chars().filter(|letter| !letter.is_control()).collect();
    // A name that begins with `-` would be an option, one with `.` would be hidden.
    let name = name.trim().trim_start_matches(['-', '.']);
    if name.is_empty() { "table".to_owned() } else { name.to_owned() }
}

/// The name, or `name-2` if there is such a file already.
fn free_name(name: &str, taken: &[String]) -> String {
    let is_free = |name: &String| !taken.iter().any(|taken| taken.eq_ignore_ascii_case(name));
    let (stem, ending) = name.split_once('.').unwrap_or((name, ""));
    let numbered = (2..).map(|number| match ending {
        "" => format!("{stem}-{number}"),
        _ => format!("{stem}-{number}.{ending}"),
    });
    std::iter::once(name.to_owned()).chain(numbered).find(is_free).unwrap_or_default()
}

/// Reads a file or a folder where it is.
async fn open(
    visitor: Visitor,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Redirect, FailurePage> {
    let path = fields.into_iter().find(|(name, _)| name == "path").unwrap_or_default().1;
    let opened = async {
        let path = tokio::fs::canonicalize(path.trim()).await?;
        let bytes = match tokio::fs::metadata(&path).await? {
            it if it.is_dir() => {
                let files = files_under(&path);
                files.iter().filter_map(|file| Some(file.metadata().ok()?.len())).sum()
            }
            it => it.len(),
        };
        Ok::<_, Failed>((path, bytes, Folder::new()?))
    };
    let (path, bytes, folder) = opened.await.map_err(|failed| visitor.failure(failed, None))?;
    let name = path.file_name().unwrap_or(path.as_os_str()).to_string_lossy().into_owned();
    Ok(visitor.desk.begin(vec![name], bytes, vec![path], folder))
}

impl Desk {
    /// Begins a piece of work, and leads to its first page.
    fn begin(
        &self,
        names: Vec<String>,
        bytes: u64,
        inputs: Vec<PathBuf>,
        folder: Folder,
    ) -> Redirect {
        let id = self.works(|works| {
            let id = works.last_key_value().map_or(1, |(last, _)| last + 1);
            works.insert(id, Arc::new(Work::new(id, names, bytes, inputs, folder)));
            id
        });
        Redirect::to(&format!("/data/{id}"))
    }
}

async fn remove(State(desk): State<Desk>, At(id): At<u64>) -> Redirect {
    desk.works(|works| works.remove(&id));
    Redirect::to("/")
}

async fn stop(visitor: Visitor, At(id): At<u64>) -> Result<Redirect, FailurePage> {
    visitor.work(id)?.stop();
    Ok(Redirect::to("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_in_their_folder() {
        assert_eq!(plain_name("../../etc/passwd"), "passwd");
        assert_eq!(plain_name("C:\\data\\门诊 2024.csv"), "门诊 2024.csv");
        assert_eq!(plain_name("--out"), "out");
        assert_eq!(plain_name(".."), "table");
    }

    #[test]
    fn a_second_file_of_a_name_is_numbered() {
        let taken = ["a.csv.gz".to_owned()];
        assert_eq!(free_name("A.csv.gz", &taken), "A-2.csv.gz");
        assert_eq!(free_name("b.csv", &taken), "b.csv");
    }
}

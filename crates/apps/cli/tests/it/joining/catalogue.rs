//! Descriptions and applications between members.

use medveil_client::{Client, ClientError, Identity, Key};
use medveil_ledger::Digest;
use medveil_node::AccountKey;
use medveil_node::custody::auth::{Line, REQUEST_HEADER};
use serde_json::{Value, json};

use super::{Consortium, TIMEOUT, wait_for};

const APPLICATION: &str = "--title <i>Statins --aim <i>Compare --investigator <i>王芳";

/// `a` owns the data, `b` applies, `c` is the committee, and `d` has no part in the request.
#[test]
fn descriptions_reach_all_members_and_applications_only_the_parties() {
    let mut net = Consortium::found(&["a", "b", "c", "d"]);
    net.start(&["a", "b", "c", "d"]);
    net.extract();
    let dataset = describe(&net);
    let (request, file) = apply(&net);
    exclude_outsiders(&net, &request, &file);

    let committee = client(&net, "c");
    committee.dossier(request.parse().unwrap()).unwrap();
    for (path, texts) in [
        (format!("/requests/{request}"), &["Statins", "Compare", "王芳", "p.pdf", "Expired"][..]),
        ("/requests".to_owned(), &["Statins"]),
        (format!("/datasets/{dataset}"), &["Diabetes", "Sex"]),
        ("/datasets?lang=zh".to_owned(), &["糖尿病门诊"]),
        ("/search?q=gender".to_owned(), &["Diabetes"]),
    ] {
        let page = String::from_utf8(committee.get_bytes(&path).unwrap()).unwrap();
        assert!(texts.iter().all(|text| page.contains(&format!("&lt;i&gt;{text}"))), "{path}");
        assert!(!page.contains("<i>"), "{path}");
    }

    let copy = format!("data/documents/b/{file}");
    net.ok("node recovery-key --dir c --out recovery.key");
    net.ok("node backup --dir c --out backup");
    net.ok("node restore --from backup --recovery-key recovery.key --dir restored");
    assert_eq!(net.home.read(&format!("restored/{copy}")), net.home.read(&format!("b/{copy}")));
    net.home.write(&format!("b/{copy}"), "damaged");
    net.ok(&format!("request read {request} --out repaired @b +b"));
    assert_eq!(net.home.text("repaired/<i>p.pdf"), "the protocol");
}

#[test]
fn a_draft_has_no_patient_data_from_headers_or_file_names() {
    let mut net = Consortium::found(&["a"]);
    net.start(&["a"]);
    net.extract();
    net.home.write("extract/ZhangWei.csv", "PATIENT,pulse\nP00001,70\nP00001,72\n");
    net.home.write(
        "extract/kin_P00007.csv",
        "PATIENT,with_P00003,on_20240301\nP00001,1,0\nP00002,0,1\n",
    );
    let added = net.ok("dataset add extract --label visits --dir a --title Visits @a +a");
    assert_eq!(added["contents"]["omitted_variables"], 2);
    net.ok("dataset describe a/visits --dir a --out draft.toml @a +a");
    net.ok("dataset describe a/visits --from draft.toml @a +a");
    let figures = |flags: &str| {
        let described = net.ok(&format!("dataset describe a/visits {flags} @a +a"));
        described["description"]["profile"].is_object()
    };
    // Figures are published only on request, and then stay until they are removed.
    assert!(added["contents"]["profile"].is_null());
    let published = ["--dir a", "--dir a --profile", "--no-profile", "--dir a --profile"];
    assert_eq!(published.map(figures), [false, true, false, true]);
    assert!(figures("--dir a"));
    let published = net.ok("dataset describe a/visits @a")["description"].to_string();
    assert!(["pulse", "kin", "GENDER"].iter().all(|name| published.contains(name)));
    assert!(!["Zhang", "P0000", "2024"].iter().any(|value| published.contains(value)));
}

#[test]
fn a_title_publishes_only_the_names_of_confirmed_columns() {
    let mut net = Consortium::found(&["a"]);
    net.start(&["a"]);
    net.extract();
    let published = || net.ok("dataset describe a/visits @a")["description"].to_string();

    let said = net.run("dataset add extract --label visits --dir a --title Visits @a +a");
    assert!(said.stderr.contains("unconfirmed columns left out"), "{}", said.all());
    assert!(published().contains("Visits") && !published().contains("GENDER"));

    net.ok("review extract --schema a/plans/schemas/visits.toml --by Lin --confirm all");
    net.ok("dataset describe a/visits --dir a @a +a");
    assert!(published().contains("GENDER"));
}

#[test]
fn a_new_node_names_its_organisation_before_it_validates() {
    let mut net = Consortium::found(&["a"]);
    let genesis = net.home.text("net/genesis.toml");
    net.home.write("net/genesis.toml", genesis.replace("epoch-length = 16", "epoch-length = 9000"));
    net.start(&["a"]);
    net.card("b", "--role research --genesis net/genesis.toml");
    net.ok("governance propose admit b/card.toml @a +a");
    net.start(&["b"]);
    let named = || net.get("b", "status").filter(|status| status["organisation"] == "b");
    assert_eq!(wait_for("the name", TIMEOUT, named)["validator"], false);
}

fn describe(net: &Consortium) -> String {
    let add = "dataset add extract --label visits --dir a --title <i>Diabetes --period 2015.. @a";
    net.refused(&format!("{add} +b"), "only its owner");
    let dataset = text(&net.ok(&format!("{add} +a"))["dataset"]);
    net.ok("dataset describe a/visits --title-zh <i>糖尿病门诊 --dir a --out draft.toml @a");
    let draft = net.home.text("draft.toml").replace("\"Sex", "\"<i>Sex");
    net.home.write("typo.toml", draft.replace("label_zh", "label_cn"));
    net.refused("dataset describe a/visits --from typo.toml @a +a", "unknown field");
    net.home.write("draft.toml", draft);
    net.ok("dataset describe a/visits --from draft.toml --dir a @a +a");

    // A later note of another member does not replace the description.
    note(net, "d", &format!("dataset/{dataset}"), &format!("6d766464{:056}", 0));
    for (words, count) in
        [("糖尿病 性别", 1), ("ＤＩＡＢ sex", 1), ("sex flu", 0), ("--year 2014", 0)]
    {
        let found = net.ok(&format!("dataset search {words} @d +d"));
        assert_eq!(found["items"].as_array().unwrap().len(), count, "{words}");
    }
    dataset
}

/// Returns a rejected request, and the digest of its file.
fn apply(net: &Consortium) -> (String, String) {
    net.ok(
        "contract publish --label study --template clinical-research --dataset a/visits --plan \
         gbt-37964-controlled --consent opt-out --recipient hospital --committee c @d +a",
    );
    net.home.write("<i>p.pdf", "the protocol");
    net.home.write("large.pdf", vec![0; (8 << 20) + 1]);
    let submit = format!("request submit a/study --ethics-of plan.toml {APPLICATION} +b");
    net.refused(&format!("{submit} @d"), "may not hold");
    net.refused(&format!("{submit} --document large.pdf @d"), "larger than 8192 KiB");
    let request =
        text(&net.ok(&format!("{submit} --document <i>p.pdf {}", at(net, "b")))["request"]);
    net.refused(&format!("request attach a/study {APPLICATION} @b +b"), "neither can be replaced");
    note(net, "b", &format!("request/{request}"), &format!("6d766461{:056}", 0));

    net.ok(&format!("request read a/study --applicant b --out papers +c {}", at(net, "c")));
    assert_eq!(net.home.text("papers/<i>p.pdf"), "the protocol");
    net.ok("request vote a/study --applicant b --reject --reason <i>Expired @c +c");
    let dossier = &net.ok(&format!("request read a/study +b {}", at(net, "b")))["dossier"];
    assert_eq!(dossier["votes"][0]["reason"], "<i>Expired");
    assert_eq!(dossier["filed_late"], false);
    assert!(!net.get("d", "transactions").unwrap().to_string().contains("<i>"));
    (request, text(&dossier["application"]["documents"][0]["digest"]))
}

fn exclude_outsiders(net: &Consortium, request: &str, file: &str) {
    for reader in ["@b +d", "@d +b"] {
        net.refused(&format!("request read {request} {reader}"), "`d` is not the applicant");
    }
    assert_eq!(net.get("b", &format!("requests/{request}/dossier")), None);
    let download = client(net, "d").at(&net.urls["b"]).unwrap();
    let download = download.request_document(request.parse().unwrap(), file.parse().unwrap());
    assert_eq!(download.unwrap_err().code(), Some("access.role"));
    assert_eq!(ask_as_node(net, "d", request, file).unwrap_err().code(), Some("access.role"));
    let sealed = ask_as_node(net, "a", request, file).unwrap();
    assert!(!String::from_utf8_lossy(&sealed).contains("the protocol"));

    // Binding another's application to one's own request gives no access.
    let own = text(&net.ok("request submit a/study --ethics-of plan.toml @d +d")["request"]);
    let stored = crate::names(&net.home.path("b/data/documents/b"));
    note(net, "d", &format!("request/{own}"), &stored[0]);
    net.refused("request read a/study @d +d", "no reachable node");
    assert_eq!(crate::names(&net.home.path("d/data/documents")), ["a"]);

    net.ok("request submit a/study --ethics-of plan.toml @c +b");
    net.ok("request vote a/study --applicant b --reject @c +c");
    net.ok(&format!("request attach a/study {APPLICATION} @c +b"));
    net.ok("request attach a/study --applicant b --reason Late @c +c");
    let dossier = &net.ok("request read a/study @c +b")["dossier"];
    assert_eq!(dossier["votes"][0]["reason"], "Late");
    assert_eq!(dossier["filed_late"], true);
}

/// Asks the applicant's node for a document, as another member's node does.
fn ask_as_node(
    net: &Consortium,
    member: &str,
    request: &str,
    digest: &str,
) -> Result<Vec<u8>, ClientError> {
    let key = AccountKey::open(&net.home.path(&format!("{member}/keys/custodian.key"))).unwrap();
    let (client, path) = (client(net, "b"), &format!("/internal/v1/documents/{digest}"));
    let body = json!({ "object": format!("request/{request}"), "key": Digest([9; 32]) });
    let (chain, body) = (client.status()?.chain, &body.to_string().into_bytes());
    let line = Line { chain, method: "POST", path, receiver: "b".parse().unwrap(), body };
    let sign = |digest| key.sign_digest(digest).map(|signature| (key.public(), signature));
    let signed = line.sign(key.account(chain), medveil_node::clock::now_ms(), [0; 16], sign);
    client.send("POST", path, (REQUEST_HEADER, &signed.unwrap().0), body, TIMEOUT)
}

fn note(net: &Consortium, member: &str, object: &str, digest: &str) {
    let options = format!("--step capture --reason operations @{member} +{member}");
    net.ok(&format!("audit notarise {object} --details {digest} {options}"));
}

/// The options for a member's node, once it has caught up with the others.
fn at(net: &Consortium, member: &str) -> String {
    let heights = net.urls.keys().map(|other| client(net, other).status().unwrap().height);
    format!("@{member} --after {}", heights.max().unwrap())
}

fn client(net: &Consortium, member: &str) -> Client {
    let key = Key::File(net.home.path(&format!("{member}/keys/administrator.key")));
    Client::new(&net.urls[member]).unwrap().signing_in(Some(Identity { key, account: None }))
}

fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

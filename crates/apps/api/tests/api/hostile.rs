//! Hostile text in every path, parameter and field of the pages and the API.

use std::collections::{BTreeSet, VecDeque};

use medveil_api::{ENDPOINTS, Level};

use crate::{
    access::token,
    fixture::Answer,
    site::{HOSTILE, OWN, Site, attributes, harmless, routes},
};

const FORM: (&str, &str) = ("content-type", "application/x-www-form-urlencoded");

fn encoded(text: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    let one =
        |byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    text.bytes().map(one).collect()
}

/// The texts, as they stand in an address. The last is not UTF-8.
fn texts() -> [String; 3] {
    [encoded(HOSTILE), encoded(&format!("=1+1\0\r\nx-header: 1{HOSTILE}")), "%FF%C0".to_owned()]
}

/// A form of a page, as a browser would send it.
#[derive(Clone, Debug)]
struct Form {
    method: &'static str,
    action: String,
    fields: Vec<(String, String)>,
}

impl Form {
    /// The forms of a page, once for each button. Of choices the first is taken.
    fn all(page: &str, address: &str) -> Vec<Form> {
        let first = |html: &str, name: &str| attributes(html, name).into_iter().next();
        let mut forms = Vec::new();
        for form in page.split("<form").skip(1).map(|rest| rest.split("</form>").next().unwrap()) {
            let head = form.split('>').next().unwrap();
            let method = if head.contains("method=\"post\"") { "POST" } else { "GET" };
            let action = first(head, "action").unwrap_or_else(|| address.to_owned());
            let elements = |tag: &'static str| form.split(tag).skip(1);
            let mut fields: Vec<(String, String)> = Vec::new();
            for element in ["<input", "<textarea", "<select"].into_iter().flat_map(elements) {
                let head = element.split('>').next().unwrap();
                let Some(name) = first(head, "name") else { continue };
                let options = element.split_once("</select>").map(|(options, _)| options);
                let options = options.filter(|options| !options.contains("<select"));
                let value = first(head, "value").filter(|it| !it.is_empty()).or_else(|| {
                    attributes(options?, "value").into_iter().find(|it| !it.is_empty())
                });
                // Without these, the next page of the work does not come.
                let value = match name.as_str() {
                    "label" => Some("tried".to_owned()),
                    "details" | "ethics" => Some("e1".repeat(32)),
                    _ => value,
                };
                if fields.iter().all(|(known, _)| *known != name) {
                    fields.push((name, value.unwrap_or_default()));
                }
            }
            for button in elements("<button").map(|it| it.split('>').next().unwrap()).chain([""]) {
                let action = first(button, "formaction").unwrap_or_else(|| action.clone());
                let action = action.split(['?', '#']).next().unwrap().to_owned();
                let mut fields = fields.clone();
                fields.extend(first(button, "name").zip(first(button, "value")));
                forms.push(Form { method, action, fields });
            }
        }
        forms
    }

    /// A key that tells this form from others. It ignores ids in the address and typed values.
    fn kind(&self) -> String {
        let path: Vec<&str> = self.action.split('/').filter(|part| part.len() != 64).collect();
        let step = self.fields.iter().find(|(name, _)| name == "step");
        format!("{} {path:?} {step:?} {}", self.method, self.fields.len() / 8)
    }

    /// The address and the body, with another text in the chosen fields.
    fn with(&self, chosen: impl Fn(&str) -> bool, text: &str) -> (String, String) {
        let pair = |(name, value): &(String, String)| {
            let value = if chosen(name) { text.to_owned() } else { encoded(value) };
            format!("{}={value}", encoded(name))
        };
        let fields = self.fields.iter().map(pair).collect::<Vec<_>>().join("&");
        match self.method {
            "GET" => (format!("{}?{fields}", self.action), String::new()),
            _ => (self.action.clone(), fields),
        }
    }
}

/// Checks that an answer is a page with a title, or a file, and no failure of the node.
#[track_caller]
fn is_told(answer: &Answer, what: &str) -> String {
    let text = harmless(answer, what);
    assert!(answer.status < 500, "{what}: {} {text}", answer.status);
    assert!(answer.status < 400 || text.contains("<h1>"), "{what}: {} {text}", answer.status);
    text
}

#[test]
fn hostile_text_in_any_field_gets_a_page_and_stays_text() {
    let site = Site::shared();
    let server = &site.life.server;
    let bearer = format!("Bearer {}", token(server, &site.life.hospital));
    let send = |method: &str, (address, body): &(String, String)| {
        server.ask(method, address, &[("authorization", &bearer), FORM], body.as_bytes())
    };
    let pages = site.pages().into_iter();
    let pages = pages.map(|address| (send("GET", &(address.clone(), String::new())), address));
    let mut forms: VecDeque<Form> = pages
        .flat_map(|(answer, address)| Form::all(&is_told(&answer, &address), &address))
        .collect();
    let (mut kinds, mut tried) = (BTreeSet::new(), BTreeSet::new());
    let mut large = BTreeSet::new();
    while let Some(form) = forms.pop_front() {
        if !kinds.insert(form.kind()) {
            continue;
        }
        // The page after a form has more of them.
        let next = is_told(&send(form.method, &form.with(|_| false, "")), &form.action);
        forms.extend(Form::all(&next, &form.action));
        // The page of a plan tries it on a table each time. Its columns have the same fields, and
        // it only passes on the terms, so these come all at once.
        let is_alone = |name: &str| {
            !form.action.ends_with("/plan")
                || name.starts_with("0.")
                || ["group", "plan", "own-plan"].contains(&name)
        };
        if !form.fields.iter().all(|(name, _)| is_alone(name)) {
            let together = form.with(|name| !is_alone(name), &texts().concat());
            is_told(&send(form.method, &together), &form.action);
        }
        for (field, _) in form.fields.iter().filter(|(name, _)| is_alone(name)) {
            // Fields that many steps pass on are tried once at each address.
            if !tried.insert((form.action.clone(), field.clone())) {
                continue;
            }
            let text = texts().concat();
            is_told(
                &send(form.method, &form.with(|name| name == field, &text)),
                &format!("{} {field}", form.action),
            );
        }
        if let Some((field, _)) = form.fields.first().filter(|_| form.method == "POST")
            && large.insert(form.action.clone())
        {
            let answer = send("POST", &form.with(|name| name == field, &"x".repeat(10 << 20)));
            assert!(is_told(&answer, &form.action).contains("too large"), "{}", form.action);
        }
    }
    let fields: BTreeSet<&str> = tried.iter().map(|(_, field)| field.as_str()).collect();
    for field in ["q", "code", "guardians", "wallet", "policy", "ethics", "cause", "back", "reason"]
    {
        assert!(fields.contains(field), "{field} was not reached: {fields:?}");
    }
    println!("{} fields of {} forms; {} with 10 MB", tried.len(), kinds.len(), large.len());
}

#[test]
fn hostile_text_in_the_address_of_any_page_gets_a_page() {
    let site = Site::shared();
    let names = ["cursor", "next", "back", "as", "object", "after", "lang", "theme", "account"];
    for route in routes() {
        for text in texts() {
            let part = |part| if str::starts_with(part, '{') { text.as_str() } else { part };
            let in_path = route.split('/').map(part).collect::<Vec<_>>().join("/");
            let query = names.map(|name| format!("{name}={text}")).join("&");
            for address in [in_path, format!("{}?{query}", site.addresses(&route)[0])] {
                is_told(&site.life.server.get(&address), &address);
            }
        }
    }
}

#[test]
fn hostile_text_in_any_endpoint_gets_a_problem() {
    let server = &Site::shared().life.server;
    let document = server.ok("/api/v1/openapi.json");
    let mut tried = 0;
    let mut refuses = |method: &str, address: &str, body: &str| {
        let json = [("content-type", "application/json"), ("authorization", &server.operator)];
        let answer = server.ask(method, address, &json, body.as_bytes());
        // FHIR and Beacon have errors of their own form.
        let is_problem =
            answer.media_type == "application/problem+json" || !address.starts_with("/api/");
        let status = answer.status;
        assert!((400..500).contains(&status) && is_problem, "{method} {address}: {status}");
        assert!(answer.json().is_object());
        tried += 1;
    };
    let is_ours = |path: &str| ["/api/", "/fhir/", "/beacon"].iter().any(|it| path.starts_with(it));
    for endpoint in ENDPOINTS.iter().filter(|it| it.level != Level::Signed && is_ours(it.path)) {
        let (method, path) = (endpoint.method, endpoint.path);
        let address = &Site::shared().addresses(path)[0];
        let parameters = &document["paths"][path][method.to_lowercase()]["parameters"];
        for text in texts() {
            if path.contains('{') {
                let part = |part| if str::starts_with(part, '{') { text.as_str() } else { part };
                refuses(method, &path.split('/').map(part).collect::<Vec<_>>().join("/"), "");
            }
            for parameter in parameters.as_array().into_iter().flatten() {
                let named = parameter["$ref"].as_str().and_then(|it| document.pointer(&it[1..]));
                let parameter = named.unwrap_or(parameter);
                if parameter["in"] == "query" {
                    let name = encoded(parameter["name"].as_str().unwrap());
                    let address = format!("{address}?{name}={text}");
                    // FHIR ignores the first two, and an unknown id or search word matches nothing.
                    if method == "GET"
                        && ["_pretty", "mode", "_id", "q"]
                            .iter()
                            .any(|free| parameter["name"] == *free)
                    {
                        let answer = server.get(&address);
                        assert!(answer.status < 500 && answer.json().is_object(), "{address}");
                    } else {
                        refuses(method, &address, "");
                    }
                }
            }
        }
        if document["paths"][path][method.to_lowercase()]["requestBody"].is_object() {
            for body in [format!("{HOSTILE}\0"), "x".repeat(10 << 20)] {
                refuses(method, address, &body);
            }
        }
    }
    assert!(tried > 500, "{tried}");
}

#[test]
fn a_form_of_another_site_changes_nothing() {
    let site = Site::shared();
    let server = &site.life.server;
    let address = format!("/wallet/{}/guardians", site.handle(OWN));
    let operator = ("authorization", server.operator.as_str());
    let page = harmless(&server.ask("POST", &address, &[FORM, operator], b"guardians="), &address);
    let draft = page.split("data-digest").nth(1).map(|rest| attributes(rest, "value")).unwrap();
    let body = format!("draft={}&signature={}", draft[0], "00".repeat(64));
    let send = |site| {
        let answer = server.ask(
            "POST",
            "/signed",
            &[FORM, operator, ("sec-fetch-site", site)],
            body.as_bytes(),
        );
        (answer.status, is_told(&answer, site).contains("access.other_origin"))
    };
    assert_eq!(send("cross-site"), (403, true));
    // From the node's own page it gets as far as the check of its signature.
    assert_eq!(send("same-origin"), (401, false));
}

//! Commands on other machines, which sign in at a node that is not open.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use super::Said;
use super::contracts::Consortium;
use super::network::Network;

/// A proxy in front of a node, as people on other machines reach it. Like nginx by default, it
/// adds no forwarding header. The node's operator token must not be sent to it.
fn proxy(node: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let node = node.trim_start_matches("http://").to_owned();
    std::thread::spawn(move || {
        for client in listener.incoming() {
            let node = node.clone();
            // A client may leave before it has its answer.
            std::thread::spawn(move || client.and_then(|client| pass_on(client, &node)));
        }
    });
    url
}

/// Passes one request on, and the answer back.
fn pass_on(mut client: TcpStream, node: &str) -> std::io::Result<()> {
    let mut request = Vec::new();
    let head = loop {
        let mut bytes = [0; 4096];
        let read = client.read(&mut bytes)?;
        request.extend_from_slice(&bytes[..read]);
        let end = request.windows(4).position(|end| end == b"\r\n\r\n");
        match end {
            Some(end) => break end + 2,
            None if read == 0 => return Ok(()),
            None => {}
        }
    };
    let mut node = TcpStream::connect(node)?;
    node.write_all(&request[..head])?;
    node.write_all(b"connection: close\r\n")?;
    node.write_all(&request[head..])?;
    let (mut from, mut to) = (client.try_clone()?, node.try_clone()?);
    std::thread::spawn(move || std::io::copy(&mut from, &mut to));
    std::io::copy(&mut node, &mut client)?;
    client.shutdown(std::net::Shutdown::Both)
}

#[test]
fn commands_on_other_machines_sign_in_with_their_key() {
    let network = Network::shared();
    let url = proxy(&network.url(0));
    let administrator = "network/hospital-1/keys/administrator.key";
    let run = |args: &[&str]| Said::from(network.home.command(args).output().unwrap());
    let accounts = ["audit", "trail", "organisation/hospital-1", "--node", &url];

    let unnamed = run(&accounts);
    assert_eq!(unnamed.code, Some(2));
    assert!(unnamed.stderr.contains("--account FILE"), "{}", unnamed.stderr);

    let read = run(&[&accounts[..], &["--account", administrator]].concat());
    assert_eq!(read.code, Some(0), "{}", read.all());

    // A key that the ledger does not know opens nothing.
    network.home.ok(&["account", "new", "--out", "stranger.key"]);
    let stranger = run(&[&accounts[..], &["--account", "stranger.key"]].concat());
    assert_eq!(stranger.code, Some(1));
    assert!(stranger.stderr.contains("access.account"), "{}", stranger.stderr);

    // Public data need no key, and writing works as on the same machine.
    let members = run(&["dataset", "list", "--node", &url]);
    assert_eq!(members.code, Some(0), "{}", members.all());
    let opened = run(&[
        "account",
        "new",
        "--out",
        "doctor.key",
        "--capacity",
        "staff",
        "--node",
        &url,
        "--account",
        administrator,
    ]);
    assert_eq!(opened.code, Some(0), "{}", opened.all());
}

/// A patient on another machine reads and changes what is the patient's own.
#[test]
fn a_patient_on_another_machine_keeps_consents() {
    let consortium = Consortium { network: Network::shared() };
    let network = &consortium.network;
    let url = proxy(&network.url(0));
    consortium.ok(0, &["patient", "invite", "--code-out", "code.txt"]);
    let run = |args: &[&str]| {
        let mut command = network.home.command(args);
        command.env("MEDVEIL_NODE", &url).env("MEDVEIL_ACCOUNT", "wallet.key");
        let said = Said::from(command.output().unwrap());
        assert_eq!(said.code, Some(0), "{args:?}: {}", said.all());
        said
    };
    run(&["patient", "enrol", "--code", "code.txt", "--out", "wallet.key"]);
    let given = run(&["consent", "grant", "--permit", "disease-research", "--json"]).json();
    let (consent, patient) =
        (given["consent"].as_str().unwrap(), given["patient"].as_str().unwrap());
    run(&["consent", "show", consent]);
    run(&["consent", "list", "--patient", patient]);
    run(&["consent", "withdraw", consent]);
    let trail = run(&["audit", "trail", &format!("patient/{patient}")]);
    assert!(trail.stdout.contains("consent.withdrawn"), "{}", trail.stdout);
}

#[test]
fn every_endpoint_for_signed_requests_refuses_one_without_a_signature() {
    let network = Network::shared();
    let agent: ureq::Agent =
        ureq::Agent::config_builder().http_status_as_error(false).build().into();
    let signed = medveil_api::ENDPOINTS.iter().filter(|it| it.level == medveil_api::Level::Signed);
    let id = "ab".repeat(32);
    for endpoint in signed {
        let path = endpoint.path.replace("{id}", &id).replace("{message}", &id);
        let parts = path.split('/').map(|part| if part.starts_with('{') { "1" } else { part });
        let address = network.url(0) + &parts.collect::<Vec<_>>().join("/");
        let request = ureq::http::Request::builder().method(endpoint.method).uri(address);
        let mut answer = agent.run(request.body(&[][..]).unwrap()).unwrap();
        let text = answer.body_mut().read_to_string().unwrap();
        assert!(text.contains("custody.not_signed"), "{endpoint:?}: {text}");
    }
}

#[test]
fn local_commands_find_the_token_and_other_local_requests_need_the_setting() {
    use std::os::unix::fs::PermissionsExt as _;
    let mut network = Network::started(1);
    let (url, file) = (network.url(0), network.folder(0).join("data/operator.token"));
    let anonymous = || ureq::get(format!("{url}/api/v1/patients")).call();
    assert!(matches!(anonymous(), Err(ureq::Error::StatusCode(401))));
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    for url in [&url, &url.replace("127.0.0.1", "localhost")] {
        network.home.ok(&["audit", "trail", "organisation/hospital-1", "--node", url]);
    }

    // A client outlives a restart, which changes the token.
    let client = medveil_client::Client::new(&url).unwrap();
    client.get("/api/v1/patients").unwrap();
    let first = std::fs::read(&file).unwrap();
    network.stop(0);
    network.start(0);
    network.reach(0, 1);
    assert_ne!(std::fs::read(&file).unwrap(), first);
    client.get("/api/v1/patients").unwrap();

    network.stop(0);
    network.edit(0, "node.toml", "# trust-loopback = false", "trust-loopback = true");
    network.start(0);
    network.reach(0, 1);
    assert_eq!(anonymous().unwrap().status(), 200);
}

//! The sandbox and its limits, against listeners and files that these tests make.

use std::io::ErrorKind;
use std::net::TcpListener;

use medveil_sandbox::{Finished, Input, Outcome, Sandbox, Unread};

#[test]
#[ignore = "needs a sandbox"]
fn a_script_reaches_no_listener_or_key_and_cannot_change_the_data() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let key = tempfile::NamedTempFile::new().unwrap();
    let key = key.path().display();
    let script = format!(
        "import socket
assert socket.socket().connect_ex(('127.0.0.1', {port})) != 0
assert not os.path.exists('{key}')
assert 'CARGO_MANIFEST_DIR' not in os.environ
assert len(os.listdir('/proc/self/fd')) == 4
for command in ['echo >>data/a.csv', 'rm -f data/a.csv', '>data/b', '>/b', '>/dev/b']:
    assert os.system(command) != 0, command
assert os.system('unshare --user true') != 0
assert __import__('getpass').getuser() == 'script' and socket.gethostbyname('localhost')
assert open('data/a.csv').read() == 'exact'"
    );
    let run = python(&Sandbox::default(), &script);
    assert_eq!(run.outcome, Outcome::Completed, "{}", String::from_utf8_lossy(&run.log));
    listener.set_nonblocking(true).unwrap();
    assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
#[ignore = "needs a sandbox"]
fn an_endless_script_is_stopped_with_its_children() {
    let sandbox = Sandbox { seconds: 1, ..Sandbox::default() };
    let run = python(&sandbox, "os.fork()\nwhile True: print('x' * 999)");
    assert_eq!(run.outcome, Outcome::TimeLimit);
    assert!(run.log.len() < 70_000);
}

#[test]
#[ignore = "needs a sandbox"]
fn the_memory_limit_holds_for_all_processes_together() {
    let sandbox = Sandbox { memory_mb: 100, ..Sandbox::default() };
    let (fill, fork) = ("block = b'x' * 40_000_000", "os.fork(); os.fork()");
    let separate = python(&sandbox, &format!("{fork}; {fill}; time.sleep(60)"));
    assert_eq!(separate.outcome, Outcome::MemoryLimit);
    let shared = python(&sandbox, &format!("{fill}; {fork}; time.sleep(0.3)"));
    assert_eq!(shared.outcome, Outcome::Completed);
}

#[test]
#[ignore = "needs a sandbox"]
fn a_script_gets_only_so_many_processes() {
    let script = "for _ in range(20): os.fork() or (time.sleep(60), os._exit(0))";
    let run = python(&Sandbox { processes: 8, ..Sandbox::default() }, script);
    assert_eq!(run.outcome, Outcome::Failed);
    assert!(String::from_utf8_lossy(&run.log).contains("BlockingIOError"));
}

#[test]
#[ignore = "needs a sandbox"]
fn a_gigabyte_fills_only_the_sandbox_s_own_disk() {
    for path in ["output/a.csv", "/tmp/a"] {
        let script = format!("os.system('head -c 1G /dev/zero >{path}')");
        let run = python(&Sandbox { disk_mb: 4, ..Sandbox::default() }, &script);
        assert_eq!((run.outcome, run.outputs.len()), (Outcome::DiskLimit, 0));
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn links_pipes_and_large_outputs_stay_in_the_sandbox() {
    let script = "os.system('cd output; ln -s ../data/a.csv a; mkfifo b; truncate -s 1G c; >d')";
    let outputs = python(&Sandbox::default(), script).outputs;
    assert_eq!(
        Vec::from_iter(outputs.into_iter().map(|output| output.content.err())),
        [Some(Unread::NotAFile), Some(Unread::NotAFile), Some(Unread::TooLarge), None]
    );
    let linked = python(&Sandbox::default(), "os.rmdir('output'); os.symlink('data', 'output')");
    assert!(linked.outputs.is_empty());
    let many = python(&Sandbox::default(), "for n in range(99): open(f'output/{n}', 'w')");
    assert_eq!(many.outcome, Outcome::TooManyOutputs);
}

fn python(sandbox: &Sandbox, script: &str) -> Finished {
    let data = Input { path: "data/a.csv".into(), content: Box::new(&b"exact"[..]) };
    let script = format!("import os, time\n{script}");
    sandbox.run(&["python3", "-c", &script], vec![data], &false.into()).unwrap()
}

//! Messages through Mosquitto.

use std::io::Write as _;
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};

use medveil_vitals::device::signature;
use medveil_vitals::mqtt::Broker;

use crate::ward::{Ward, wait_until};

const MOSQUITTO: &str = "/usr/sbin/mosquitto";

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
#[ignore = "needs Mosquitto"]
fn the_broker_keeps_what_a_device_signs_while_the_gateway_is_away() {
    let runs = |program: &str| Command::new(program).arg("--help").output().is_ok();
    assert!(runs(MOSQUITTO) && runs("mosquitto_pub"), "Mosquitto is not installed");
    let folder = tempfile::tempdir().unwrap();
    let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let settings = folder.path().join("mosquitto.conf");
    std::fs::write(&settings, format!("listener {port} 127.0.0.1\nallow_anonymous true\n"))
        .unwrap();
    let started = Command::new(MOSQUITTO).arg("-c").arg(settings).stderr(Stdio::null()).spawn();
    let _running = Running(started.unwrap());
    wait_until(|| TcpStream::connect(("127.0.0.1", port)).is_ok());
    let publish = |payload: String| {
        let line = format!("-h 127.0.0.1 -p {port} -q 1 -t vitals/watch-1 -s");
        let mut command = Command::new("mosquitto_pub");
        let mut child = command.args(line.split(' ')).stdin(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(payload.as_bytes()).unwrap();
        assert!(child.wait().unwrap().success());
    };
    let broker = Broker::new(&format!("mqtt://127.0.0.1:{port}"), None, || unreachable!()).unwrap();
    let mut ward = Ward::new(Some(broker.clone()));
    let signed = |ward: &Ward, device: usize, pulse| {
        let message = ward.message(pulse);
        format!("{}\n{message}", signature(&ward.devices[device].token(), message.as_bytes()))
    };
    wait_until(|| ward.log.read().contains("subscribed"));
    ward.stop();
    publish(signed(&ward, 0, 61));
    publish(ward.message(97));
    publish(signed(&ward, 1, 98));
    publish(" ".repeat(1 << 20));
    publish(signed(&ward, 0, 61));
    ward.start(Some(broker));
    let mut lines = ward.view();
    publish(signed(&ward, 0, 62));
    assert_eq!([lines.next(), lines.next()].map(|line| line["value"].clone()), [61.0, 62.0]);
    for name in ["vitals.stranger", "vitals.too_long", "vitals.duplicate"] {
        wait_until(|| ward.log.read().contains(name));
    }
}

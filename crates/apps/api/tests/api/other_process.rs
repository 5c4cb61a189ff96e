//! Programs in processes of their own, so that their memory and CPU time are theirs alone.
//! proc(5) describes the files.

use std::{
    io::{BufRead as _, BufReader},
    process::{Child, Command, Stdio},
};

const HOST: &str = "host: localhost\r\n";

/// A server in another process, which ends with this value.
pub struct Process {
    child: Child,
    /// Its address, as `127.0.0.1:PORT`.
    pub address: String,
    /// The header lines that each request needs. A node shows its events only with a token.
    pub headers: String,
}

impl Process {
    /// The node of `a_node_serves_until_standard_input_ends`.
    pub fn node() -> Self {
        let test = "openapi::a_node_serves_until_standard_input_ends";
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args([test, "--exact", "--ignored", "--nocapture"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map_while(Result::ok);
        let address = lines
            .find_map(|line| Some(line.split_once("http://")?.1.trim().to_owned()))
            .expect("the node says its address");
        let authorization = lines.next().expect("the node prints its operator token");
        // It goes on speaking, and would end if nobody listened.
        std::thread::spawn(move || lines.for_each(drop));
        Self { child, address, headers: format!("{HOST}{authorization}\r\n") }
    }

    /// Another server, which listens at this address.
    pub fn start(command: &mut Command, address: String) -> Self {
        Self { child: command.spawn().unwrap(), address, headers: HOST.to_owned() }
    }

    fn file(&self, name: &str) -> String {
        std::fs::read_to_string(format!("/proc/{}/{name}", self.child.id())).unwrap()
    }

    /// The CPU seconds that it has used.
    pub fn cpu_seconds(&self) -> f64 {
        let stat = self.file("stat");
        let fields: Vec<&str> = stat.rsplit_once(')').unwrap().1.split_whitespace().collect();
        let ticks = |field: usize| fields[field].parse::<u64>().unwrap();
        (ticks(11) + ticks(12)) as f64 / 100.0
    }

    /// Its resident memory in MB.
    pub fn memory(&self) -> f64 {
        let status = self.file("status");
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
        line.trim().trim_end_matches(" kB").parse::<f64>().unwrap() / 1000.0
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The end of its standard input would end the node, too, but others do not read theirs.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

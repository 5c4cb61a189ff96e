"""Four national validators on loopback, and an institute whose node may follow them."""

from __future__ import annotations

import glob
import json
import os
import re
import subprocess
import time
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any

from measuring import Failure, check

OWNER = "north"
RECIPIENT = "institute"
ROLES = {
    OWNER: "hospital",
    "south": "hospital",
    "east": "hospital",
    "regulator": "regulator",
    RECIPIENT: "research",
}
VALIDATORS = [member for member in ROLES if member != RECIPIENT]
# These are for consensus. HTTP uses the next port.
PORTS = {member: 7510 + 10 * number for number, member in enumerate(ROLES)}
TIMEOUT_SECONDS = 180


class Consortium:
    """The members' folders and processes. Commands run in `folder`."""

    def __init__(self, program: Path, folder: Path, variables: dict[str, str]) -> None:
        self.program = program
        self.folder = folder
        self.environment = {**os.environ, **variables}
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}

    def found(self, parameters: str = "") -> None:
        """Founds the chain, and starts the validators."""
        # Only a card shows the address under which a national follower must be listed.
        self.run(
            f"node card {RECIPIENT} --name Institute --role research --crypto-suite national "
            f"--address 127.0.0.1:{PORTS[RECIPIENT]} --dir own"
        )
        text = (self.folder / "own/card.toml").read_text()
        card = dict(re.findall(r'(\w+) = "(.*)"', text))
        (self.folder / "members.toml").write_text(list_members(parameters))
        self.run("network new --members members.toml --out founded")

        for member, port in PORTS.items():
            home = (self.folder / "founded" / member).rename(self.folder / member)
            settings = (home / "node.toml").read_text()
            if member == RECIPIENT:
                (self.folder / "own/keys/node.key").replace(home / "keys/node.key")
                settings = re.sub(r"\nkey = .*", f'\nkey = "ed25519:{card["key"]}"', settings)
                settings = re.sub(r"\nlisten = .*", f'\nlisten = "127.0.0.1:{port}"', settings)
            else:
                listed = f'[followers]\n"ed25519:{card["key"]}" = "{card["address"]}"\n'
                settings = settings.replace("[followers]\n", listed)
            (home / "node.toml").write_text(settings)
        (self.folder / "form.pdf").write_text("a form")
        self.start(*VALIDATORS)

    def run(
        self, command: str, by: str = OWNER, at: str = OWNER, timeout: float = TIMEOUT_SECONDS
    ) -> Any:
        """Runs a command as a member's administrator at a node, and returns its JSON."""
        variables = {
            "MEDVEIL_NODE": f"http://127.0.0.1:{PORTS[at] + 1}",
            "MEDVEIL_ACCOUNT": f"{by}/keys/administrator.key",
        }
        try:
            done = subprocess.run(
                [str(self.program), "--lang", "en", *command.split(), "--json"],
                cwd=self.folder,
                env={**self.environment, **variables},
                capture_output=True,
                text=True,
                timeout=timeout,
            )
        except subprocess.TimeoutExpired:
            raise Failure(f"`medveil {command}` timed out") from None
        check(done.returncode == 0, f"`medveil {command}` failed:\n{done.stdout}{done.stderr}")
        return json.loads(done.stdout)

    def transact(self, at: str = OWNER) -> None:
        """Submits a note without any effect, and waits until it is final."""
        note = f"external/{1:064x} --step deidentify --reason audit --details-of form.pdf"
        self.run(f"audit notarise {note}", by=at, at=at)

    def start(self, *members: str) -> None:
        """Starts nodes, and waits until they are ready and have the others' blocks."""
        tip = max(map(self.height, self.nodes), default=0)
        for member in members:
            with (self.folder / f"{member}.log").open("ab") as log:
                command = [str(self.program), "--lang", "en", "node", "run", "--dir", member]
                self.nodes[member] = subprocess.Popen(
                    command, cwd=self.folder, env=self.environment, stdout=log, stderr=log
                )
        self.wait_for(
            f"the start of {', '.join(members)}",
            lambda: all(self.is_ready(member) and self.height(member) >= tip for member in members),
        )

    def stop(self, member: str) -> None:
        self.check_running()
        node = self.nodes[member]
        node.terminate()
        check(node.wait(TIMEOUT_SECONDS) == 0, f"{member} did not stop cleanly")
        del self.nodes[member]

    def kill(self, member: str) -> None:
        self.check_running()
        node = self.nodes.pop(member)
        node.kill()
        node.wait()

    def close(self) -> None:
        for node in self.nodes.values():
            node.terminate()
        for node in self.nodes.values():
            try:
                node.wait(30)
            except subprocess.TimeoutExpired:
                node.kill()

    def wait_for(self, event: str, has_happened: Callable[[], bool]) -> None:
        deadline = time.monotonic() + TIMEOUT_SECONDS
        self.check_running()
        while not has_happened():
            self.check_running()
            check(time.monotonic() < deadline, f"timed out waiting for {event}")
            time.sleep(0.1)

    def check_running(self) -> None:
        for member, node in self.nodes.items():
            check(node.poll() is None, f"the node of {member} has stopped")

    def is_ready(self, member: str) -> bool:
        """Whether a node is ready, and not degraded."""
        with closing(HTTPConnection("127.0.0.1", PORTS[member] + 1, timeout=10)) as connection:
            try:
                connection.request("GET", "/readyz")
                return bool(json.load(connection.getresponse()).get("status") == "ready")
            except (OSError, HTTPException):
                return False

    def height(self, member: str) -> int:
        return int(self.run(f"node status --dir {member}", by=member, at=member)["tip"]["height"])

    def counter(self, member: str, file: str, name: str) -> int:
        """A number that Linux keeps about a node; see proc(5)."""
        text = Path(f"/proc/{self.nodes[member].pid}/{file}").read_text()
        return int(re.findall(rf"^{name}:\s*(\d+)", text, re.MULTILINE)[0])

    def copies(self) -> set[int]:
        """The numbers of deliveries that the running validators hold, as shards or as files."""
        # Unlike `Path.glob`, this tolerates folders that vanish meanwhile.
        root = glob.escape(str(self.folder))
        patterns = [f"{member}/data/custody/objects/*/*/shard-*" for member in self.nodes]
        patterns.append(f"{OWNER}/node-records/custodian/releases/*/*/patients.csv")
        return {len(glob.glob(f"{root}/{pattern}")) for pattern in patterns}


def list_members(parameters: str) -> str:
    """The input of `network new`. The recipient has no seat."""
    lines = ['chain = "ageing"', 'crypto-suite = "national"', "[parameters]", parameters]
    for member, port in PORTS.items():
        entry = {"organisation": member, "name": member, "role": ROLES[member]}
        entry["http"] = f"127.0.0.1:{port + 1}"
        if member in VALIDATORS:
            entry["address"] = f"127.0.0.1:{port}"
        lines += ["[[member]]", *(f'{name} = "{value}"' for name, value in entry.items())]
    return "\n".join(lines)

"""Queries to a consortium on this machine: one hospital answers a research institute."""

import json
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import medveil
import pytest

ROLES = ["hospital", "research", "regulator", "operator"]
MEMBER = """
[[member]]
organisation = "{role}-1"
name = "{role}"
role = "{role}"
address = "127.0.0.1:{}"
http = "127.0.0.1:{}"
"""
DATASET = """
[[releases.dataset]]
label = "visits"
path = "extract"
key = "data.key"
patient = "patient_id"
"""
REVIEWER = "net/hospital-1/keys/administrator.key"
BY_SEX = {"kind": "table", "title": "By sex", "from": "visits", "by": [{"column": "sex"}]}


def free_ports(count: int) -> list[int]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return [listener.getsockname()[1], *(free_ports(count - 1) if count > 1 else [])]


@pytest.fixture
def consortium(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[medveil.Consortium]:
    command = os.path.abspath(os.environ["MEDVEIL"])
    monkeypatch.chdir(tmp_path)

    def run(line: str, check: bool = True) -> bytes:
        return subprocess.run([command, *line.split()], check=check, stdout=subprocess.PIPE).stdout

    ports = free_ports(2 * len(ROLES))
    members = "".join(MEMBER.format(*ports[2 * at :], role=role) for at, role in enumerate(ROLES))
    Path("members.toml").write_text('chain = "trial"\n' + members)
    Path("approval.txt").write_text("approved by the ethics committee, 2026-11-26, 9a02d7")
    run("network new --members members.toml --out net")
    run("key new --out net/hospital-1/data.key")
    Path("net/hospital-1/extract").mkdir()
    rows = "".join(f"P{number:06},{'FMM'[number % 3]}\n" for number in range(90))
    Path("net/hospital-1/extract/visits.csv").write_text("patient_id,sex\n" + rows)
    with open("net/hospital-1/node.toml", "a") as settings:
        settings.write(DATASET)
    monkeypatch.setenv("MEDVEIL_NODE", f"http://127.0.0.1:{ports[1]}")
    nodes = [subprocess.Popen([command, "node", "run", "--dir", f"net/{role}-1"]) for role in ROLES]
    try:
        deadline = time.monotonic() + 120
        while not json.loads(run("dataset list --json", check=False) or "{}").get("items"):
            assert time.monotonic() < deadline, "the dataset was not registered"
            time.sleep(0.2)
        for label, committee in (("open", ""), ("voted", "--committee hospital-1")):
            run(
                f"contract publish --label {label} --template clinical-research --answers cms "
                "--dataset hospital-1/visits --min-hospitals 1 --consent opt-out --min-cohort 5 "
                f"{committee} --account net/hospital-1/keys/administrator.key"
            )
        account = "net/research-1/keys/administrator.key"
        yield medveil.Consortium(account=account, folder="secrets", command=command)
    finally:
        for node in nodes:
            node.kill()
            node.wait()


@pytest.mark.skipif("MEDVEIL" not in os.environ, reason="the command is not named")
def test_a_query_ends_with_a_data_frame_or_a_named_exception(
    consortium: medveil.Consortium,
) -> None:
    def submit(changes: dict[str, str], contract: str = "hospital-1/open") -> medveil.Job:
        return consortium.submit({**BY_SEX, **changes}, contract=contract, ethics="approval.txt")

    # An exact answer waits for the hospital's review.
    job, deadline = medveil.Job(consortium, submit({}).id), time.monotonic() + 120
    release = [os.environ["MEDVEIL"], "job", "review", "release", job.id, "--account", REVIEWER]
    while subprocess.run(release, check=False, capture_output=True).returncode != 0:
        assert time.monotonic() < deadline, "the answer was not held"
        time.sleep(0.5)
    frame = job.result(out="answer").to_pandas()
    assert dict(zip(frame["sex"], frame["patients"])) == {"(all)": 90, "F": 30, "M": 60}
    assert Path("answer/job.evidence").exists()
    with pytest.raises(medveil.DataError, match="chart"):
        submit({"kind": "chart"})
    with pytest.raises(medveil.NoAnswer, match="no-table"):
        submit({"from": "labs"}).result()
    with pytest.raises(TimeoutError, match="pending"):
        submit({}, "hospital-1/voted").result(timeout=1)


def test_group_names_stay_text_and_hidden_figures_are_missing() -> None:
    csv = "protein,patients,hidden\nNone,40,\n'++,,few\n"
    frame = medveil.Answer({}, csv, "").to_pandas()
    assert list(frame["protein"]) == ["None", "++"]
    assert list(frame["patients"].isna()) == [False, True]

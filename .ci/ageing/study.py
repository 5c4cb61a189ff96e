"""One project, with an independent account of who must be in each of its deliveries."""

from __future__ import annotations

import csv
import random
from datetime import date, timedelta

from consortium import OWNER, RECIPIENT, Consortium
from measuring import check

CONTRACT = f"{OWNER}/study"
FORM = f"--form-of form.pdf --dir {OWNER}"
FIRST_PATIENTS = 500
# Newcomers get classes of their own, so this is k = 11 for each sex.
NEWCOMERS = 22
SCHEDULE_DAYS = 30


class Study:
    def __init__(self, consortium: Consortium) -> None:
        """Registers a dataset, and takes a project to its first delivery."""
        self.consortium = consortium
        self.random = random.Random(1)
        self.exported: list[str] = []
        self.withdrawn: set[int] = set()
        self.first_rows: dict[int, dict[str, str]] = {}
        self.versions = 0
        self.deliveries = 0

        (consortium.folder / "source").mkdir()
        self.export(FIRST_PATIENTS)
        consortium.run(
            "review source --schema columns.toml --by Lin --set unanswered=remove --confirm all"
        )
        consortium.run(f"dataset add source --schema columns.toml --label records --dir {OWNER}")
        consortium.run(f"consent import consents.csv {FORM}")
        consortium.run(
            f"contract publish --label study --template clinical-research --plan research-cohort "
            f"--dataset {OWNER}/records --controls medium --min-cohort 20 --term 365d --access 180d"
        )
        asked = consortium.run(f"request submit {CONTRACT} --ethics-of form.pdf", by=RECIPIENT)
        self.project = asked["request"]
        self.receive()
        consortium.run(f"project schedule {self.project} --every {SCHEDULE_DAYS}d", by=RECIPIENT)

    def export(self, newcomers: int) -> None:
        """Replaces the source by one with more patients, and writes a table of their consents."""
        folder = self.consortium.folder
        signed = date.today() - timedelta(days=2)
        consents = ["patient,decision,purpose,date,form\n"]
        for patient in range(len(self.exported), len(self.exported) + newcomers):
            sex, age = ("female", "male")[patient % 2], self.random.randrange(20, 80)
            self.exported.append(f"P{patient:08},{sex},{age},{results_of(patient)}\n")
            consents.append(f"P{patient:08},consent,health-research,{signed},v1\n")
        (folder / "consents.csv").write_text("".join(consents))
        partial = folder / "export.csv"
        partial.write_text("patient_id,sex,age,glucose,creatinine\n" + "".join(self.exported))
        partial.replace(folder / "source/patients.csv")
        self.versions += 1

    def admit_newcomers(self) -> None:
        self.export(NEWCOMERS)
        # A block makes the node look at the source at once.
        self.consortium.transact()
        self.consortium.wait_for(
            f"version {self.versions} of the dataset",
            lambda: self.consortium.run("dataset list")["items"][0]["version"] == self.versions,
        )
        self.consortium.run(f"consent import consents.csv {FORM}")

    def withdraw(self) -> None:
        """A patient withdraws, and the recipient deletes them."""
        patient = self.random.choice(sorted(self.consenting()))
        self.withdrawn.add(patient)
        self.consortium.run(f"consent record withdrawal --record P{patient:08} --form v1 {FORM}")
        self.receive()
        answer = self.consortium.run(f"project attest {self.project}", by=RECIPIENT)
        check(not answer["open"], "a deletion stays open")

    def renew(self) -> None:
        """Extends the contract, and then renews the project."""
        self.consortium.run(f"contract extend {CONTRACT} --term 365d")
        answer = self.consortium.run(f"project renew {self.project}", by=RECIPIENT)
        check(answer["renewed"], "the project was not renewed")
        self.receive()

    def receive(self) -> None:
        """Fetches the next delivery, checks it, and waits until the one before is destroyed."""
        consortium = self.consortium
        self.deliveries += 1
        consortium.wait_for(f"delivery {self.deliveries}", self.is_delivered)
        fetched = consortium.run(f"release fetch {self.project} --out copy", by=RECIPIENT)
        check(fetched["version"] == self.deliveries, "a delivery was made without a cause")
        self.check_copy()
        consortium.wait_for("a single copy in custody", lambda: consortium.copies() == {1})

    def is_delivered(self) -> bool:
        releases = self.consortium.run(f"project show {self.project}", by=RECIPIENT)["releases"]
        return any(release["version"] >= self.deliveries for release in releases)

    def consenting(self) -> set[int]:
        return set(range(len(self.exported))) - self.withdrawn

    def check_copy(self) -> None:
        copy = self.consortium.folder / "copy"
        rows = list(csv.DictReader((copy / "patients.csv").read_text("utf-8-sig").splitlines()))
        delivered = {patient_of(row): row for row in rows}
        pseudonyms = {row["patient_id"] for row in rows}
        check(len(rows) == len(delivered) == len(pseudonyms), "a patient is doubled")
        check(self.withdrawn.isdisjoint(delivered), "a withdrawn patient was delivered")
        check(delivered.keys() == self.consenting(), "a patient is lost")
        for patient, row in delivered.items():
            check(self.first_rows.setdefault(patient, row) == row, "a pseudonym or label changed")

        if self.deliveries > 1:
            listed = (copy / "delivery-withdrawn.lst").read_text().split()
            expected = [self.first_rows[patient]["patient_id"] for patient in self.withdrawn]
            check(sorted(listed) == sorted(expected), "the list of deletions is wrong")


def results_of(patient: int) -> str:
    """Two test results that the plan keeps, and by which the checks recognise a patient."""
    return f"{4 + patient % 40 / 10:.1f},{50 + patient // 40}"


def patient_of(row: dict[str, str]) -> int:
    return round(10 * (float(row["glucose"]) - 4)) + 40 * (int(row["creatinine"]) - 50)

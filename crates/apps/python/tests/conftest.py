"""Visits of people who do not exist."""

import os
import random
import shutil

import medveil
import pyarrow
import pytest

# Each run on one machine also checks and recounts its release.
os.environ.setdefault("MEDVEIL_CHECK_RELEASES", "1")

SURNAMES = ["Ashby", "Brook", "Calder", "Denby", "Elwes", "Farrow", "Garth", "Hewes"]


@pytest.fixture
def visits():
    """Two visits of each of 600 patients."""
    random.seed(7)
    rows = []
    for patient in range(600):
        age, sex = random.randrange(20, 80), random.choice(["F", "M"])
        for visit in range(2):
            rows.append(
                {
                    "patient_id": f"P{patient:06}",
                    "patient_name": f"{random.choice(SURNAMES)}, Jo {patient}",
                    "sex": sex,
                    "age": age,
                    "admission_date": f"2024-{visit * 6 + 1:02}-{patient % 28 + 1:02}",
                    "glucose": round(random.uniform(4, 11), 1),
                }
            )
    return pyarrow.Table.from_pylist(rows)


@pytest.fixture
def key(tmp_path):
    path = tmp_path / "hospital.key"
    medveil.new_key(path)
    return path


@pytest.fixture
def twin_key(key, tmp_path_factory):
    """A copy of the key from before its first use, which so has studies of its own."""
    return shutil.copy(key, tmp_path_factory.mktemp("twin"))


@pytest.fixture
def plan():
    """A plan without a word on privacy, in the order of the source."""
    return medveil.Plan.from_text(
        """
        [plan]
        name = "study"
        version = 1
        release-model = "controlled"
        order = "source"

        [[rule]]
        match = { kind = "patient-id" }
        action = "pseudonymize"

        [[rule]]
        match = { kind = "event-date" }
        action = "shift-date"

        [[rule]]
        match = { column = "sex" }
        action = "keep"

        [[rule]]
        match = { column = "glucose" }
        action = "keep"
        """
    )

"""Seeded tables with random columns and types, and what two releases of one must share."""

import datetime
import decimal
import random

import medveil
import pyarrow

ZONES = ["UTC", "Asia/Shanghai", "Europe/Berlin", "America/Sao_Paulo", "Australia/Lord_Howe"]
NOISY = """
rule = [
  { match = { column = "patient_id" }, action = "pseudonymize" },
  { match = { column = "*_date" }, action = "shift-date" },
  { match = { column = "glucose" }, action = { perturb = { span = 2 } } },
]
[plan]
name = "noisy"
version = 1
release-model = "enclave"
unmatched = "keep"
order = "random"
"""
PLANS = {name: medveil.Plan(name) for name in ("hipaa-safe-harbor", "gbt-37964-controlled")}
PLANS["noisy"] = medveil.Plan.from_text(NOISY)


def random_table(seed, zone="UTC"):
    """Visits in types that every library has. Every fifth table outgrows the first batch."""
    draw = random.Random(seed)
    rows = draw.randrange(4200, 4500) if seed % 5 == 4 else draw.randrange(200, 400)
    patients = [draw.randrange(rows // 2) for _ in range(rows)]
    identifier = draw.choice([int, "P{}".format])
    integer = draw.choice([pyarrow.int16(), pyarrow.int32(), pyarrow.int64()])
    real = draw.choice([pyarrow.float32(), pyarrow.float64()])
    day = datetime.timedelta(days=1)

    def time(_):
        return datetime.datetime(2018, 1, 1) + draw.randrange(48 * 365) * day / 48

    optional = {
        "birth_date": (
            pyarrow.date32(),
            lambda who: datetime.date(1970, 1, 1) + who % 9 * 999 * day,
        ),
        "discharge_date": (pyarrow.timestamp("us"), time),
        "heart_rate": (integer, lambda _: draw.randrange(50, 120)),
        "cost": (pyarrow.decimal128(9, 2), lambda _: decimal.Decimal(draw.randrange(9000)) / 4),
        "smoker": (pyarrow.bool_(), lambda who: who % 3 == 0),
        "department": (pyarrow.string(), lambda _: draw.choice(["内科", "", 'a, "b"', "Surgery"])),
        "wait": (pyarrow.duration("us"), lambda _: draw.randrange(99) * day / 24),
        "unused": (pyarrow.string(), lambda _: None),
    }
    chosen = dict(draw.sample(list(optional.items()), draw.randrange(4, len(optional) + 1)))
    chosen["admit_date"] = (pyarrow.timestamp("us", zone), time)
    chosen["glucose"] = (real, lambda _: draw.randrange(16, 48) / 4)
    columns = {"patient_id": [identifier(7_310_000 + who) for who in patients]}
    for name, (of, value) in chosen.items():
        missing = 0 if name == "birth_date" else draw.choice([0, 0.01, 0.3])
        cells = [None if draw.random() < missing else value(who) for who in patients]
        columns[name] = pyarrow.array(cells, of)
    columns["sex"] = ["FM"[who % 2] for who in patients]
    # Partitioned by sex, the table keeps the order of its rows and columns.
    table = pyarrow.table(columns).sort_by("sex")
    late = [f"{row} Maple Street, Springfield" if row > rows - 90 else None for row in range(rows)]
    return table.add_column(1, "ext", pyarrow.array(late))


def outcome(release):
    """The input root, and for each table the actions with their counts."""
    files = release.figures["files"]
    return release.receipt["input_root"], [(file["rules"], file["dropped"]) for file in files]

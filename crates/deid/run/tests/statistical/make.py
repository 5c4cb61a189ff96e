"""Writes the invented tables of this folder with ReadStat: `pip install pandas pyreadstat`."""

import datetime
import pathlib

import pandas
import pyreadstat

HERE = pathlib.Path(__file__).parent
LABELS = {"usubjid": "Subject", "glucose": "血糖"}
TABLE = pandas.DataFrame({
    "usubjid": ["S-001", "S-002"],
    "born": [datetime.date(1951, 3, 4), None],
    "drawn": [datetime.datetime(2024, 1, 31, 8, 30), datetime.datetime(2024, 2, 29)],
    "glucose": [5.1, None],
    "visits": [3, -120],
    "remark": ['空腹, "late"', "0123456789" * 210],
})

pyreadstat.write_xport(TABLE, HERE / "labs.xpt", column_labels=LABELS)
pyreadstat.write_dta(TABLE, HERE / "labs.dta", column_labels=LABELS)
pyreadstat.write_sav(TABLE, HERE / "labs.sav", column_labels=LABELS)
pyreadstat.write_sav(
    TABLE, HERE / "labs.zsav", column_labels=LABELS, compress=True,
    variable_value_labels={"visits": {3: "three"}}, note="Invented data",
)

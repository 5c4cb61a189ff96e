"""`overwrite=True` replaces earlier output, and neither keys nor raw data."""

from pathlib import Path

import medveil
import pytest


def test_keys_and_raw_data_are_never_overwritten(tmp_path: Path) -> None:
    raw, out = tmp_path / "visits.csv", tmp_path / "study"
    text = "sex,glucose\n" + "F,5.4\nM,6.1\n" * 20
    raw.write_text(text)
    plan = medveil.Plan("hipaa-safe-harbor")
    release = plan.apply(raw)
    release.save(out)
    plan.apply(raw, out=out, overwrite=True)
    key = out / "study.key"
    medveil.new_key(key)
    secret = key.read_bytes()

    with pytest.raises(medveil.DataError, match="nothing is replaced"):
        plan.apply(raw, key=key, out=out, overwrite=True)
    with pytest.raises(medveil.DataError, match="nothing is replaced"):
        release.save(out, overwrite=True)
    table = medveil.anonymize(raw, quasi_identifiers=["sex"], k=2)
    for path in (key, raw):
        with pytest.raises(medveil.DataError, match="is not replaced"):
            table.save(path, overwrite=True)
    assert (key.read_bytes(), raw.read_text()) == (secret, text)

"""Answers over three hospitals beside statsmodels, lifelines and scikit-learn on the pooled records.

    compare.py MEDVEIL [--pin] [--speed]

`--pin` writes the records and the libraries' figures beside this file, where the tests read them.
`--speed` also times regressions on a million records with 20 predictors.
"""

import json
import resource
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import analyses
import dp_accounting
import numpy as np
import pandas as pd
import statsmodels.api as sm
from lifelines import CoxPHFitter, KaplanMeierFitter
from lifelines.statistics import multivariate_logrank_test
from lifelines.utils import median_survival_times
from sklearn.linear_model import LogisticRegression

TOLERANCE = 1e-9
HOSPITALS = ["north", "south", "east"]
PREDICTORS = 'predictors = [{ column = "age" }, { column = "bmi" }, { column = "ward" }]\n'
DIED = 'outcome = { column = "status", is = "died" }\n'
SURVIVAL = f'kind = "survival"\n{DIED}time = {{ column = "days" }}\nby = [{{ column = "ward" }}]\n'
LEARNING = (
    f'kind = "learning"\n{DIED}predictors = [{{ column = "age", range = [20, 90] }}, '
    '{ column = "bmi", range = [10, 44] }, { column = "ward", values = ["A", "B", "C"] }]\n'
)
SHARES = [0.1, 0.25, 0.5, 0.75, 0.9]
QUESTIONS = {
    "quantiles": 'kind = "table"\nby = [{ column = "ward" }]\n'
    f'measure = [{{ column = "bmi", quantiles = {SHARES} }}]\n',
    "linear": f'kind = "regression"\noutcome = {{ column = "glucose" }}\n{PREDICTORS}',
    "logistic": f'kind = "regression"\n{DIED}{PREDICTORS}',
    "cox": SURVIVAL + PREDICTORS,
    "stratified": f'{SURVIVAL}{PREDICTORS}baseline = "hospital"\n',
    "learning": LEARNING + "learning = { rounds = 120, rate = 4.0, momentum = 0.6, l2 = 0.01 }\n",
}


def records() -> pd.DataFrame:
    """People who do not exist. The hospitals differ in size, age and risk; many times are tied."""
    random = np.random.default_rng(21)
    n = 600
    hospital = random.choice(3, n, p=[0.5, 0.3, 0.2])
    age = random.integers(25, 75, n) + 5 * hospital
    bmi = random.normal(26, 4, n).round(1)
    ward = random.choice(3, n, p=[0.5, 0.3, 0.2])
    risk = np.exp(0.03 * (age - 55) + 0.04 * (bmi - 26) + 0.4 * ward + 0.3 * hospital)
    event, end = random.exponential(300 / risk), random.uniform(20, 400, n)
    return pd.DataFrame(
        {
            "patient_id": [f"P{at:07}" for at in range(n)],
            "site": np.array(HOSPITALS)[hospital],
            "age": age,
            "bmi": bmi,
            "ward": np.array(["A", "B", "C"])[ward],
            "glucose": (2 + 0.02 * age + 0.1 * bmi + 0.3 * ward + random.normal(0, 1, n)).round(2),
            "days": np.ceil(np.minimum(event, end)).astype(int),
            "status": np.where(event < end, "died", "left"),
        }
    )


def answer(medveil: str, folder: Path, command: list[str], parts: str) -> Any:
    (folder / "q.toml").write_text(f'title = "t"\nfrom = "patients"\n{parts}')
    options = ["--out", "answer", "--overwrite", "--threads", "1", "--json"]
    arguments = [medveil, "job", command[0], "q.toml", *command[1:], *options]
    subprocess.run(arguments, cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return json.loads((folder / "answer/answer.json").read_text())


def expected(data: pd.DataFrame, name: str, found: Any) -> dict[str, float]:
    """The libraries' figures, by their place in the answer as a JSON pointer."""
    x = data[["age", "bmi"]].assign(B=data.ward == "B", C=data.ward == "C").astype(float)
    died = (data.status == "died").astype(int)

    def coefficients(place: str, estimates: Any, errors: Any) -> dict[str, float]:
        parts = {"estimate": estimates, "standard-error": errors}
        return {f"/{place}/{at}/{k}": v for k, of in parts.items() for at, v in enumerate(of)}

    if name == "quantiles":
        cells = [data.bmi, *(part for _, part in data.bmi.groupby(data.ward))]
        return {
            f"/cells/{cell}/quantiles/bmi/{at}/value": value
            for cell, part in enumerate(cells)
            for at, value in enumerate(np.quantile(part, SHARES, method="inverted_cdf"))
        }
    if name == "linear":
        fit = sm.OLS(data.glucose, sm.add_constant(x)).fit()
        return coefficients("coefficients", fit.params, fit.bse)
    if name == "logistic":
        fit = sm.Logit(died, sm.add_constant(x)).fit(tol=1e-13, disp=False)
        return coefficients("coefficients", fit.params, fit.bse)
    if name == "learning":
        inputs = sm.add_constant(x.assign(age=(x.age - 55) / 35, bmi=(x.bmi - 27) / 17))
        options = {"fit_intercept": False, "solver": "newton-cholesky", "tol": 1e-14}
        model = LogisticRegression(C=1 / (0.01 * len(data)), **options).fit(inputs, died)
        return {f"/weights/{at}": weight for at, weight in enumerate(model.coef_[0])}

    strata = {"site": data.site} if name == "stratified" else {}
    frame = x.assign(days=data.days, died=died, **strata)
    options = {"precision": 1e-14, "r_precision": 0, "step_size": 1.0}
    fit = CoxPHFitter().fit(frame, "days", "died", strata=list(strata) or None, fit_options=options)
    figures = coefficients("hazards", fit.params_, fit.standard_errors_)
    if name == "cox":
        test = multivariate_logrank_test(data.days, data.ward, died)
        figures["/log-rank/chi-square"] = test.test_statistic
        figures["/inference/log-rank-p"] = test.p_value
        for at, curve in enumerate(found["curves"]):
            rows = data.ward == curve["group"]
            fitted = KaplanMeierFitter().fit(data.days[rows], died[rows])
            for step, point in enumerate(curve["points"]):
                figures[f"/curves/{at}/points/{step}/survival"] = fitted.predict(point["time"])
                limits = fitted.confidence_interval_.asof(point["time"])
                for side, limit in zip(["lower", "upper"], limits, strict=True):
                    figures[f"/inference/curves/{at}/points/{step}/{side}"] = limit
            limits = median_survival_times(fitted.confidence_interval_).iloc[0]
            medians = [fitted.median_survival_time_, *limits]
            for side, median in zip(["", "-lower", "-upper"], medians, strict=True):
                figures[f"/inference/curves/{at}/median{side}"] = median
    return figures


def at_pointer(value: Any, pointer: str) -> Any:
    for part in pointer.split("/")[1:]:
        value = value[int(part) if part.isdigit() else part]
    return value


def accounts_enough(medveil: str, folder: Path) -> bool:
    """Whether the reported epsilon is at least that of Google's tight accountant."""
    parts = LEARNING + "privacy = { epsilon = 2.0, delta = 1e-6 }\n"
    found = answer(medveil, folder, ["joint", *HOSPITALS], parts)
    # A patient counts a quarter of the sensitivity, and each hospital adds the noise.
    multiplier = found["noise"]["count-sd"] / 4 / len(HOSPITALS) ** 0.5
    accountant = dp_accounting.pld.PLDAccountant()
    accountant.compose(dp_accounting.GaussianDpEvent(multiplier), len(found["rounds"]))
    tight, said = accountant.get_epsilon(1e-6), found["rounds"][-1]["epsilon"]
    print(f"accountant: epsilon {said:.4f} is reported, dp-accounting finds {tight:.4f}")
    return bool(tight <= said <= 2.0)


def speed(medveil: str, folder: Path) -> None:
    """Processor seconds from the same file to the coefficients."""
    random = np.random.default_rng(1)
    names = [f"x{at}" for at in range(20)]
    data = pd.DataFrame(random.uniform(0, 10, (1_000_000, 20)).round(2), columns=names)
    data["y"] = (data.x0 - data.x1 + random.normal(0, 5, len(data))).round(2)
    data["yes"] = (data.y > 0).astype(int)
    data.insert(0, "patient_id", [f"P{at:08}" for at in range(len(data))])
    data.to_csv(folder / "patients.csv", index=False)
    predictors = ", ".join(f'{{ column = "{name}" }}' for name in names)
    for model, column, outcome in [(sm.OLS, "y", '"y"'), (sm.Logit, "yes", '"yes", is = "1"')]:
        start = time.process_time()
        data = pd.read_csv(folder / "patients.csv")
        read = time.process_time() - start
        options = {"disp": False} if model is sm.Logit else {}
        errors = model(data[column], sm.add_constant(data[names])).fit(**options).bse
        theirs = time.process_time() - start
        parts = f'kind = "regression"\noutcome = {{ column = {outcome} }}\n'
        start = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        found = answer(
            medveil, folder, ["run", "patients.csv"], f"{parts}predictors = [{predictors}]"
        )
        ours = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - start
        assert np.allclose([of["standard-error"] for of in found["coefficients"]], errors)
        print(
            f"{model.__name__}: medveil {ours:.2f} s; "
            f"pandas and statsmodels {theirs:.2f} s, of which {read:.2f} s to read"
        )


def main() -> int:
    medveil, data, pinned, is_equal = str(Path(sys.argv[1]).resolve()), records(), {}, True
    data = analyses.with_study_columns(data)
    cases = [(name, parts, {}) for name, parts in QUESTIONS.items()] + list(analyses.cases(data))
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        for hospital, part in data.groupby("site"):
            (folder / hospital).mkdir()
            part.to_csv(folder / hospital / "patients.csv", index=False)
        for name, parts, known in cases:
            found = answer(medveil, folder, ["joint", *HOSPITALS], parts)
            figures = {at: float(of) for at, of in (known or expected(data, name, found)).items()}
            worst = max(abs(at_pointer(found, at) - of) for at, of in figures.items())
            rounds = found["joint"]["rounds"]
            print(f"{name}: {len(figures)} figures in {rounds} rounds, at most {worst:.1e} apart")
            is_equal &= worst <= TOLERANCE
            pinned[name] = {"question": parts, "figures": figures}
        is_equal &= accounts_enough(medveil, folder)
        if "--speed" in sys.argv:
            speed(medveil, folder)
    if "--pin" in sys.argv:
        here = Path(__file__).parent
        data.to_csv(here / "patients.csv", index=False)
        (here / "expected.json").write_text(json.dumps(pinned, indent=1) + "\n")
    return 0 if is_equal else 1


if __name__ == "__main__":
    sys.exit(main())

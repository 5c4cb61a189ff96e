"""Queries with a `[model]` section, and what statsmodels and lifelines give for them."""

from collections.abc import Iterator
from typing import Any

import numpy as np
import pandas as pd
import statsmodels.api as sm
import statsmodels.formula.api as smf
from lifelines import CoxPHFitter
from statsmodels.stats.meta_analysis import combine_effects

Figures = dict[str, float]
Case = tuple[str, str, Figures]

GLUCOSE = 'kind = "regression"\noutcome = { column = "glucose" }\n'
VISITS = 'kind = "regression"\noutcome = { column = "visits" }\n'
DIED = 'outcome = { column = "status", is = "died" }\n'
PROPENSITY = """reference = { drug = 0 }
[model.propensity]
treatment = "drug"
predictors = [{ column = "age" }, { column = "bmi" }, { column = "ward" }]
interactions = [["age", "age"]]
"""


def with_study_columns(data: pd.DataFrame) -> pd.DataFrame:
    """Adds a treatment, a count, weights, clusters within hospitals, and times without ties."""
    random, n = np.random.default_rng(22), len(data)
    drug = (random.logistic(size=n) < 0.03 * (data.age - 55) + 0.1 * (data.bmi - 26)).astype(int)
    slope = data.site.map({"north": -0.5, "south": 0.0, "east": 0.3})
    return data.assign(
        drug=drug,
        visits=random.poisson(data.days / 60 * np.exp(slope * drug)),
        w=random.uniform(0.5, 3, n).round(2),
        unit=data.site.str[0] + random.integers(0, 15, n).astype(str),
        untied=(data.days + np.arange(n) / 1000).round(3),
    )


def model(*columns: str) -> str:
    predictors = ", ".join(f'{{ column = "{column}" }}' for column in columns)
    return f"predictors = [{predictors}]\n[model]\n"


def terms(columns: dict[str, Any]) -> Figures:
    return {
        f"/inference/terms/{index}/{name}": value
        for name, values in columns.items()
        for index, value in enumerate(values)
    }


def regression(fit: Any) -> Figures:
    upper = fit.conf_int()[1]
    return terms(
        {"estimate": fit.params, "standard-error": fit.bse, "upper": upper, "p": fit.pvalues}
    )


def cox(data: pd.DataFrame, time: str, formula: str, **options: Any) -> Figures:
    exact = {"precision": 1e-14, "r_precision": 0, "step_size": 1.0}
    fit = CoxPHFitter().fit(data, time, "died", formula=formula, fit_options=exact, **options)
    return terms({"estimate": fit.params_, "standard-error": fit.standard_errors_})


def poisson(data: pd.DataFrame, **options: Any) -> Any:
    rates = smf.glm("visits ~ age + drug", data, family=sm.families.Poisson(), exposure=data.days)
    return rates.fit(method="newton", tol=1e-13, **options)


def meta_analysis(data: pd.DataFrame) -> Figures:
    fits = [poisson(part) for _, part in data.groupby("site")]
    effects, errors = np.array([[fit.params.drug, fit.bse.drug] for fit in fits]).T
    meta = combine_effects(effects, errors**2, method_re="dl")
    figures = {f"hospitals/{index}/estimate": value for index, value in enumerate(effects)} | {
        "fixed/estimate": meta.mean_effect_fe,
        "fixed/standard-error": meta.sd_eff_w_fe,
        "random/estimate": meta.mean_effect_re,
        "random/standard-error": meta.sd_eff_w_re,
        "q": meta.q,
        "q-p": meta.test_homogeneity().pvalue,
        "i-squared": meta.i2,
        "tau-squared": meta.tau2,
    }
    return {f"/inference/terms/2/meta-analysis/{name}": value for name, value in figures.items()}


def cases(data: pd.DataFrame) -> Iterator[Case]:
    """The name, the query and the figures of each case."""
    wards = pd.get_dummies(data.ward.str.lower(), dtype=int)
    data = data.assign(died=(data.status == "died").astype(int), **wards)
    yield from regressions(data)
    yield from weighted(data)


def regressions(data: pd.DataFrame) -> Iterator[Case]:
    query = GLUCOSE + model("age", "ward", "drug") + 'reference = { ward = "B", drug = 0 }\n'
    products = "age:a + age:c + age:drug + a:drug + c:drug + age:a:drug + age:c:drug + I(age**2)"
    fit = smf.ols(f"glucose ~ age + a + c + drug + {products}", data).fit()
    query += 'interactions = [["age", "ward", "drug"], ["age", "age"]]\n'
    yield "interactions", query, regression(fit)

    query = VISITS + model("age", "drug")
    query += 'family = "poisson"\nexposure = "days"\nreference = { drug = 0 }\n'
    yield "poisson", query, regression(poisson(data))
    fit = poisson(data, cov_type="cluster", cov_kwds={"groups": pd.factorize(data.unit)[0]})
    yield "clustered", query + 'cluster = "unit"\n', regression(fit)
    yield "meta-analysis", query + "per-hospital = true\n", meta_analysis(data)

    query = f'kind = "regression"\n{DIED}{model("age", "bmi")}standard-errors = "robust"\n'
    fit = smf.logit("died ~ age + bmi", data).fit(cov_type="HC0", tol=1e-13, disp=False)
    yield "robust", query, regression(fit)


def weighted(data: pd.DataFrame) -> Iterator[Case]:
    plain = 'weights = "w"\nstandard-errors = "model"\n'
    fit = smf.wls("glucose ~ age", data, weights=data.w).fit()
    yield "weights", GLUCOSE + model("age") + plain, regression(fit)

    treatment = smf.logit("drug ~ age + I(age**2) + bmi + ward", data)
    score, share = treatment.fit(tol=1e-13, disp=False).predict(), data.drug.mean()
    clipped = score.clip(0.3, 0.7)
    for name, options, treated, control in [
        ("ate", "", 1 / score, 1 / (1 - score)),
        ("att", 'estimand = "att"\ntruncate = [0.3, 0.7]\n', 1, clipped / (1 - clipped)),
    ]:
        fit = smf.wls("glucose ~ drug", data, weights=np.where(data.drug, treated, control))
        query = GLUCOSE + model("drug") + PROPENSITY + options
        yield name, query, regression(fit.fit(cov_type="HC0"))

    query = f'kind = "survival"\n{DIED}time = {{ column = "days" }}\n'
    figures = cox(data, "days", "age + bmi", weights_col="w")
    yield "weighted cox", query + model("age", "bmi") + plain, figures

    # The sandwich estimator of lifelines ignores ties, so these cases have none.
    query = query.replace("days", "untied")
    data = data.assign(ipw=np.where(data.drug, share / score, (1 - share) / (1 - score)))
    figures = cox(data, "untied", "drug", weights_col="ipw", robust=True)
    yield "ipw cox", query + model("drug") + PROPENSITY + "stabilized = true\n", figures
    query += 'baseline = "hospital"\n' + model("age", "bmi")
    figures = cox(data, "untied", "age * bmi", cluster_col="unit", strata="site")
    yield "clustered cox", query + 'cluster = "unit"\ninteractions = [["age", "bmi"]]\n', figures

"""Writes the files of this folder: a made-up cohort, and what other programs find in it.

Needs SciPy, statsmodels and PLINK 1.9 (Debian's `plink1.9`). PLINK reads the VCF and counts the
alleles. It prints only four digits of its tests, so SciPy and statsmodels test its counts.
"""

import json
import random
import subprocess
import tempfile
from pathlib import Path

import scipy
import statsmodels
from scipy.stats import chi2_contingency
from statsmodels.stats.contingency_tables import Table2x2

HERE = Path(__file__).parent
HEAD = "##fileformat=VCFv4.2\n#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT"
SIZES, VARIANTS = [50, 70, 90], 24

random.seed(1)
people = [
    (f"H{h}S{n}", h, random.random() < 0.4) for h, size in enumerate(SIZES) for n in range(size)
]


def call(frequency):
    if random.random() < 0.03:
        return "./."
    return random.choice("/|").join(str(int(random.random() < frequency)) for _ in range(2))


calls = []
for variant in range(VARIANTS):
    frequency, effect = random.uniform(0.05, 0.6), [0, 0.05, 0.35][variant % 3]
    calls.append({name: call(frequency + effect * is_case) for name, _, is_case in people})


def vcf(names):
    lines = ["\t".join([HEAD, *names])]
    for at, of in enumerate(calls, 1):
        fixed = f"1\t{at}00\tv{at}\tA\tC\t.\tPASS\t.\tGT"
        lines.append("\t".join([fixed, *(of[name] for name in names)]))
    return "\n".join(lines) + "\n"


for hospital in range(len(SIZES)):
    (HERE / f"{hospital}.vcf").write_text(vcf([name for name, h, _ in people if h == hospital]))
rows = (f"{name},{'case' if is_case else 'control'}\n" for name, _, is_case in people)
(HERE / "status.csv").write_text("sample,status\n" + "".join(rows))

with tempfile.TemporaryDirectory() as folder:
    Path(folder, "all.vcf").write_text(vcf([name for name, _, _ in people]))
    Path(folder, "status").write_text("".join(f"{n} {n} {1 + case}\n" for n, _, case in people))
    plink = "plink1.9 --vcf all.vcf --double-id --pheno status --allow-no-sex --keep-allele-order"
    run = lambda line: subprocess.run(line.split(), cwd=folder, check=True, capture_output=True)
    for test in ["--assoc", "--model --cell 0"]:
        run(f"{plink} --memory 64 {test}")
    table = lambda name: [line.split() for line in Path(folder, name).read_text().splitlines()[1:]]
    allelic = [row for row in table("plink.model") if row[4] == "ALLELIC"]
    tests, version = table("plink.assoc"), run("plink1.9 --version").stdout.decode().strip()

found = []
for counted, tested in zip(allelic, tests, strict=True):
    counts = [[int(count) for count in group.split("/")] for group in counted[5:7]]
    pearson, woolf = chi2_contingency(counts, correction=False), Table2x2(counts)
    found.append({
        "alleles": counts[0] + counts[1],
        "figures": [pearson.statistic, pearson.pvalue, woolf.oddsratio, *woolf.oddsratio_confint()],
        "plink": [float(figure) for figure in tested[7:10]],
    })
by = f"{version}, SciPy {scipy.__version__}, statsmodels {statsmodels.__version__}"
lines = ",\n".join(json.dumps(variant) for variant in found)
(HERE / "expected.json").write_text(f'{{"by": "{by}", "variants": [\n{lines}\n]}}\n')

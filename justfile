# `just` lists the recipes. `just check` is the quickest check, and `just pre-pr` the gate.

set shell := ["bash", "-euo", "pipefail", "-c"]

_default:
    @just --list --unsorted

# The README's first example: a verified release of a synthetic hospital.
demo: (_readme "demo")

# The README's second example: one study in a synthetic consortium.
study: (_readme "study")

_readme BLOCK:
    @awk '$0 == "```sh {{ BLOCK }}" { on = 1; next } /^```/ { on = 0 } on' README.md | bash -euxo pipefail

# The README's test command.
test:
    cargo test --workspace

# The tests of the steward's crates alone.
test-deid *ARGUMENTS:
    cargo test-quick {{ ARGUMENTS }}

# Checks what the uncommitted change can affect; `--dry-run` only lists the commands.
check *OPTIONS:
    .ci/check.py {{ OPTIONS }}

# The gate that a change must pass, or some of its sections. `full` is the gate of a release.
pre-pr *SECTIONS:
    .ci/run {{ SECTIONS }}

# Packages in target/packages: for this machine, aarch64-unknown-linux-gnu or x86_64-pc-windows-gnu.
package TARGET="" *PROGRAMS:
    packaging/package.sh release target/packages {{ quote(TARGET) }} {{ PROGRAMS }}

# The package for Python, built and tested: needs Python 3.9 or newer.
python:
    crates/apps/python/test.sh "${CARGO_TARGET_DIR:-target}/python"

# Answers over three hospitals beside statsmodels, lifelines and scikit-learn; `--speed` times a large regression too.
compare-questions *OPTIONS:
    cargo build --release
    python3 -m venv target/compare
    target/compare/bin/pip install --quiet -r crates/analysis/jobs/tests/reference/requirements.txt
    target/compare/bin/python crates/analysis/jobs/tests/reference/compare.py "${CARGO_TARGET_DIR:-target}/release/medveil" {{ OPTIONS }}

# Formats the code.
fmt:
    cargo fmt --all

# Clippy, as strict as the gate.
lint:
    cargo clippy --workspace --all-targets -- -D warnings

# Builds the documentation and fails on a broken link.
docs:
    RUSTDOCFLAGS='-D warnings' cargo doc --no-deps --workspace

# The manual as a website, in target/manual: needs mdBook 0.5 and Python 3.9 or newer.
manual:
    cargo build
    packaging/manual.py "${CARGO_TARGET_DIR:-target}/debug/medveil" "${CARGO_TARGET_DIR:-target}/manual"

# The figures of docs/benchmarks.md, or some sections of .ci/benchmarks.sh.
bench *SECTIONS:
    cargo build --release
    .ci/benchmarks.sh "${CARGO_TARGET_DIR:-target}/release/medveil" {{ SECTIONS }}

# Simulates consortia under faults, one for each seed of the range.
simulate SEEDS="0..300":
    MEDVEIL_SEEDS={{ SEEDS }} cargo test --release --workspace --test conformance simulation::seeds -- --ignored --nocapture

# The tests of buckets against a real server that speaks S3 (s3rver, installed from npm into target/s3): needs node and npm.
s3:
    crates/chain/vault/tests/s3.sh target/s3 cargo test --workspace --test vault --test custodian --test it -- --ignored s3:: buckets::

# Tests against PostgreSQL, MariaDB and SQLite. `servers.sh packages` names the Debian packages.
odbc:
    crates/deid/databases/tests/servers.sh cargo test --workspace --test databases --test custodian --test steward --test it -- --ignored odbc:: databases:: --skip rows_a_second

# Rows a second from PostgreSQL by ODBC.
odbc-speed:
    crates/deid/databases/tests/servers.sh cargo test --release --workspace --test databases -- --ignored --nocapture rows_a_second

# The pages in a real browser: needs node, npm and Chromium.
browser *FILES:
    cargo build
    crates/apps/console/tests/browser/run.sh "${CARGO_TARGET_DIR:-target}/debug/medveil" "${CARGO_TARGET_DIR:-target}/browser" {{ FILES }}

# Retakes the manual's screenshots in both languages: needs the same, and a Chinese font.
screenshots:
    cargo build
    for lang in en zh; do IMAGES="$PWD/docs/images" LANGS=$lang DEMO_LANG=$lang \
        crates/apps/console/tests/browser/run.sh "${CARGO_TARGET_DIR:-target}/debug/medveil" \
        "${CARGO_TARGET_DIR:-target}/browser" screenshots.mjs || exit; done

# The pages for a node that runs elsewhere, for work on them: only their crate is compiled.
pages NODE="http://127.0.0.1:8080" PORT="8090":
    cargo run -p medveil-console --example pages -- {{ NODE }} {{ PORT }}

# Keys in a real token behind PKCS#11: needs softhsm2.
hsm:
    cargo test --workspace --test vault --test it -- --ignored hsm::a_token key_in_a_token

# Fuzzes one target (csv, fhir, notes, documents, hierarchy, plan, receipt, transaction, genesis, evidence, block, certificate, manifest, partial, ceremony, age, batch, x509, policy, hl7, dicom): needs `cargo install cargo-fuzz` and a nightly compiler.
fuzz NAME MINUTES="10":
    mkdir -p fuzz/corpus/{{ NAME }}
    cargo +nightly fuzz run --sanitizer none {{ NAME }} fuzz/corpus/{{ NAME }} fuzz/corpus-seeds/{{ NAME }} -- \
        -max_total_time=$(( {{ MINUTES }} * 60 )) -rss_limit_mb=1024 -timeout=10 -max_len=8192

#!/usr/bin/env bash
# Builds the package for Python, and tests it:  test.sh FOLDER [PYTHON]
#
# FOLDER keeps the environment with the other packages for the next run. MEDVEIL names the command,
# beside which some tests put the package. MODULE names the compiled module, if the sources shall be
# tested with it instead of a wheel. SPARK=false leaves out the Spark tests. Ends with 75 if the
# other packages cannot be installed. With PROFILE, the wheel shares that build of the packages.
set -euo pipefail
folder=$(mkdir -p "$1" && realpath "$1")
python=${2:-python3}
cd "$(dirname "${BASH_SOURCE[0]}")"
bin=$folder/bin
install() {
  "$bin/pip" install --quiet --disable-pip-version-check "$@"
}

[[ -x $bin/python ]] || "$python" -m venv "$folder"
{ install 'pip>=25.1' && install --group test; } || exit 75
install --group spark || echo "PySpark cannot be installed"
selection=()
${SPARK:-true} || selection=(--ignore spark)
if [[ -n ${MODULE-} ]]; then
  rm -rf "$folder/sources"
  cp -r python "$folder/sources"
  cp "$MODULE" "$folder/sources/medveil/_native.abi3.so"
  # The metadata and licences, as `pip install` would write them.
  PATH=$bin:$PATH "$bin/python" -Bc 'import sys, build_backend
build_backend.prepare_metadata_for_build_wheel(sys.argv[1])' "$folder/sources"
  export PYTHONPATH=$folder/sources
else
  build=(--release)
  if [[ -n ${PROFILE-} ]]; then
    # shellcheck source=packaging/toolchain.sh
    source ../../../packaging/toolchain.sh
    use_toolchain "$host"
    build=(--profile "$PROFILE" --features shared-build "${cargo_target[@]}")
    [[ -z $sysroot ]] || build+=(--compatibility "manylinux_${oldest_glibc/./_}")
  fi
  rm -rf "$folder/wheels"
  "$bin/python" build_backend.py
  MATURIN_NO_MISSING_BUILD_BACKEND_WARNING=1 "$bin/maturin" build --quiet --locked "${build[@]}" \
    --interpreter "$bin/python" --out "$folder/wheels"
  install --force-reinstall --no-deps "$folder"/wheels/*.whl
fi
# From their folder, so that the installed package is tested and not its sources.
(cd tests && "$bin/python" -m pytest --quiet -rs -p no:cacheprovider --durations 5 "${selection[@]}")
enclave=../../analysis/enclave
scripts=(../../../packaging ../../../.ci "$enclave/src/kit" "$enclave/tests/studies")
"$bin/ruff" format --check --no-cache --config pyproject.toml . "${scripts[@]}"
"$bin/ruff" check --no-cache --config pyproject.toml . "${scripts[@]}"
"$bin/mypy" --cache-dir "$folder/mypy" --python-executable "$bin/python" python benches \
  build_backend.py ../../../packaging ../../../.ci/{check.py,speed.py,ageing} \
  "$enclave/src/kit"

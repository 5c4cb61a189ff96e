# Installs and starts what the gate needs. `run` in this folder sources this file.
# shellcheck shell=bash

# Provides the prerequisite of tests marked #[ignore = "needs $1"], or returns a failure. A server
# is provided as a script in `wrappers`, which keeps it running for one command.
provide() {
  case $1 in
    "test data") [[ -d ${MEDVEIL_TEST_DATA-} ]] ;;
    "an S3 server") wrap crates/chain/vault/tests/s3.sh "$CARGO_TARGET_DIR/s3" ;;
    "ODBC databases")
      local servers=crates/deid/databases/tests/servers.sh packages
      wrap "$servers" && return
      # The tests start their own PostgreSQL server.
      mkdir -p /etc/postgresql-common &&
        echo 'create_main_cluster = false' >>/etc/postgresql-common/createcluster.conf
      read -r -a packages < <("$servers" packages)
      debian "${packages[@]}" && wrap "$servers"
      ;;
    "a sandbox")
      { { have bwrap && [[ -x /usr/bin/Rscript && -x /usr/bin/python3 ]]; } ||
        debian bubblewrap r-base-core python3; } &&
        bwrap --unshare-all --unshare-user --ro-bind / / --proc /proc true
      ;;
    libfaketime) compgen -G "/usr/lib/*/faketime/libfaketimeMT.so.1" >/dev/null || debian libfaketime ;;
    SoftHSM) have softhsm2-util || debian softhsm2 ;;
    Mosquitto) { have mosquitto && have mosquitto_pub; } || debian mosquitto mosquitto-clients ;;
    dciodvfy) have dciodvfy || debian dicom3tools ;;
    DCMTK) have dcmqrscp || debian dcmtk ;;
    nginx) have nginx || debian nginx ;;
    aiosmtpd)
      { have openssl && /usr/bin/python3 -c 'import aiosmtpd' 2>/dev/null; } ||
        debian openssl python3-aiosmtpd
      ;;
    "OpenSSL with SM2")
      { have openssl || debian openssl; } && [[ $(openssl ecparam -list_curves) == *SM2* ]]
      ;;
    "OpenSSL 4")
      [[ $("${MEDVEIL_OPENSSL:-openssl}" version) == "OpenSSL "[4-9]* ]] && return
      local folder=$CARGO_TARGET_DIR/tools/openssl-4
      export MEDVEIL_OPENSSL=$folder/bin/openssl
      have "$MEDVEIL_OPENSSL" || { have micromamba &&
        timeout 300 micromamba create --quiet --yes --prefix "$folder" --channel conda-forge openssl=4; }
      ;;
    "separate hosts")
      [[ -c /dev/net/tun ]] && unshare --net --mount --pid --mount-proc --fork true &&
        { hash curl dpkg ip jq nft openssl python3 tshark update-ca-certificates 2>/dev/null ||
          debian ca-certificates curl iproute2 jq nftables openssl python3 tshark; }
      ;;
    "the language model")
      virtualenv hub huggingface_hub &&
        timeout 900 "$CARGO_TARGET_DIR/hub/bin/hf" download --quiet \
          google-bert/bert-base-chinese model.safetensors vocab.txt
      ;;
    "the English model")
      virtualenv hub huggingface_hub &&
        timeout 900 "$CARGO_TARGET_DIR/hub/bin/hf" download --quiet \
          dslim/bert-base-NER config.json model.safetensors vocab.txt
      ;;
    "permission to mount" | "a file system of 2 MB in MEDVEIL_SMALL_FOLDER")
      export MEDVEIL_SMALL_FOLDER=${scratch:?}/small
      mkdir -p "$MEDVEIL_SMALL_FOLDER"
      mountpoint -q "$MEDVEIL_SMALL_FOLDER" || mount -t tmpfs -o size=2m tmpfs "$MEDVEIL_SMALL_FOLDER"
      ;;
    *) fail "a test needs $1: add that to .ci/prerequisites.sh" ;;
  esac
}

# Adds a server's script to `wrappers` if the server starts.
wrap() {
  timeout 600 "$@" true && wrappers+=("$@")
}

have() {
  command -v "$1" >/dev/null
}

debian() {
  apt-get update -qq &&
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
}

# Puts a program on the path, from conda-forge if it is missing:  conda_forge NAME VERSION
conda_forge() {
  local folder=$CARGO_TARGET_DIR/tools/$1-$2
  PATH=$PATH:$folder/bin
  have "$1" && return
  have micromamba &&
    timeout 300 micromamba create --quiet --yes --prefix "$folder" --channel conda-forge "$1=$2"
}

# Installs Python packages into an environment in the target folder:  virtualenv NAME PACKAGE...
virtualenv() {
  local folder=$CARGO_TARGET_DIR/$1
  if [[ ! -x $folder/bin/pip ]]; then
    python3 -c 'import ensurepip' 2>/dev/null || debian python3-venv || return
    python3 -m venv "$folder" || return
  fi
  timeout 900 "$folder/bin/pip" install --quiet --disable-pip-version-check "${@:2}"
}

# Prints where to build: in CARGO_TARGET_DIR, below ~/.cache, or else in the checkout.
target_folder() {
  local folder=${CARGO_TARGET_DIR:-$HOME/.cache/medveil/target} gigabytes
  if ! { mkdir -p "$folder" && touch "$folder/gate"; } 2>/dev/null; then
    echo "$folder is not writable: building in the checkout" >&2
    folder=$PWD/target
  fi
  gigabytes=$(df -Pk "$folder" 2>/dev/null | awk 'NR == 2 { print int($4 / 1048576) }')
  if ((${gigabytes:-99} < 10)) && [[ -d $folder/debug ]]; then
    echo "only $gigabytes GB are free in $folder: removing the earlier build" >&2
    rm -rf "$folder/debug"
  fi
  realpath "$folder"
}

#!/usr/bin/env bash
# Makes packages of the program:  package.sh [PROFILE] [FOLDER]
#
# Writes medveil_VERSION_ARCHITECTURE.deb and medveil-VERSION-ARCHITECTURE-linux.tar.gz into FOLDER
# (target/packages). PROFILE is `dist`, which takes longest and is smallest, unless it is named.
# DEBFULLNAME and DEBEMAIL name the maintainer; Debian's policy requires the address.
# Needs Python 3, and dpkg-deb for the .deb.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
profile=${1:-dist}
out=${2:-target/packages}
mkdir -p "$out"
out=$(realpath "$out")
export LC_ALL=C.UTF-8
# Packages of another profile are for trying, and are packed quickly.
[[ $profile == dist ]] && gzip=9 xz=6 || gzip=1 xz=0

cargo build --locked --quiet --profile "$profile"
version=$(cargo pkgid -p medveil | sed 's/.*[#@]//')
machine=$(uname -m)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
root=$scratch/medveil
umask 022

program=$root/usr/bin/medveil
install -D -m 755 "${CARGO_TARGET_DIR:-target}/${profile/#dev/debug}/medveil" "$program"
strip "$program"

# The newest version of the C library that the program asks for. Ubuntu 22.04 has 2.35.
libc=$(objdump -p "$program" | sed -n 's/.* GLIBC_\([0-9.]*\)$/\1/p' | sort -V | tail -1)
oldest=2.35

share=$root/usr/share
"$program" --lang en manual --out "$share/man/man1"
"$program" --lang zh manual --out "$share/man/zh_CN/man1"
find "$share/man" -type f -exec gzip -9n {} +
complete() {
  mkdir -p "$(dirname "$share/$2")"
  "$program" --lang en completions "$1" >"$share/$2"
}
complete bash bash-completion/completions/medveil
complete zsh zsh/vendor-completions/_medveil
complete fish fish/vendor_completions.d/medveil.fish

mkdir -p "$share/medveil/plans"
while read -r _ plan; do
  "$program" plan show "$plan" >"$share/medveil/plans/$plan.toml"
done <plans/SHA256SUMS
install -D -m 644 -t "$share/medveil" packaging/prometheus-alerts.yml
# The manual keeps its paths, so that the links between its pages work without the sources.
find ./*.md LICENSE NOTICE docs crates/deid/textspot/model/README.md -type f \
  -exec install -D -m 644 {} "$share/doc/medveil/{}" \;
install -m 644 crates/deid/notes/src/words/SCOWL-COPYRIGHT "$share/doc/medveil"
python3 packaging/licences.py medveil | gzip -9n >"$share/doc/medveil/licences.gz"

units=$root/usr/lib/systemd
mkdir -p "$units/system"
# Without the comments on installing the file by hand.
sed -e '/^#   install/d; s:/usr/local/bin/:/usr/bin/:' packaging/medveil-node@.service >"$units/system/medveil-node@.service"
# Under /usr/lib, journald reads only drop-ins.
install -D -m 644 packaging/journald@medveil.conf "$units/journald@medveil.conf.d/medveil.conf"

tar -C "$scratch" --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf - medveil |
  gzip "-${gzip}n" >"$out/medveil-$version-$machine-linux.tar.gz"

if command -v dpkg-deb >/dev/null; then
  mkdir "$root/DEBIAN"
  maintainer="${DEBFULLNAME:-The Medveil developers}${DEBEMAIL:+ <$DEBEMAIL>}"
  cat - NOTICE >"$share/doc/medveil/copyright" <<END
The licence is in /usr/share/common-licenses/Apache-2.0.

END
  gzip -9n <CHANGELOG.md >"$share/doc/medveil/NEWS.gz"
  gzip -9n >"$share/doc/medveil/changelog.gz" <<END
medveil ($version) unstable; urgency=medium

  * See NEWS.gz for the changes.

 -- $maintainer  $(date -uR -d "@${SOURCE_DATE_EPOCH:-$(stat -c %Y CHANGELOG.md)}")
END
  cat >"$root/DEBIAN/control" <<END
Package: medveil
Version: $version
Architecture: $(dpkg --print-architecture)
Maintainer: $maintainer
Depends: libc6 (>= $libc), libgcc-s1
Suggests: systemd
Installed-Size: $(du -sk "$root/usr" | cut -f1)
Section: science
Priority: optional
Description: shares medical data that stays private
 De-identifies tables, FHIR, HL7 v2, DICOM and notes by a written plan, measures
 the risk that remains, and proves with a receipt what it did. Runs the node of
 a hospital or regulator in a consortium's ledger.
END
  install -m 755 packaging/postinst "$root/DEBIAN/postinst"
  dpkg-deb --root-owner-group -Zxz "-z$xz" --build "$root" "$out/medveil_${version}_$(dpkg --print-architecture).deb" >/dev/null
fi
ls -l "$out"
echo "the program has $(stat -c %s "$program") bytes, and needs glibc $libc or newer"
if ! printf '%s\n' "$libc" "$oldest" | sort -CV; then
  echo "WARNING: these packages do not run on Ubuntu 22.04, which has glibc $oldest," \
    "nor on any system with a glibc below $libc. Make them on the oldest system they are for." >&2
fi

#!/usr/bin/env bash
# Makes packages:  package.sh [PROFILE] [FOLDER] [TARGET] [PROGRAM...]
#
#   PROFILE  `release` by default; `dev` builds sooner, for trying the packages
#   FOLDER   target/packages by default
#   TARGET   this machine's by default; toolchain.sh lists the others
#   PROGRAM  `medveil` and `medveil-steward` by default; Windows has only the second
#
# For Linux, writes PROGRAM-VERSION-PROCESSOR-linux.tar.gz and, if dpkg-deb is installed,
# PROGRAM_VERSION_ARCHITECTURE.deb. For Windows, writes PROGRAM-VERSION-x86_64-windows.zip.
# DEBFULLNAME and DEBEMAIL name the maintainer; Debian's policy requires the address.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
source packaging/toolchain.sh
export LC_ALL=C.UTF-8
umask 022

# The functions below pack the program `name`, from the files that they collect in `root`.

package_for_windows() {
  install -D "$built/$name.exe" "$root/$name.exe"
  "${binutils}strip" "$root/$name.exe"
  ! "${binutils}objdump" -p "$root/$name.exe" | grep 'DLL Name: lib' ||
    fail "$name.exe needs a library of MinGW, which Windows does not have"
  local file mingw=${MINGW_LICENCE:-/usr/share/doc/mingw-w64-common/copyright}
  for file in LICENSE NOTICE "$word_list_licence"; do cp "$file" "$root/${file##*/}.txt"; done
  [[ -f $mingw ]] || fail "set MINGW_LICENCE to the licence file of the MinGW-w64 runtime"
  cp "$mingw" "$root/MINGW-COPYRIGHT.txt"
  python3 packaging/licences.py "$name" "$target" >"$root/THIRD-PARTY-LICENSES.txt"
  python3 -m zipfile --create "$out/$name-$version-$processor-windows.zip" "$root"/*
}

package_for_linux() {
  local program=$root/usr/bin/$name share=$root/usr/share glibc
  install -D "$built/$name" "$program"
  "${binutils}strip" "$program"
  "${binutils}objdump" -p "$program" >"$scratch/headers"
  glibc=$(sed -n 's/.* GLIBC_\([0-9.]*\)$/\1/p' "$scratch/headers" | sort -V | tail -1)
  echo "$name has $(stat -c %s "$program") bytes, and needs glibc $glibc or newer"
  if [[ -n $sysroot ]]; then
    printf '%s\n' "$glibc" "$oldest_glibc" | sort -CV || fail "$name needs too new a glibc"
    ! grep -E '^ *R(UN)?PATH' "$scratch/headers" || fail "$name names a folder of this machine"
  fi
  [[ $processor != aarch64 ]] || check_large_pages "$scratch/run-$name"

  add_generated_files "$scratch/run-$name"
  add_documents
  [[ $name != medveil ]] || add_service
  tar -C "$scratch" --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 -cf - "$name" |
    gzip "-${gzip}n" >"$out/$name-$version-$processor-linux.tar.gz"
  ! command -v dpkg-deb >/dev/null || write_deb
}

# The segments and the allocator must suit ARM kernels with 64 KB pages:  check_large_pages LAUNCHER
check_large_pages() {
  ! grep '^ *LOAD' "$scratch/headers" | grep -vF 'align 2**16' || fail "$name is not aligned to 64 KB"
  [[ $(_RJEM_MALLOC_CONF=stats_print:true "$1" --version 2>&1) == *"Page size: 65536"* ]] ||
    fail "the allocator of $name is not compiled for pages of 64 KB"
}

# Man pages, completions and plans, as the program writes them:  add_generated_files LAUNCHER
add_generated_files() {
  local plan
  "$1" --lang en manual --out "$share/man/man1"
  "$1" --lang zh manual --out "$share/man/zh_CN/man1"
  find "$share/man" -type f -exec gzip -9n {} +
  mkdir -p "$share"/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
  "$1" --lang en completions bash >"$share/bash-completion/completions/$name"
  "$1" --lang en completions zsh >"$share/zsh/vendor-completions/_$name"
  "$1" --lang en completions fish >"$share/fish/vendor_completions.d/$name.fish"
  mkdir -p "$share/$name/plans"
  while read -r _ plan; do
    "$1" plan show "$plan" >"$share/$name/plans/$plan.toml"
  done <plans/SHA256SUMS
}

add_documents() {
  # The manual keeps its paths, so that the links between its pages work without the sources.
  find ./*.md LICENSE NOTICE docs crates/deid/textspot/model/README.md -type f \
    -exec install -D -m 644 {} "$share/doc/$name/{}" \;
  install -m 644 "$word_list_licence" "$share/doc/$name"
  python3 packaging/licences.py "$name" "$target" | gzip -9n >"$share/doc/$name/licences.gz"
}

add_service() {
  local units=$root/usr/lib/systemd
  mkdir -p "$units/system"
  # Without the comments on installing the file by hand.
  sed '/^#   install/d; s:/usr/local/bin/:/usr/bin/:' packaging/medveil-node@.service \
    >"$units/system/medveil-node@.service"
  install -m 644 packaging/medveil-{enclave,runner}@.service "$units/system"
  # Under /usr/lib, journald reads only drop-ins.
  install -D -m 644 packaging/journald@medveil.conf "$units/journald@medveil.conf.d/medveil.conf"
  install -m 644 packaging/prometheus-alerts.yml "$share/medveil"
  install -m 644 packaging/medveil.apparmor "$share/medveil"
}

write_deb() {
  local maintainer="${DEBFULLNAME:-The Medveil developers}${DEBEMAIL:+ <$DEBEMAIL>}" architecture
  case $processor in
    x86_64) architecture=amd64 ;;
    aarch64) architecture=arm64 ;;
    *) architecture=$(dpkg --print-architecture) ;;
  esac
  cat - NOTICE >"$share/doc/$name/copyright" <<END
The licence is in /usr/share/common-licenses/Apache-2.0.

END
  gzip -9n <CHANGELOG.md >"$share/doc/$name/NEWS.gz"
  gzip -9n >"$share/doc/$name/changelog.gz" <<END
$name ($version) unstable; urgency=medium

  * See NEWS.gz for the changes.

 -- $maintainer  $(date -uR -d "@${SOURCE_DATE_EPOCH:-$(stat -c %Y CHANGELOG.md)}")
END
  mkdir "$root/DEBIAN"
  # libgcc1 is the name of libgcc-s1 up to Debian 10, and in the systems based on it.
  cat - "packaging/$name.control" >"$root/DEBIAN/control" <<END
Package: $name
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Depends: libc6 (>= $glibc), libgcc-s1 | libgcc1
Installed-Size: $(du -sk "$root/usr" | cut -f1)
Section: science
Priority: optional
END
  [[ $name != medveil ]] || install -m 755 packaging/post{inst,rm} "$root/DEBIAN"
  dpkg-deb --root-owner-group -Zxz "-z$xz" --build "$root" \
    "$out/${name}_${version}_$architecture.deb" >/dev/null
}

profile=${1:-release} out=${2:-target/packages} target=${3:-$host} programs=("${@:4}")
case $target in
  *-windows-*) system=windows available=(medveil-steward) ;;
  *) system=linux available=(medveil medveil-steward) ;;
esac
((${#programs[@]} > 0)) || programs=("${available[@]}")
[[ $host == *-linux-* ]] || fail "packages are built on Linux; here, use \`cargo install\`"
require python3 "it collects the licences"
use_toolchain "$target"

processor=${target%%-*}
version=$(cargo pkgid -p medveil | sed 's/.*[#@]//')
built=${CARGO_TARGET_DIR:-target}/$target/${profile/#dev/debug}
word_list_licence=crates/deid/notes/src/words/SCOWL-COPYRIGHT
# Unoptimised packages are for trying, and are packed quickly.
[[ $profile == dev ]] && gzip=1 xz=0 || gzip=9 xz=6
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

# A wrong name or a missing emulator is reported before the long build.
for name in "${programs[@]}"; do
  [[ " ${available[*]} " == *" $name "* ]] || fail "no \`$name\` for $target; use: ${available[*]}"
  [[ $system != linux ]] || write_launcher "$scratch/$name/usr/bin/$name" "$scratch/run-$name"
done
mkdir -p "$out"
for name in "${programs[@]}"; do
  # One at a time, because optimising a whole program takes several gigabytes.
  cargo build --locked --quiet --profile "$profile" "${cargo_target[@]}" --package "$name"
  root=$scratch/$name
  "package_for_$system"
done
ls -l "$out"

#!/bin/sh
# Runs Quorate with the Node of this folder. It exports no variable, so the programs that Quorate starts get your environment.
set -- "$(PATH=$PATH:/usr/bin:/bin readlink -f -- "$0")" "$@"
if [ -x "${1%/*/*}/runtime/node" ] && { NODE_OPTIONS='' "${1%/*/*}/runtime/node" --version; } >/dev/null 2>&1; then
  quorate_folder=${1%/*/*}
  shift
  exec "$quorate_folder/runtime/node" "$quorate_folder/dist/packed/quorate.js" "$@"
fi

PATH=$PATH:/usr/bin:/bin
node=${1%/*/*}/runtime/node
refuse() {
  echo "error: $1" >&2
  exit 2
}
[ -f "$node" ] || refuse "$node is missing: unpack the whole archive, and link to bin/quorate instead of copying it."
case $(uname -s)-$(uname -m)-$(getconf LONG_BIT 2>/dev/null) in
*-32) machine="32-bit $(uname -m)" ;;
Linux-x86_64-*) machine=linux-x64 ;;
Linux-aarch64-*) machine=linux-arm64 ;;
*) machine="$(uname -s) $(uname -m)" ;;
esac
case $machine in
linux-@architecture) ;;
linux-*) refuse "this archive is for linux-@architecture, but this machine needs quorate-@version-$machine.tar.gz." ;;
*) refuse "this archive is for linux-@architecture, but this machine is $machine, so install the npm package." ;;
esac
library=$(getconf GNU_LIBC_VERSION 2>/dev/null) || library='another C library, such as musl'
case $library in
'glibc 2.'3[4-9]* | 'glibc 2.'[4-9][0-9]*) ;;
glibc*) refuse "this archive needs glibc 2.34 or later, but this machine has $library, so upgrade its system." ;;
*) refuse "this archive needs glibc 2.34 or later, but this machine has $library, so install the npm package." ;;
esac
cause=$({ "$node" --version || :; } 2>&1 | head -n 1)
case $cause in
*libatomic*) refuse "this archive needs libatomic, so run 'apt-get install libatomic1' or 'dnf install libatomic'." ;;
esac
refuse "$node does not run ($cause): unpack the archive again, on a disk that allows programs."

#!/bin/sh
# Puts folders of a test machine on ext4 disks of their own, and cuts their power. An image holds only what has reached
# its disk.
#   disks.sh attach FOLDER...   moves the folders to new disks
#   disks.sh cut NAME           keeps a copy of the images. If /tmp/disks/busy exists, another program has just committed
#                               the journals, so that names are on disk before the contents of their files
#   disks.sh boot NAME          mounts those copies instead
#   disks.sh list               prints the files on the disks, with their modes, owners and checksums
set -eu
test -e /run/quorate-test-machine
home=/tmp/disks
imageOf() { echo "$1" | tr / -; }
# By default, ext4 writes a file early if it replaces another, and commits every five seconds.
plug() { mount -o loop,noauto_da_alloc,commit=3600 "$home/live$(imageOf "$1")" "$1"; }

case $1 in
attach)
  shift
  mkdir $home
  mknod /dev/loop-control c 10 237
  for number in $(seq 0 255); do mknod /dev/loop$number b 7 $number; done
  echo "$@" >$home/folders
  for folder; do
    mkdir -p "$folder"
    truncate -s 128M "$home/live$(imageOf "$folder")"
    mkfs.ext4 -q -b 4096 -J size=4 -N 2048 -E lazy_journal_init=1,nodiscard -d "$folder" "$home/live$(imageOf "$folder")"
    plug "$folder"
    rmdir "$folder/lost+found"
    sync -f "$folder"
  done ;;
cut)
  for folder in $(cat $home/folders); do
    if [ -e $home/busy ]; then echo >>"$folder/.other"; sync "$folder/.other"; fi
    cp --sparse=always "$home/live$(imageOf "$folder")" "$home/$2$(imageOf "$folder")"
  done
  echo "$2" >>$home/cuts ;;
boot)
  for folder in $(cat $home/folders); do
    umount -l "$folder"
    mv "$home/$2$(imageOf "$folder")" "$home/live$(imageOf "$folder")"
    plug "$folder"
  done ;;
list)
  # Nothing depends on the deletion of what was discarded.
  # shellcheck disable=SC2046 # The output is a list of words.
  find $(cat $home/folders) \( -name '*.old' -o -name .other -o -name .quorate-staged \) -prune -o \
    -printf '%p %m %U %l\n' -type f -exec cksum {} \; | sort ;;
esac

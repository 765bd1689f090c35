#!/bin/sh
# The first process of a machine (machines.ts), in namespaces of its own. It lays a throw-away copy over the root of the real
# machine, and changes files only after that copy has become its root. Settings of the kernel are read-only inside.
#   machine.sh SCRATCH SOFTWARE INIT
set -eu
scratch=$1 software=$2 init=$3
[ $$ = 1 ] || { echo 'machine.sh must be the first process of a namespace' >&2; exit 2; }
mount --make-rprivate /
mount -t tmpfs tmpfs "$scratch"
root=$scratch/root
mkdir "$scratch/upper" "$scratch/work" "$root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$scratch/upper,workdir=$scratch/work" "$root"
mount -t proc proc "$root/proc"
mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
mount -t sysfs -o ro sysfs "$root/sys"
for each in dev run root home var/log etc/systemd/system; do
  mkdir -p "$root/$each"
  mount -t tmpfs -o mode=755 tmpfs "$root/$each"
done
for each in tmp var/tmp; do mount -t tmpfs tmpfs "$root/$each"; done
for each in null zero full random urandom tty; do
  touch "$root/dev/$each"
  mount --bind "/dev/$each" "$root/dev/$each"
done
mkdir "$root/dev/pts"
mount -t devpts -o newinstance,ptmxmode=666 devpts "$root/dev/pts"
ln -s pts/ptmx "$root/dev/ptmx"
mkdir "$scratch/local" "$scratch/local-work"
mount -t overlay overlay -o "lowerdir=$software,upperdir=$scratch/local,workdir=$scratch/local-work" "$root/usr/local"
[ "$init" != systemd ] || mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
ip link set lo up
cd "$root"
mkdir .outside
pivot_root . .outside
umount -l /.outside

export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
rm -rf /etc/quorate /var/lib/quorate /var/lib/quorate-* /var/lib/systemd /etc/hosts /etc/resolv.conf /etc/machine-id
echo '127.0.0.1 localhost' >/etc/hosts
: >/etc/machine-id
if [ "$init" = systemd ]; then
  # Of the system's own units, only the journal starts.
  rm -rf /lib/systemd/system/*.wants /lib/systemd/system-generators /etc/fstab
  printf '[Unit]\nRequires=basic.target systemd-journald.service\nAfter=basic.target systemd-journald.service\n' \
    >/etc/systemd/system/machine.target
  set -- /lib/systemd/systemd --system --unit=machine.target --log-target=journal --show-status=0
else
  set -- sleep infinity
fi
: >/run/quorate-test-machine
exec setpriv --bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio,-syslog,-audit_control,-audit_read \
  env -i container=other PATH="$PATH" "$@"

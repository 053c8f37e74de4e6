#!/bin/sh
# boot.sh ROOT runs systemd as the first process of new namespaces, as a container would. It sees
# this machine's programs, and all that it writes goes to ROOT. It has no unit but the package's, so it
# starts none of this machine's services, and it cannot write to /sys or /proc/sys.
set -eu
root=$1

ip link set lo up
ip address add 10.0.0.1/32 dev lo
mount --bind "$root" "$root"
cd "$root"
for dir in usr etc var/lib/dpkg; do
	mkdir -p "$dir" ".layers/$dir/upper" ".layers/$dir/work"
	mount -t overlay overlay -o "lowerdir=/$dir,upperdir=$root/.layers/$dir/upper,workdir=$root/.layers/$dir/work" "$dir"
done
for link in bin sbin lib lib64; do ln -s "usr/$link" "$link"; done
mkdir -p dev proc sys run tmp home root var/tmp var/log/apt var/cache/apt/archives/partial var/lib/apt/lists/partial
chmod 1777 tmp var/tmp

mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
for device in null zero full random urandom tty; do cp -a "/dev/$device" dev; done
touch dev/console # systemd's log
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup

for dir in etc/systemd usr/lib/systemd/system usr/lib/systemd/system-generators usr/lib/systemd/system-environment-generators; do
	[ ! -d "$dir" ] || mount -t tmpfs -o mode=755 tmpfs "$dir"
done
for target in sysinit basic multi-user; do printf '[Unit]\nDefaultDependencies=no\n' >"usr/lib/systemd/system/$target.target"; done
mkdir -p etc/systemd/system/edgecache.service.d
printf '[Service]\nStandardOutput=append:/var/log/edgecache.log\n' >etc/systemd/system/edgecache.service.d/without-journal.conf
rm -f usr/sbin/policy-rc.d # with which images keep packages from starting their services

mkdir .old
pivot_root . .old
umount -l /.old
mount --make-rshared /
exec env -i container=test /usr/lib/systemd/systemd --unit=multi-user.target --log-target=console

#!/bin/sh
# Turns new network, mount and PID namespaces into a host that runs Docker. Exits when the engine does.
# Usage: start-engine.sh FOLDER ADDRESS
# FOLDER has the host's programs in bin, and root's home folder in root.
set -eu
folder=$1
cgroup=$(basename "$folder")

# The guides' commands, containerd and nginx write to these folders.
cp -a /etc "$folder/etc"
rm -rf "$folder/etc/resolv.conf" "$folder/etc/docker"
echo 'nameserver 127.0.0.1' >"$folder/etc/resolv.conf"
mount --bind "$folder/etc" /etc
mount --bind "$folder/root" /root
mount --bind "$folder/bin" /usr/local/bin
for path in /home /opt /run /var/lib/nginx /var/lib/sudo /var/log; do
  [ ! -d "$path" ] || mount -t tmpfs -o mode=755 tmpfs "$path"
done
ip address add "$2/24" dev lo

mount -t sysfs sysfs /sys
if grep -qv '^0::' /proc/self/cgroup; then
  # Without the systemd hierarchy, every `docker exec` fails.
  mount -t tmpfs tmpfs /sys/fs/cgroup
  cd /sys/fs/cgroup
  for controllers in $(cut -d: -f2 /proc/self/cgroup); do
    mkdir "${controllers#name=}"
    case $controllers in
    name=*) mount -t cgroup -o "none,$controllers" cgroup "${controllers#name=}" ;;
    *) mount -t cgroup -o "$controllers" cgroup "$controllers" ;;
    esac
  done
  mkdir unified
  mount -t cgroup2 cgroup2 unified
else
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
fi

# Left to choose, the engine would silently fall back to vfs, which copies every layer in full.
dockerd --storage-driver overlay2 --data-root "$folder/docker" --cgroup-parent "/$cgroup" --exec-opt native.cgroupdriver=cgroupfs &
engine=$!
# Stdin closes if the test's process dies.
exec 3<&0
(cat <&3 && kill "$engine") &
wait "$engine" || true
find /sys/fs/cgroup -depth -type d -path "*/$cgroup*" -exec rmdir {} +
echo stopped

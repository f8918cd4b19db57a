#!/bin/bash
# Runs a command, as root, in a room of its own: processes, mounts, network and cgroups that nobody outside sees, without any way out. Whatever is
# started in it ends with the command, and with whoever called this script, however they end.
# Usage: room.sh FOLDER COMMAND...; FOLDER is seen at /run/rehearsal inside, so that sockets in it lead out.
set -euo pipefail

folder=$(realpath "$1")
shift

cgroups=/sys/fs/cgroup
[ ! -d $cgroups/unified ] || cgroups=$cgroups/unified
# One room at a time: another's sweep would take a cgroup that nobody is in yet.
exec 9>/run/lock/picl-idp-rehearsal
flock 9
# Processes leave their cgroups behind when they are killed, and only an empty one can be removed.
for left in "$cgroups"/rehearsal-*; do
  if [ -d "$left" ] && ! grep -qx 'populated 1' "$left/cgroup.events"; then find "$left" -depth -type d -exec rmdir {} \; || true; fi
done
own=$cgroups/rehearsal-$$
mkdir "$own"
echo $$ >"$own/cgroup.procs"
exec 9>&-

# The script's own words reach the inner shell as parameters, never as text that it would read.
# shellcheck disable=SC2016
exec setpriv --pdeathsig KILL setsid \
  unshare --mount --net --pid --uts --ipc --cgroup --fork --kill-child --mount-proc --propagation private \
  bash -c '
    set -euo pipefail
    folder=$1
    shift
    umount --recursive /sys/fs/cgroup
    mount -t sysfs sysfs /sys
    mount -t cgroup2 cgroup2 /sys/fs/cgroup
    mkdir /sys/fs/cgroup/supervisor
    echo 0 >/sys/fs/cgroup/supervisor/cgroup.procs
    keep=$(mktemp -d)
    mount --bind "$folder" "$keep"
    mount -t tmpfs -o mode=755 tmpfs /run
    mkdir -p /run/rehearsal /run/netns /run/lock
    mount --move "$keep" /run/rehearsal
    rmdir "$keep"
    ip link set lo up
    # Where the kernel shares processors by sessions, each unit of each machine has one, and all of AWS this one alone: metadata would come too late.
    [ ! -w /proc/self/autogroup ] || echo -10 >/proc/self/autogroup || true
    # The shell stays the first process, since it reaps orphans. One that nobody reaps, as of an interrupted nsenter, keeps its machine from ever ending.
    "$@" <&0 &
    command=$!
    trap "kill -TERM $command" INT TERM HUP
    while kill -0 "$command" 2>/dev/null; do wait "$command" || true; done
    wait "$command"
  ' room "$folder" "$@"

#!/bin/bash
# Runs a command as root in a sandbox: private PID, mount, network and cgroup namespaces without external network
# access. Everything in the sandbox is killed when the command or the caller exits, even after a crash.
# Usage: sandbox.sh FOLDER COMMAND...
# FOLDER is mounted at /run/rehearsal, so that Unix sockets in it are reachable from the host.
set -euo pipefail

folder=$(realpath "$1")
shift

cgroups=/sys/fs/cgroup
[ ! -d $cgroups/unified ] || cgroups=$cgroups/unified
# Serialize the setup, because a concurrent cleanup would remove our cgroup while it is still empty.
exec 9>/run/lock/picl-idp-rehearsal
flock 9
# Remove the empty cgroups that killed sandboxes left behind.
for left in "$cgroups"/rehearsal-*; do
  if [ -d "$left" ] && ! grep -qx 'populated 1' "$left/cgroup.events"; then find "$left" -depth -type d -exec rmdir {} \; || true; fi
done
own=$cgroups/rehearsal-$$
mkdir "$own"
echo $$ >"$own/cgroup.procs"
exec 9>&-

# Arguments are passed to the inner shell as positional parameters, so they are never evaluated.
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
    # With autogroup scheduling, this one session serves all AWS APIs and competes with every unit of every instance.
    # Raise its priority so that metadata requests do not time out.
    [ ! -w /proc/self/autogroup ] || echo -10 >/proc/self/autogroup || true
    # The shell remains PID 1 to reap orphans. An unreaped process, such as one from an interrupted nsenter, would
    # prevent its container from exiting.
    "$@" <&0 &
    command=$!
    trap "kill -TERM $command" INT TERM HUP
    while kill -0 "$command" 2>/dev/null; do wait "$command" || true; done
    wait "$command"
  ' room "$folder" "$@"

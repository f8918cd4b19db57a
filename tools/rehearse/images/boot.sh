#!/bin/bash
# Boots a root file system in a container without network access, runs a script in it, and exits with its status.
# The root file system is not modified. Must run in a sandbox: see sandbox.sh.
# Usage: boot.sh ROOT SCRIPT
set -euo pipefail

machine=/run/boot
mkdir -p $machine
mount -t tmpfs -o mode=755 tmpfs $machine
mkdir $machine/{below,changes,work,root}
# Bind-mount first, because the path may contain characters that are invalid in mount options.
mount --bind "$1" $machine/below
mount -t overlay -o lowerdir=$machine/below,upperdir=$machine/changes,workdir=$machine/work overlay $machine/root
install -m 0755 "$2" $machine/root/rehearsal-test
cat >$machine/root/etc/systemd/system/rehearsal-test.service <<'END'
[Unit]
Requires=multi-user.target
After=multi-user.target
SuccessAction=exit-force
FailureAction=exit-force
[Service]
Type=oneshot
ExecStart=/bin/bash /rehearsal-test
StandardOutput=file:/rehearsal-test.log
StandardError=inherit
END

mkdir /sys/fs/cgroup/machine
echo 0 >/sys/fs/cgroup/machine/cgroup.procs
code=0
SYSTEMD_NSPAWN_API_VFS_WRITABLE=network systemd-nspawn --quiet --directory=$machine/root --machine=image --boot --register=no --keep-unit \
  --private-network --resolv-conf=off --timezone=off --link-journal=no --console=pipe \
  systemd.unit=rehearsal-test.service </dev/null || code=$?
cat $machine/root/rehearsal-test.log
exit $code

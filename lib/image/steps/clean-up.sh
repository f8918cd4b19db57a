#!/bin/sh
# Removes the build instance's identity, keys, logs and package lists.
set -eu

rm -f /usr/sbin/policy-rc.d
apt-get clean
rm -rf /var/lib/apt/lists/* /var/cache/apt/*.bin

# An empty file makes systemd generate and persist a new ID at the next boot.
: >/etc/machine-id
rm -f /var/lib/dbus/machine-id /var/lib/systemd/random-seed /var/lib/chrony/chrony.drift
if command -v cloud-init >/dev/null; then cloud-init clean --logs; fi
# cloud-init installed its hotplug rule before base.sh turned hotplug off, and `cloud-init clean` leaves it.
rm -f /etc/udev/rules.d/*-cloud-init-hook-hotplug.rules
rm -f /etc/ssh/ssh_host_* /root/.ssh/authorized_keys /home/*/.ssh/authorized_keys /root/.bash_history /home/*/.bash_history

rm -rf /var/log/journal/* /tmp/picl-idp-* /root/.npm /root/.m2 /root/.cache
find /var/log -type f \( -name '*.gz' -o -name '*.[0-9]' \) -delete
find /var/log -type f -exec truncate --size 0 {} +

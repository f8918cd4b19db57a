#!/bin/sh
# Base setup for all images: package upgrades, time sync and rsyslog, with automatic updates, SSH and core dumps disabled.
# Runs as root in an Ubuntu 24.04 or Debian 12 root file system, booted or not.
set -eu
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

# Wait for cloud-init to select the regional package mirror. Its errors do not prevent the build.
if command -v cloud-init >/dev/null; then cloud-init status --wait >/dev/null || true; fi

# Prevent packages from starting services on installation. clean-up.sh removes this file.
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod 0755 /usr/sbin/policy-rc.d

# Instances are replaced, never upgraded.
# dpkg would ask about a configuration file that the parent image has changed, whatever DEBIAN_FRONTEND says.
cat >/etc/apt/apt.conf.d/90picl-idp <<'END'
APT::Install-Recommends "false";
APT::Periodic::Enable "0";
Acquire::Languages "none";
Acquire::Retries "3";
DPkg::Lock::Timeout "300";
DPkg::Options { "--force-confdef"; "--force-confold"; };
END
systemctl mask --quiet apt-daily.timer apt-daily.service apt-daily-upgrade.timer apt-daily-upgrade.service \
  unattended-upgrades.service motd-news.timer update-notifier-download.timer ua-timer.timer fwupd-refresh.timer
# On Ubuntu the SSM agent is a snap, which updates itself unless it is held. It runs this script, so it must not restart.
if [ -e /run/snapd.socket ]; then
  timeout 300 snap wait system seed.loaded
  snap refresh --hold >/dev/null
fi

# Masking does not stop a job that is already running, and DPkg::Lock::Timeout does not cover the lock on the package lists.
attempts=1
until apt-get update --quiet; do
  if [ $attempts = 30 ]; then
    echo "apt-get update failed $attempts times; its errors are above" >&2
    exit 1
  fi
  attempts=$((attempts + 1))
  sleep 10
done
# A new kernel is a new package, which only dist-upgrade installs. It first boots on the image's test instance.
# Phased updates would reach only some regions' bakes, at random. Security updates are never phased.
apt-get dist-upgrade --quiet --yes --option APT::Get::Never-Include-Phased-Updates=true
apt-get clean
apt-get install --quiet --yes \
  ca-certificates chrony e2fsprogs iproute2 libatomic1 netbase openssl rsyslog rsyslog-relp udev unzip util-linux xfsprogs

# Operators connect through SSM, so SSH is disabled.
# --force replaces the alias sshd.service, which exists wherever ssh.service was enabled.
systemctl mask --quiet --force ssh.service ssh.socket sshd.service

# Amazon Time Sync has a link-local address, so isolated subnets can reach it.
# It smears leap seconds, so no leap second table is used. Local programs may query the clock offset.
mkdir -p /etc/chrony
cat >/etc/chrony/chrony.conf <<'END'
server 169.254.169.123 prefer iburst minpoll 4 maxpoll 4
driftfile /var/lib/chrony/chrony.drift
makestep 1.0 3
rtcsync
bindcmdaddress 127.0.0.1
END
systemctl enable --quiet chrony.service
# The log agent runs its own rsyslogd. The default service would only duplicate the journal.
systemctl disable --quiet rsyslog.service
systemctl mask --quiet rsyslog.service

mkdir -p /etc/systemd/journald.conf.d /etc/systemd/coredump.conf.d /etc/systemd/system.conf.d
cat >/etc/systemd/journald.conf.d/picl-idp.conf <<'END'
[Journal]
SystemMaxUse=200M
RuntimeMaxUse=64M
MaxRetentionSec=7day
END

# Service memory contains keys, so disable core dumps and swap.
printf '[Coredump]\nStorage=none\nProcessSizeMax=0\n' >/etc/systemd/coredump.conf.d/picl-idp.conf
printf '[Manager]\nDefaultLimitCORE=0\n' >/etc/systemd/system.conf.d/picl-idp.conf
cat >/etc/sysctl.d/60-picl-idp.conf <<'END'
kernel.core_pattern = |/bin/false
fs.suid_dumpable = 0
END
# Inter-region links have a smaller MTU than instances. MTU probing detects this even without ICMP messages.
echo 'net.ipv4.tcp_mtu_probing = 1' >/etc/sysctl.d/60-picl-idp-packets.conf
systemctl mask --quiet apport.service swap.target
if [ -f /etc/fstab ]; then sed -i -E '/^[^#[:space:]]+[[:space:]]+[^[:space:]]+[[:space:]]+swap[[:space:]]/d' /etc/fstab; fi

# Use only the EC2 data source (IMDSv2), and disable root and password logins.
# Configure the network once. By default cloud-init also handles hotplug on EC2, and would take over a Cassandra node's attached interface.
mkdir -p /etc/cloud/cloud.cfg.d
cat >/etc/cloud/cloud.cfg.d/90-picl-idp.cfg <<'END'
datasource_list: [Ec2]
disable_root: true
ssh_pwauth: false
package_update: false
package_upgrade: false
updates:
  network:
    when: [boot-new-instance]
END

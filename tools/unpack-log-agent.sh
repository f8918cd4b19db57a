#!/usr/bin/env bash
# Unpacks the Debian packages for the log agent tests into .cache/log-agent. Does not need root.
# They are not installed, because rsyslog would start writing this host's logs and AppArmor would confine its programs.
set -euo pipefail

packages=(
  rsyslog # the agent itself
  rsyslog-relp # the RELP transport
  librelp0 libestr0 libfastjson4 liblognorm5 # their shared libraries
  apparmor # parses the AMI's AppArmor rule
  systemd-journal-remote libmicrohttpd12 # creates journal files for the tests
)

cd "$(dirname "$0")/.."
folder=$PWD/.cache/log-agent
mkdir -p .cache
# Concurrent callers wait for the first one.
exec 9>"$folder.lock"
flock 9
if [ -d "$folder" ]; then exit 0; fi

new=$(mktemp -d "$folder.XXXXXX")
trap 'rm -rf "$new"' EXIT
mkdir "$new/packages" "$new/root"
cd "$new/packages"
for package in "${packages[@]}"; do
  # Download as the current user, because apt's sandbox user cannot write here.
  apt-get download --quiet --quiet --option APT::Sandbox::User="$(id --user --name)" "$package" ||
    echo "package $package is not available: apt-get update may help" >&2
done
for package in *.deb; do dpkg-deb --extract "$package" "$new/root"; done
# Merge /lib and /sbin into /usr, as newer systems do.
for part in lib sbin; do
  if [ -d "$new/root/$part" ]; then
    cp --archive "$new/root/$part/." "$new/root/usr/$part"
    rm -r "${new:?}/root/$part"
  fi
done
if [ ! -x "$new/root/usr/sbin/rsyslogd" ]; then exit 1; fi
mv "$new/root" "$folder"

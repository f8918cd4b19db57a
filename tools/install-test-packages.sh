#!/usr/bin/env bash
# Installs the system packages that the tests need, on Debian and its derivatives. Run as root.
# Usage: install-test-packages.sh [PART...]
set -euo pipefail

packages=(
  caddy # terminates HTTPS on the dev instance
  chromium # the pages are tested in a real browser
  chromium-headless-shell # headless build, which halves the time of the page tests
  dbus-daemon # networkctl reaches the systemd-networkd of a test through it
  firefox-esr # end-to-end sign-in and sync tests
  iproute2 # network namespaces for Cassandra nodes and for tests that bind the HTTP ports
  iptables # Docker publishes ports with it
  locales # the quick tests run in German
  maven # downloads Cassandra, which Debian does not package
  nginx # the container is tested behind an existing proxy
  ntfs-3g # backups are tested on a file system without Unix modes
  openjdk-17-jre-headless # the newest Java that Cassandra supports
  xfsprogs # volume tests create a real file system
  openssl # instances generate their own certificates
  systemd # the units of a release are verified by systemd-analyze
  # Additional packages for rehearsals (see tools/rehearse/host-requirements.ts):
  debian-archive-keyring # verifies the base images' packages
  haproxy # emulates load balancers
  mmdebstrap # builds the base images' root file systems
  nftables # emulates security groups, routes and NAT gateways
  procps # reads and sets kernel parameters
  systemd-container # runs instances as containers
  util-linux # namespaces, disks and locks for the containers
)
# Only the parts that use these install them.
for part in "$@"; do
  case $part in
  arm64) packages+=(qemu-user libc6-arm64-cross libstdc++6-arm64-cross libatomic1-arm64-cross golang-go) ;;
  docker) packages+=(restic sudo) ;;
  vm-*) packages+=(qemu-system-x86 dnsmasq-base e2fsprogs) ;;
  esac
done

# Moto, the AWS API mock, runs in a Python virtual environment. Any python3 that can create one is fine,
# whether it comes from Debian or from a tool such as pyenv.
python3 -c 'import sys, ensurepip, fcntl, venv; sys.exit(sys.version_info < (3, 10))' 2>/dev/null ||
  packages+=(python3-venv)

missing=()
for package in "${packages[@]}"; do
  dpkg-query --show --showformat='${db:Status-Status}' "$package" 2>/dev/null | grep -qx installed || missing+=("$package")
done
if [ "${#missing[@]}" -eq 0 ]; then
  echo "all packages are installed: ${packages[*]}"
else
  export DEBIAN_FRONTEND=noninteractive
  apt-get update --quiet
  # Skip unavailable packages so that the others are still installed. Tests report the packages that they lack.
  available=()
  for package in "${missing[@]}"; do
    if apt-cache show "$package" >/dev/null 2>&1; then available+=("$package"); else echo "package $package is not available" >&2; fi
  done
  apt-get install --quiet --yes --no-install-recommends "${available[@]}"
fi

# Create the virtual environments for moto and the AWS CLI (used by the runbook tests) now, so that tests do not wait for them.
# The moto server exits immediately because its stdin is empty.
cd "$(dirname "$0")/.."
moto=$(sed -n "s/^const MOTO_VERSION = '\(.*\)';$/\1/p" tools/moto/moto.ts)
awscli=$(sed -n "s/^const AWS_VERSION = '\(.*\)';$/\1/p" test/support/aws-shell.ts)
if python3 tools/moto/server.py "$PWD/.cache/moto-$moto" "$moto" </dev/null >/dev/null &&
  python3 tools/moto/python_environment.py "$PWD/.cache/awscli-$awscli" "awscli==$awscli"; then
  # This script runs as root, but tests may run as the project's owner.
  chown --reference=package.json .cache
  chown --recursive --reference=package.json ".cache/moto-$moto"* ".cache/awscli-$awscli"*
else
  echo "could not set up moto or the AWS CLI: the first test that needs it tries again" >&2
fi

if [[ " $* " =~ \ (container|docker)\  ]]; then
  tools/unpack-docker.sh || echo "could not download Docker: the first test that needs it tries again" >&2
fi

# The log agent's packages are only unpacked. Installing them would change this host's logging.
if tools/unpack-log-agent.sh; then
  chown --recursive --reference=package.json .cache/log-agent .cache/log-agent.lock
else
  echo "could not unpack the log agent's packages: the first test that needs them tries again" >&2
fi

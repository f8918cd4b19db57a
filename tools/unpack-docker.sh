#!/usr/bin/env bash
# Downloads what the container tests need into .cache/docker. Run as root.
# The engines are those of Debian 12 and 13, and Caddy is conda-forge's. Delete the folder to get newer versions,
# or if Node lacks a library in the stand-in image.
# Nothing is installed, because Docker's packages would start a service that changes this host's network.
set -euo pipefail

cd "$(dirname "$0")/.."
folder=$PWD/.cache/docker
mkdir -p .cache
# Concurrent callers wait for the first one.
exec 9>"$folder.lock"
flock 9
if [ -d "$folder" ]; then exit 0; fi

work=$(mktemp -d "$folder.XXXXXX")
trap 'rm -rf --one-file-system "$work"' EXIT
cd "$work"

# In its own namespace, an interrupted run leaves no mounts behind.
bootstrap() { unshare --mount mmdebstrap --quiet --mode=root "$@"; }
bootstrap --variant=extract --include=docker.io,containerd,runc,tini bookworm debian-12
bootstrap --variant=extract --include=docker.io,docker-cli,docker-compose,docker-buildx,containerd trixie debian-13
micromamba create --quiet --yes --prefix "$work/conda" --override-channels --channel conda-forge 'caddy>=2.11'

# Usage: collect SOURCE TARGET PROGRAM...
collect() {
  mkdir -p "result/$2"
  for program in "${@:3}"; do
    cp --dereference "$(find "$1" -name "$program" -executable -xtype f -print -quit)" "result/$2/"
  done
}
engine=(dockerd docker-proxy containerd containerd-shim-runc-v2)
collect debian-12/usr engine-20 "${engine[@]}"
collect debian-13/usr engine-26 "${engine[@]}"
# Debian 13's runc needs a newer glibc than Debian 12 has.
collect debian-12/usr bin runc tini-static
mv result/bin/tini-static result/bin/docker-init
collect debian-13/usr bin docker
collect debian-13/usr cli-plugins docker-compose docker-buildx
collect conda/bin caddy caddy

# The root file system of both stand-in images. The public Caddy image has BusyBox's nc.
bootstrap --variant=essential --include=libatomic1,libstdc++6,libcap2-bin,netcat-openbsd bookworm result/debian.tar

mv result "$folder"

#!/usr/bin/env bash
# Runs a command as on a user's machine: without root, in a copy of the project that has no .git and a space in its
# path, and with settings that the tests must ignore or tolerate. Run as root, from the project's root.
# Usage: as-user.sh COMMAND [ARGUMENT...]
set -euo pipefail

home=$(mktemp -d)
trap 'rm -rf "$home"' EXIT
project="$home/Entwürfe und Projekte/picl-idp"
mkdir -p "$project" "$home/.aws" "$home/locales"
{ git -c safe.directory='*' ls-files -z --cached --others --exclude-standard && printf 'node_modules\0'; } |
  tar --create --null --ignore-failed-read --files-from - | tar --extract --directory "$project"

# A test that uses any of these settings fails, without reaching another host.
closed_port=http://127.0.0.1:1
printf '[%s]\ncredential_process = false\n' default 'profile work' >"$home/.aws/config"
printf '[commit]\ngpgSign = true\n[gpg]\nprogram = false\n[color]\nui = always\n' >"$home/.gitconfig"
printf '{ "profile": "work", "tags": [{ "Key": "team", "Value": "web" }] }\n' >"$home/.cdk.json"
localedef --inputfile de_DE --charmap UTF-8 "$home/locales/de_DE.UTF-8"
settings=(
  CI=true FORCE_COLOR=1 TZ=Pacific/Auckland LANG=de_DE.UTF-8 "LOCPATH=$home/locales"
  AWS_PROFILE=work AWS_REGION=eu-west-1 "AWS_ENDPOINT_URL=$closed_port" AWS_EC2_METADATA_DISABLED=true
  "HTTP_PROXY=$closed_port" "HTTPS_PROXY=$closed_port" NODE_USE_ENV_PROXY=1
  CDK_CONTEXT_JSON=invalid BOX_PORT=invalid npm_config_update_notifier=false
)

touch "$home/failures"
chown --recursive nobody: "$home"
cd "$project"
umask 077
status=0
setpriv --reuid nobody --regid nogroup --clear-groups \
  env -i "PATH=$PATH" "HOME=$home" "TEST_FAILURES_FILE=$home/failures" "${settings[@]}" "$@" || status=$?
cat "$home/failures" >>"${TEST_FAILURES_FILE:-/dev/null}"
exit "$status"

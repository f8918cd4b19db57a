/**
 * Builds an instance's overlay root file system in a rehearsal (the local emulation of AWS). It has three layers: the
 * unmodified image, a thin layer of rehearsal-only settings, and a writable layer.
 */

import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SMALL_SIZING } from '../../../app/cassandra/node/configuration/description.ts';
import { QUICK_START } from '../../../app/cassandra/node/configuration/java-arguments.ts';
import { runOnHost } from './command.ts';

/**
 * Shrinks Cassandra's JVM to the size used in tests. Java reads _JAVA_OPTIONS last, so these options override the
 * Cassandra node's settings, which would use half of the instance's memory.
 */
const CASSANDRA_JAVA_OPTIONS = [
  `-Xms${SMALL_SIZING.heapMiB}M`,
  `-Xmx${SMALL_SIZING.heapMiB}M`,
  `-XX:MaxDirectMemorySize=${SMALL_SIZING.directMemoryMiB}M`,
  '-XX:-UseG1GC',
  '-XX:+UseSerialGC',
  '-XX:-AlwaysPreTouch',
  ...QUICK_START,
  // Refresh the permissions cache less often. Refreshing is most of an idle Cassandra node's work, and six nodes share
  // two cores.
  '-Dcassandra.config.allow_system_properties=true',
  '-Dcassandra.settings.permissions_update_interval=8s',
].join(' ');

/** Overrides /proc/meminfo to show the memory of the instance type. */
const MEMORY_MOUNT = `[Unit]
Description=Memory of this type of instance
DefaultDependencies=no

[Mount]
What=/etc/rehearsal/meminfo
Where=/proc/meminfo
Type=none
Options=bind
`;
/**
 * Runs the user data on first boot, like cloud-init. Output goes to the systemd journal, and a failure leaves the
 * system `degraded`.
 */
const USER_DATA_UNIT = `[Unit]
Description=User data of this instance
ConditionPathExists=!/var/lib/rehearsal/user-data
Wants=network-online.target
After=network-online.target multi-user.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/rehearsal-user-data
ExecStartPost=/usr/local/sbin/rehearsal-hotplug
StandardOutput=journal
StandardError=journal
SyslogIdentifier=user-data
TimeoutStartSec=infinity
`;
const USER_DATA_SCRIPT = `#!/bin/sh
set -eu
mkdir -p /var/lib/rehearsal
ask="curl --silent --show-error --fail --max-time 5 --retry 10 --retry-connrefused"
token=$($ask --request PUT --header 'X-aws-ec2-metadata-token-ttl-seconds: 60' http://169.254.169.254/latest/api/token)
$ask --header "X-aws-ec2-metadata-token: $token" --output /var/lib/rehearsal/user-data.part http://169.254.169.254/latest/user-data
chmod 700 /var/lib/rehearsal/user-data.part
mv /var/lib/rehearsal/user-data.part /var/lib/rehearsal/user-data
exec /var/lib/rehearsal/user-data
`;
/**
 * Emulates cloud-init's network hotplug, right after the user data has run. Hotplug causes systemd-networkd to re-add
 * the secondary interface's IP address with the subnet's prefix length, and the kernel then drops the routes of the old
 * address. Our images disable hotplug, but the rehearsal always runs it to test that Cassandra nodes recover.
 */
const HOTPLUG_SCRIPT = `#!/bin/sh
set -eu
[ -e /sys/class/net/ens6 ] || exit 0
address_of() { ip -4 -oneline address show dev "$1" | awk '{ print $4; exit }'; }
attached=$(address_of ens6)
primary=$(address_of ens5)
[ -n "$attached" ] || exit 0
printf 'address flush dev ens6\\naddress replace %s dev ens6\\n' "\${attached%/*}/\${primary#*/}" | ip -4 -batch -
`;

const CA_FILE = 'usr/local/share/ca-certificates/rehearsal.crt';

/** The settings that make the services trust the rehearsal's CA. */
const CA_SETTINGS: Readonly<Record<string, string>> = {
  // Node does not use the system CA store by default.
  'etc/systemd/system.conf.d/rehearsal.conf': '[Manager]\nDefaultEnvironment=NODE_USE_SYSTEM_CA=1\n',
  // The dbwriter of a box (the single-host deployment) calls SES and SQS. The box passes NODE_EXTRA_CA_CERTS to its child
  // processes, but not NODE_USE_SYSTEM_CA.
  'etc/systemd/system/picl-idp-box.service.d/rehearsal.conf': `[Service]\nEnvironment=NODE_EXTRA_CA_CERTS=/${CA_FILE}\n`,
};

const LAYER_FILES: Readonly<Record<string, string>> = {
  'etc/systemd/system/rehearsal-user-data.service': USER_DATA_UNIT,
  'etc/systemd/system/proc-meminfo.mount': MEMORY_MOUNT,
  // Limit the systemd journal, because it is stored in memory (tmpfs) in a rehearsal.
  'etc/systemd/journald.conf.d/rehearsal.conf': '[Journal]\nSystemMaxUse=64M\n',
  // A container cannot set the clock, so chrony only measures the offset.
  'etc/default/chrony': 'DAEMON_OPTS="-F 1 -x"\n',
  'etc/systemd/system/chrony.service.d/rehearsal.conf': '[Unit]\nConditionCapability=\n',
  // Units with a private /proc would otherwise see the host's memory.
  'etc/systemd/system/picl-idp-.service.d/rehearsal.conf':
    '[Service]\nBindReadOnlyPaths=/etc/rehearsal/meminfo:/proc/meminfo\n',
  'etc/systemd/system/picl-idp-cassandra.service.d/rehearsal.conf': `[Service]\nEnvironment="_JAVA_OPTIONS=${CASSANDRA_JAVA_OPTIONS}"\n`,
};

const ENABLED_UNITS = [
  ['multi-user.target', 'rehearsal-user-data.service'],
  ['sysinit.target', 'proc-meminfo.mount'],
] as const;

/**
 * Creates the rehearsal layer for an image.
 * @param certificate the CA certificate that instances must trust.
 */
export async function createRehearsalLayer(
  image: string,
  { folder, certificate }: { folder: string; certificate: string },
): Promise<string> {
  const layer = join(folder, 'layer');
  for (const [path, text] of Object.entries(LAYER_FILES)) await write(join(layer, path), text);
  await write(join(layer, 'usr/local/sbin/rehearsal-user-data'), USER_DATA_SCRIPT, 0o755);
  await write(join(layer, 'usr/local/sbin/rehearsal-hotplug'), HOTPLUG_SCRIPT, 0o755);
  for (const [target, unit] of ENABLED_UNITS) {
    const wantsDirectory = join(layer, `etc/systemd/system/${target}.wants`);
    await mkdir(wantsDirectory, { recursive: true });
    await symlink(`/etc/systemd/system/${unit}`, join(wantsDirectory, unit));
  }
  await installCa(certificate, { image, layer });
  return layer;
}

/** Installs one CA certificate. `update-ca-certificates` would spend seconds of CPU time on all the others. */
export async function installCa(
  certificate: string,
  { image, layer }: { image: string; layer: string },
): Promise<void> {
  for (const [path, text] of Object.entries(CA_SETTINGS)) await write(join(layer, path), text);
  const certificatePath = join(layer, CA_FILE);
  await write(certificatePath, certificate);
  const bundlePath = 'etc/ssl/certs/ca-certificates.crt';
  await write(join(layer, bundlePath), `${await readFile(join(image, bundlePath), 'utf8')}${certificate.trim()}\n`);
  const hash = (await runOnHost('openssl', 'x509', '-noout', '-subject_hash', '-in', certificatePath)).trim();
  await symlink(`/${CA_FILE}`, join(layer, `etc/ssl/certs/${hash}.0`));
}

interface InstanceFileOptions {
  readonly hostname: string;
  readonly address: string;
  readonly nameServer: string;
  readonly memoryMiB: number;
}

/**
 * Writes the per-instance files.
 * @param upper the writable overlay layer.
 */
export async function writeInstanceFiles(
  upper: string,
  { hostname, address, nameServer, memoryMiB }: InstanceFileOptions,
): Promise<void> {
  await write(join(upper, 'etc/hostname'), `${hostname}\n`);
  // On Ubuntu, systemd-resolved resolves the local host name. This entry does the same.
  await write(join(upper, 'etc/hosts'), `127.0.0.1 localhost\n::1 localhost\n${address} ${hostname}\n`);
  await write(join(upper, 'etc/resolv.conf'), `nameserver ${nameServer}\n`);
  const total = memoryMiB * 1024;
  const free = Math.round(memoryMiB * 1024 * 0.75);
  const meminfoKiB = {
    MemTotal: total,
    MemFree: free,
    MemAvailable: free,
    Buffers: 0,
    Cached: 0,
    SwapTotal: 0,
    SwapFree: 0,
  };
  const text = Object.entries(meminfoKiB).map(
    ([name, kib]) => `${`${name}:`.padEnd(16)}${String(kib).padStart(8)} kB\n`,
  );
  await write(join(upper, 'etc/rehearsal/meminfo'), text.join(''));
}

/** Mounts the overlay. `lower` lists the topmost layer first. */
export async function mountRoot(
  lower: readonly string[],
  { folder, upper }: { readonly folder: string; readonly upper: string },
): Promise<string> {
  const root = join(folder, 'root');
  const work = join(folder, 'work');
  for (const directory of [root, work, upper]) await mkdir(directory, { recursive: true });
  const options = `lowerdir=${lower.join(':')},upperdir=${upper},workdir=${work}`;
  await runOnHost('mount', '-t', 'overlay', 'overlay', '-o', options, root);
  return root;
}

/** Writes a file, and creates its directories. */
export async function write(path: string, text: string, mode = 0o644): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, text, { mode });
}

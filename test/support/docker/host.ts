/**
 * A host with a real Docker engine, in namespaces of its own. It has no route out, and its own /etc, /root, /home, /opt
 * and /usr/local/bin, so that the guides' commands can run there as root. Needs root.
 */

import { execFile } from 'node:child_process';
import { cpSync, readFileSync, realpathSync, statfsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { Preferences } from '../../../app/platform/firefox/firefox-preferences.ts';
import { installEnvironment } from '../../../tools/test-environment.ts';
import { until } from '../../../tools/waiting.ts';
import { createPrivateNetwork } from '../private-network.ts';
import { tempDir } from '../temp-dir.ts';

/** `tools/unpack-docker.sh` fills this folder. */
export const DOWNLOADS = resolve('.cache/docker');
/** Caddy signs the certificate of a name under home.arpa with its own CA. */
export const DOMAIN = 'sync.home.arpa';
/** The host has every address of this /24. Docker would hide the clients of a loopback address behind its own. */
const ADDRESS = '192.0.2.1';
const ENVIRONMENT = { HOME: '/root', PATH: '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' };
const COMMAND_TIMEOUT_MS = 900_000;
const OVERLAYFS_MAGIC = 0x794c7630;

export interface DockerHost extends AsyncDisposable {
  /** Where the test sees the host's /root. */
  readonly home: string;
  /** Routes Firefox to the host's port 443. */
  readonly firefoxPreferences: Preferences;
  /** Runs a Bash script that stops at the first failure. @returns its stdout */
  run(script: string, folder?: string): Promise<string>;
  /** Also creates the file's folder. */
  writeFile(path: string, text: string): Promise<void>;
}

export async function startDockerHost(engineVersion: 20 | 26): Promise<DockerHost> {
  const folder = tempDir();
  if (statfsSync(folder).type === OVERLAYFS_MAGIC)
    throw new Error(
      `${folder} is on overlayfs, where Docker cannot use overlay2. Set TMPDIR to a folder on ext4 or XFS, or start this container with --volume /tmp.`,
    );
  await promisify(execFile)('tools/unpack-docker.sh', { env: installEnvironment() });
  const home = join(folder, 'root');
  installPrograms(folder, engineVersion);
  const names = { [DOMAIN]: ADDRESS };
  const network = await createPrivateNetwork({ sites: names, hosts: names });
  const namespaces = ['--mount', '--pid', '--uts', '--ipc', '--fork', '--kill-child', '--mount-proc'];
  // With only cgroup v2, the engine could not limit memory below a cgroup that has processes, such as the test's.
  if (/^[1-9]/m.test(readFileSync('/proc/self/cgroup', 'utf8'))) namespaces.push('--cgroup');
  const script = resolve('test/support/docker/start-engine.sh');
  const variables = Object.entries(ENVIRONMENT).map(([name, value]) => `${name}=${value}`);
  const init = ['env', '-i', ...variables, join(folder, 'bin/docker-init'), '--'];
  const engine = await network.start(['unshare', ...namespaces, ...init, 'sh', script, folder, ADDRESS], {
    ready: /API listen on/,
  });
  const enter = [`--target=${engine.pid}`, '--mount', '--net', `--pid=/proc/${engine.pid}/ns/pid_for_children`];

  const run = async (commands: string, directory = '/root') => {
    const shell = ['bash', '--norc', '-euo', 'pipefail', '-c', `cd ${directory}\n${commands}`];
    const options = { env: ENVIRONMENT, timeout: COMMAND_TIMEOUT_MS, maxBuffer: 2 ** 26 };
    const running = promisify(execFile)('nsenter', [...enter, ...shell], options);
    running.child.stdin?.end();
    return (await running).stdout.trim();
  };
  return {
    home,
    firefoxPreferences: network.firefoxPreferences,
    run,
    writeFile: async (path, text) => void (await run(`install -D -m 644 /dev/stdin ${path} <<'EOF'\n${text}\nEOF`)),
    [Symbol.asyncDispose]: async () => {
      await run('docker ps --all --quiet | xargs --no-run-if-empty docker rm --force; kill "$(cat /run/docker.pid)"');
      await until('the engine to stop', () => /^stopped$/m.test(engine.logs()));
      await network[Symbol.asyncDispose]();
    },
  };
}

function installPrograms(folder: string, engineVersion: number): void {
  const bin = join(folder, 'bin');
  for (const source of ['bin', `engine-${engineVersion}`]) cpSync(join(DOWNLOADS, source), bin, { recursive: true });
  cpSync(realpathSync(process.execPath), join(bin, 'node'));
  cpSync(join(DOWNLOADS, 'cli-plugins'), join(folder, 'root/.docker/cli-plugins'), { recursive: true });
}

/**
 * Applies changes to the network namespaces of a rehearsal (the local emulation of AWS). Each step passes all its
 * commands to one `ip` and one `nft` process, to limit the number of processes that are started.
 */

import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';

/** The network namespace of this process. */
export const SANDBOX_NAMESPACE = '';

export interface Step {
  /** A namespace below /run/netns, or `SANDBOX_NAMESPACE`. */
  readonly namespace: string;
  /** Lines for `ip -batch`. */
  readonly ip?: readonly string[];
  /** A script for `nft -f`. */
  readonly nft?: string;
  /** Sysctl values by path under /proc/sys/net, for example `ipv4/ip_forward`. */
  readonly settings?: Readonly<Record<string, number>>;
}

const VALID_NAMESPACE = /^[A-Za-z0-9][\w.-]*$/;
const HEREDOC_DELIMITER = 'END-OF-STEP';
const TIMEOUT_MS = 30_000;

/**
 * Renders the steps as a shell script.
 * @throws RangeError for an invalid namespace name.
 */
export function renderScript(steps: readonly Step[]): string {
  return steps
    .flatMap(({ namespace, ip = [], nft, settings = {} }) => {
      if (namespace !== SANDBOX_NAMESPACE && !VALID_NAMESPACE.test(namespace))
        throw new RangeError(`got "${namespace}" as a namespace`);
      const nsenterPrefix = namespace === SANDBOX_NAMESPACE ? '' : `nsenter --net=/run/netns/${namespace} `;
      const sysctlWrites = Object.entries(settings).map(([name, value]) => `echo ${value} >/proc/sys/net/${name}`);
      const heredoc = (command: string, content: string) => [
        `${command} <<'${HEREDOC_DELIMITER}'`,
        content,
        HEREDOC_DELIMITER,
      ];
      return [
        ...(sysctlWrites.length > 0 ? heredoc(`${nsenterPrefix}sh -e`, sysctlWrites.join('\n')) : []),
        ...(ip.length > 0
          ? heredoc(`ip ${namespace === SANDBOX_NAMESPACE ? '' : `-netns ${namespace} `}-batch -`, ip.join('\n'))
          : []),
        ...(nft === undefined ? [] : heredoc(`${nsenterPrefix}nft -f -`, nft)),
      ];
    })
    .join('\n');
}

/**
 * Runs the steps in order.
 * @throws Error with the stderr of the first step that fails.
 */
export async function runSteps(steps: readonly Step[]): Promise<void> {
  const child = spawn('sh', ['-e'], { stdio: ['pipe', 'ignore', 'pipe'], timeout: TIMEOUT_MS, killSignal: 'SIGKILL' });
  const exited = new Promise<number | null>((resolve, reject) => {
    child.on('exit', resolve);
    child.on('error', reject);
  });
  // The shell stops reading after an error. Ignore the broken pipe, because stderr explains the failure.
  child.stdin.on('error', () => undefined);
  child.stdin.end(`${renderScript(steps)}\n`);
  const [code, stderr] = await Promise.all([exited, text(child.stderr)]);
  if (code !== 0) throw new Error(`network: ${stderr.trim() || 'timed out'}`);
}

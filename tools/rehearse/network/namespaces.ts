/**
 * Applies changes to the network namespaces of a rehearsal (the local emulation of AWS). Changes are batched to limit
 * the number of processes: even so, `ip` and `nft` run about forty times during startup.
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

const NAME = /^[A-Za-z0-9][\w.-]*$/;
const END = 'END-OF-STEP';
const TIMEOUT_MS = 30_000;

/**
 * Renders the steps as a shell script.
 * @throws RangeError for an invalid namespace name.
 */
export function scriptOf(steps: readonly Step[]): string {
  return steps
    .flatMap(({ namespace, ip = [], nft, settings = {} }) => {
      if (namespace !== SANDBOX_NAMESPACE && !NAME.test(namespace))
        throw new RangeError(`got "${namespace}" as a namespace`);
      const enter = namespace === SANDBOX_NAMESPACE ? '' : `nsenter --net=/run/netns/${namespace} `;
      const writes = Object.entries(settings).map(([name, value]) => `echo ${value} >/proc/sys/net/${name}`);
      const heredoc = (command: string, content: string) => [`${command} <<'${END}'`, content, END];
      return [
        ...(writes.length > 0 ? heredoc(`${enter}sh -e`, writes.join('\n')) : []),
        ...(ip.length > 0
          ? heredoc(`ip ${namespace === SANDBOX_NAMESPACE ? '' : `-netns ${namespace} `}-batch -`, ip.join('\n'))
          : []),
        ...(nft === undefined ? [] : heredoc(`${enter}nft -f -`, nft)),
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
  child.stdin.end(`${scriptOf(steps)}\n`);
  const [code, stderr] = await Promise.all([exited, text(child.stderr)]);
  if (code !== 0) throw new Error(`network: ${stderr.trim() || 'timed out'}`);
}

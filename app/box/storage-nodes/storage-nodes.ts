/**
 * Background jobs of a box (the single-host deployment) for storage nodes: purging abandoned data and activating
 * rotated secrets.
 */

import { createInterface } from 'node:readline';
import { SYNC_SERVICE } from '../../domain/assignments/services.ts';
import { pendingSecrets, signingSecretSchema } from '../../domain/assignments/signing-secret.ts';
import { MINUTE_MS } from '../../platform/durations.ts';
import type { Log } from '../../platform/log/log.ts';
import type { Child } from '../../platform/process/child.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import type { LocalStorage } from '../node-secrets/local-storage.ts';
import { startPeriodicJob } from '../processes/periodic-job.ts';
import { forkRole } from '../processes/role-process.ts';

const PURGE_EVERY_MS = 24 * 60 * MINUTE_MS;
/** The delay before the first purge, which avoids the busy startup period. */
const PURGE_INITIAL_DELAY_MS = 10 * MINUTE_MS;
const PURGE_TIMEOUT_MS = 60 * MINUTE_MS;
const POLL_INTERVAL_MS = 5000;
const UNREACHABLE_TIMEOUT_MS = 60 * MINUTE_MS;
const OLD_SECRET_WARNING =
  'tokens for a storage node are still signed with its old secret: configure the new one (`picl-idp secrets show NODE`) and restart the node; if that is done but this host cannot reach the node, run `picl-idp secrets rotate NODE --in 0`';

interface PurgingOptions {
  /** Path of the running release's `picl-idp` program. */
  readonly program: string;
  /** The box's data folder. */
  readonly folder: string;
  readonly log: Log;
  /** @default ten minutes */
  readonly firstAfterMs?: number;
}

/** Runs `picl-idp purge` once a day. */
export function startPurging({ program, folder, log, firstAfterMs = PURGE_INITIAL_DELAY_MS }: PurgingOptions): Child {
  const name = 'purge';
  return startPeriodicJob({
    name,
    start: () =>
      forkRole({
        program,
        parameters: ['purge', '--data', folder],
        settings: {},
        nodeFlags: ['--optimize-for-size', '--max-semi-space-size=1'],
        output: (stream) => createInterface({ input: stream }).on('line', (line) => log.info({ process: name }, line)),
      }),
    log,
    initialDelayMs: firstAfterMs,
    intervalMs: PURGE_EVERY_MS,
    timeoutMs: PURGE_TIMEOUT_MS,
  });
}

interface WatchOptions {
  /** Reference to the token servers' signing secret. */
  readonly reference: string;
  readonly local?: LocalStorage | undefined;
  readonly log: Log;
  /** The polling interval. @default five seconds */
  readonly intervalMs?: number;
  /** How long to wait before activating the new secret of an unreachable node. @default one hour */
  readonly unreachableTimeoutMs?: number;
}

/** The state of a node whose new secret is not active yet. */
interface PendingRotation {
  /** When the node was first probed, in ms since the epoch. */
  readonly since: number;
  /** Whether the node has ever rejected the new secret. */
  readonly hasRefused: boolean;
  /** Why the last probe failed. The warning is repeated only when this text changes. */
  readonly obstacle: string;
}

/**
 * Polls nodes after `picl-idp secrets rotate`, and activates each new secret as soon as its node accepts it. If a node
 * is unreachable from this host, clients may still reach it, so its secret is activated after an hour. That fallback
 * does not apply to a node that has rejected the secret.
 */
export function watchRotations(options: WatchOptions): Child {
  const { reference, log, intervalMs = POLL_INTERVAL_MS, unreachableTimeoutMs = UNREACHABLE_TIMEOUT_MS } = options;
  const rotations = new Map<string, PendingRotation>();
  let isPolling = false;
  const pollNode = async (node: string, secret: string) => {
    // Imported lazily, because rotations are rare.
    const { activateSecret, tryActivateSecret } = await import('../node-secrets/rotation.ts');
    const failure = await tryActivateSecret(reference, { node, service: SYNC_SERVICE, local: options.local });
    if (failure === undefined) {
      log.info({ node }, 'a storage node accepted its new secret: tokens are now signed with it');
      return;
    }
    const previous = rotations.get(node);
    if (previous?.obstacle !== failure.text) log.warn({ node, reason: failure.text }, OLD_SECRET_WARNING);
    const { since, hasRefused } = previous ?? { since: Date.now(), hasRefused: false };
    const rotation = { since, hasRefused: hasRefused || failure.isRefusal, obstacle: failure.text };
    rotations.set(node, rotation);
    if (rotation.hasRefused || Date.now() - since < unreachableTimeoutMs) return;
    await activateSecret(reference, { node, secret });
    log.warn({ node }, 'a storage node is unreachable: tokens are now signed with its new secret');
  };
  const poll = async () => {
    const pendingByNode = pendingSecrets(await readJsonSecret(reference, signingSecretSchema));
    for (const node of rotations.keys()) if (!pendingByNode.has(node)) rotations.delete(node);
    for (const [node, secret] of pendingByNode) await pollNode(node, secret);
  };
  const timer = setInterval(() => {
    if (isPolling) return;
    isPolling = true;
    poll()
      .catch((err: unknown) => log.warn({ err }, 'failed to activate new storage node secrets'))
      .finally(() => {
        isPolling = false;
      });
  }, intervalMs);
  const stopPolling = () => clearInterval(timer);
  return { name: 'rotations', pid: () => undefined, expectExit: stopPolling, stop: async () => stopPolling() };
}

/**
 * Implements `picl-idp secrets show` and `rotate`, which manage the secrets that storage nodes share with token
 * servers.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import type { LocalStorage } from '../../box/node-secrets/local-storage.ts';
import { tryActivateSecret } from '../../box/node-secrets/rotation.ts';
import { changeNodeSecrets, findNodeCopy, readSigningSecret } from '../../box/node-secrets/signing-secret-store.ts';
import { datedSecrets, formatSecretsLine } from '../../domain/assignments/node-secrets.ts';
import { pendingSecrets, withNewNodeSecret } from '../../domain/assignments/signing-secret.ts';
import { HOUR_MS } from '../../platform/durations.ts';
import { EXIT_FAILURE, EXIT_OK, type Output, progressLine } from '../../platform/terminal/output.ts';
import { findLocalStorage, withDbwriters } from '../dbwriter-target.ts';
import { printOutcome, type ServiceOptions } from './outcomes.ts';
import { reloadMessage, secretInstructions } from './secret-instructions.ts';

const POLL_INTERVAL_MS = 2000;
/**
 * How long to wait for the node to accept its secret. A box (the single-host deployment) activates the secret of an
 * unreachable node after an hour, so this command waits slightly longer to see that happen.
 */
const WAIT_TIMEOUT_MS = 1.1 * HOUR_MS;
/** How long token servers may cache secrets. */
const SECRET_CACHE_SECONDS = 30;
/** The default activation delay when neither a box nor this command polls the node. */
const DEFAULT_DELAY_HOURS = 1;

interface RotateOptions extends ServiceOptions {
  /**
   * Activation delay in hours. If unset, the secret is activated when the node accepts it, or after an hour if nothing
   * polls the node.
   */
  readonly in?: number;
}

/** Creates a new secret for a storage node. It is activated when the node accepts it, or after the `--in` delay. */
export function rotateSecret(node: string, options: RotateOptions, output: Output): Promise<number> {
  const { service, json } = options;
  // The secret can be activated on acceptance only if something polls the node. A box polls its nodes itself. With
  // `--dbwriter`, this command polls, but only when it runs on a terminal.
  const isPolled = options.dbwriter === undefined || progressLine(options).isVisible;
  const delayHours = options.in ?? (isPolled ? undefined : DEFAULT_DELAY_HOURS);
  return withDbwriters(options, async (writer, reference) => {
    const { nodes } = await writer.listNodes({ service });
    if (!nodes.some((candidate) => candidate.node === node))
      return printOutcome({ outcome: 'unknown-node' }, 'rotated', { json, output, subject: node });
    const now = Date.now();
    const activatesAt = delayHours === undefined ? undefined : now + delayHours * HOUR_MS;
    const updatedSecret = await changeNodeSecrets(reference, node, (current) =>
      withNewNodeSecret(current, { node, now, from: activatesAt, others: 'kept' }),
    );
    const isPending = pendingSecrets(updatedSecret).has(node);
    const local = await findLocalStorage(options);
    // The node may already have the secret from an earlier run of this command.
    const isAccepted = isPending && (await tryActivateSecret(reference, { node, service, local })) === undefined;
    const reloads = (await findNodeCopy(reference, node)) !== undefined;
    const rotation = { node, reference, reloads, local, ...(await readRotationState(reference, node)) };
    if (isPending && !isAccepted) return waitForNode(rotation, options, output);
    const { signsFrom, line } = rotation;
    if (json) output.log(JSON.stringify({ node, signsFrom, secretsLine: line }));
    else if (isAccepted) output.log(acceptedMessage(node));
    else if (reloads) output.log(`${reloadMessage(node)}; tokens are signed with it from ${signsFrom} on`);
    else printActivationTime(rotation, output);
    return EXIT_OK;
  });
}

function printActivationTime({ node, reference, signsFrom, line }: Rotation, output: Output): void {
  const isLater = Date.parse(signsFrom) > Date.now();
  const when = isLater ? `from ${signsFrom} on: configure the node before then` : 'from now on: restart it now';
  output.log(`tokens for ${node} are signed with its new secret ${when}`);
  output.log(secretInstructions({ reference, line }));
}

interface Rotation {
  readonly node: string;
  /** Reference to the token servers' signing secret. */
  readonly reference: string;
  /** Whether the node's instances read the new secret from Secrets Manager. */
  readonly reloads: boolean;
  readonly local: LocalStorage | undefined;
  /** The activation time of the node's newest secret. */
  readonly signsFrom: string;
  /** The line for the node's secrets file. */
  readonly line: string;
}

async function readRotationState(reference: string, node: string): Promise<Pick<Rotation, 'signsFrom' | 'line'>> {
  const { nodeSecrets } = await readSigningSecret(reference);
  const since = datedSecrets(nodeSecrets, node).at(-1)?.since ?? 0;
  return { signsFrom: new Date(since * 1000).toISOString(), line: formatSecretsLine(nodeSecrets, node) };
}

/** Prints instructions for configuring the node. On a terminal, also waits until the node accepts the secret. */
async function waitForNode(
  { node, reference, reloads, local, line }: Rotation,
  options: RotateOptions,
  output: Output,
): Promise<number> {
  // The activation time is not known yet, because it depends on the node.
  if (options.json) {
    output.log(JSON.stringify({ node, signsFrom: null, secretsLine: line }));
    output.error(`give ${node} its new secret and restart it: until then, tokens are signed with the old one`);
    return EXIT_OK;
  }
  if (reloads) output.log(reloadMessage(node));
  else {
    output.log(`give ${node} its new secret and restart it now:`);
    output.log(secretInstructions({ reference, line }));
  }
  output.log(
    'tokens are signed with the new secret as soon as the node accepts it; if this host cannot reach the node, run this command again with --in 0 after the restart',
  );
  const progress = progressLine(options);
  if (!progress.isVisible) return EXIT_OK;
  for (const deadline = Date.now() + WAIT_TIMEOUT_MS; Date.now() < deadline; await sleep(POLL_INTERVAL_MS)) {
    const failure = await tryActivateSecret(reference, { node, service: options.service, local });
    progress.print(`waiting for the node: ${failure?.text ?? 'it accepts the new secret'}`);
    if (failure !== undefined) continue;
    progress.end();
    output.log(acceptedMessage(node));
    return EXIT_OK;
  }
  progress.end();
  output.error(
    `${node} does not accept its new secret yet: tokens are signed with the old one. Run this command again`,
  );
  return EXIT_FAILURE;
}

function acceptedMessage(node: string): string {
  return `token servers sign with the new secret of ${node} within ${SECRET_CACHE_SECONDS} s`;
}

/** Prints the secrets that must be configured on a node. */
export function showSecrets(node: string, options: ServiceOptions, output: Output): Promise<number> {
  return withDbwriters(options, async (_writer, signingSecret) => {
    const secret = await readSigningSecret(signingSecret);
    const { json } = options;
    if (datedSecrets(secret.nodeSecrets, node).length === 0)
      return printOutcome({ outcome: 'unknown-node' }, 'known', { json, output, subject: node });
    const line = formatSecretsLine(secret.nodeSecrets, node);
    output.log(json ? JSON.stringify({ node, secretsLine: line }) : line);
    if (pendingSecrets(secret).has(node))
      output.error('the last secret is pending: tokens are signed with it once the node accepts it');
    return EXIT_OK;
  });
}

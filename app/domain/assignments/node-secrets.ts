/** Secrets shared between token servers and storage nodes, in the three formats that storage nodes support. */

import { hkdfSync } from 'node:crypto';
import * as z from 'zod';
import { MAX_NODE_URL_LENGTH } from './services.ts';

const DERIVATION_INFO = 'services.mozilla.com/mozsvc/v1/node_secret/';
export const NODE_SECRETS_MAX = 8;
/** Excludes whitespace and the separators used in a storage node's secrets file. */
const secretText = z.string().regex(/^[^\s,:]{32,256}$/);

/** The newest secret signs tokens. A node accepts all of its secrets, so rotation causes no downtime. */
export const nodeSecretsSchema = z.discriminatedUnion('kind', [
  /** Per-node secrets keyed by node URL, each with a start time in seconds. Each node can be rotated independently. */
  z.strictObject({
    kind: z.literal('listed'),
    nodes: z.record(
      z.string().min(1).max(MAX_NODE_URL_LENGTH),
      z
        .array(z.strictObject({ since: z.int().nonnegative(), secret: secretText }))
        .min(1)
        .max(NODE_SECRETS_MAX),
    ),
  }),
  /** Secrets derived from the master secrets and the node URL. Rotating a single node requires a new URL. */
  z.strictObject({ kind: z.literal('derived'), masters: z.array(secretText).min(1).max(NODE_SECRETS_MAX) }),
  /** All nodes share the same secrets, so an attacker who compromises one node can forge tokens for all. */
  z.strictObject({ kind: z.literal('shared'), secrets: z.array(secretText).min(1).max(NODE_SECRETS_MAX) }),
]);
export type NodeSecrets = z.infer<typeof nodeSecretsSchema>;

/** Whether a URL is within the length limit for a storage node's URL. */
export function isNodeAddress(url: string): boolean {
  return url.length <= MAX_NODE_URL_LENGTH;
}

/** A secret and the time at which it starts signing tokens, in seconds since the epoch. */
interface DatedSecret {
  readonly since: number;
  readonly secret: string;
}

/** Returns all secrets that a node accepts, oldest first. Empty for an unlisted node. */
export function secretsOf(secrets: NodeSecrets, node: string): readonly string[] {
  return datedSecrets(secrets, node).map(({ secret }) => secret);
}

/** Returns the node's newest active secret, which signs its tokens. @param now seconds since the epoch */
export function signingSecretOf(secrets: NodeSecrets, node: string, now: number): string | undefined {
  return activeSecrets(datedSecrets(secrets, node), now).at(-1)?.secret;
}

/**
 * Returns the secrets that have started signing. The oldest always has, even if the clock was set back since.
 * @param secrets oldest first
 * @param now seconds since the epoch
 */
export function activeSecrets(secrets: readonly DatedSecret[], now: number): readonly DatedSecret[] {
  return secrets.filter(({ since }, index) => index === 0 || since <= now);
}

/** Returns the newest secret if it is not active yet. @param now seconds since the epoch */
export function pendingSecretOf(secrets: readonly DatedSecret[], now: number): string | undefined {
  return secrets.slice(activeSecrets(secrets, now).length).at(-1)?.secret;
}

/** Formats a node's line in the secrets file that storage nodes read: `URL,SINCE:SECRET,...`. */
export function formatSecretsLine(secrets: NodeSecrets, node: string): string {
  return [node, ...datedSecrets(secrets, node).map(({ since, secret }) => `${since}:${secret}`)].join(',');
}

/** The secrets of a node, oldest first. */
export function datedSecrets(secrets: NodeSecrets, node: string): readonly DatedSecret[] {
  switch (secrets.kind) {
    case 'listed':
      if (!Object.hasOwn(secrets.nodes, node)) return [];
      return (secrets.nodes[node] ?? []).toSorted((left, right) => left.since - right.since);
    case 'derived':
      return secrets.masters.map((master) => {
        const bytes = hkdfSync('sha256', master, '', DERIVATION_INFO + node, Math.floor(master.length / 2));
        return { since: 0, secret: Buffer.from(bytes).toString('hex') };
      });
    case 'shared':
      return secrets.secrets.map((secret) => ({ since: 0, secret }));
  }
}

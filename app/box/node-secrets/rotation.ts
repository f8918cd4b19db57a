/**
 * Completes the rotation of a storage node's secret. The new secret is activated once the node accepts it, whether
 * or not the node still accepts the old secret.
 */

import { pendingSecrets, withAcceptedSecret } from '../../domain/assignments/signing-secret.ts';
import { type NodeRequest, requestStorageNode } from './node-request.ts';
import { changeNodeSecrets, readSigningSecret } from './signing-secret-store.ts';

const PROBE_TIMEOUT_MS = 10_000;
/** A nonexistent user, so that the probe cannot touch real data. */
const PROBE_USER = { uid: 0, email: 'nobody@picl-idp', generation: 0n, keysChangedAt: 0n, clientState: '' };

/** The reason why a node's new secret cannot be activated yet. */
interface ProbeFailure {
  readonly text: string;
  /** True if the node rejected the secret. False if the probe was inconclusive. */
  readonly isRefusal: boolean;
}

/**
 * Probes the node with its pending secret, and activates the secret if the node accepts it.
 * @param reference the token servers' signing secret.
 * @returns the probe failure, or undefined if the newest secret is active.
 */
export async function tryActivateSecret(
  reference: string,
  { node, service, local }: { readonly node: string } & Pick<NodeRequest, 'service' | 'local'>,
): Promise<ProbeFailure | undefined> {
  const signingSecret = await readSigningSecret(reference);
  const secret = pendingSecrets(signingSecret).get(node);
  if (secret === undefined) return undefined;
  const { metricsKey } = signingSecret;
  const failure = await probeNode(node, { service, secret, metricsKey, local });
  if (failure === undefined) await activateSecret(reference, { node, secret });
  return failure;
}

/** Activates a node's new secret, so that token servers sign with it. */
export async function activateSecret(
  reference: string,
  { node, secret }: { readonly node: string; readonly secret: string },
): Promise<void> {
  await changeNodeSecrets(reference, node, (current) =>
    withAcceptedSecret(current, { node, taken: secret, now: Date.now() }),
  );
}

/** Reads from the node with a token signed by `secret`. @returns undefined if that works. */
export async function probeNode(
  node: string,
  request: Pick<NodeRequest, 'service' | 'secret' | 'metricsKey' | 'local'>,
): Promise<ProbeFailure | undefined> {
  const inconclusive = (text: string): ProbeFailure => ({ text, isRefusal: false });
  try {
    const { status, isStorage } = await requestStorageNode({
      ...request,
      user: { ...PROBE_USER, node },
      method: 'GET',
      path: '/info/collections',
      timeoutMs: PROBE_TIMEOUT_MS,
    });
    if (status === 401) return { text: 'it does not accept the new secret yet (401)', isRefusal: true };
    if (status !== 200) return inconclusive(`it responded with ${status}`);
    return isStorage ? undefined : inconclusive('the response did not come from a storage node');
  } catch (error) {
    // If the host name resolves to several IP addresses, the error has a code but no message.
    const { message, code } = error as NodeJS.ErrnoException;
    return inconclusive(`it does not respond: ${message || code}`);
  }
}

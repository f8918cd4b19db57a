/** Reads from a storage node's public URL, with a token such as the token servers issue. */

import { probeNode } from '../../../app/box/node-secrets/rotation.ts';
import { signingSecretOf } from '../../../app/domain/assignments/node-secrets.ts';
import { SYNC_SERVICE } from '../../../app/domain/assignments/services.ts';
import { signingSecretSchema } from '../../../app/domain/assignments/signing-secret.ts';
import type { Environment } from '../../../regions/schema.ts';
import { declaredSecrets, secretOfKind } from '../../aws/secrets/declared-secrets.ts';
import { openSecretStore } from '../../aws/secrets/secret-store.ts';

/** @returns why the node does not serve, or undefined if it does. A DNS failover counts as a failure. */
export type NodeProbe = () => Promise<string | undefined>;

/** @param secretRegion where to read the signing secret, which has a replica in each serving region. */
export async function createNodeProbe(
  environment: Environment,
  node: string,
  secretRegion: string,
): Promise<NodeProbe> {
  const source = { ...secretOfKind(declaredSecrets(environment), 'token-signing'), region: secretRegion };
  const store = await openSecretStore();
  const { nodeSecrets, metricsKey } = await store.read(source, signingSecretSchema).finally(() => store.close());
  const secret = signingSecretOf(nodeSecrets, node, Date.now() / 1000);
  const fix = `run npx picl-idp keys init ${environment.name}`;
  if (secret === undefined) throw new Error(`${source.name} has no secret for ${node}: ${fix}`);
  return async () => {
    const failure = await probeNode(node, { service: SYNC_SERVICE, secret, metricsKey });
    return failure?.isRefusal ? `it rejects the token servers' secret: ${fix}` : failure?.text;
  };
}

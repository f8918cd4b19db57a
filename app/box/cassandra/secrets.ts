/** Creates and loads the CAs and role credentials for the Cassandra node of a box (the single-host deployment). */

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { RING_ROLES, type RingLogin, type RingRole, ringLoginSchema } from '../../cassandra/admin/logins.ts';
import type { NodeSecret } from '../../cassandra/node/configuration/node-secret.ts';
import { certifiedKeySchema, createCa, createNodeCertificate } from '../../cli/keys/certificates.ts';
import { readJsonSecret } from '../../platform/secrets.ts';
import { readOrCreateSecret } from '../folder-secrets.ts';

const PASSWORD_BYTES = 32;

interface RoleLogin {
  readonly login: RingLogin;
  /** The secret reference to put in the role's configuration. */
  readonly reference: string;
}

export interface BoxCassandraSecrets {
  readonly roles: Readonly<Record<RingRole, RoleLogin>>;
  readonly node: NodeSecret;
}

/** Creates any missing secrets. Node certificates are reissued on every start so that they do not expire. */
export async function openCassandraSecrets(folder: string, address: string): Promise<BoxCassandraSecrets> {
  const now = Date.now();
  const openCa = async (name: 'nodes' | 'clients') => {
    const path = join(folder, `ring-authority-${name}.json`);
    const reference = await readOrCreateSecret(path, () => createCa(`picl-idp box ring ${name}`, now));
    return readJsonSecret(reference, certifiedKeySchema);
  };
  const [nodes, clients] = await Promise.all([openCa('nodes'), openCa('clients')]);
  const role = async (name: RingRole) => {
    const reference = await readOrCreateSecret(join(folder, `ring-role-${name}.json`), () => ({
      username: name,
      password: randomBytes(PASSWORD_BYTES).toString('hex'),
      authorityPem: clients.certificatePem,
    }));
    return [name, { reference, login: await readJsonSecret(reference, ringLoginSchema) }] as const;
  };
  const identity = { address, domainNames: ['ring-1.localhost'] } as const;
  return {
    roles: Object.fromEntries(await Promise.all(RING_ROLES.map(role))) as Record<RingRole, RoleLogin>,
    node: {
      internode: await createNodeCertificate(nodes, identity, now),
      clients: await createNodeCertificate(clients, identity, now),
      nodesAuthorityPem: nodes.certificatePem,
      clientsAuthorityPem: clients.certificatePem,
    },
  };
}

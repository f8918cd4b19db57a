/** Creates and loads the CAs and role credentials for the Cassandra node of a box (the single-host deployment). */

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import {
  CASSANDRA_ROLES,
  type CassandraLogin,
  type CassandraRole,
  cassandraLoginSchema,
} from '../../cassandra/admin/logins.ts';
import type { NodeSecret } from '../../cassandra/node/configuration/node-secret.ts';
import { certifiedKeySchema, createCa, createNodeCertificate } from '../../platform/certificates/certificates.ts';
import { readJsonSecret } from '../../platform/settings/secrets.ts';
import { readOrCreateSecret } from '../data-folder/folder-secrets.ts';

const PASSWORD_BYTES = 32;

interface RoleLogin {
  readonly login: CassandraLogin;
  /** The secret reference to put in the role's configuration. */
  readonly reference: string;
}

export interface BoxCassandraSecrets {
  readonly roles: Readonly<Record<CassandraRole, RoleLogin>>;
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
  const [internodeCa, clientCa] = await Promise.all([openCa('nodes'), openCa('clients')]);
  const openRoleLogin = async (name: CassandraRole) => {
    const reference = await readOrCreateSecret(join(folder, `ring-role-${name}.json`), () => ({
      username: name,
      password: randomBytes(PASSWORD_BYTES).toString('hex'),
      authorityPem: clientCa.certificatePem,
    }));
    return [name, { reference, login: await readJsonSecret(reference, cassandraLoginSchema) }] as const;
  };
  const subjectAltNames = { address, domainNames: ['ring-1.localhost'] } as const;
  return {
    roles: Object.fromEntries(await Promise.all(CASSANDRA_ROLES.map(openRoleLogin))) as Record<
      CassandraRole,
      RoleLogin
    >,
    node: {
      internode: await createNodeCertificate(internodeCa, subjectAltNames, now),
      clients: await createNodeCertificate(clientCa, subjectAltNames, now),
      nodesAuthorityPem: internodeCa.certificatePem,
      clientsAuthorityPem: clientCa.certificatePem,
    },
  };
}

/** Generates the value of a MySQL role's secret. */

import { randomBytes, X509Certificate } from 'node:crypto';
import type { MysqlLogin } from '../../../app/storage/mysql/login.ts';
import { RDS_CA } from '../../../lib/model/aurora-engine.ts';
import type { DeclaredSecret } from './declared-secrets.ts';

/** RDS allows a master password of 41 characters at most. */
const createPassword = (): string => randomBytes(20).toString('hex');

export async function createAuroraLogin(secret: DeclaredSecret): Promise<MysqlLogin> {
  return { username: secret.shortName, password: createPassword(), authorityPem: (await rdsRootsOf(secret)).join('') };
}

/** Adds the roots of new regions, and replaces the password. The master password stays, because every backup has it. */
export async function renewAuroraLogin(secret: DeclaredSecret, login: MysqlLogin): Promise<MysqlLogin> {
  const password = secret.shortName === 'operator' ? login.password : createPassword();
  return { ...(await withRdsRoots(secret, login)), password };
}

/** Adds the roots of new regions. Returns `login` itself if none is missing. */
export async function withRdsRoots(secret: DeclaredSecret, login: MysqlLogin): Promise<MysqlLogin> {
  const { authorityPem: trusted = '' } = login;
  const missing = (await rdsRootsOf(secret)).filter((root) => !trusted.includes(root));
  return missing.length === 0 ? login : { ...login, authorityPem: missing.join('') + trusted };
}

/** Returns the RDS root certificate of each region in which the secret can be read. */
export async function rdsRootsOf({
  region,
  replicaRegions,
}: Pick<DeclaredSecret, 'region' | 'replicaRegions'>): Promise<readonly string[]> {
  const { default: bundle } = await import('aws-ssl-profiles');
  const certificates = bundle.ca.map((pem) => new X509Certificate(pem));
  return [region, ...replicaRegions].map(RDS_CA.commonName).map((name) => {
    const root = certificates.find(({ subject }) => subject.split('\n').includes(`CN=${name}`));
    if (root === undefined) throw new Error(`the package aws-ssl-profiles lacks "${name}": update it`);
    return root.toString();
  });
}

/** Runs a webhead, a token server and a dbwriter in each region of a MySQL pair. */

import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { findPorts } from '../../../app/box/network/ports.ts';
import { planBox, type Role } from '../../../app/box/plan/roles.ts';
import { LOADTEST_HOST, makeAssertion, wellKnownKey } from '../../../app/domain/browserid/assertion-maker.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { MYSQL_ROLES, type MysqlRole } from '../../../app/storage/mysql/roles.ts';
import type { Link } from '../../mysql/link.ts';
import { type MysqlPair, REGIONS } from '../../mysql/pair.ts';
import { type Services, startServices } from '../services/services.ts';
import { type RegionOptions, regionConfig, WEBHEAD_OVERRIDES } from '../services/settings.ts';

const LOOPBACK = 'http://127.0.0.1';
export const STORAGE_NODE = 'https://storage.example';

export interface MysqlServices extends Services {
  readonly journal: string;
  dbwriterUrl(region: string): string;
  /** Requests a Sync token for a load test user. @returns its uid, or undefined after a 503. */
  syncUid(region: string, user: string): Promise<number | undefined>;
}

/** @param overrides settings of any service, by their full names. */
export async function startMysqlServices(
  pair: MysqlPair,
  link: Link,
  overrides: Role['settings'] = {},
): Promise<MysqlServices> {
  const allocate = async () => {
    const ports = await findPorts({ dbwriter: 0, tokenserver: 0 });
    return { ...ports, proxy: await link.forward(ports.dbwriter) };
  };
  const first = await allocate();
  const second = await allocate();
  const portsOf = (region: string) => (region === REGIONS[0] ? first : second);
  const journal = `file:${join(pair.server(REGIONS[0]).folder, 'journal')}`;
  const signingFile = join(pair.server(REGIONS[0]).folder, 'signing.json');
  // Derived secrets also cover the storage nodes that scenarios add.
  const nodeSecrets = { kind: 'derived', masters: [randomBytes(32).toString('hex')] };
  await writeFile(signingFile, JSON.stringify({ metricsKey: 'prove', nodeSecrets }), { mode: 0o600 });

  const settingsOf = (region: string, role: MysqlRole) => {
    const remote = region === REGIONS[0] ? second : first;
    const caller = { REMOTE_DBWRITER_URL: `${LOOPBACK}:${remote.dbwriter}`, CALL_MS_MAX: 2500 };
    const own = {
      dbwriter: { REGION: region, MIGRATE_AT_START: false, JOURNAL: journal, STORAGE_NODE },
      // As in production, the rate limit check costs a command. All clients share one IP address.
      webhead: { ...caller, LIMITS: true, MYSQL_CONFIRMATIONS_PER_ADDRESS_MAX: 10_000 },
      tokenserver: { ...caller, LOADTEST_KEY: 'well-known', SIGNING_SECRET: `file:${signingFile}` },
    }[role];
    const settings = Object.entries({ ...pair.server(region).settings(role), MYSQL_REPLICATED: true, ...own });
    return {
      ...Object.fromEntries(settings.map(([name, value]) => [`${role.toUpperCase()}_${name}`, String(value)])),
      NODE_OPTIONS: `--import=${pathToFileURL(resolve('tools/prove/mysql/reroute.ts'))}`,
      REROUTE: `${remote.dbwriter}:${remote.proxy}`,
      ...WEBHEAD_OVERRIDES,
      ...overrides,
    };
  };
  const plan = ({ region, folder, data, ports }: RegionOptions) => {
    const options = { data, ports: { ...ports, ...portsOf(region) }, release: folder, cassandra: undefined };
    return planBox(regionConfig(folder), options).roles.map((role) => {
      const name = MYSQL_ROLES.find((candidate) => candidate === role.name);
      const kept = Object.entries(role.settings).filter(([setting]) => !setting.endsWith('_SQLITE_FILE'));
      return { ...role, settings: { ...Object.fromEntries(kept), ...(name && settingsOf(region, name)) } };
    });
  };
  const key = wellKnownKey(LOADTEST_HOST);
  return {
    ...(await startServices(REGIONS, plan)),
    journal,
    dbwriterUrl: (region) => `${LOOPBACK}:${portsOf(region).dbwriter}`,
    syncUid: async (region, user) => {
      const audience = `${LOOPBACK}:${portsOf(region).tokenserver}`;
      const claims = { issuer: LOADTEST_HOST, email: `${user}@${LOADTEST_HOST}`, expiresAt: Date.now() + HOUR_MS };
      const authorization = `BrowserID ${makeAssertion({ ...claims, audience, issuerKey: key, userKey: key })}`;
      const response = await fetch(`${audience}/1.0/sync/1.5`, { headers: { authorization } });
      const body = await response.text();
      if (response.status === 503) return undefined;
      if (!response.ok) throw new Error(`the token server of ${region} responded with ${response.status}: ${body}`);
      return JSON.parse(body).uid;
    },
  };
}

/** Starts single services in this process, with a box's real settings, and records the routes that they register. */

import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { jest } from '@jest/globals';
import type { FastifyInstance } from 'fastify';
import { openDataFolder } from '../../app/box/data-folder/data-folder.ts';
import { openAccessFiles } from '../../app/box/external-accounts/access-files.ts';
import { bindFolderToAccounts } from '../../app/box/external-accounts/external-accounts.ts';
import { findPorts } from '../../app/box/network/ports.ts';
import { signUpPolicyOf } from '../../app/box/options/mode.ts';
import { loadBoxConfig } from '../../app/box/options/options.ts';
import { planBox } from '../../app/box/plan/roles.ts';
import type { Environment } from '../../app/platform/settings/config.ts';
import { startDbwriter } from '../../app/services/dbwriter/start.ts';
import { startKeysigner } from '../../app/services/keysigner/start.ts';
import { startTokenserver } from '../../app/services/tokenserver/start.ts';
import { memoryTmpdir } from '../../tools/rigs/memory-tmpdir.ts';
import { RFC_KEY_SET } from './rfc7515-key.ts';
import { SILENT } from './store-fixture.ts';
import { tempDir } from './temp-dir.ts';
import { NODE, NODE_SECRET } from './token-service.ts';

export interface Route {
  readonly method: 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE';
  readonly url: string;
}

export interface RecordedServer<Service = unknown> {
  readonly service: Service;
  readonly app: FastifyInstance;
  readonly routes: readonly Route[];
}

export type BoxServices = Awaited<ReturnType<typeof openBoxServices>>;
export type AdminServer = Awaited<ReturnType<BoxServices['startAdmin']>>;

const VERSION_MODULE = '../../app/platform/version.ts';
const STARTERS = { dbwriter: startDbwriter, keysigner: startKeysigner, tokenserver: startTokenserver };
/** Fixed keys save the time of generating them. */
const SECRET_FILES = {
  'key-set.json': RFC_KEY_SET,
  'token-key-set.json': { keys: RFC_KEY_SET.keys.map((key) => ({ ...key, kid: 'tokens' })) },
  'token-signing.json': { metricsKey: 'secret0', nodeSecrets: { kind: 'shared', secrets: [NODE_SECRET] } },
};

/** @param start creates one Fastify server */
export async function recordRoutes<Service>(start: () => Service): Promise<RecordedServer<Awaited<Service>>> {
  const apps: FastifyInstance[] = [];
  const routes: Route[] = [];
  const onServer = (message: unknown) => {
    const { fastify } = message as { fastify: FastifyInstance };
    apps.push(fastify);
    fastify.addHook('onRoute', (route) => {
      for (const method of [route.method].flat()) routes.push({ method, url: route.url } as Route);
    });
  };
  subscribe('fastify.initialization', onServer);
  try {
    const service = await start();
    const [app] = apps;
    if (app === undefined || apps.length > 1) throw new Error(`expected one server, got ${apps.length}`);
    await app.ready();
    return { service, app, routes };
  } finally {
    unsubscribe('fastify.initialization', onServer);
  }
}

/** @param accountsUrl an external accounts service. Without one, the box has local accounts. */
export async function openBoxServices(accountsUrl?: string) {
  const folder = tempDir(memoryTmpdir());
  mkdirSync(join(folder, 'secrets'));
  for (const [name, secret] of Object.entries(SECRET_FILES))
    writeFileSync(join(folder, 'secrets', name), JSON.stringify(secret), { mode: 0o600 });
  const release = tempDir();
  mkdirSync(join(release, 'pages'));
  for (const name of ['admin.js', 'admin.css']) writeFileSync(join(release, 'pages', name), '');

  const mode = accountsUrl === undefined ? ['--no-mail'] : ['--accounts', accountsUrl];
  const config = loadBoxConfig({ parameters: ['--data', folder, '--storage-node', NODE, ...mode], environment: {} });
  const cleanup = new AsyncDisposableStack();
  const data = await openDataFolder(folder);
  cleanup.defer(data.unlock);
  await bindFolderToAccounts(config, data, () => 'new');
  if (accountsUrl !== undefined) await openAccessFiles(folder, signUpPolicyOf(config));
  const unusedPorts = { mailHttp: undefined, mailSmtp: undefined, syncstorage: undefined };
  const ports = await findPorts({ webhead: 0, dbwriter: 0, keysigner: 0, tokenserver: 0, ...unusedPorts });
  const plan = planBox(config, { ports, data, release, cassandra: undefined });

  const run = async <Service extends { stop(): Promise<void> }>(start: () => Promise<Service>) => {
    const server = await recordRoutes(start);
    cleanup.defer(() => server.service.stop());
    return server;
  };
  return {
    folder,
    secrets: data.secrets,
    start: (role: keyof typeof STARTERS, changes: Environment = {}): Promise<RecordedServer> => {
      const environment = { ...plan.roles.find(({ name }) => name === role)?.settings, ...changes };
      return run(() => STARTERS[role]({ log: SILENT, environment }));
    },
    startAdmin: async () => {
      // The real function needs `import.meta`, which Jest's CommonJS modules lack.
      jest.doMock(VERSION_MODULE, () => ({
        ...jest.requireActual<object>(VERSION_MODULE),
        readVersion: () => '1.0.0',
      }));
      const { startAdmin } = await import('../../app/box/admin/start.ts');
      const output = { createLog: () => SILENT };
      return run(() =>
        startAdmin(plan, { config, data, ports, release, output, checkHealth: async () => [] } as never),
      );
    },
    stop: () => cleanup.disposeAsync(),
  };
}

/** Uses the setup link, and signs in with its token. */
export async function signIn({ app, service }: AdminServer) {
  const call = (path: string, body?: object, headers = {}) =>
    app.inject({ url: `/admin/api/${path}`, headers, ...(body && { method: 'POST', body }) });
  const code = service.setupLink?.url.split('#code=')[1];
  const token: string = (await call('token', { code })).json().token;
  const newSession = async (): Promise<string> => (await call('sign-in', { token })).json().session;
  const headers = { authorization: `Bearer ${await newSession()}` };
  return { code, token, newSession, call: (path: string, body?: object) => call(path, body, headers) };
}

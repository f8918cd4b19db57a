/**
 * Builds the services' settings for the current commit and for each release. They differ, because a service rejects
 * settings that it does not know.
 */

import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openDataFolder } from '../../app/box/data-folder/data-folder.ts';
import { ensureStorageNodeSecret } from '../../app/box/data-folder/storage-node-secret.ts';
import type { BoxPorts } from '../../app/box/network/ports.ts';
import { readBoxConfig } from '../../app/box/options/config.ts';
import { resolveStorageNode } from '../../app/box/plan/built-in-storage.ts';
import { planBox, type Role } from '../../app/box/plan/roles.ts';
import { fileOf } from './released.ts';

/** The ports and folders of one set of services. */
export interface Site {
  readonly ports: BoxPorts;
  /** The public ports of the webhead and token server, which are part of account ids and tokens. */
  readonly publicPorts: { readonly accounts: number; readonly tokens: number };
  readonly dataFolder: string;
  /** The release directory. */
  readonly program: string;
}

/** Plans the current commit's roles, and creates any missing secrets. */
export async function currentRoles({ ports, publicPorts, dataFolder, program }: Site): Promise<readonly Role[]> {
  const config = readBoxConfig({
    BOX_PORT: '0',
    BOX_MAIL_PORT: '0',
    BOX_DATA_FOLDER: dataFolder,
    BOX_PUBLIC_URL: `http://127.0.0.1:${publicPorts.accounts}`,
    BOX_TOKEN_URL: `http://127.0.0.1:${publicPorts.tokens}`,
    BOX_PRODUCTION: 'false',
    BOX_MAIL_SENDER: 'no-reply@localhost.localdomain',
    BOX_PROCESSES: '1',
  });
  const data = await openDataFolder(dataFolder);
  await ensureStorageNodeSecret(data, resolveStorageNode(config, ports.syncstorage));
  data.unlock();
  return planBox(config, { ports, data, release: program, cassandra: undefined }).roles;
}

/** Loads a release's recorded roles and fills in their placeholders. */
export function rolesOf(release: string, site: Site): readonly Role[] {
  const text = readFileSync(fileOf(release, 'settings.json'), 'utf8');
  return JSON.parse(
    placeholdersOf(site).reduce((filled, [placeholder, value]) => filled.replaceAll(placeholder, value), text),
  );
}

/** Returns the current commit's roles with placeholders for ports and folders. */
export async function rolesWithPlaceholders(): Promise<readonly Role[]> {
  const dataFolder = await mkdtemp(join(tmpdir(), 'picl-idp-settings-'));
  // These numbers do not occur in any other setting, so they can be replaced as text.
  const ports = {
    webhead: 61001,
    mailHttp: 61002,
    mailSmtp: 61003,
    dbwriter: 61004,
    keysigner: 61005,
    tokenserver: 61006,
    syncstorage: 0,
  };
  const site = {
    ports,
    publicPorts: { accounts: 61007, tokens: 61008 },
    dataFolder,
    program: '/program-of-the-release',
  };
  const text = JSON.stringify(await currentRoles(site));
  await rm(dataFolder, { recursive: true });
  return JSON.parse(
    placeholdersOf(site).reduce((kept, [placeholder, value]) => kept.replaceAll(value, placeholder), text),
  );
}

function placeholdersOf({ ports, publicPorts, dataFolder, program }: Site): readonly (readonly [string, string])[] {
  return (
    Object.entries({
      ...ports,
      publicAccounts: publicPorts.accounts,
      publicTokens: publicPorts.tokens,
      dataFolder,
      program,
    })
      // Port 0 means a disabled service. A placeholder for it would replace every zero.
      .filter(([, value]) => value !== 0)
      .map(([name, value]) => [`{${name}}`, String(value)])
  );
}

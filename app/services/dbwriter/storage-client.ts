/** The dbwriter's connection to the Sync storage service. The client is loaded on first use to save memory. */

import type { Log } from '../../platform/log/log.ts';
import type { ServiceCaller } from '../../platform/service-call/caller.ts';
import { readPairSecrets } from '../../platform/settings/secrets.ts';
import type { StorageClient } from '../syncstorage/client.ts';

/** As many as `accounts list` uses at once. */
const CONNECTIONS_MAX = 8;
const CALLS_MAX = 32;
/** Shorter than the timeout of the dbwriter's own callers. */
const CALL_TIMEOUT_MS = 1500;

export interface StorageConnection {
  client(): Promise<StorageClient>;
  close(): Promise<void>;
}

interface StorageClientOptions {
  readonly url: string;
  /** Reference to the secret that dbwriters share with the storage service. */
  readonly secret: string;
  /** PEM file of the storage service's CA, if it is not a public CA. */
  readonly authorityFile?: string | undefined;
  readonly log: Log;
}

export function openStorageClient({ url, secret, authorityFile, log }: StorageClientOptions): StorageConnection {
  let opening: Promise<{ readonly client: StorageClient; readonly caller: ServiceCaller }> | undefined;
  const open = async () => {
    const secrets = await readPairSecrets(secret);
    const { createServiceCaller } = await import('../../platform/service-call/caller.ts');
    const { createStorageClient } = await import('../syncstorage/client.ts');
    const limits = { connectionsMax: CONNECTIONS_MAX, callsMax: CALLS_MAX, timeoutMs: CALL_TIMEOUT_MS };
    const caller = createServiceCaller({ url, secrets, authorityFile, log, ...limits });
    return { client: createStorageClient(caller), caller };
  };
  return {
    client: async () => {
      opening ??= open().catch((error: unknown) => {
        opening = undefined;
        throw error;
      });
      return (await opening).client;
    },
    close: async () => void (await (await opening?.catch(() => undefined))?.caller.close()),
  };
}

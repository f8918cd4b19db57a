/**
 * Connects operator commands to a dbwriter, the service that writes to the account store. The default is the dbwriter
 * of the local box (the single-host deployment); `--dbwriter` selects a remote one.
 */

import { join, resolve } from 'node:path';
import { OPERATORS_FILE, type OperatorsFile, operatorsFileSchema } from '../box/data-folder/operators-file.ts';
import { type LocalStorage, readLocalStorage } from '../box/node-secrets/local-storage.ts';
import { createRemoteWriter } from '../dbwriter-protocol/remote-writer.ts';
import { NODE_COMMANDS, type NodeWriter, OPERATOR_COMMANDS, type OperatorWriter } from '../dbwriter-protocol/table.ts';
import { createServiceCaller } from '../platform/service-call/caller.ts';
import { type PairSecrets, readJsonSecret, readPairSecrets } from '../platform/settings/secrets.ts';
import { explain } from '../platform/text/explain.ts';
import type { Endpoint } from './options.ts';

export interface TargetOptions {
  readonly data: string;
  readonly dbwriter?: string;
  /** A reference to the secret, or its value. */
  readonly operatorSecret?: string | PairSecrets;
  readonly signingSecret?: string;
  /** The host and port to connect to instead of the dbwriter URL, for example a tunnel endpoint. */
  readonly contact?: Endpoint;
  readonly timeoutMs?: number;
}

const CALL_TIMEOUT_MS = 20_000;

interface Target extends Pick<OperatorsFile, 'dbwriterUrl' | 'signingSecret'> {
  readonly operatorSecret: string | PairSecrets;
  readonly contact?: Endpoint | undefined;
}

/** @throws Error that explains the fix. */
async function findTarget(options: TargetOptions): Promise<Target> {
  const { data, dbwriter, operatorSecret, signingSecret, contact } = options;
  if (dbwriter !== undefined) {
    if (operatorSecret === undefined) throw new Error('--dbwriter needs --operator-secret');
    return { dbwriterUrl: dbwriter, operatorSecret, signingSecret: signingSecret ?? '', contact };
  }
  const localTarget = await readLocalTarget(data, 'start one, or pass --dbwriter, or --environment in a checkout');
  return { ...localTarget, ...(signingSecret === undefined ? {} : { signingSecret }) };
}

/** Reads what the last start of a box recorded. @param advice ends the error for a folder on which no box has run */
export function readLocalTarget(data: string, advice: string): Promise<OperatorsFile> {
  const path = join(resolve(data), OPERATORS_FILE);
  return readJsonSecret(`file:${path}`, operatorsFileSchema).catch((cause: Error) => {
    if ((cause.cause as NodeJS.ErrnoException | undefined)?.code !== 'ENOENT') throw cause;
    throw new Error(`no box has run on ${resolve(data)}: ${advice}`);
  });
}

/** Returns the built-in storage service of the local box, unless the options select a remote dbwriter. */
export async function findLocalStorage({ data, dbwriter }: TargetOptions): Promise<LocalStorage | undefined> {
  return dbwriter === undefined ? readLocalStorage(data) : undefined;
}

/**
 * Calls `run` with a dbwriter client, then closes the client.
 * @param run also receives the reference to the node secrets, or an empty string if none is configured.
 */
export async function withDbwriters<Result>(
  options: TargetOptions,
  run: (writer: NodeWriter & OperatorWriter, signingSecret: string) => Promise<Result>,
): Promise<Result> {
  const { dbwriterUrl: url, operatorSecret, signingSecret, contact } = await findTarget(options);
  const caller = createServiceCaller({
    url,
    secrets: typeof operatorSecret === 'string' ? await readPairSecrets(operatorSecret) : operatorSecret,
    connectionsMax: 4,
    callsMax: 16,
    timeoutMs: options.timeoutMs ?? CALL_TIMEOUT_MS,
    contact,
  });
  try {
    return await run(createRemoteWriter({ ...NODE_COMMANDS, ...OPERATOR_COMMANDS }, { caller }), signingSecret);
  } catch (cause) {
    if (options.dbwriter !== undefined || !explain(cause).includes(`ECONNREFUSED ${new URL(url).host}`)) throw cause;
    // The cause would be printed too, and adds only internal names.
    throw new Error(`the box on ${resolve(options.data)} is not running; start it first`);
  } finally {
    await caller.close();
  }
}

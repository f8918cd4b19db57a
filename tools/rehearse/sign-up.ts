/**
 * Implements `npm run rehearse -- sign-up`. It signs up a user through the emulated environment's public DNS names and
 * obtains Sync tokens.
 */

import { internalName } from '../../lib/model/names.ts';
import { HTTPS_PORT, INBOX_PORT } from '../../lib/model/ports.ts';
import { primaryRegion, syncNodeUrl, syncOf } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { type Credentials, signUpAndSync } from './journey.ts';
import type { OperatorWorkstation } from './operator-workstation.ts';
import { INTERNET } from './types.ts';

/** A placeholder. Token servers return this URL, but nothing connects to it. */
const STORAGE_NODE = 'https://storage.example.org';

interface SignUpDeps {
  readonly environment: Environment;
  readonly operator: OperatorWorkstation;
  /** A region whose dbwriters accept commands. @default the primary region */
  readonly writerRegion?: string | undefined;
}

/**
 * @param onStep receives a progress line for each step.
 * @returns the user's credentials.
 */
export async function signUp(
  { environment, operator, writerRegion = primaryRegion(environment).name }: SignUpDeps,
  onStep: (line: string) => void,
): Promise<Credentials> {
  const hasStorage = environment.kind === 'box' || syncOf(environment) !== undefined;
  const options = {
    accountsUrl: `https://${environment.accountsName}`,
    tokensUrl: `https://${environment.tokensName}/1.0/sync/1.5`,
    openInbox: async () =>
      environment.mail.via === 'ses'
        ? `http://${INTERNET.mailboxes}`
        : `http://${await operator.session({ role: 'mail-sink', host: 'localhost', port: INBOX_PORT })}`,
    addStorageNode: async () => (hasStorage ? undefined : addStorageNode(environment, operator, writerRegion)),
  };
  return signUpAndSync(options, (step, milliseconds) => onStep(`${step} (${milliseconds} ms)`));
}

/**
 * Registers the placeholder, because the token server needs a node before it can issue Sync tokens. If a deploy has
 * added `sync` since the rehearsal started, closes the placeholder instead.
 */
async function addStorageNode(environment: Environment, operator: OperatorWorkstation, region: string): Promise<void> {
  const dbwriterHost = internalName(environment, 'dbwriter');
  const tunnelAddress = await operator.session({ role: 'tokenserver', region, host: dbwriterHost, port: HTTPS_PORT });
  const connectionOptions = [
    '--dbwriter',
    `https://${dbwriterHost}`,
    '--contact',
    tunnelAddress,
    '--operator-secret',
    `secretsmanager:picl-idp/${environment.name}/operator-dbwriter`,
  ];
  const outputLines: string[] = [];
  await operator.runCli(['nodes', 'list', ...connectionOptions], (line) => outputLines.push(line), region);
  const isRegistered = (node: string) => outputLines.some((line) => line.includes(node));
  const hasCluster = environment.regions.some(({ name }) => isRegistered(syncNodeUrl(environment, name)));
  if (hasCluster && isRegistered(STORAGE_NODE))
    await operator.runCli(['nodes', 'update', STORAGE_NODE, '--closed', ...connectionOptions], () => undefined, region);
  if (hasCluster || isRegistered(STORAGE_NODE)) return;
  const secret = `secretsmanager:picl-idp/${environment.name}/token-signing`;
  await operator.runCli(
    ['nodes', 'add', STORAGE_NODE, '--capacity', '1000', ...connectionOptions, '--signing-secret', secret],
    () => undefined,
    region,
  );
}

/**
 * Implements `npm run rehearse -- sign-up`. It signs up a user through the emulated environment's public DNS names and
 * obtains Sync tokens.
 */

import { internalName } from '../../lib/names.ts';
import { HTTPS_PORT, INBOX_PORT } from '../../lib/ports.ts';
import { primaryRegion } from '../../regions/derived.ts';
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
  const options = {
    accountsUrl: `https://${environment.accountsName}`,
    tokensUrl: `https://${environment.tokensName}/1.0/sync/1.5`,
    openInbox: async () =>
      environment.mail.via === 'ses'
        ? `http://${INTERNET.mailboxes}`
        : `http://${await operator.session({ role: 'mail-sink', host: 'localhost', port: INBOX_PORT })}`,
    // A single-instance environment already has its own storage service registered.
    addStorageNode: async () =>
      'oneMachine' in environment.shape ? undefined : addStorageNode(environment, operator, writerRegion),
  };
  return signUpAndSync(options, (step, milliseconds) => onStep(`${step} (${milliseconds} ms)`));
}

/** Registers a storage node, which the token server needs before it can issue Sync tokens. */
async function addStorageNode(environment: Environment, operator: OperatorWorkstation, region: string): Promise<void> {
  const dbwriterHost = internalName(environment, 'dbwriter');
  const tunnelAddress = await operator.session({ role: 'tokenserver', region, host: dbwriterHost, port: HTTPS_PORT });
  const connectionOptions = [
    ...['--dbwriter', `https://${dbwriterHost}`, '--contact', tunnelAddress],
    ...['--operator-secret', `secretsmanager:picl-idp/${environment.name}/operator-dbwriter`],
  ];
  const outputLines: string[] = [];
  await operator.runCli(['nodes', 'list', ...connectionOptions], (line) => outputLines.push(line), region);
  if (outputLines.some((line) => line.includes(STORAGE_NODE))) return;
  const secret = `secretsmanager:picl-idp/${environment.name}/token-signing`;
  await operator.runCli(
    ['nodes', 'add', STORAGE_NODE, '--capacity', '1000', ...connectionOptions, '--signing-secret', secret],
    () => undefined,
    region,
  );
}

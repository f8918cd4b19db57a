/** Runs a box (the single-host deployment) in a private network, and signs up its users there. */

import type { TestFirefox } from '../../tools/rigs/firefox.ts';
import { submitForm } from '../../tools/rigs/syncing-firefox.ts';
import { until } from '../../tools/waiting.ts';
import type { PrivateNetwork, PrivateServer } from './private-network.ts';

/** The `picl-idp` command of the current sources. */
const CURRENT_PROGRAM = 'cli/picl-idp.ts';

interface PrivateBoxOptions {
  readonly dataFolder: string;
  /** The options of `picl-idp start`. */
  readonly parameters: readonly string[];
  /** A file with the only private CA that the box trusts. */
  readonly caFile?: string;
  /** The `picl-idp` command of a release. @default - the current sources */
  readonly program?: string;
}

export interface PrivateBox extends PrivateServer {
  /** Runs a `picl-idp` command on the box's data folder. @returns its stdout */
  piclIdp(...parameters: string[]): Promise<string>;
}

export async function startPrivateBox(network: PrivateNetwork, options: PrivateBoxOptions): Promise<PrivateBox> {
  const { dataFolder, parameters, caFile, program = CURRENT_PROGRAM } = options;
  const commandOf = (args: readonly string[]) => [process.execPath, program, ...args, '--data', dataFolder];
  const server = await network.start(commandOf(['start', ...parameters]), {
    ready: /^ready /m,
    variables: caFile === undefined ? {} : { NODE_EXTRA_CA_CERTS: caFile },
  });
  return { ...server, piclIdp: (...args) => network.run(commandOf(args)) };
}

/** Invites a user, who chooses the password in Firefox. */
export async function inviteUser(
  box: Pick<PrivateBox, 'piclIdp'>,
  firefox: TestFirefox,
  { email, password }: { readonly email: string; readonly password: string },
): Promise<void> {
  const page = await firefox.browser.newPage();
  await page.goto(await box.piclIdp('accounts', 'invite', email));
  await submitForm(page, 'reset', { newPassword: password, again: password });
  const status = page.locator('#status').map(({ textContent }) => textContent ?? '');
  await until('the new password', async () => (await status.wait()).includes('password is set'));
}

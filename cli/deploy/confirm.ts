/** The one question that a deploy or a rollback asks. */

import { promptOnTerminal } from '../this-process.ts';
import { type Context, DeployRefused } from './context.ts';

/** @throws DeployRefused unless the operator agrees, or has passed `--yes`. */
export async function confirm({ environment, options }: Context, verb: string): Promise<void> {
  if (options.yes) return;
  // Ctrl-C and Ctrl-D reject the question.
  const reply = await promptOnTerminal(`${verb} ${environment.name} in account ${environment.account}? [y/N] `).catch(
    () => '',
  );
  if (reply === undefined) throw new DeployRefused('there is no terminal to confirm the plan; pass --yes');
  if (!/^y(es)?$/i.test(reply)) throw new DeployRefused('the plan was not confirmed');
}

/** The one question that a deploy or a rollback asks. */

import { askYesNo } from '../../app/platform/terminal/ask.ts';
import { type Context, DeployRefused } from './context.ts';

/** @throws DeployRefused unless the operator agrees, or has passed `--yes`. */
export async function confirm({ environment, options }: Context, verb: string): Promise<void> {
  if (options.yes) return;
  if (!process.stdin.isTTY) throw new DeployRefused('there is no terminal to confirm the plan; pass --yes');
  if (!(await askYesNo(`${verb} ${environment.name} in account ${environment.account}?`)))
    throw new DeployRefused('the plan was not confirmed');
}

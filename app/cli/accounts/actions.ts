/** Implements the `picl-idp accounts` subcommands that act on one account. */

import {
  type AccountActionName,
  describeEmailCode,
  describeFailure,
  describeSuccess,
  readResetWarning,
  sendAccountAction,
} from '../../box/users/account-actions.ts';
import type { OperatorWriter } from '../../dbwriter-protocol/table.ts';
import { askYesNo } from '../../platform/terminal/ask.ts';
import { EXIT_FAILURE, EXIT_OK, type Output } from '../../platform/terminal/output.ts';
import { escapeForTerminal } from '../../platform/terminal/terminal-text.ts';
import { formatTime } from '../../platform/text/format.ts';
import { type TargetOptions, withDbwriters } from '../dbwriter-target.ts';
import { formatAccount } from './list.ts';

const PURGE_NOTE = '. If its Sync data is on an external storage node, `picl-idp purge` removes it';

interface ActionOptions extends TargetOptions {
  readonly json: boolean;
  readonly yes?: boolean;
}

/** `account` is an email address or a uid. */
type Action =
  | { readonly name: AccountActionName | 'show'; readonly account: string }
  | { readonly name: 'change-email' | 'reclaim'; readonly account: string; readonly email: string };

/** @returns the exit code. An account that is already in the requested state counts as a success. */
export async function runAction(action: Action, options: ActionOptions, output: Output): Promise<number> {
  const { warning, result } = await withDbwriters(options, async (writer) => {
    const needsWarning = action.name === 'reset-link' && !options.json;
    const warning = needsWarning ? await readResetWarning(writer, action.account) : undefined;
    return { warning, result: await send(writer, action, options) };
  });
  const failure =
    result.outcome === 'cancelled' ? 'not deleted' : describeFailure(result, (name) => `\`picl-idp accounts ${name}\``);
  if (options.json) output.log(escapeForTerminal(JSON.stringify(result)));
  if (failure !== undefined) output.error(`${action.account}: ${failure}`);
  else if (options.json) return EXIT_OK;
  else if (result.outcome === 'found') output.log(formatAccount(result.account));
  else if (result.outcome === 'link') {
    if (warning !== undefined) output.error(warning);
    output.error(`Give this link only to ${action.account}. It works once, until ${formatTime(result.expiresAt)}:`);
    output.log(result.link);
  } else if (result.outcome === 'code' && action.name === 'change-email') {
    output.error(`Give this code only to the owner of ${action.account}. ${describeEmailCode(action.email)}`);
    output.error(`It works once, until ${formatTime(result.expiresAt)}:`);
    output.log(result.code);
  } else
    output.log(
      `${action.account}: ${describeSuccess(action.name, result.outcome)}${action.name === 'delete' ? PURGE_NOTE : ''}`,
    );
  return failure === undefined ? EXIT_OK : EXIT_FAILURE;
}

async function send(writer: OperatorWriter, action: Action, { yes }: ActionOptions) {
  const { name, account } = action;
  if (name === 'change-email') return writer.operatorIssueEmailCode({ account, email: action.email });
  if (name === 'reclaim') return writer.operatorReclaim({ account, email: action.email });
  if (name === 'show') return writer.operatorShow({ account });
  if (name !== 'delete' || yes === true) return sendAccountAction(writer, name, account);
  const shown = await writer.operatorShow({ account });
  if (shown.outcome !== 'found') return shown;
  if (!(await confirmDeletion(formatAccount(shown.account)))) return { outcome: 'cancelled' } as const;
  // The address may belong to another account by now.
  return sendAccountAction(writer, name, shown.account.uid);
}

async function confirmDeletion(details: string): Promise<boolean> {
  if (!process.stdin.isTTY) throw new Error('there is no terminal to confirm the deletion; pass --yes');
  process.stderr.write(`${details}\n`);
  return askYesNo('Permanently delete this account and its Sync data?');
}

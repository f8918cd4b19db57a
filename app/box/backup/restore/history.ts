/** Changes the server's record of its scheduled backups, for `picl-idp backup --dismiss` and for a restore. */

import { resolve } from 'node:path';
import { ignoreMissing } from '../../../platform/files/file-errors.ts';
import type { Output } from '../../../platform/terminal/output.ts';
import { readHistory, updateHistory, writeHistory } from '../schedule/history.ts';
import { listNotices, withNoticesDismissed } from '../schedule/notices.ts';

interface DismissOptions {
  readonly data: string;
  readonly json: boolean;
}

export async function dismissNotices({ data, json }: DismissOptions, output: Output): Promise<void> {
  process.umask(0o077);
  const folder = resolve(data);
  const history = await readHistory(folder).catch(ignoreMissing);
  if (history === undefined)
    throw new Error(`no box has run with nightly backups on ${folder}: specify the data folder with --data`);
  const notices = listNotices(history, () => '').filter(({ canDismiss }) => canDismiss);
  const dismissed = notices.map(({ kind }) => kind);
  if (dismissed.length > 0) await updateHistory(folder, history, withNoticesDismissed);
  if (json) output.log(JSON.stringify({ data: folder, dismissed }));
  else if (dismissed.length === 0) output.log('There is no notice that can be dismissed.');
  else for (const kind of dismissed) output.log(`Dismissed the notice about ${kind} backups.`);
}

interface StagingOptions {
  readonly staging: string;
  readonly folder: string;
  /** Whether the restore replaces the folder's server with another. */
  readonly isAnotherServer: boolean;
}

/**
 * Ends the notice that asks for a restore. The backups of a replaced server leave the record, so that they neither
 * count as backups of the restored data nor expire.
 */
export async function stageHistory({ staging, folder, isAnotherServer }: StagingOptions): Promise<void> {
  // The next start replaces a damaged record.
  const history = await readHistory(folder).catch(() => undefined);
  if (history === undefined) return;
  const backups = isAnotherServer ? [] : history.backups;
  await writeHistory(staging, { ...history, backups, foreignBackups: undefined });
}

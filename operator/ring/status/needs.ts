/** What a ring's nodes need of an operator, and by which command they get it. */

import { REPAIR_DAYS_MAX } from '../../../app/cassandra-node/repair/records.ts';
import { missedWritesOf } from '../repair/missed-writes.ts';
import type { NodeReport } from '../survey.ts';

export interface Need {
  readonly node: string;
  readonly what: string;
  readonly remedy: string;
}

/** From here on a volume is to be made larger: compactions need room, and growing takes a day. */
const GROW_AT_PERCENT = 70;
/** Renewing takes minutes. It has to be somebody's lock, though, and holidays are short of people. */
const CERTIFICATE_DAYS_MIN = 60;
/** Backups are daily, and one may take some hours. */
export const BACKUP_HOURS_MAX = 36;
const HOUR_MS = 3_600_000;

export interface ReportedNode extends NodeReport {
  /** When the newest backup of its volume was made, in ms; null for none. @default it is not backed up */
  readonly backupAt?: number | null | undefined;
}

/** @param named how commands name the ring: `prod`, or `--ring FILE`. */
export function needsOf(
  reports: readonly ReportedNode[],
  { named, now }: { readonly named: string; readonly now: number },
): readonly Need[] {
  return reports.flatMap((report) => {
    const need = (what: string, remedy: string): Need => ({ node: report.node.name, what, remedy });
    return [
      ...ownNeeds(report, named, need),
      ...missedWrites(report, { all: reports, named, need }),
      ...backupNeeds(report, now, need),
    ];
  });
}

type MakeNeed = (what: string, remedy: string) => Need;

function* ownNeeds({ machine, overview, fault }: ReportedNode, named: string, need: MakeNeed): Iterable<Need> {
  if (fault !== undefined) {
    const remedy =
      machine === undefined ? `npx picl-idp cluster init ${named} raises its machine` : article('A ring node is down');
    yield need(`is not well: ${fault}`, remedy);
  }
  const { waitsForRestart, volumeUsedPercent, certificateDays, repairs } = overview ?? {};
  const waits = waitsForRestart?.length ?? 0;
  if (machine?.isCurrent === false) yield need('waits for a newer launch template', `npx picl-idp ring roll ${named}`);
  else if (waits > 0)
    yield need(
      `waits for a restart, with ${waits} ${waits === 1 ? 'setting' : 'settings'}`,
      `npx picl-idp ring roll ${named}`,
    );
  if ((volumeUsedPercent ?? 0) > GROW_AT_PERCENT) {
    yield need(`has used ${volumeUsedPercent} % of its volume`, article('A ring volume fills up'));
  }
  if ((certificateDays ?? CERTIFICATE_DAYS_MIN) < CERTIFICATE_DAYS_MIN) {
    yield need(`has a certificate that ends in ${certificateDays} days`, `npx picl-idp keys renew ${named}`);
  }
  if ((repairs?.days ?? 0) > REPAIR_DAYS_MAX) {
    yield need(`was not repaired for ${repairs?.days} days`, `npx picl-idp ring repair ${named}`);
  }
}

function article(title: string): string {
  return `docs/runbook.md, ${title}`;
}

function missedWrites(
  report: ReportedNode,
  { all, named, need }: { readonly all: readonly ReportedNode[]; readonly named: string; readonly need: MakeNeed },
): readonly Need[] {
  const most = missedWritesOf(report, all);
  if (most === 0) return [];
  return [need(`has missed ${most} writes for good`, `npx picl-idp ring repair ${named} --node ${report.node.name}`)];
}

function backupNeeds({ backupAt }: ReportedNode, now: number, need: MakeNeed): readonly Need[] {
  if (backupAt === undefined) return [];
  const hours = backupAt === null ? undefined : Math.floor((now - backupAt) / HOUR_MS);
  if (hours !== undefined && hours <= BACKUP_HOURS_MAX) return [];
  const what = hours === undefined ? 'has no backup' : `has no backup of the last ${hours} hours`;
  return [need(what, article('No backup was made for a day'))];
}

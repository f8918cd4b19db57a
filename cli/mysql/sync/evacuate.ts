/** Runs `picl-idp sync evacuate`. Every AWS call goes to the surviving region, which may be either one. */

import { withDbwriters } from '../../../app/cli/dbwriter-target.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import { askYesNo } from '../../../app/platform/terminal/ask.ts';
import { type Output, progressLine } from '../../../app/platform/terminal/output.ts';
import { otherSyncNode, servingStore } from '../../../regions/derived.ts';
import type { Environment } from '../../../regions/schema.ts';
import { requireAccount } from '../../aws/account.ts';
import { readDatabase } from '../../aws/detached-aurora.ts';
import { usersPerNodeByPopulation } from '../../cost/sync-capacity.ts';
import { openDbwriterTunnel } from '../../remote/dbwriters.ts';
import { selectSyncNodes } from './connect.ts';
import { describeEvacuation, evacuate, notWritable, planEvacuation } from './evacuation.ts';
import { createNodeProbe } from './probe.ts';

/** How often progress is printed if stderr is not a terminal. */
const PROGRESS_INTERVAL_MS = 10_000;

export interface EvacuateOptions {
  /** The region of the lost node. */
  readonly from: string;
  readonly perSecond: number;
  readonly yes: boolean;
  readonly json: boolean;
}

export async function evacuateAndPrint(
  environment: Environment,
  options: EvacuateOptions,
  output: Output,
): Promise<void> {
  const { name, account } = environment;
  const { from, perSecond, yes, json } = options;
  const [lost] = selectSyncNodes(environment, from);
  const survivor = otherSyncNode(environment, lost);
  if (survivor === undefined)
    throw new Error(`${name} has only one storage node: see "Replace a lost Sync region" in docs/runbook.md`);
  const region = survivor.region.name;
  await requireAccount({ account, region });
  if (servingStore(environment) === 'mysql') await requireWriterIn(environment, region);
  const reachNode = async (url: string) => ({ url, probe: await createNodeProbe(environment, url, region) });
  const ends = {
    environment,
    region,
    lost: await reachNode(lost.nodeUrl),
    survivor: await reachNode(survivor.nodeUrl),
  };
  const usersMax = usersPerNodeByPopulation(environment, survivor);

  const dbwriters = await openDbwriterTunnel(environment, region);
  await withDbwriters(dbwriters.target, async (writer) => {
    const plan = { ...(await planEvacuation(writer, ends)), usersMax, perSecond };
    for (const line of describeEvacuation(plan)) output.error(line);
    if (!yes) await confirm(plan.from);
    const progress = createProgress(options, output);
    const printProgress = (count: number) => progress.print(`${count} of about ${plan.users} users moved`);
    const moved = await evacuate(writer, plan, { printProgress, sleep: systemClock.sleep }).finally(progress.end);
    const text = `${name}: moved ${moved} users off ${plan.from}, which is closed and marked down. Their devices switch to ${plan.to} as their tokens expire`;
    output.log(json ? JSON.stringify({ environment: name, ...plan, moved }) : text);
    output.error(
      `Keep clients away from ${from} until its accounts store has caught up. The node's old data is not purged until you follow "Reopen an evacuated storage node" in docs/runbook.md`,
    );
  }).finally(dbwriters.close);
}

async function requireWriterIn(environment: Environment, region: string): Promise<void> {
  const writerRegion = (await readDatabase(environment, region, [region]))?.writerRegion;
  // If RDS names no writer, the dbwriters' response decides.
  if (writerRegion !== undefined && writerRegion !== region)
    throw notWritable(environment, region, new Error(`the MySQL writer is in ${writerRegion}`));
}

async function confirm(node: string): Promise<void> {
  if (!process.stdin.isTTY) throw new Error('nothing was changed: there is no terminal to ask on, so pass --yes');
  if (!(await askYesNo(`Permanently move all users off ${node}?`))) throw new Error('nothing was changed');
}

/** An evacuation can take hours, so a log file gets its progress too. */
function createProgress(options: EvacuateOptions, output: Output) {
  const line = progressLine(options);
  if (line.isVisible) return line;
  let nextAt = 0;
  const print = (text: string) => {
    if (Date.now() < nextAt) return;
    nextAt = Date.now() + PROGRESS_INTERVAL_MS;
    output.error(text);
  };
  return { ...line, print };
}

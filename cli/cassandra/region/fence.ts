/**
 * Runs `picl-idp region fence` and `unfence`. A fence declares a region lost, so that the other regions serve without
 * it. It is a Cassandra row that services pick up within seconds.
 */

import { type ClusterPlan, servingRegions } from '../../../app/cassandra/admin/cluster-plan.ts';
import { type Consistency, type CqlSession, openCqlSession } from '../../../app/cassandra/admin/cql-session.ts';
import { readReplicatingRegions, readReplication } from '../../../app/cassandra/admin/replication.ts';
import type { Endpoint } from '../../../app/cli/options.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import { systemClock } from '../../../app/platform/concurrency/waiting.ts';
import type { Output } from '../../../app/platform/terminal/output.ts';
import { activeFence, type Fence, RETURNING_PREFIX } from '../../../app/storage/cassandra/fences.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { confirmByName, type Prompt } from '../../project/this-process.ts';
import { findNodesWithoutHeartbeat } from '../cluster/alive.ts';
import { openTarget } from '../cluster/open-target.ts';
import { catchUpAccounts } from './catch-up.ts';
import { afterUnfence, describeFence, describeRecovery, describeUnfence, type FenceImpact } from './fence-text.ts';

export interface FenceOptions {
  readonly json: boolean;
  readonly environment?: string;
  readonly ring?: string;
  readonly contact?: Endpoint;
  /** @default none */
  readonly reason?: string;
  readonly yes: boolean;
  readonly dryRun: boolean;
}

interface FenceRequest {
  readonly region: string;
  readonly verb: 'fence' | 'unfence';
}

interface FenceDeps {
  readonly output: Output;
  readonly prompt: Prompt;
}

/** With `fenced` false, `at` is when the fence was lifted. */
interface FenceRow extends Fence {
  readonly fenced: boolean;
  /** The row's write timestamp, in microseconds on the writer's clock. */
  readonly writtenAt: number;
}

/** `already`: no change was needed. `would`: a dry run. */
type Outcome = 'already' | 'would' | 'done';

/** All fences are rows of one partition, so that services read them in one consistent query. */
const SCOPE = 'all';
const REASON_CHARACTERS_MAX = 200;

/**
 * @throws Error if the change is not allowed or not confirmed; connection errors. Nothing is changed in these
 * cases.
 */
export async function fenceAndPrint(
  request: FenceRequest,
  options: FenceOptions,
  { output, prompt }: FenceDeps,
): Promise<void> {
  const { environment, ring, contact, json, reason = '', yes, dryRun } = options;
  if (reason.length > REASON_CHARACTERS_MAX) {
    throw new ClusterRefused(`--reason: got ${reason.length} characters, allowed: at most ${REASON_CHARACTERS_MAX}`);
  }
  const target = await openTarget({ environment, ring, contact, lostRegion: request.region });
  const { plan } = target;
  assertServingRegion(request.region, plan);
  const print = (lines: Iterable<string>) => {
    for (const line of lines) output[json ? 'error' : 'log'](line);
  };
  const session = await openCqlSession(target.contact, await target.login('operator'));
  try {
    await requireOtherRegion(session, request.region, plan);
    const impact = await readImpact(session, request.region, plan);
    const outcome = await changeFence(session, request, { plan, impact, reason, yes, dryRun, print, prompt });
    const rows = await readFences(session);
    const fenced = activeFence(rows, await readReplicatingRegions(session))?.region === request.region;
    // Find the row that matches the region's effective state. If two regions have fence rows, only the older fence is
    // active, and the newer row must not be reported.
    const fence = rows.find((row) => row.region === request.region && row.fenced === fenced);
    const { at, reason: storedReason } = fence ?? { at: null, reason: '' };
    if (json)
      output.log(
        JSON.stringify({ ring: plan.name, region: request.region, outcome, fenced, at, reason: storedReason }),
      );
    print(describeOutcome(request, { outcome, fence }));
    const targetArguments = environment === undefined ? `--ring ${ring}` : `--environment ${environment}`;
    if (outcome === 'would') return;
    print(request.verb === 'fence' ? describeRecovery(impact, targetArguments) : afterUnfence(impact));
  } finally {
    await session.close();
  }
}

interface ChangeOptions extends Pick<FenceDeps, 'prompt'>, Pick<FenceOptions, 'yes' | 'dryRun'> {
  readonly plan: ClusterPlan;
  readonly impact: FenceImpact;
  readonly reason: string;
  readonly print: (lines: Iterable<string>) => void;
}

async function changeFence(
  session: CqlSession,
  request: FenceRequest,
  { plan, impact, reason, yes, dryRun, print, prompt }: ChangeOptions,
): Promise<Outcome> {
  const active = activeFence(await readFencesGlobally(session), await readReplicatingRegions(session));
  const fenced = request.verb === 'fence';
  if ((active?.region === request.region) === fenced) {
    // An interrupted `unfence` leaves its mark behind.
    if (fenced && !dryRun) await markReturning(session, request.region, false);
    return 'already';
  }
  if (fenced) assertNoActiveFence(active);
  else await requireRegionUp(session, request.region, plan);
  print(fenced ? describeFence(impact) : describeUnfence(impact));
  if (dryRun) return 'would';
  if (!yes) await confirmByName(prompt, request.verb, request.region);
  if (!fenced) await catchUp(session, request.region, print);
  await writeFence(session, request, reason);
  return 'done';
}

/** The copy covers every change before the mark, and later security changes wait for the region themselves. */
async function catchUp(session: CqlSession, region: string, print: ChangeOptions['print']): Promise<void> {
  await markReturning(session, region, true);
  print([`Copying account changes to ${region}. If you interrupt this, run region unfence or region fence again.`]);
  try {
    await catchUpAccounts(session, (rows) => print([`${rows} accounts are up to date.`]));
  } catch (error) {
    await markReturning(session, region, false);
    throw error;
  }
  const fence = (await readFences(session)).find((row) => row.region === region);
  if (fence?.fenced && !fence.reason.startsWith(RETURNING_PREFIX))
    throw new ClusterRefused(`${region} was fenced again during the copy: check its state again`);
}

async function markReturning(session: CqlSession, region: string, isReturning: boolean): Promise<void> {
  const fence = (await readFences(session)).find((row) => row.region === region);
  if (!fence?.fenced || fence.reason.startsWith(RETURNING_PREFIX) === isReturning) return;
  const reason = isReturning ? RETURNING_PREFIX + fence.reason : fence.reason.slice(RETURNING_PREFIX.length);
  // `fenced` is written too, because later writes exceed the timestamp of that column.
  await session.write(
    'UPDATE picl.fences USING TIMESTAMP ? SET fenced = true, reason = ? WHERE scope = ? AND region = ?',
    [fence.writtenAt + 1, reason, SCOPE, region],
  );
}

function assertServingRegion(region: string, plan: ClusterPlan): void {
  const serving = servingRegions(plan);
  if (serving.length < 2) throw new ClusterRefused(`${plan.name} has only one serving region, so it cannot be fenced`);
  if (serving.includes(region)) return;
  throw new ClusterRefused(`region: got "${region}", allowed: ${serving.join(', ')} (the serving regions)`);
}

/** Requires a connection to another serving region, because a lost region cannot fence itself. */
async function requireOtherRegion(session: CqlSession, region: string, plan: ClusterPlan): Promise<void> {
  const [local] = await session.read('SELECT data_center FROM system.local');
  const connectedRegion = String(local?.['data_center']);
  if (connectedRegion !== region && servingRegions(plan).includes(connectedRegion)) return;
  throw new ClusterRefused(
    `connected to a Cassandra node in ${connectedRegion}: use --contact HOST:PORT to connect to a region that keeps serving`,
  );
}

/** There are two serving regions, so a second fence would stop the service. */
function assertNoActiveFence(active: Fence | undefined): void {
  if (active === undefined) return;
  throw new ClusterRefused(`${active.region} is fenced: unfence it first, because one region must keep serving`);
}

/**
 * Requires a quorum of the region's nodes to be up. After unfencing, other regions query this region before they reject
 * a request, and would return 503 if it were down.
 */
async function requireRegionUp(session: CqlSession, region: string, plan: ClusterPlan): Promise<void> {
  const nodes = plan.nodes.filter(({ dataCentre }) => dataCentre === region);
  const downNodes = await findNodesWithoutHeartbeat(session, { nodes, clock: systemClock });
  if (2 * (nodes.length - downNodes.length) > nodes.length) return;
  const names = downNodes.map(({ name, address }) => `${name} at ${address}`);
  throw new ClusterRefused(
    `${region} is still down: no heartbeat from ${names.join(', ')}: start and repair its nodes first`,
  );
}

async function readImpact(session: CqlSession, region: string, plan: ClusterPlan): Promise<FenceImpact> {
  const claims = await readReplication(session, 'picl_claims');
  if (claims?.strategy !== 'data-centres')
    throw new ClusterRefused('the cluster has no schema: run npx picl-idp cluster init');
  const others = servingRegions(plan).filter((name) => name !== region);
  return { ring: plan.name, region, remainingRegions: others, claimsReplication: claims.replicas };
}

/** Reads at EACH_QUORUM to include fences that have not replicated yet, and falls back to LOCAL_QUORUM. */
async function readFencesGlobally(session: CqlSession): Promise<readonly FenceRow[]> {
  return readFences(session, 'each-quorum').catch((error: unknown) => {
    if (error instanceof StoreUnavailable) return readFences(session);
    throw error;
  });
}

async function readFences(
  session: CqlSession,
  consistency: Consistency = 'local-quorum',
): Promise<readonly FenceRow[]> {
  const rows = await session.read(
    'SELECT region, fenced, at, reason, WRITETIME(fenced) AS written_at FROM picl.fences WHERE scope = ?',
    [SCOPE],
    { consistency },
  );
  return rows.map((row) => ({
    region: String(row['region']),
    fenced: row['fenced'] === true,
    at: Number(row['at']),
    reason: String(row['reason'] ?? ''),
    writtenAt: Number(row['written_at']),
  }));
}

/** @throws ClusterRefused when another write replaced the rows; StoreUnavailable. */
async function writeFence(session: CqlSession, { region, verb }: FenceRequest, reason: string): Promise<void> {
  const fenced = verb === 'fence';
  const existingRows = await readFences(session, fenced ? 'local-quorum' : 'each-quorum');
  // If two regions have fence rows, only the older fence is active. Lifting it would activate the newer fence, so
  // unfencing lifts all fences in one write.
  const regions = fenced
    ? [region]
    : existingRows.filter((row) => row.fenced || row.region === region).map((row) => row.region);
  const at = Date.now();
  // Exceed the existing timestamps, so that an earlier writer with a fast clock cannot shadow this write.
  const timestamp = Math.max(at * 1000, ...existingRows.map(({ writtenAt }) => writtenAt + 1));
  await session.write(
    'UPDATE picl.fences USING TIMESTAMP ? SET fenced = ?, at = ?, reason = ? WHERE scope = ? AND region IN ?',
    [timestamp, fenced, at, reason, SCOPE, regions],
  );
  const written = (await readFences(session)).filter((row) => row.fenced === fenced && row.at === at);
  if (written.length === regions.length) return;
  throw new ClusterRefused(`the fence of ${region} was changed concurrently: check its state again`);
}

function describeOutcome(
  { region, verb }: FenceRequest,
  { outcome, fence }: { outcome: Outcome; fence: Fence | undefined },
): readonly string[] {
  if (outcome === 'would') return [`${region} would be ${verb}d; nothing was changed.`];
  if (fence === undefined) return [`${region} is not fenced.`];
  const already = outcome === 'already' ? ' already' : '';
  const reason = fence.reason === '' ? '' : `: ${fence.reason}`;
  return [`${region} is ${verb}d${already}, since ${new Date(fence.at).toISOString()}${reason}`];
}

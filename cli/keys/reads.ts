/** Implements `picl-idp keys reads`, which finds the events behind the alarm "Keyring or signing key was read". */

import { CloudTrail, paginateLookupEvents } from '@aws-sdk/client-cloudtrail';
import { timeoutOptions, withClient, wrapAwsError } from '../../app/platform/aws/aws.ts';
import { type Output, progressLine } from '../../app/platform/terminal/output.ts';
import { tableLines } from '../../app/platform/terminal/table-lines.ts';
import { servingRegions } from '../../regions/derived.ts';
import type { Environment } from '../../regions/schema.ts';
import { requireAccount } from '../aws/account.ts';
import { declaredSecrets } from '../aws/secrets/declared-secrets.ts';
import { requireRegion } from '../project/environments.ts';

const EVENT_NAMES = ['GetSecretValue', 'BatchGetSecretValue', 'ReplicateSecretToRegions'];
/** CloudTrail allows two lookups per second, so the client slows down when it is throttled. */
const CLIENT_RETRIES = { retryMode: 'adaptive', maxAttempts: 10 };

export interface ReadsOptions {
  readonly region: string;
  /** In ms since the epoch. */
  readonly since: number;
  readonly json: boolean;
}

/** The fields of a CloudTrail record that matter here. */
interface TrailRecord {
  readonly eventTime: string;
  readonly eventName: string;
  readonly eventID: string;
  readonly userIdentity?: { readonly arn?: string; readonly invokedBy?: string; readonly principalId?: string };
  readonly sourceIPAddress?: string;
  readonly vpcEndpointId?: string;
  readonly vpcEndpointAccountId?: string;
  readonly errorCode?: string;
  readonly requestParameters?: {
    readonly secretId?: string;
    readonly secretIdList?: readonly string[];
    readonly filters?: unknown;
  } | null;
}

/** An entry of the `--json` output. */
interface KeyRead {
  readonly time: string;
  readonly caller: string;
  /** With the error code, if the call failed. */
  readonly action: string;
  readonly keys: readonly string[];
  /** The source address and the VPC endpoint. */
  readonly from: string;
  readonly eventId: string;
}

export async function printKeyReads(environment: Environment, options: ReadsOptions, output: Output): Promise<void> {
  const { name, account } = environment;
  if (environment.kind === 'box') throw new Error(`${name} is a box, which keeps its keys on its volume`);
  const region = requireRegion(servingRegions(environment), options.region).name;
  await requireAccount({ account, region });
  const keys = declaredSecrets(environment).filter(({ kind }) => kind === 'sealing-keyring' || kind === 'key-set');
  const keyNames = keys.map((key) => key.name);
  const records = await findRecords({ ...options, region }, (record) => keysIn(record, keyNames).length > 0);
  const reads = records.map((record) => describeRead(record, { account, keyNames }));
  reads.sort((left, right) => right.time.localeCompare(left.time));

  const rows = reads.map((read) => [read.time, read.caller, read.action, read.keys.join(' '), read.from, read.eventId]);
  const since = new Date(options.since).toISOString();
  if (options.json) output.log(JSON.stringify({ environment: name, region, since, reads }));
  else if (reads.length === 0) output.log(`No read since ${since}. An event can take 15 minutes to appear.`);
  else for (const line of tableLines(['time', 'caller', 'action', 'keys', 'from', 'event'], rows)) output.log(line);
}

/** Reads every page, because CloudTrail filters by one attribute only, and instances read other secrets constantly. */
async function findRecords(options: ReadsOptions, isWanted: (record: TrailRecord) => boolean): Promise<TrailRecord[]> {
  const { region, since } = options;
  const progress = progressLine(options);
  const found: TrailRecord[] = [];
  await withClient(new CloudTrail({ region, ...CLIENT_RETRIES }), async (client) => {
    for (const AttributeValue of EVENT_NAMES) {
      const LookupAttributes = [{ AttributeKey: 'EventName', AttributeValue } as const];
      const request = { LookupAttributes, StartTime: new Date(since) };
      for await (const page of paginateLookupEvents({ client }, request, timeoutOptions())) {
        const records = (page.Events ?? []).map((event): TrailRecord => JSON.parse(event.CloudTrailEvent ?? '{}'));
        found.push(...records.filter(isWanted));
        progress.print(`searching ${AttributeValue} events, back to ${records.at(-1)?.eventTime ?? 'the start'}`);
      }
    }
  })
    .catch((cause: unknown) => {
      throw wrapAwsError(`cannot search CloudTrail in ${region}`, cause);
    })
    .finally(progress.end);
  return found;
}

/** A request names a secret by its name or ARN. A batch with filters does not say which secrets matched. */
function keysIn({ requestParameters: parameters }: TrailRecord, keyNames: readonly string[]): readonly string[] {
  if (parameters?.filters !== undefined) return ['any'];
  const ids = [parameters?.secretId ?? [], parameters?.secretIdList ?? []].flat();
  const requested = keyNames.filter((name) => ids.some((id) => id === name || id.includes(`:secret:${name}`)));
  return requested.map((name) => name.slice(name.lastIndexOf('/') + 1));
}

function describeRead(
  record: TrailRecord,
  { account, keyNames }: { account: string; keyNames: readonly string[] },
): KeyRead {
  const { eventTime, eventName, eventID, userIdentity, errorCode, vpcEndpointId, vpcEndpointAccountId } = record;
  const owner = (vpcEndpointAccountId ?? account) === account ? '' : ` of account ${vpcEndpointAccountId}`;
  const path = vpcEndpointId === undefined ? 'no VPC endpoint' : `${vpcEndpointId}${owner}`;
  return {
    time: eventTime,
    caller: userIdentity?.arn ?? userIdentity?.invokedBy ?? userIdentity?.principalId ?? 'unknown',
    action: errorCode === undefined ? eventName : `${eventName} (${errorCode})`,
    keys: keysIn(record, keyNames),
    from: `${record.sourceIPAddress}, ${path}`,
    eventId: eventID,
  };
}

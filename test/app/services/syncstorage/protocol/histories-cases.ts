/** Model-based test that compares the service with a reference model on random request sequences from three devices. */

import { afterAll, beforeAll, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { HOUR_MS } from '../../../../../app/platform/durations.ts';
import { formatSyncTime, parseTime } from '../../../../../app/services/syncstorage/times.ts';
import { CHANGES, type Change, createModel, DELETIONS, type Model, type Request } from '../support/model.ts';
import {
  type OpenService,
  type ProtocolService,
  type SendRequest,
  START,
  type StorageResponse,
  WRONG_SIZES,
} from '../support/storage-service.ts';

const RUNS = 40;
const STEPS_MAX = 40;
const DEVICES = 3;
/** Few collections and ids, so that devices often conflict. */
const COLLECTIONS = ['bookmarks', 'tabs'] as const;
const IDS = ['a', 'b', 'c'] as const;

const change: fc.Arbitrary<Change> = fc.record({
  id: fc.constantFrom(...IDS),
  payload: fc.constantFrom(undefined, '', 'x', 'y'),
  sortindex: fc.constantFrom(undefined, undefined, -1, 0, 1),
  ttl: fc.constantFrom(...Array<undefined>(9).fill(undefined), 0, 5, 1800),
});
const choices = fc.record({
  kind: fc.oneof(
    { arbitrary: fc.constantFrom(...CHANGES), weight: 32 },
    { arbitrary: fc.constantFrom(...DELETIONS), weight: 3 },
    { arbitrary: fc.constant('read' as const), weight: 10 },
    { arbitrary: fc.constant('clock' as const), weight: 4 },
    { arbitrary: fc.constant('clean' as const), weight: 1 },
  ),
  device: fc.nat(DEVICES - 1),
  collection: fc.constantFrom(...COLLECTIONS),
  changes: fc.uniqueArray(change, { minLength: 1, maxLength: 3, selector: ({ id }) => id }),
  /** Selects the collection's latest batch, its previous batch, or the latest batch of any collection. */
  batch: fc.constantFrom(1, 1, 1, 2, 'any' as const),
  condition: fc.oneof(
    { arbitrary: fc.constant('none'), weight: 6 },
    { arbitrary: fc.constant('what the device has read'), weight: 3 },
    { arbitrary: fc.constant('nothing there'), weight: 1 },
  ),
  clockMs: fc.constantFrom(10, 1000, 6000, 6000, 6000, -10, -6000, -6000, HOUR_MS, -HOUR_MS, 2 * HOUR_MS),
});
type Choice = typeof choices extends fc.Arbitrary<infer Value> ? Value : never;

/** A device's local copy of a collection. */
interface Replica {
  readUpTo: number;
  readonly records: Map<string, unknown>;
}

interface TestState {
  readonly service: ProtocolService;
  readonly ask: SendRequest;
  readonly model: Model;
  /** Batches in creation order, which matches the model's numbering. */
  readonly batches: { readonly id: string; readonly collection: string }[];
  readonly replicas: readonly Readonly<Record<string, Replica>>[];
  /** Records that ever had a ttl. They may reappear unchanged when the clock is set back. */
  readonly expiring: Set<string>;
}

export function historiesCases(open: OpenService): void {
  let service: ProtocolService;
  beforeAll(async () => {
    service = await open();
  });
  afterAll(() => service.close());

  test('the service matches the model, and devices never miss a change', async () => {
    let uid = 0;
    await fc.assert(
      fc.property(fc.array(choices, { minLength: 20, maxLength: STEPS_MAX, size: 'max' }), async (history) => {
        uid += 1;
        service.clock.ms = START;
        const state: TestState = {
          service,
          ask: service.user(uid),
          model: createModel(() => Math.floor(service.clock.ms / 10)),
          batches: [],
          replicas: Array.from({ length: DEVICES }, () =>
            Object.fromEntries(COLLECTIONS.map((name) => [name, { readUpTo: 0, records: new Map() }])),
          ),
          expiring: new Set(),
        };
        for (const choice of history) await applyChoice(state, choice);
        await expectSameStore(state);
        expect(await service.sql(WRONG_SIZES)).toEqual([]);
      }),
      { numRuns: RUNS },
    );
  });
}

async function applyChoice(state: TestState, choice: Choice): Promise<void> {
  const { service } = state;
  const { kind, device, collection } = choice;
  if (kind === 'clock') service.clock.ms += choice.clockMs;
  else if (kind === 'clean') {
    while (await service.admin.clean());
    state.model.clean();
  } else if (kind === 'read') await read(state, { device, collection });
  else await write(state, requestOf(state, { ...choice, kind }));
}

function requestOf({ replicas, batches }: TestState, choice: Choice & Pick<Request, 'kind'>): Request {
  const { kind, device, collection, condition } = choice;
  const readUpTo = replicas[device]?.[collection]?.readUpTo;
  const unmodifiedSince = { none: undefined, 'nothing there': 0, 'what the device has read': readUpTo }[condition];
  const changes = kind === 'put' || kind === 'deleteRecord' ? choice.changes.slice(0, 1) : choice.changes;
  const isAny = choice.batch === 'any';
  const numbers = batches.flatMap((batch, number) => (isAny || batch.collection === collection ? [number] : []));
  return { kind, collection, unmodifiedSince, changes, batch: numbers.at(isAny ? -1 : -choice.batch) ?? 0 };
}

/** Sends a write and compares the response with the model's. */
async function write(state: TestState, request: Request): Promise<void> {
  const { model, batches, expiring } = state;
  const response = await send(state, request);
  const expected = model.answer(request);
  const { status, headers } = response;
  const lastModified = expected.lastModified === undefined ? undefined : formatSyncTime(expected.lastModified);
  expect({ request, status, lastModified: headers['x-last-modified'] }).toEqual({
    request,
    status: expected.status,
    lastModified,
  });
  if (request.kind === 'begin' && status === 202)
    batches.push({ id: (response.json as { batch: string }).batch, collection: request.collection });
  for (const { id, ttl } of request.changes) if (ttl !== undefined) expiring.add(`${request.collection}/${id}`);
}

/** The method and collection-relative path of each request kind. */
const ROUTES: Readonly<
  Record<Request['kind'], (ids: string, batch: string) => readonly [Parameters<SendRequest>[0], string]>
> = {
  put: (id) => ['PUT', `/${id}`],
  post: () => ['POST', ''],
  begin: () => ['POST', '?batch=true'],
  add: (_, batch) => ['POST', `?batch=${batch}`],
  commit: (_, batch) => ['POST', `?batch=${batch}&commit=true`],
  deleteRecord: (id) => ['DELETE', `/${id}`],
  deleteRecords: (ids) => ['DELETE', `?ids=${ids}`],
  deleteCollection: () => ['DELETE', ''],
  deleteAll: () => ['DELETE', ''],
};

function send(
  { ask, batches }: TestState,
  { kind, collection, unmodifiedSince, changes, batch }: Request,
): Promise<StorageResponse> {
  const [method, path] = ROUTES[kind](changes.map(({ id }) => id).join(), batches[batch]?.id ?? 'none');
  const headers: Record<string, string> =
    unmodifiedSince === undefined ? {} : { 'x-if-unmodified-since': formatSyncTime(unmodifiedSince) };
  const body = method === 'PUT' ? changes[0] : changes;
  return ask(method, kind === 'deleteAll' ? '/storage' : `/storage/${collection}${path}`, {
    headers,
    ...(method === 'DELETE' ? {} : { body }),
  });
}

/** Performs a device's incremental read, and asserts that its replica then has every stored record. */
async function read(
  { ask, model, replicas, expiring }: TestState,
  from: { device: number; collection: string },
): Promise<void> {
  const { device, collection } = from;
  const replica = replicas[device]?.[collection];
  if (replica === undefined) return;
  const { json, headers } = await ask('GET', `/storage/${collection}?full=1&newer=${formatSyncTime(replica.readUpTo)}`);
  for (const { id, ...record } of json as { id: string }[]) replica.records.set(id, record);
  replica.readUpTo = Math.max(replica.readUpTo, parseTime(String(headers['x-last-modified'])) ?? 0);
  const lasting = [...model.records(collection)].filter(([id]) => !expiring.has(`${collection}/${id}`));
  for (const [id, record] of lasting) expect([id, replica.records.get(id)]).toEqual([id, toApiRecord(record)]);
}

async function expectSameStore({ ask, model }: TestState): Promise<void> {
  const { json, headers } = await ask('GET', '/info/collections');
  expect(headers['x-last-modified']).toBe(formatSyncTime(model.modified()));
  expect(json).toEqual(Object.fromEntries(model.collections().map(({ name, modified }) => [name, modified / 100])));
  for (const collection of COLLECTIONS) {
    const list = await ask('GET', `/storage/${collection}?full=1`);
    const stored = (list.json as { id: string }[]).map(({ id, ...record }) => [id, record] as const);
    const expected = [...model.records(collection)].map(([id, record]) => [id, toApiRecord(record)] as const);
    expect(Object.fromEntries(stored)).toEqual(Object.fromEntries(expected));
  }
}

/** Converts a model record to its API representation. */
function toApiRecord({
  payload,
  sortindex,
  modified,
}: {
  payload: string;
  sortindex: number | undefined;
  modified: number;
}) {
  return { modified: modified / 100, payload, ...(sortindex === undefined ? {} : { sortindex }) };
}

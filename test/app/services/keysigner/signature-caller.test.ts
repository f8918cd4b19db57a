/** Tests the batching of signing requests. */

import { beforeEach, describe, expect, test } from '@jest/globals';
import { NeighbourUnavailable, type ServiceResponse } from '../../../../app/platform/service-call/caller.ts';
import { createSignatureCaller } from '../../../../app/services/keysigner/signature-caller.ts';

interface Call {
  readonly path: string;
  readonly body: unknown;
  readonly answer: (answer: ServiceResponse | Promise<ServiceResponse>) => void;
}

const CERTIFICATES = '/v1/certificates';
const GROUPS = '/v1/signatures';
let calls: Call[] = [];
let sign: (body: unknown) => Promise<ServiceResponse>;
beforeEach(() => {
  // Use a separate array per test, because a batch may be sent after its test ends.
  const own: Call[] = [];
  calls = own;
  const call = (path: string, body: unknown) => {
    const { promise, resolve } = Promise.withResolvers<ServiceResponse>();
    own.push({ path, body, answer: resolve });
    return promise;
  };
  const caller = { call, get: () => Promise.reject(new Error('never asked')), close: async () => undefined };
  sign = createSignatureCaller({ path: CERTIFICATES, caller, requestsMax: 256 });
});

const signed = (body: unknown): ServiceResponse => ({ statusCode: 200, body: { signed: body } });
const requestsOf = ({ body }: Call) => (body as { requests: { path: string; body: unknown }[] }).requests;

/** Responds to every request in a batch. */
function respondToBatch(call: Call): void {
  call.answer({ statusCode: 200, body: { answers: requestsOf(call).map(({ body }) => signed(body)) } });
}

/** Waits for the next unhandled call. */
async function nextCall(): Promise<Call> {
  for (;;) {
    const call = calls.shift();
    if (call !== undefined) return call;
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

/** Leaves one request in flight so that later ones are batched. */
async function startFirstCall(): Promise<Call> {
  void sign('first');
  return nextCall();
}

test('sends a lone request immediately and unbatched', async () => {
  for (const body of ['a', 'b']) {
    const pending = sign(body);
    await new Promise((resolve) => setImmediate(resolve));
    expect(calls).toEqual([expect.objectContaining({ path: CERTIFICATES, body })]);
    calls.shift()?.answer(signed(body));
    expect(await pending).toEqual(signed(body));
  }
});

test('batches requests from the same event loop iteration', async () => {
  const pending = ['a', 'b'].map(sign);
  respondToBatch(await nextCall());
  expect(await Promise.all(pending)).toEqual(['a', 'b'].map(signed));
});

test('batches requests that arrive during a call and routes each response', async () => {
  const first = await startFirstCall();
  const pending = ['a', 'b', 'c'].map(sign);
  expect(calls).toEqual([]);
  first.answer(signed('first'));
  const group = await nextCall();
  expect([group.path, group.body]).toEqual([
    GROUPS,
    { requests: ['a', 'b', 'c'].map((body) => ({ path: CERTIFICATES, body })) },
  ]);
  respondToBatch(group);
  expect(await Promise.all(pending)).toEqual(['a', 'b', 'c'].map(signed));
});

test('sends a full batch of eight immediately', async () => {
  await startFirstCall();
  const pending = Array.from({ length: 17 }, (_, index) => sign(index));
  expect(calls.map((call) => requestsOf(call).length)).toEqual([8, 8]);
  for (const call of calls.splice(0)) respondToBatch(call);
  expect(await Promise.all(pending.slice(0, 16))).toEqual(Array.from({ length: 16 }, (_, index) => signed(index)));
});

test('a hung call does not block other requests', async () => {
  await startFirstCall();
  const pending = ['a', 'b'].map(sign);
  respondToBatch(await nextCall());
  expect(await Promise.all(pending)).toEqual(['a', 'b'].map(signed));
  const alone = sign('c');
  const call = await nextCall();
  expect([call.path, call.body]).toEqual([CERTIFICATES, 'c']);
  call.answer(signed('c'));
  expect(await alone).toEqual(signed('c'));
});

describe('every request in a batch fails', () => {
  test.each<[string, ServiceResponse]>([
    ['too few responses', { statusCode: 200, body: { answers: [signed('a')] } }],
    ['too many responses', { statusCode: 200, body: { answers: [signed('a'), signed('b'), signed('c')] } }],
    ['no responses', { statusCode: 200, body: {} }],
    ['an error for the whole batch', { statusCode: 401, body: { error: 'unknown caller' } }],
  ])('if the keysigner returns %s', async (_name, answer) => {
    await startFirstCall();
    const pending = Promise.allSettled(['a', 'b'].map(sign));
    (await nextCall()).answer(answer);
    for (const outcome of await pending)
      expect(outcome).toMatchObject({ status: 'rejected', reason: expect.any(NeighbourUnavailable) });
  });

  test('if the connection is lost, and later requests succeed', async () => {
    const first = await startFirstCall();
    const pending = Promise.allSettled(['a', 'b'].map(sign));
    const lost = new NeighbourUnavailable('lost');
    first.answer(signed('first'));
    (await nextCall()).answer(Promise.reject(lost));
    expect(await pending).toEqual([
      { status: 'rejected', reason: lost },
      { status: 'rejected', reason: lost },
    ]);
    const next = sign('c');
    (await nextCall()).answer(signed('c'));
    expect(await next).toEqual(signed('c'));
  });
});

test('rejects requests beyond 256 pending until one completes', async () => {
  const first = await startFirstCall();
  for (let count = 1; count < 256; count += 1) void sign(count);
  await expect(sign('one more')).rejects.toThrow(NeighbourUnavailable);
  const sent = calls.length;
  first.answer(signed('first'));
  await new Promise((resolve) => setImmediate(resolve));
  void sign('one more');
  while (calls.length === sent) await new Promise((resolve) => setTimeout(resolve, 1));
  expect(calls.flatMap(requestsOf).map(({ body }) => body)).toContain('one more');
});

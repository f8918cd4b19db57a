/** Tests the dbwriter client against a dbwriter that is down, slow, older, or returns invalid responses. */

import { createServer } from 'node:net';
import { expect, test } from '@jest/globals';
import { createRemoteWriter } from '../../../app/dbwriter-protocol/remote-writer.ts';
import { COMMANDS } from '../../../app/dbwriter-protocol/table.ts';
import {
  createServiceCaller,
  type ServiceCaller,
  type ServiceResponse,
} from '../../../app/platform/service-call/caller.ts';
import { StoreUnavailable } from '../../../app/storage/errors.ts';
import { CONTEXT, stretched } from '../../support/store-fixture.ts';
import { startResetter } from '../../support/zones.ts';

const VERIFY = { uid: '00'.repeat(16), code: '00'.repeat(16), request: CONTEXT };
const SECRETS = { current: { id: 'webhead-1', key: 'ab'.repeat(32) } };

function respondingWith(response: ServiceResponse) {
  const paths: string[] = [];
  const call = async (path: string) => {
    paths.push(path);
    return response;
  };
  const caller: ServiceCaller = { call, get: call, close: async () => undefined };
  return { writer: createRemoteWriter(COMMANDS, { caller }), paths };
}

test('has one method per command, which calls the route of the same name', async () => {
  const { writer, paths } = respondingWith({ statusCode: 200, body: { outcome: 'already-verified' } });
  expect(Object.keys(writer)).toEqual(Object.keys(COMMANDS));
  expect(await writer.verifyEmail(VERIFY)).toEqual({ outcome: 'already-verified' });
  expect(paths).toEqual(['/v1/commands/verifyEmail']);
});

test.each([
  ['an unknown outcome name', { statusCode: 200, body: { outcome: 'locked' } }, true],
  ['an outcome with unexpected fields', { statusCode: 200, body: { outcome: 'verified', kA: '00' } }, true],
  ['no outcome', { statusCode: 200, body: null }, true],
  ['a 400 response', { statusCode: 400, body: { error: 'wrong input' } }, false],
  ['a signature that was not accepted', { statusCode: 401, body: { error: 'wrong signature' } }, false],
])('throws StoreUnavailable for %s', async (_what, response, outcomeUnknown) => {
  const refused = respondingWith(response).writer.verifyEmail(VERIFY);
  await expect(refused).rejects.toThrow(StoreUnavailable);
  await expect(refused).rejects.toMatchObject({ outcomeUnknown });
});

test('retries without the newer fields if an older dbwriter rejects them', async () => {
  const inputs: unknown[] = [];
  const call = async (_path: string, input: unknown): Promise<ServiceResponse> => {
    inputs.push(input);
    const isKnown = !Object.hasOwn(input as object, 'typedEmail');
    if (isKnown) return { statusCode: 200, body: { outcome: 'wrong-password' } };
    return { statusCode: 400, body: { error: 'wrong input', faults: ['body: unrecognized_keys'] } };
  };
  const writer = createRemoteWriter(COMMANDS, { caller: { call } });
  const known = { uid: VERIFY.uid, email: 'me@example.org', password: await stretched('one'), request: CONTEXT };
  expect(await writer.destroyAccount({ ...known, typedEmail: 'Me@example.org' })).toEqual({
    outcome: 'wrong-password',
  });
  expect(inputs).toEqual([{ ...known, typedEmail: 'Me@example.org' }, known]);
});

test.each([
  { release: '3c2abfa', unknown: ['proof'], kept: { typedEmail: 'Me@example.org' } },
  { release: 'a014994', unknown: ['proof', 'typedEmail'], kept: {} },
])('keeps the fields that a dbwriter of $release knows', async ({ unknown, kept }) => {
  const accepted: unknown[] = [];
  const call = async (_path: string, input: unknown): Promise<ServiceResponse> => {
    if (unknown.some((field) => Object.hasOwn(input as object, field)))
      return { statusCode: 400, body: { error: 'wrong input', faults: ['body: unrecognized_keys'] } };
    accepted.push(input);
    return { statusCode: 200, body: { outcome: 'destroyed' } };
  };
  const known = { uid: VERIFY.uid, email: 'me@example.org', password: await stretched('one'), request: CONTEXT };
  const proof = { authorization: 'Hawk', method: 'POST', path: '/v1/account/destroy' } as const;
  await createRemoteWriter(COMMANDS, { caller: { call } }).destroyAccount({
    ...known,
    typedEmail: 'Me@example.org',
    proof,
  });
  expect(accepted).toEqual([{ ...known, ...kept }]);
});

test('throws StoreUnavailable if the dbwriter hangs or resets the connection', async () => {
  const silent = createServer((socket) => socket.resume());
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  const address = silent.address();
  const port = typeof address === 'object' ? address?.port : undefined;
  const limits = { secrets: SECRETS, connectionsMax: 1, callsMax: 10, timeoutMs: 100 };
  const caller = createServiceCaller({ url: `http://127.0.0.1:${port}`, ...limits });
  const unanswered = createRemoteWriter(COMMANDS, { caller }).verifyEmail(VERIFY);
  await expect(unanswered).rejects.toMatchObject({ name: 'StoreUnavailable', outcomeUnknown: true });
  await caller.close();
  await new Promise((resolve) => silent.close(resolve));
  const resetter = await startResetter();
  const gone = createServiceCaller({ url: `http://127.0.0.1:${resetter.port}`, ...limits });
  await expect(createRemoteWriter(COMMANDS, { caller: gone }).verifyEmail(VERIFY)).rejects.toThrow(StoreUnavailable);
  await gone.close();
  await resetter.close();
});

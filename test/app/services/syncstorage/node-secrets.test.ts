/** Tests how the storage service caches and reloads its node secrets. */

import { expect, test } from '@jest/globals';
import { pino } from 'pino';
import { createNodeSecrets } from '../../../../app/services/syncstorage/node-secrets.ts';

const NODE = 'https://storage.example.org';
const EARLIER = 'https://earlier.example.org';
const FIRST = '1'.repeat(32);
const SECOND = '2'.repeat(32);

function open() {
  const clock = { ms: 0 };
  const source = {
    secrets: [FIRST] as string[] | undefined,
    earlier: undefined as string | undefined,
    reads: 0,
    hangs: false,
  };
  const readSecret = async () => {
    source.reads += 1;
    if (source.hangs) await new Promise(() => undefined);
    if (source.secrets === undefined) throw new Error('no such file');
    const known = source.secrets.map((secret, since) => ({ since, secret }));
    const others = {
      'https://other.example.org': [{ since: 0, secret: '3'.repeat(32) }],
      ...(source.earlier === undefined ? {} : { [EARLIER]: [{ since: 0, secret: source.earlier }] }),
    };
    return { metricsKey: 'm', nodeSecrets: { kind: 'listed' as const, nodes: { [NODE]: known, ...others } } };
  };
  const secrets = createNodeSecrets({
    nodes: [EARLIER, NODE],
    readSecret,
    now: () => clock.ms,
    log: pino({ enabled: false }),
  });
  return { clock, source, secrets };
}

const byNode = (...known: readonly string[]) => known.map((secret) => ({ node: NODE, secret }));

test("returns the secrets of all of this node's addresses, and no others", async () => {
  const { source, secrets } = open();
  source.secrets = [FIRST, SECOND];
  source.earlier = '4'.repeat(32);
  expect(await secrets.current()).toEqual([{ node: EARLIER, secret: source.earlier }, ...byNode(FIRST, SECOND)]);
});

test('drops a removed secret within ten seconds', async () => {
  const { clock, source, secrets } = open();
  await secrets.current();
  source.secrets = [SECOND];
  clock.ms = 9999;
  expect(await secrets.current()).toEqual(byNode(FIRST));
  clock.ms = 10_000;
  expect(await secrets.current()).toEqual(byNode(SECOND));
});

test('reloads at most once a second for unrecognized tokens', async () => {
  const { clock, source, secrets } = open();
  await secrets.current();
  source.secrets = [FIRST, SECOND];
  clock.ms = 999;
  expect(await secrets.renewed()).toEqual(byNode(FIRST));
  clock.ms = 1000;
  expect(await Promise.all([secrets.renewed(), secrets.renewed()])).toEqual([
    byNode(FIRST, SECOND),
    byNode(FIRST, SECOND),
  ]);
  expect(source.reads).toBe(2);
});

test('keeps the cached secrets if a reload fails', async () => {
  const { clock, source, secrets } = open();
  await secrets.current();
  source.secrets = undefined;
  clock.ms = 60_000;
  expect(await secrets.current()).toEqual(byNode(FIRST));
});

test('throws until the first successful read, so that clients retry instead of getting 401', async () => {
  const { source, secrets } = open();
  source.secrets = undefined;
  await expect(secrets.current()).rejects.toThrow('no such file');
  source.secrets = [FIRST];
  expect(await secrets.current()).toEqual(byNode(FIRST));
});

test('serves the cached secrets while a reload hangs', async () => {
  const { clock, source, secrets } = open();
  await secrets.current();
  source.hangs = true;
  clock.ms = 60_000;
  expect(await secrets.current()).toEqual(byNode(FIRST));
});

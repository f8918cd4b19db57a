/** Tests the node and user commands with `--dbwriter`, against an in-process dbwriter and store. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { changeNodeSecrets, readSigningSecret } from '../../../app/box/node-secrets/signing-secret-store.ts';
import { addNode, compromiseNode, removeNode } from '../../../app/cli/assignments/nodes.ts';
import { resetNode } from '../../../app/cli/assignments/reset.ts';
import { rotateSecret } from '../../../app/cli/assignments/secrets.ts';
import { migrateUser, pinUser, showUser } from '../../../app/cli/assignments/users.ts';
import { NODE_COMMANDS } from '../../../app/dbwriter-protocol/table.ts';
import { secretsOf } from '../../../app/domain/assignments/node-secrets.ts';
import {
  createSigningSecret,
  pendingSecrets,
  withNewNodeSecret,
} from '../../../app/domain/assignments/signing-secret.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { listeningPort } from '../../../app/platform/http/http-server.ts';
import { writeSecretFile } from '../../../app/platform/settings/secret-file.ts';
import { createNodeCommands } from '../../../app/services/dbwriter/assignments/nodes.ts';
import { createDbwriterServer, defineCaller } from '../../../app/services/dbwriter/server.ts';
import { type StorageNode, startStorageNode } from '../../support/storage-node.ts';
import { SILENT } from '../../support/store-fixture.ts';
import { openEmbedded, temporaryFile } from '../storage/sql/temporary.ts';

/** The dbwriter's configured URL. Connections go to another port through `contact`. */
const URL = 'http://127.0.0.1:1';
const PAIR = { current: { id: 'operator-1', key: 'ef'.repeat(32) } };

let node: StorageNode;
let reference: string;
let options: Parameters<typeof migrateUser>[1];
const closing: (() => Promise<unknown>)[] = [];
beforeAll(async () => {
  const { folder, file, remove } = await temporaryFile();
  const store = openEmbedded(file);
  const commands = createNodeCommands({ store, accountsHost: 'accounts.example', now: Date.now });
  const app = createDbwriterServer({
    log: SILENT,
    callers: { operator: defineCaller(NODE_COMMANDS, { commands, secrets: PAIR }) },
    url: URL,
    ping: () => store.ping(),
    writesMax: 10,
    now: Date.now,
    drainMs: 0,
  });
  await app.listen({ host: '127.0.0.1', port: 0 });
  node = await startStorageNode();
  closing.push(
    node.stop,
    () => app.close(),
    () => store.close(),
    remove,
  );
  reference = `file:${folder}/token-signing.json`;
  await writeSecretFile(`${folder}/token-signing.json`, JSON.stringify(createSigningSecret()), { replace: false });
  await writeSecretFile(`${folder}/operator.json`, JSON.stringify(PAIR), { replace: false });
  options = {
    service: 'sync-1.5',
    json: false,
    data: '/nowhere',
    dbwriter: URL,
    contact: { host: '127.0.0.1', port: listeningPort(app) },
    operatorSecret: `file:${folder}/operator.json`,
    signingSecret: reference,
  };
  await addNode(node.url, { ...options, capacity: 10 }, { log: () => undefined, error: () => undefined });
});
afterAll(async () => {
  for (const close of closing) await close();
});

/** Runs a command and captures its output. @param onLine called with each line */
async function run(
  command: (output: Pick<Console, 'log' | 'error'>) => Promise<number>,
  onLine = (_line: string) => {},
) {
  const lines: string[] = [];
  const capture = (line: string) => {
    lines.push(line);
    onLine(line);
  };
  return { code: await command({ log: capture, error: capture }), said: lines.join('\n') };
}

/** Runs the action with `process.stderr.isTTY` overridden, and discards its progress line. */
async function onTerminal<Result>(isTTY: boolean, action: () => Promise<Result>): Promise<Result> {
  using _write = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
  const before = Object.getOwnPropertyDescriptor(process.stderr, 'isTTY');
  Object.defineProperty(process.stderr, 'isTTY', { value: isTTY, configurable: true });
  try {
    return await action();
  } finally {
    if (before === undefined) Reflect.deleteProperty(process.stderr, 'isTTY');
    else Object.defineProperty(process.stderr, 'isTTY', before);
  }
}

test.each([true, false])(
  'without a terminal, rotate schedules the secret in one hour and prints the time (json: %s)',
  async (json) => {
    const { code, said } = await onTerminal(false, () =>
      run((output) => rotateSecret(node.url, { ...options, json }, output)),
    );
    const [signsFrom = ''] = /\d{4}-\d\d-\d\dT[\d:.]+Z/.exec(said) ?? [];
    expect(code).toBe(0);
    expect(Math.abs(Date.parse(signsFrom) - Date.now() - HOUR_MS)).toBeLessThan(60_000);
    expect(pendingSecrets(await readSigningSecret(reference)).size).toBe(0);
    expect(node.received).toEqual([]);
  },
);

test('on a terminal, rotate activates the secret once the node accepts it', async () => {
  const giveSecrets = (line: string) => {
    if (line.includes(`\n${node.url},`)) node.secrets.push(line.split(':').at(-1) ?? '');
  };
  const rotate = () => run((output) => rotateSecret(node.url, options, output), giveSecrets);
  const { code, said } = await onTerminal(true, rotate);
  expect([code, said]).toEqual([0, expect.stringContaining(`token servers sign with the new secret of ${node.url}`)]);
  // The command waits by itself, so it suggests a rerun only for an unreachable node.
  expect(said).toContain('if this host cannot reach the node, run this command again with --in 0 after the restart');
  expect(said.match(/run this command again/gi)).toHaveLength(1);
});

test('migrate changes nothing without another node, and pin forces a new upload', async () => {
  const email = `${'0a'.repeat(16)}@accounts.example`;
  const uid = async () =>
    JSON.parse((await run((output) => showUser(email, { ...options, json: true }, output))).said).uid;
  await run((output) => pinUser({ email, node: node.url }, options, output));
  const before = await uid();
  const { code, said } = await run((output) => migrateUser(email, options, output));
  expect([code, said]).toEqual([1, expect.stringContaining(`users pin ${email} ${node.url}`)]);
  expect(await uid()).toBe(before);
  // A new uid means empty storage.
  await run((output) => pinUser({ email, node: node.url }, options, output));
  expect(await uid()).not.toBe(before);
});

test('reset needs a known node, and capacity elsewhere if the node is lost', async () => {
  const reset = (url: string, lost: boolean) => run((output) => resetNode(url, { ...options, lost }, output));
  expect(await reset('https://typo.example', false)).toEqual({
    code: 1,
    said: expect.stringContaining('unknown node'),
  });
  expect(await reset(node.url, true)).toEqual({ code: 1, said: expect.stringContaining('for 0: first add a node') });
  expect(await reset(node.url, false)).toEqual({ code: 0, said: expect.stringContaining('new, empty storage') });
});

test('reset gives the advice about saved passwords, except with --json', async () => {
  const reset = (json: boolean) => run((output) => resetNode(node.url, { ...options, lost: false, json }, output));
  expect((await reset(false)).said).toContain('Tell your users: "Saved passwords can revert');
  expect(JSON.parse((await reset(true)).said)).toMatchObject({ outcome: 'reset' });
});

test('removing a node drops its pending secret and keeps its active ones', async () => {
  const known = secretsOf((await readSigningSecret(reference)).nodeSecrets, node.url);
  // Secrets created in the same second activate one after the other. Use a time at which both are active.
  const now = Date.now() + 60_000;
  const waiting = { node: node.url, now, from: undefined, others: 'kept' } as const;
  const rotated = await changeNodeSecrets(reference, node.url, (secret) => withNewNodeSecret(secret, waiting));
  expect(pendingSecrets(rotated).size).toBe(1);
  const remove = (force: boolean) => run((output) => removeNode(node.url, { ...options, force }, output));
  expect((await remove(false)).said).toContain('drain and purge it first');
  expect(pendingSecrets(await readSigningSecret(reference)).size).toBe(1);
  expect(await remove(true)).toEqual({ code: 0, said: 'removed' });
  const left = await readSigningSecret(reference);
  expect([pendingSecrets(left).size, secretsOf(left.nodeSecrets, node.url)]).toEqual([0, known]);
});

test('each command that prints a new secret says how each kind of node gets it', async () => {
  const url = 'https://storage.example';
  const commands: Parameters<typeof run>[0][] = [
    (output) => addNode(url, { ...options, capacity: 10 }, output),
    (output) => rotateSecret(url, { ...options, in: 1 }, output),
    (output) => compromiseNode(url, options, output),
  ];
  for (const command of commands) {
    const { said } = await run(command);
    expect(said).toContain(`picl-idp's storage service: set SYNCSTORAGE_SIGNING_SECRET to ${reference}, or to`);
    expect(said).toContain('syncstorage-rs: set SYNC_MASTER_SECRET');
    expect(said).toMatch(/^https:\/\/storage\.example,\d+:[0-9a-f]{64}/m);
  }
});

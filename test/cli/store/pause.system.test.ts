/** Tests what real services in two regions serve while a move has paused their MySQL database. */

import { afterAll, beforeAll, expect, jest, test } from '@jest/globals';
import { SYNC_SCOPE } from '../../../app/domain/oauth/scopes.ts';
import { HOUR_MS } from '../../../app/platform/durations.ts';
import { undoMove } from '../../../app/store-move/move.ts';
import { openMysqlStore } from '../../../app/store-move/sql/mysql.ts';
import { createLink } from '../../../tools/mysql/link.ts';
import { type MysqlPair, REGIONS, startMysqlPair } from '../../../tools/mysql/pair.ts';
import { type MysqlServices, startMysqlServices } from '../../../tools/prove/mysql/services.ts';
import { regionClient } from '../../../tools/prove/services/client.ts';
import { createVerifiedAccount, PASSWORD } from '../../../tools/prove/services/fixtures.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { openMysqlStore as openAsDbwriter } from '../../support/mysql.ts';
import { move, sqliteStore, type TestStore, withBoth } from './stores.ts';

jest.setTimeout(900_000);

const [WRITER] = REGIONS;
const UNAVAILABLE = { errno: 201 };
const CERTIFICATE = { publicKey: { algorithm: 'RS', n: '1'.repeat(617), e: '65537' }, durationMs: 60_000 } as const;
const SYNC_ACCESS = { clientId: '5882386c6d801776', scope: SYNC_SCOPE };
/** Deadlines that a loaded host does not miss. */
const PATIENT = Object.fromEntries([
  ['DBWRITER_MYSQL_REQUEST_MS_MAX', '30000'],
  ...['WEBHEAD', 'TOKENSERVER'].flatMap((role) => [
    [`${role}_MYSQL_REQUEST_MS_MAX`, '30000'],
    [`${role}_CALL_MS_MAX`, '30000'],
    [`${role}_MYSQL_REPLICA_WAIT_MS`, '8000'],
  ]),
]);
const link = createLink(0);
let pair: MysqlPair;
let services: MysqlServices;

beforeAll(async () => {
  pair = await startMysqlPair(link, { parent: memoryTmpdir() });
  services = await startMysqlServices(pair, link, PATIENT);
});

afterAll(async () => {
  await services?.stop();
  await pair?.stop();
  link.close();
});

test("polls, certificates and returning users' Sync tokens work, and writes get 503 until the move is undone", async () => {
  const server = pair.server(WRITER);
  const source: TestStore = {
    open: (cleanup) =>
      openMysqlStore({ url: server.url, login: server.logins.operator, isLoginShared: false }, cleanup),
    dbwriter: () => openAsDbwriter(server),
  };
  const target = sqliteStore();
  const user = { email: 'paused@example.org', password: PASSWORD };
  const { sessionToken } = await createVerifiedAccount(regionClient(services, WRITER), user.email);
  const uid = await services.syncUid(WRITER, 'returning');
  expect(uid).toBeDefined();
  // The next request then tries to record the session's use, which is a write.
  await pair.query(WRITER, `update sessions set lastAccessAt = lastAccessAt - ${2 * HOUR_MS}`);

  await move(source, target, { open: false });
  await pair.catchUp();
  for (const region of REGIONS) {
    const client = regionClient(services, region);
    await expect(client.login(user)).rejects.toMatchObject(UNAVAILABLE);
    await expect(client.destroySession(sessionToken)).rejects.toMatchObject(UNAVAILABLE);
    expect(await services.syncUid(region, 'new')).toBeUndefined();
    await expect(client.emailStatus(sessionToken)).resolves.toMatchObject({ verified: true });
    await expect(client.signCertificate(sessionToken, CERTIFICATE)).resolves.toBeDefined();
    await expect(client.accessToken(sessionToken, SYNC_ACCESS)).resolves.toHaveProperty('access_token');
    expect(await services.syncUid(region, 'returning')).toBe(uid);
    expect((await fetch(`${services.dbwriterUrl(region)}/__heartbeat__`)).status).toBe(200);
  }

  await withBoth([source, target], undoMove);
  for (const region of REGIONS)
    await expect(regionClient(services, region).login(user)).resolves.toHaveProperty('sessionToken');
});

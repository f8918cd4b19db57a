/** Two real storage services on loopback, each with its own token secret, and a dbwriter's jobs and commands. */

import { moveUsers } from '../../../../app/cli/assignments/drain.ts';
import { ownerOf } from '../../../../app/domain/assignments/token-payload.ts';
import { listeningPort } from '../../../../app/platform/http/http-server.ts';
import { createServiceCaller } from '../../../../app/platform/service-call/caller.ts';
import { createAccountLookup } from '../../../../app/services/dbwriter/assignments/accounts.ts';
import { createAssignmentCommands } from '../../../../app/services/dbwriter/assignments/assign-user.ts';
import { createNodeCommands } from '../../../../app/services/dbwriter/assignments/nodes.ts';
import { manageNodes, startNodeJobs } from '../../../../app/services/dbwriter/managed-storage.ts';
import { createStorageClient } from '../../../../app/services/syncstorage/client.ts';
import { createAssigner } from '../../../../app/services/tokenserver/assigning.ts';
import type { VerifiedIdentity } from '../../../../app/services/tokenserver/proofs/proof.ts';
import type { Store } from '../../../../app/storage/open.ts';
import { until } from '../../../../tools/waiting.ts';
import { SILENT } from '../../../support/store-fixture.ts';
import { addAccount, assignUser, deleteAccount, findUser } from '../../../support/stores.ts';
import { passwordOf } from '../../storage/records.ts';
import { authorizationOf, openStorageService, tokenOf } from '../syncstorage/support/storage-service.ts';

export const EAST = 'http://east.example.org:8000';
export const WEST = 'http://west.example.org:8000';
const service = 'sync-1.5';
const accountsHost = 'accounts.example';
const secrets = { current: { id: 'dbwriter-1', key: 'ef'.repeat(32) } };
const JOBS_PER_NODE = 4;

export async function openNode(node: string, cleanup: AsyncDisposableStack, internalUrl = node) {
  const otherNodeUrl = internalUrl === EAST ? undefined : EAST;
  const server = openStorageService({ node, otherNodeUrl, serviceCalls: { url: internalUrl, secrets } });
  cleanup.defer(server.close);
  const secret = `the token secret of ${node}`;
  server.secrets.splice(0, 1, secret);
  Object.defineProperty(server.clock, 'ms', { get: Date.now });
  const internalApi = { calls: 0, hangsUntil: Promise.resolve() };
  server.app.addHook('onRequest', async ({ url }) => {
    if (!url.startsWith('/v1/') || url === '/v1/conflicts') return;
    internalApi.calls += 1;
    await internalApi.hangsUntil;
  });
  await server.app.listen({ host: '127.0.0.1', port: 0 });
  const contact = { host: '127.0.0.1', port: listeningPort(server.app) };
  return {
    node,
    internalApi,
    /** Returns a client whose calls to `url` arrive at this node. */
    clientFor: (url: string) => {
      const caller = createServiceCaller({
        url,
        secrets,
        contact,
        connectionsMax: 8,
        callsMax: 32,
        timeoutMs: 600_000,
      });
      cleanup.defer(caller.close);
      return createStorageClient(caller);
    },
    /** Gives a uid's record to its owner, who has an old token. */
    recordOf: (uid: number, email: string, sid?: string) => {
      const token = tokenOf({ node, uid, fxa_uid: ownerOf(email), valid_at: 1, sid }, secret);
      const url = `/1.5/${uid}/storage/tabs/a`;
      const { host, hostname } = new URL(node);
      const send = async (method: 'GET' | 'PUT', payload?: object) => {
        const authorization = authorizationOf(token, {
          method,
          resource: url,
          host: hostname,
          ts: Math.floor(Date.now() / 1000),
        });
        return (await server.app.inject({ method, url, payload, headers: { host, authorization } })).statusCode;
      };
      return {
        read: () => send('GET'),
        upload: () => send('PUT', { payload: 'x' }),
        hasData: async () => (await server.admin.usageOf(uid)).size > 0,
      };
    },
  };
}
type TestNode = Awaited<ReturnType<typeof openNode>>;

/** Adds an account with one byte on a node. */
export async function addUser(store: Store, number: number, { node, recordOf }: TestNode) {
  const account = await addAccount(store, number);
  const email = `${account.uid}@${accountsHost}`;
  const uid = await assignUser(store, email, { node });
  const record = recordOf(uid, email);
  await record.upload();
  const writer = createAssignmentCommands(store);
  const assign = createAssigner({
    reader: store,
    writer,
    admit: async () => undefined,
    newUsers: false,
    count: () => undefined,
  });
  return {
    ...record,
    account,
    accountUid: account.uid,
    email,
    uid,
    /** Returns what a token server would put into the user's next token. */
    signIn: async () => {
      const proof = { ...(await findUser(store, email)), email } as VerifiedIdentity;
      const assigned = await assign({ service, proof });
      return { uid: assigned.uid, node: assigned.node };
    },
    changePassword: (at = Date.now()) =>
      store.setPassword(account, {
        seenGeneration: account.generation,
        password: passwordOf(number, at),
        events: [{ kind: 'passwordChange', uid: account.uid, at, details: { generation: at } }],
      }),
    deleteAccount: () => deleteAccount(store, account).then(() => store.retireUser(email)),
  };
}

export async function openTwoNodes(store: Store, cleanup: AsyncDisposableStack) {
  const east = await openNode(EAST, cleanup);
  const west = await openNode(WEST, cleanup);
  const routes = { [EAST]: east.clientFor(EAST), [WEST]: west.clientFor(WEST) };
  const connections = ([EAST, WEST] as const).map((node) => ({ node, storage: async () => routes[node] }));
  for (const { node } of connections) await store.addNode(service, { node, capacity: 100 });
  const { syncData, storageOf } = manageNodes(connections, { reader: store, accountsHost });
  const operator = createNodeCommands({ store, accountsHost, storageOf, now: Date.now });

  /** Starts the jobs of a new dbwriter at a later time. Each start lists the nodes in the other order. */
  const startAfter = (ms: number) => {
    const polls = new Map<string, number>();
    const takeFeed: Store['takeFeed'] = async (reader, request) => {
      const lease = await store.takeFeed(reader, request);
      if (lease !== undefined && request.cursor === undefined) polls.set(reader, (polls.get(reader) ?? 0) + 1);
      return lease;
    };
    const stop = startNodeJobs(manageNodes(connections.reverse(), { reader: store, accountsHost }).nodes, {
      store: Object.create(store, { takeFeed: { value: takeFeed } }),
      accountOf: createAccountLookup(store, accountsHost),
      accountsHost,
      isCluster: true,
      now: () => Date.now() + ms,
      log: SILENT,
      intervalMs: 20,
    });
    cleanup.defer(async () => void (await stop()));
    const haveAllRun = () => [...polls.values()].filter((count) => count > 1).length === 2 * JOBS_PER_NODE;
    return {
      /** Lets every job complete another run, and stops them. */
      finish: async () => {
        polls.clear();
        await until('the jobs', haveAllRun).finally(stop);
      },
    };
  };
  return {
    east,
    west,
    syncData,
    operator,
    startAfter,
    /** Stands in for DNS failover. */
    routeEastTo: (target: TestNode) => {
      routes[EAST] = target.clientFor(EAST);
    },
    drainEast: async () => {
      await operator.updateNode({ service, node: EAST, closed: true });
      return moveUsers(operator, { service, node: EAST, perSecond: 100, printProgress: () => undefined });
    },
  };
}

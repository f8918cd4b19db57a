/** Test cases for the operator's CQL connection and its error messages. */

import { readFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, expect, test } from '@jest/globals';
import { openCqlSession } from '../../../../app/cassandra/admin/cql-session.ts';
import { createCa } from '../../../../app/platform/certificates/certificates.ts';
import { ringFileTarget } from '../../../../cli/cassandra/cluster/ring-file.ts';
import type { ClusterTarget } from '../../../../cli/cassandra/cluster/target.ts';
import { checkCassandra } from '../../../../cli/doctor/cassandra.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';

const MS_MAX = 60_000;

export function contactCases(theRing: () => TestCluster): void {
  const theTarget = () => ringFileTarget(theRing().file, { contact: undefined });

  describe("the operator's connection", () => {
    test(
      'works through a port forward, and connects to no other node',
      async () => {
        const { contact, login, plan } = theTarget();
        const forwarded = await forward(contact);
        const session = await openCqlSession(
          { host: '127.0.0.1', port: forwarded.port, certificateName: 'ring-1.ring.test' },
          await login('operator'),
        );
        const peers = await session.read('SELECT peer FROM system.peers_v2');
        expect(peers).toEqual([{ peer: plan.nodes[1]?.address }]);
        await session.change('ALTER ROLE webhead WITH LOGIN = true');
        expect(await connectionsTo(plan.nodes[1]?.address ?? '')).toBe(0);
        await session.close();
        forwarded.close();
      },
      MS_MAX,
    );

    test(
      "fails on a name mismatch, and lists the certificate's names",
      async () => {
        const { contact, login } = theTarget();
        const elsewhere = { ...contact, certificateName: 'ring.internal.idp.example.org' };
        await expect(openCqlSession(elsewhere, await login('operator'))).rejects.toThrow(
          /^the certificate at [\d.]+:9042 is not for ring\.internal\.idp\.example\.org but for .*DNS:ring-1\.ring\.test.*; pass a Cassandra node or its load balancer as --contact HOST:PORT$/,
        );
      },
      MS_MAX,
    );

    test(
      'fails if a different CA signed the certificate',
      async () => {
        const { contact, login } = theTarget();
        const { certificatePem: authorityPem } = await createCa('another', Date.now());
        await expect(openCqlSession(contact, { ...(await login('operator')), authorityPem })).rejects.toThrow(
          /^the certificate at [\d.]+:9042 was not signed by the CA in the secret of role operator \([A-Z_]+\); authorityPem of that secret must be/,
        );
      },
      MS_MAX,
    );

    test(
      "is checked by doctor with each service's secret, which detects a wrong CA",
      async () => {
        const target = theTarget();
        const { certificatePem: authorityPem } = await createCa('another', Date.now());
        const login: ClusterTarget['login'] = async (role) => ({
          ...(await target.login(role)),
          ...(role === 'webhead' ? { authorityPem } : {}),
        });
        const findings = await checkCassandra({ ...target, login });
        expect(findings.filter(({ verdict }) => verdict !== 'ok')).toEqual([
          {
            subject: 'ring role webhead',
            verdict: 'fault',
            detail: expect.stringContaining('was not signed by the CA in the secret of role webhead'),
            remedy: 'authorityPem of that secret must be the certificate of the secret ring-authority/clients',
          },
        ]);
      },
      MS_MAX,
    );

    test(
      'names an unreachable endpoint and suggests --contact',
      async () => {
        const { login } = theTarget();
        const nobody = { host: '127.0.0.1', port: 1, certificateName: undefined };
        await expect(openCqlSession(nobody, await login('operator'))).rejects.toThrow(
          /^no Cassandra node responds at 127\.0\.0\.1:1: connect ECONNREFUSED 127\.0\.0\.1:1; start the cluster, or pass another endpoint as --contact/,
        );
      },
      MS_MAX,
    );

    test(
      'reports a wrong password without revealing it',
      async () => {
        const { contact, login } = theTarget();
        const wrong = { ...(await login('operator')), password: 'guessed' };
        const error = await openCqlSession(contact, wrong).catch((one: unknown) => one);
        expect(error).toMatchObject({ message: 'Cassandra rejected the password in the secret of role operator' });
        expect(JSON.stringify(error, Object.getOwnPropertyNames(error))).not.toContain('guessed');
      },
      MS_MAX,
    );

    test(
      'omits a failed statement from the error, because it may contain a password',
      async () => {
        const { contact, login } = theTarget();
        const session = await openCqlSession(contact, await login('operator'));
        const failing = session.change("CREATE ROLE operator WITH PASSWORD = 'secret-word' AND LOGIN = true");
        const error: Error & { cause?: unknown } = await failing.then(
          () => new Error('done'),
          (one) => one,
        );
        await session.close();
        expect(error.message).toBe('the CQL statement failed: operator already exists');
        expect(`${error.stack} ${JSON.stringify(error)} ${String(error.cause)}`).not.toContain('secret-word');
      },
      MS_MAX,
    );
  });
}

async function forward(to: { host: string; port: number }): Promise<{ port: number; close(): void }> {
  const sockets = new Set<Socket>();
  const server = createServer((near) => {
    const far = connect(to.port, to.host);
    for (const socket of [near, far]) {
      sockets.add(socket);
      socket.on('error', () => undefined);
    }
    near.pipe(far).pipe(near);
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return {
    port: (server.address() as AddressInfo).port,
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Reads this network namespace's connections from the kernel, which prints addresses in host byte order. */
async function connectionsTo(address: string): Promise<number> {
  const bytes = address.split('.').map(Number).reverse();
  const hex = Buffer.from(bytes).toString('hex').toUpperCase();
  const cqlPort = (9042).toString(16).toUpperCase();
  const lines = (await readFile('/proc/self/net/tcp', 'utf8')).split('\n');
  const established = '01';
  return lines.filter((line) => {
    const [, , remote, state] = line.trim().split(/\s+/);
    return remote === `${hex}:${cqlPort}` && state === established;
  }).length;
}

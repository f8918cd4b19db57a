/** Test cases that rotate certificates, CAs and passwords while a service is connected. */

import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { nodeSecretSchema } from '../../../../app/cassandra/node/configuration/node-secret.ts';
import { createNodeCertificate } from '../../../../app/platform/certificates/certificates.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { createLogger } from '../../../../app/platform/log/log.ts';
import { type CassandraDriver, connectDriver } from '../../../../app/storage/cassandra/driver.ts';
import { caSecretSchema } from '../../../../cli/aws/secrets/ca-secret.ts';
import { openFileStore } from '../../../../cli/keys/file-store.ts';
import { clusterSecrets } from '../../../../cli/keys/target.ts';
import type { TestNode } from '../../../../tools/rigs/cassandra/plan.ts';
import type { TestCluster } from '../../../../tools/rigs/cassandra/test-cluster.ts';
import { until } from '../../../../tools/waiting.ts';
import { closeConnections } from '../../../support/cassandra/close-connections.ts';
import { piclIdp } from '../../../support/cli/picl-idp.ts';

const MS_MAX = 240_000;
/** A node accepts a role's old password for two more seconds. */
const PASSWORD_MS = 4000;

export function keysCases(theRing: () => TestCluster): void {
  describe('key rotation on a live cluster', () => {
    /** A service that connected, and read its secret, before any rotation. */
    let running: CassandraDriver;
    const lines: string[] = [];
    const log = createLogger({ service: 'test', write: (line) => void lines.push(line) });
    const first = () => theRing().nodes[0] as TestNode;
    const service = () => {
      const settings = { ...theRing().settings(first().dataCentre, 'webhead'), CASSANDRA_REQUEST_MS_MAX: 10_000 };
      return connectDriver(settings, { log, connectionErrors: new Map() });
    };
    const asks = async (driver: CassandraDriver) => {
      await driver.client.execute('SELECT uid FROM picl.account_emails LIMIT 1', []);
      return true;
    };
    const keys = async (...parameters: readonly string[]) => {
      const { code, stdout, stderr } = await piclIdp(['keys', ...parameters, '--ring', theRing().file]);
      return { code, stdout, stderr };
    };
    const takeUp = async () => {
      for (const node of theRing().nodes) await theRing().correct(node);
    };
    beforeAll(async () => {
      running = await service();
    }, MS_MAX);
    afterAll(() => running?.shutdown());

    /** Closes the service's connections and waits for it to reconnect. */
    async function comesBack(driver: CassandraDriver): Promise<void> {
      closeConnections(driver);
      await until('the service is back', () => asks(driver).catch(() => false));
    }

    test(
      'logins work both before and after Cassandra gets a new password',
      async () => {
        expect(await keys('renew', '--passwords')).toMatchObject({ code: 0 });
        await comesBack(running);
        const started = await service();
        expect(lines.join()).toContain('Cassandra rejected the newest credentials');
        expect((await keys('renew', '--passwords')).stdout).toContain(
          'ring-role/webhead: unchanged, its newest password is not yet applied',
        );
        const init = await piclIdp(['cluster', 'init', '--ring', theRing().file]);
        expect(init).toMatchObject({ code: 0, stderr: expect.stringContaining('the previous one was used') });
        expect(init.stdout).toContain('set up role operator: done');
        await sleep(PASSWORD_MS);
        for (const driver of [running, started]) await comesBack(driver);
        await started.shutdown();
        expect(await piclIdp(['doctor', '--ring', theRing().file])).toMatchObject({ code: 0, stderr: '' });
      },
      MS_MAX,
    );

    /** Returns the node's client-facing certificate. */
    function shown({ address, cqlPort }: TestNode): Promise<X509Certificate> {
      return new Promise((resolve, reject) => {
        const socket = connect({ host: address, port: cqlPort, rejectUnauthorized: false }, () => {
          const certificate = socket.getPeerX509Certificate();
          socket.destroy();
          if (certificate === undefined) reject(new Error('it showed no certificate'));
          else resolve(certificate);
        });
        socket.once('error', reject);
      });
    }

    test(
      'renews an expiring certificate without closing open connections',
      async () => {
        const { secretsFolder } = theRing().description;
        const store = openFileStore(secretsFolder);
        const secrets = clusterSecrets(theRing().nodes);
        const named = (name: string) => secrets.find((secret) => secret.name === name) as (typeof secrets)[number];
        const secret = named(`ring-node/${first().name}`);
        const authority = await store.read(named('ring-authority/clients'), caSecretSchema);
        const identity = { address: first().address, domainNames: ['ring-1.ring.test'] } as const;
        const clients = await createNodeCertificate(authority, identity, Date.now() - 700 * DAY_MS);
        await store.replace(secret, { ...(await store.read(secret, nodeSecretSchema)), clients });
        await takeUp();
        const old = await shown(first());
        expect(old.serialNumber).toBe(new X509Certificate(clients.certificatePem).serialNumber);
        expect((await keys('renew')).stdout).toContain(`ring-node/${first().name}: renewed, valid until`);
        await takeUp();
        expect((await shown(first())).validToDate.getTime()).toBeGreaterThan(Date.now() + 700 * DAY_MS);
        expect(await asks(running)).toBe(true);
        await comesBack(running);
      },
      MS_MAX,
    );

    test(
      'rotates the CAs, and a service that knew only the old CA reconnects',
      async () => {
        const authority = async () => {
          const { clientsAuthorityPem: pem } = JSON.parse(
            await readFile(`${theRing().description.secretsFolder}/ring-node/${first().name}.json`, 'utf8'),
          );
          return new X509Certificate(pem);
        };
        const old = await authority();
        expect((await keys('authorities', 'prepare')).code).toBe(0);
        expect(await keys('authorities', 'promote')).toMatchObject({
          code: 1,
          stderr: expect.stringContaining('the newest secret is not yet loaded on'),
        });
        await takeUp();
        expect((await keys('authorities', 'promote')).code).toBe(0);
        await takeUp();
        expect((await shown(first())).verify(old.publicKey)).toBe(false);
        expect(await asks(running)).toBe(true);
        await comesBack(running);
        expect((await keys('authorities', 'retire')).code).toBe(0);
        await takeUp();
        await theRing().waitUntilAllUp();
        await comesBack(running);
        expect((await shown(first())).verify((await authority()).publicKey)).toBe(true);
        expect(await piclIdp(['doctor', '--ring', theRing().file])).toMatchObject({ code: 0 });
      },
      MS_MAX,
    );
  });
}

/**
 * Injects each failure listed in docs/topology.md into a running rehearsal, and checks the documented effect on users.
 */

import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { until } from '../../support/until.ts';
import {
  ACCOUNTS_URL,
  allWell,
  answers,
  call,
  FIRST,
  machinesOf,
  namesOf,
  SECOND,
  SLOWLY,
  shell,
  signUp,
  TOKENS_URL,
  tell,
  without,
} from './looks.ts';
import type { WholeRehearsal } from './rehearsal.ts';
import { failures, type Person, signUpPerson, whilePeopleUse } from './use.ts';

const STEP_MS_MAX = 300_000;
const SERVICES = ['webhead', 'keysigner', 'dbwriter', 'tokenserver'];

export function lossCases(rehearsal: () => WholeRehearsal): void {
  let person: Person;

  /** Generates user traffic during an event and for `seconds` after it. */
  const afterwards = (seconds: number, happens: () => Promise<unknown> = async () => undefined) =>
    whilePeopleUse(rehearsal(), person, async () => {
      await wait(1000);
      await happens();
      await wait(seconds * 1000);
    });
  /** Returns a node's instance ID, persistent address and file system UUID. */
  const lookAt = async (node: string) => ({
    machine: (await rehearsal().status()).machines.find(({ name }) => name === node)?.instanceId,
    kept: await shell(
      rehearsal(),
      node,
      `hostname -I | grep -ow '[0-9.]*\\.20'; blkid -p -o value -s UUID /dev/nvme1n1`,
    ),
  });

  describe('outage of', () => {
    beforeAll(async () => {
      person = await signUpPerson(rehearsal());
    }, STEP_MS_MAX);
    afterEach(async () => {
      await tell(rehearsal(), 'heal');
      await tell(rehearsal(), 'near', FIRST);
      await allWell(rehearsal());
    }, STEP_MS_MAX);

    test(
      'a webhead: only in-flight requests fail, and Auto Scaling replaces it',
      async () => {
        const [lost] = await machinesOf(rehearsal(), 'webhead');
        const outcomes = await afterwards(20, () => tell(rehearsal(), 'kill', String(lost?.name)));
        expect(failures(outcomes, { exceptInFlight: true })).toEqual([]);
        await allWell(rehearsal());
        const webheads = await machinesOf(rehearsal(), 'webhead');
        expect(webheads).toHaveLength(2);
        expect(webheads.map(({ instanceId }) => instanceId)).not.toContain(lost?.instanceId);
      },
      STEP_MS_MAX,
    );

    test(
      'a Cassandra instance: no request fails, and the replacement has the same volume and address',
      async () => {
        const before = await lookAt('ring-2');
        expect(before.kept).toMatch(/^10\.40\.41\.20\n[0-9a-f-]{36}\n$/);
        const outcomes = await afterwards(30, () => tell(rehearsal(), 'kill', 'ring-2'));
        expect(failures(outcomes)).toEqual([]);
        await allWell(rehearsal());
        expect(await lookAt('ring-2')).toEqual({ ...before, machine: expect.not.stringMatching(`${before.machine}`) });
        expect(await signUp(rehearsal(), FIRST)).toBe('signed up');
      },
      STEP_MS_MAX,
    );

    test(
      'the inter-region link: both regions serve existing users, sign-ups fail, and writes replicate after recovery',
      async () => {
        const outcomes = await afterwards(15, () => tell(rehearsal(), 'cut'));
        expect(failures(outcomes)).toEqual([]);
        await tell(rehearsal(), 'near', SECOND);
        expect(failures(await afterwards(5))).toEqual([]);
        for (const region of [FIRST, SECOND]) expect(await signUp(rehearsal(), region)).toMatch(/Service unavailable/);
        const { sessionToken } = await call(rehearsal(), SECOND, ['login', person]);
        await expect(call(rehearsal(), FIRST, ['emailStatus', sessionToken])).rejects.toThrow(/Service unavailable/);
        await tell(rehearsal(), 'heal');
        await until(
          'the session in the other region',
          () => call(rehearsal(), FIRST, ['emailStatus', sessionToken]).catch(() => false),
          SLOWLY,
        );
        await until('a sign-up', async () => (await signUp(rehearsal(), SECOND)) === 'signed up', SLOWLY);
      },
      STEP_MS_MAX,
    );

    // Must run while every service still has an instance in another zone. A rehearsal does not rebalance after a zone
    // recovers.
    test(
      'the zone with the NAT gateway: other zones keep serving users, but cannot reach the internet or AWS',
      async () => {
        const zone = `${FIRST}a`;
        const name = (await machinesOf(rehearsal(), 'dbwriter')).find((one) => one.zone !== zone)?.name ?? '';
        // SNS is reached through the NAT gateway, and Secrets Manager through a VPC endpoint.
        const reached = () =>
          Promise.all(
            ['sns', 'secretsmanager'].map(async (service) => {
              const curl = ['curl', '--silent', '--max-time', '5', `https://${service}.${FIRST}.amazonaws.com`];
              return (await rehearsal().exec(name, ...curl)).code === 0;
            }),
          );
        expect(await reached()).toEqual([true, true]);
        // Token servers fetch the signing keys through the gateway, at their first request.
        await afterwards(2);
        await tell(rehearsal(), 'lose', zone);
        // Allow 30 s for load balancers and Cassandra nodes to detect the outage.
        await wait(30_000);
        expect(await reached()).toEqual([false, false]);
        expect(failures(await afterwards(10))).toEqual([]);
      },
      STEP_MS_MAX,
    );

    test(
      'a zone: load balancers avoid it, and services regain capacity in the other zones',
      async () => {
        const zone = `${FIRST}b`;
        await tell(rehearsal(), 'lose', zone);
        const elsewhere = async () =>
          (await rehearsal().status()).machines.filter((one) => one.region === FIRST && one.zone !== zone);
        await until(
          'two healthy instances of each service',
          async () => {
            const well = (await elsewhere()).filter(({ health }) => health === 'healthy');
            return SERVICES.every((service) => well.filter(({ role }) => role === service).length === 2);
          },
          SLOWLY,
        );
        expect(failures(await afterwards(10))).toEqual([]);
      },
      STEP_MS_MAX,
    );

    test(
      "a region's dbwriters: reads and signing continue, but sign-ins fail",
      async () => {
        const dbwriters = await namesOf(rehearsal(), 'dbwriter');
        const outcomes = await afterwards(10, () =>
          Promise.all(dbwriters.map((name) => tell(rehearsal(), 'stop', name))),
        );
        const { 'sign-in': signIns, ...others } = outcomes;
        expect(signIns?.failed.at(-1)?.said).toMatch(/Service unavailable/);
        expect(failures(others, { exceptInFlight: true })).toEqual([]);
        await Promise.all(dbwriters.map((name) => tell(rehearsal(), 'start', name)));
      },
      STEP_MS_MAX,
    );

    test(
      "a region's token servers: token requests fail over to the other region",
      async () => {
        const tokenServers = await namesOf(rehearsal(), 'tokenserver');
        await Promise.all(tokenServers.map((name) => tell(rehearsal(), 'stop', name)));
        await until('the other region', () => answers(rehearsal(), TOKENS_URL), SLOWLY);
        expect(failures(await afterwards(5))).toEqual([]);
        await Promise.all(tokenServers.map((name) => tell(rehearsal(), 'start', name)));
      },
      STEP_MS_MAX,
    );

    test(
      'Secrets Manager in a region: running services continue, and a starting service restarts until it recovers',
      async () => {
        const services = (await Promise.all(SERVICES.map((role) => namesOf(rehearsal(), role)))).flat();
        // Use a log router, because Auto Scaling would replace a service instance before the restart could be observed.
        const [starting = ''] = await namesOf(rehearsal(), 'log-router');
        const unit = 'picl-idp-log-router.service';
        await without(
          rehearsal(),
          { host: `secretsmanager.${FIRST}.amazonaws.com`, machines: [...services, starting] },
          async () => {
            expect(failures(await afterwards(5))).toEqual([]);
            await shell(rehearsal(), starting, `systemctl restart --no-block ${unit}`);
            const restarts = async () =>
              Number(await shell(rehearsal(), starting, `systemctl show --value -p NRestarts ${unit}`));
            await until('a second start', async () => (await restarts()) > 0, SLOWLY);
          },
        );
        await allWell(rehearsal());
      },
      STEP_MS_MAX,
    );

    test(
      'OpenSearch: log lines are queued, and indexed after recovery',
      async () => {
        const since = new Date().toISOString();
        const find = ['logs', 'find', 'loadtest', '--since', since, '--route', '/v1/account/create', '--json'];
        const found = async () =>
          (await rehearsal().exec('operator', process.execPath, 'tools/picl-idp.cjs', ...find)).stdout;
        await without(
          rehearsal(),
          { host: 'search.internal.loadtest.idp.example.org', machines: await namesOf(rehearsal(), 'log-router') },
          async () => {
            expect(await signUp(rehearsal(), FIRST)).toBe('signed up');
          },
        );
        await until('the log line of the sign-up', async () => (await found()).includes('"webhead"'), SLOWLY);
      },
      STEP_MS_MAX,
    );

    test(
      'the primary region: clients fail over and replica secrets work, but sign-ups and log search are unavailable',
      async () => {
        await tell(rehearsal(), 'lose', FIRST);
        await until(
          'the other region',
          async () => (await answers(rehearsal(), ACCOUNTS_URL)) && answers(rehearsal(), TOKENS_URL),
          SLOWLY,
        );
        const outcomes = await afterwards(10);
        expect(failures(outcomes)).toEqual([]);
        expect(await signUp(rehearsal(), FIRST)).toMatch(/Service unavailable/);
        const search = await rehearsal().exec(
          'operator',
          process.execPath,
          'tools/picl-idp.cjs',
          'logs',
          'find',
          'loadtest',
        );
        expect(search).toMatchObject({
          code: 1,
          stderr: expect.stringContaining('no session opens on the log router'),
        });
        const { machines } = await rehearsal().status();
        const webhead = machines.find(({ role, region }) => role === 'webhead' && region === SECOND)?.name ?? '';
        await shell(rehearsal(), webhead, 'systemctl restart picl-idp-webhead');
        const heartbeat = ['curl', '--fail', '--silent', '--insecure', 'https://localhost:8443/__heartbeat__'];
        await until(
          'the webhead to restart',
          async () => (await rehearsal().exec(webhead, ...heartbeat)).code === 0,
          SLOWLY,
        );
      },
      STEP_MS_MAX,
    );
  });
}

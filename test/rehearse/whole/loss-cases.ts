/** "What is lost with what" of docs/topology.md, each row on machines that run: while it is lost, people go on as the row says. */

import { afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import type { MachineStatus } from '../../../tools/rehearse/console/protocol.ts';
import { until } from '../../support/until.ts';
import type { Outcome } from './people.ts';
import type { WholeRehearsal } from './rehearsal.ts';

const URL = 'https://accounts.loadtest.idp.example.org';
const [FIRST, SECOND] = ['us-east-1', 'us-west-2'];
const STEP_MS_MAX = 300_000;
const MACHINES = 27;
const SERVICES = ['webhead', 'keysigner', 'dbwriter', 'tokenserver'];
/** Until ring nodes are well again, too. */
const SLOWLY = { msMax: 240_000, everyMs: 1000 };

type Outcomes = Readonly<Record<string, Outcome>>;

export function lossCases(rehearsal: () => WholeRehearsal): void {
  let person: { readonly email: string; readonly password: string };

  /** Uses the service for some seconds while something happens, some way into it. */
  const whilePeopleUse = async (seconds: number, happens: () => Promise<unknown>): Promise<Outcomes> => {
    const { email, password } = person;
    const program = ['node', '--disable-warning=ExperimentalWarning', 'test/rehearse/whole/people.ts'];
    const using = rehearsal().exec('client', ...program, URL, String(seconds), email, password);
    await new Promise((resolve) => setTimeout(resolve, 3000));
    await happens();
    const { code, stdout, stderr } = await using;
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    return JSON.parse(stdout) as Outcomes;
  };
  const tell = async (...command: readonly string[]) => {
    const { code, stderr } = await rehearsal().console(...command);
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
  };
  const machine = async (name: string) => (await rehearsal().status()).machines.find((one) => one.name === name);
  const allWell = () =>
    until(
      'all machines to be well',
      async () => {
        const { machines } = await rehearsal().status();
        return machines.length >= MACHINES && machines.every(({ health }) => health === 'healthy');
      },
      SLOWLY,
    );
  /** A sign-up at a region, of which it says how it ended. */
  const signUp = async (region: string) => {
    const { code, stderr } = await rehearsal().console('sign-up', region);
    return code === 0 ? 'signed up' : stderr;
  };

  describe('when something is lost', () => {
    beforeAll(async () => {
      const { stdout, stderr } = await rehearsal().console('sign-up', FIRST);
      const [, email, password] = /^(\S+@\S+) with the password (\S+)/m.exec(stdout) ?? [];
      if (email === undefined || password === undefined) throw new Error(`nobody could sign up: ${stderr}`);
      person = { email, password };
    }, STEP_MS_MAX);
    afterEach(async () => {
      await tell('heal');
      await tell('near', FIRST);
      await allWell();
    }, STEP_MS_MAX);

    test(
      'a webhead: no request fails but those in flight, and Auto Scaling starts another one',
      async () => {
        const [lost] = (await rehearsal().status()).machines.filter(isRole('webhead', FIRST));
        const outcomes = await whilePeopleUse(30, () => tell('kill', String(lost?.name)));
        expect(failures(outcomes, { exceptInFlight: true })).toEqual([]);
        await allWell();
        const webheads = (await rehearsal().status()).machines.filter(isRole('webhead', FIRST));
        expect(webheads).toHaveLength(2);
        expect(webheads.map(({ instanceId }) => instanceId)).not.toContain(lost?.instanceId);
      },
      STEP_MS_MAX,
    );

    test(
      "a ring node's machine: nobody notices, and the next machine has the node's volume and address",
      async () => {
        const before = await machine('ring-2');
        const outcomes = await whilePeopleUse(40, () => tell('kill', 'ring-2'));
        expect(failures(outcomes)).toEqual([]);
        await allWell();
        expect((await machine('ring-2'))?.instanceId).not.toBe(before?.instanceId);
        expect(await signUp(FIRST)).toBe('signed up');
      },
      STEP_MS_MAX,
    );

    test(
      'the link between the regions: both go on, and new accounts wait until it is back',
      async () => {
        const outcomes = await whilePeopleUse(20, () => tell('cut'));
        expect(failures(outcomes)).toEqual([]);
        for (const region of [FIRST, SECOND]) expect(await signUp(region)).toMatch(/Service unavailable/);
        await tell('heal');
        await until('a sign-up', async () => (await signUp(SECOND)) === 'signed up', SLOWLY);
      },
      STEP_MS_MAX,
    );

    test(
      'a zone: balancers leave it, clusters grow back in the others, and people go on there',
      async () => {
        const zone = `${FIRST}b`;
        await tell('lose', zone);
        const elsewhere = async () =>
          (await rehearsal().status()).machines.filter((one) => one.region === FIRST && one.zone !== zone);
        await until(
          'two of each',
          async () => {
            const well = (await elsewhere()).filter(({ health }) => health === 'healthy');
            return SERVICES.every((service) => well.filter(({ role }) => role === service).length === 2);
          },
          SLOWLY,
        );
        expect(failures(await whilePeopleUse(20, async () => undefined))).toEqual([]);
      },
      STEP_MS_MAX,
    );

    test(
      'the first zone, with the ways out: people go on in the others, whose machines reach neither the internet nor AWS',
      async () => {
        const zone = `${FIRST}a`;
        const { machines } = await rehearsal().status();
        const name = machines.filter(isRole('dbwriter', FIRST)).find((one) => one.zone !== zone)?.name ?? '';
        // The first is behind the NAT gateway, the second behind an endpoint.
        const reached = () =>
          Promise.all(
            ['sns', 'secretsmanager'].map(async (service) => {
              const curl = ['curl', '--silent', '--max-time', '5', `https://${service}.${FIRST}.amazonaws.com`];
              return (await rehearsal().exec(name, ...curl)).code === 0;
            }),
          );
        expect(await reached()).toEqual([true, true]);
        await tell('lose', zone);
        // The half minute that balancers and ring nodes have to notice it.
        await new Promise((resolve) => setTimeout(resolve, 30_000));
        expect(await reached()).toEqual([false, false]);
        expect(failures(await whilePeopleUse(20, async () => undefined))).toEqual([]);
      },
      STEP_MS_MAX,
    );

    test(
      'dbwriters of a region: reading and signing go on there, and nobody signs in',
      async () => {
        const { machines } = await rehearsal().status();
        const dbwriters = machines.filter(isRole('dbwriter', FIRST)).map(({ name }) => name);
        const outcomes = await whilePeopleUse(40, () => Promise.all(dbwriters.map((name) => tell('stop', name))));
        const { 'sign-in': signIns, ...others } = outcomes;
        expect(signIns?.failed.at(-1)?.said).toMatch(/Service unavailable/);
        expect(failures(others, { exceptInFlight: true })).toEqual([]);
        await Promise.all(dbwriters.map((name) => tell('start', name)));
      },
      STEP_MS_MAX,
    );

    test(
      'a region: its clients are led to the other one, where people sign in; new accounts wait',
      async () => {
        await tell('lose', FIRST);
        const heartbeat = ['curl', '--fail', '--silent', '--max-time', '5', `${URL}/__heartbeat__`];
        await until(
          'the other region',
          async () => (await rehearsal().exec('client', ...heartbeat)).code === 0,
          SLOWLY,
        );
        const outcomes = await whilePeopleUse(15, async () => undefined);
        expect(failures(outcomes)).toEqual([]);
        expect(await signUp(FIRST)).toMatch(/Service unavailable/);
      },
      STEP_MS_MAX,
    );
  });
}

function isRole(role: string, region: string | undefined) {
  return (one: MachineStatus) => one.role === role && one.region === region;
}

/** @param options.exceptInFlight leaves out, of each kind, the one request that was on its way when the machine died. */
function failures(outcomes: Outcomes, { exceptInFlight = false } = {}): readonly string[] {
  return Object.entries(outcomes).flatMap(([kind, { failed }]) =>
    failed.slice(exceptInFlight ? 1 : 0).map(({ at, took, said }) => `${kind} after ${at} ms, for ${took} ms: ${said}`),
  );
}

/** Causes failures and harmless events in mysqltest, and checks which urgent alarms fire on what is then published. */

import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, describe, expect, test } from '@jest/globals';
import { createLogCertificate } from '../../../../app/cli/keys/log-certificates.ts';
import { DAY_MS } from '../../../../app/platform/durations.ts';
import { mailSinkAddress } from '../../../../lib/services/mail-sink.ts';
import { mysqltest } from '../../../../regions/mysqltest.ts';
import { withKind } from '../../../../regions/schema.ts';
import { eventually, until } from '../../../../tools/waiting.ts';
import { minuteOf, type Span } from '../../../support/alarms/evaluator.ts';
import { followRunbook, prints, runbookSection } from '../../../support/runbook.ts';
import { RETRIES, usersOf } from '../mysql/helpers.ts';
import {
  call,
  FIRST_REGION,
  namesOf,
  runConsole,
  SECOND_REGION,
  shell,
  withHostBlocked,
} from '../two-regions/helpers.ts';
import { inOperatorShell, operatorShell, waitForLogLine } from '../two-regions/operator-shell.ts';
import type { TestRehearsal } from '../two-regions/rehearsal.ts';
import { failures, signUpTestUser, withUserTraffic } from '../two-regions/traffic.ts';
import { type Fired, type Recorder, waitUntilMinute } from './recorder.ts';

export const ZONE = 'mysqltest.idp.example.org';
const ACCOUNTS_URL = `https://accounts.${ZONE}`;
const SERVICES = ['webhead', 'keysigner', 'dbwriter', 'tokenserver', 'syncstorage'];
/** Long enough for the timers of the probe and of the log heartbeats. */
const IDLE_MINUTES = 6;

/** @returns a getter of the idle minutes that the first test measures. */
export function causeCases(rehearsal: () => TestRehearsal, recorder: () => Recorder): () => Span {
  let idle: Span;
  const clients = () => usersOf(rehearsal(), 'mysqltest');
  const operate = (commands: string) => inOperatorShell(rehearsal(), `exec 2>&1; E=mysqltest\n${commands}`);
  const follow = (headings: string | readonly string[], except?: RegExp) =>
    followRunbook(operatorShell(rehearsal(), 'E=mysqltest'), headings, except && { except });
  const onEach = async (role: string, script: string) =>
    Promise.all((await namesOf(rehearsal(), role)).map((name) => shell(rehearsal(), name, script)));
  const whileBlocked = async (role: string, host: string, meanwhile: () => Promise<void>) =>
    withHostBlocked(rehearsal(), { host, machines: await namesOf(rehearsal(), role) }, meanwhile);
  const secretOption = (name: string) => `--region $R --secret-id picl-idp/$E/${name}`;
  const readSecret = (name: string) =>
    operate(`aws secretsmanager get-secret-value ${secretOption(name)} --query SecretString --output text`);
  const writeSecret = (name: string, value: string) =>
    operate(`aws secretsmanager put-secret-value ${secretOption(name)} --secret-string '${value}'`);
  const waitForProbeLine = (words: string, [first]: Span) =>
    waitForLogLine(rehearsal(), `mysqltest --text '${words}' --since ${new Date(first * 60_000).toISOString()}`);

  /** Measures the next full minute. It starts the timers' jobs, so that a copy of that minute has all that they report. */
  const measureMinute = async (): Promise<Span> => {
    const minute = minuteOf(Date.now()) + 1;
    await waitUntilMinute(minute);
    const { machines } = await rehearsal().status();
    const startJobs = async ({ name, role }: (typeof machines)[number]) => {
      const units = role === 'tokenserver' ? 'picl-idp-log-cleaner picl-idp-probe' : 'picl-idp-log-cleaner';
      // An instance may be replaced meanwhile.
      if (SERVICES.includes(role)) await rehearsal().exec(name, 'sh', '-c', `systemctl start --no-block ${units}`);
    };
    await Promise.all(machines.map(startJobs));
    await waitUntilMinute(minute + 1);
    return [minute, minute];
  };
  /** Repeats `act` while `meanwhile` runs. */
  const repeating = async <Result>(act: () => Promise<unknown>, pauseMs: number, meanwhile: () => Promise<Result>) => {
    let isRunning = true;
    const loop = async () => {
      while (isRunning) await Promise.all([act(), wait(pauseMs)]);
    };
    const stop = () => {
      isRunning = false;
    };
    const [result] = await Promise.all([meanwhile().finally(stop), loop()]);
    return result;
  };
  const firedIfLasting = (measured: Span) => recorder().firedAfter({ idle, measured, lasting: measured });
  /** @param cause words of the alarm's runbook entry. */
  const expectFired = (fired: Fired, { alarm, cause, within = 15 }: ExpectedAlarm) => {
    expect(Object.keys(fired)).toContain(alarm);
    expect(fired[alarm]).toBeLessThanOrEqual(within);
    expect(runbookSection(alarm.split(' / ')[1] ?? '').replaceAll('\n', ' ')).toContain(cause);
  };

  describe('urgent alarms:', () => {
    afterEach(async () => {
      const areHealthy = async () => (await rehearsal().status()).machines.every(({ health }) => health === 'healthy');
      await until('all instances to be healthy', areHealthy, RETRIES);
    });

    test('none fires for an idle environment, whose probes sync by themselves', async () => {
      const first = minuteOf(Date.now()) + 1;
      idle = [first, first + IDLE_MINUTES - 1];
      expect(await firedIfLasting(idle)).toEqual({});
      for (const region of [FIRST_REGION, SECOND_REGION]) {
        const passed = `npx picl-idp logs find $E --region ${region} --since ${new Date(first * 60_000).toISOString()} --text 'probe passed'`;
        // One run every three minutes, although each region has two token servers.
        const runs = (await operate(passed)).match(/Sync record, sign out/g) ?? [];
        expect([2, 3]).toContain(runs.length);
      }
      expect(await operate('npx picl-idp doctor $E || true')).toMatch(
        /^ok +probe us-west-2: it signs in as success\+/m,
      );
    });

    test('none fires for users who mistype their passwords', async () => {
      const { email } = await signUpTestUser(rehearsal(), ZONE);
      const mistype = () =>
        expect(call(rehearsal(), FIRST_REGION, ['login', { email, password: 'a typo' }], ACCOUNTS_URL)).rejects.toThrow(
          /Incorrect password|too many requests/,
        );
      expect(await firedIfLasting(await repeating(mistype, 3000, measureMinute))).toEqual({});
    });

    test('none fires for one lost webhead', async () => {
      const [lost = ''] = await namesOf(rehearsal(), 'webhead');
      const isReplaced = async () => {
        const webheads = (await rehearsal().status()).machines.filter(({ role }) => role === 'webhead');
        return webheads.filter(({ name, health }) => name !== lost && health === 'healthy').length === 4;
      };
      const user = await signUpTestUser(rehearsal(), ZONE);
      const measured = await recorder().during(async () => {
        const outcomes = await withUserTraffic(rehearsal(), user, async () => {
          await runConsole(rehearsal(), 'kill', lost);
          await until('the replacement', isReplaced, RETRIES);
        });
        expect(failures(outcomes, { exceptInFlight: true })).toEqual([]);
      });
      expect(await recorder().firedAfter({ idle, measured, lasting: idle })).toEqual({});
    });

    test('one fires if the webheads cannot reach the keysigners', async () => {
      let minute = idle;
      await whileBlocked('webhead', `keysigner.internal.${ZONE}`, async () => {
        minute = await measureMinute();
      });
      expectFired(await firedIfLasting(minute), {
        alarm: `${FIRST_REGION} / Webhead 5xx rate is high`,
        cause: 'the keysigners are down or unreachable',
      });
    });

    test('one fires if the storage node has a wrong secret, and its entry cures that', async () => {
      const name = `sync-node/${FIRST_REGION}`;
      await writeSecret(name, (await readSecret(name)).replaceAll(/[0-9a-f]{64}/g, 'f'.repeat(64)));
      await onEach('syncstorage', 'systemctl restart picl-idp-syncstorage');
      const minute = await measureMinute();
      await waitForProbeLine('probe failed Sync record', minute);
      expect(await follow('Probe is failing')).toEqual([
        prints(/the step "Sync record".* returned 401/),
        prints(/failed +Sync record/, 1),
        prints(/sync-node\/us-east-1.* updated|updated .*sync-node\/us-east-1/),
        prints(`and syncs with https://${FIRST_REGION}.sync.${ZONE}`),
      ]);
      await clients().storeRecord(FIRST_REGION, await clients().signUp(FIRST_REGION));
      expectFired(await firedIfLasting(minute), {
        alarm: `${FIRST_REGION} / Probe is failing`,
        cause: 'the storage node has a wrong secret',
      });
    });

    // These three failures have separate metrics, and the events take two minutes to fall behind.
    describe('with three failures at once,', () => {
      let fired: Fired;

      test("the runbook's first checks show each cause", async () => {
        const route = '}/assets/${name';
        const withoutScript = `${route}.replace(".js", "")`;
        const moveScript = (from: string, to: string) =>
          onEach(
            'webhead',
            `sed -i 's|${from}|${to}|' $(grep -rlF '${from}' /opt/picl-idp/release); systemctl restart picl-idp-webhead`,
          );
        const { email, password, sessionToken } = await clients().signUp(FIRST_REGION);
        let newUsers = 0;
        const signUp = () => {
          newUsers += 1;
          const user = { email: `mail-${Date.now()}-${newUsers}@example.org`, password };
          return call(rehearsal(), FIRST_REGION, ['createAccount', user], ACCOUNTS_URL);
        };
        let minute = idle;
        await moveScript(route, withoutScript);
        await whileBlocked('dbwriter', `sns.${FIRST_REGION}.amazonaws.com`, () =>
          whileBlocked('dbwriter', mailSinkAddress(withKind(mysqltest)), async () => {
            const deletion = ['destroyAccount', { email, password, sessionToken }] as const;
            await eventually(() => call(rehearsal(), FIRST_REGION, deletion, ACCOUNTS_URL), RETRIES);
            minute = await repeating(signUp, 10_000, () => wait(125_000).then(measureMinute));
            await waitForProbeLine('probe failed sign-in page', minute);
            expect(await follow(['Email cannot be sent', 'Account events are not delivered'])).toEqual([
              prints('failed to send email'),
              prints(/^mysqltest: \d+ ok/m, expect.any(Number)),
              prints(/to the services.*EHOSTUNREACH/),
            ]);
            expect(await follow('Probe is failing', / init /)).toEqual([
              prints(/the step "sign-in page".*\.js returned 404/),
              prints(/failed +sign-in page/, 1),
            ]);
          }),
        ).finally(() => moveScript(withoutScript, route));
        fired = await firedIfLasting(minute);
      });

      test.each([
        ['the sign-in script returns 404', 'Probe is failing', "lacks the page's script"],
        ['the dbwriters cannot reach the mail sink', 'Email cannot be sent', 'cannot reach SES or the mail sink'],
        ['events cannot be published', 'Account events are not delivered / token servers', 'cannot publish to SNS'],
      ])('one fires if %s', (_failure, title, cause) =>
        expectFired(fired, { alarm: `${FIRST_REGION} / ${title}`, cause }),
      );
    });

    test("one fires if the webhead's primary process crashes in a loop", async () => {
      // Auto Scaling replaces the instances, so each round looks for them again.
      const crash = async () => {
        for (const name of await namesOf(rehearsal(), 'webhead'))
          await rehearsal().exec(name, 'systemctl', 'kill', '--kill-whom=main', '--signal=KILL', 'picl-idp-webhead');
      };
      expectFired(await firedIfLasting(await repeating(crash, 15_000, measureMinute)), {
        alarm: `${FIRST_REGION} / Service processes are crash-looping`,
        cause: 'A faulty release',
      });
    });

    test('one fires if the routers reject every sender, and its entry cures that', async () => {
      const restartAgents = () =>
        Promise.all(SERVICES.map((role) => onEach(role, 'systemctl restart picl-idp-log-agent')));
      const ca = JSON.parse(await readSecret('log-authority'));
      const expired = await createLogCertificate(ca, `agent.logs.internal.${ZONE}`, Date.now() - 731 * DAY_MS);
      await writeSecret('log-agent', JSON.stringify(expired));
      await restartAgents();
      // The waiting lines fill the gap as soon as they arrive.
      const fired = await firedIfLasting(await measureMinute());
      const outcomes = await follow(['Logs have stopped arriving', 'Local logs']);
      const renewedAt = new Date().toISOString();
      await restartAgents();
      for (const role of SERVICES) {
        const alarm = `${FIRST_REGION} / Logs have stopped arriving / ${role}`;
        expectFired(fired, { alarm, cause: 'The routers reject every sender', within: 17 });
      }
      expect(outcomes).toEqual([
        prints(/^log-router-1 .* healthy/m),
        prints('Starting session'),
        prints(/log-agent.* renewed|renewed .*log-agent/),
        prints(/rejected a sender.*CERT_HAS_EXPIRED/),
        prints(''),
      ]);
      await waitForLogLine(rehearsal(), `mysqltest --region ${FIRST_REGION} --role dbwriter --since ${renewedAt}`);
    });

    test("one fires in the other region if the writer's region is lost", async () => {
      await runConsole(rehearsal(), 'lose', FIRST_REGION);
      // The services first give up on the dbwriters that they know.
      const minute = await wait(15_000)
        .then(measureMinute)
        .finally(() => runConsole(rehearsal(), 'heal'));
      expectFired(await firedIfLasting(minute), {
        alarm: `${SECOND_REGION} / MySQL writer is unreachable`,
        cause: "The writer's region, its dbwriters or the link are down",
      });
    });
  });
  return () => idle;
}

interface ExpectedAlarm {
  /** Its name without the environment. */
  readonly alarm: string;
  readonly cause: string;
  /** In minutes of the evaluated history. @default 15 */
  readonly within?: number;
}

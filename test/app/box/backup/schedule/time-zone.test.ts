/** Tests the time zone's name and warning in child processes, because Node reads `TZ` at its start. */

import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { expect, test } from '@jest/globals';

const PROGRAM = `
  const july = Date.UTC(2027, 6, 15);
  const { warning, nameAt } = require(${JSON.stringify(resolve('app/box/backup/schedule/time-zone.ts'))}).readTimeZone(july);
  console.log(JSON.stringify({ warning, name: nameAt(july) }));`;

function zoneWith(TZ: string): { readonly warning?: string; readonly name: string } {
  return JSON.parse(execFileSync(process.execPath, ['--eval', PROGRAM], { env: { TZ }, encoding: 'utf8' }));
}

test.each([
  ['', 'UTC+00:00'],
  ['UTC', 'UTC (UTC+00:00)'],
  ['Europe/Lisbon', 'Europe/Lisbon (UTC+01:00)'],
  [':Asia/Kolkata', 'Asia/Kolkata (UTC+05:30)'],
  ['Atlantic/Reykjavik', 'Atlantic/Reykjavik (UTC+00:00)'],
  ['Etc/GMT+3', 'Etc/GMT+3 (UTC-03:00)'],
  ['UTC0', 'UTC0 (UTC+00:00)'],
  ['JST-9', 'JST-9 (UTC+09:00)'],
  ['EST5EDT', 'EST5EDT (UTC-04:00)'],
  [':/etc/localtime', expect.stringContaining('/etc/localtime (UTC')],
])('TZ=%s causes no warning', (setting, name) => {
  expect(zoneWith(setting)).toEqual({ name });
});

test.each(['Europe/Lisboa', 'Asia/Beijing', '"Europe/Berlin"', 'Europe/Berlin ', 'CEST', '/missing'])(
  'TZ=%s causes a warning that names the zone in use',
  (setting) => {
    expect(zoneWith(setting)).toEqual({
      name: 'UTC+00:00',
      warning: expect.stringContaining(
        `not support ${JSON.stringify(setting)}, so the nightly backup follows UTC+00:00`,
      ),
    });
  },
);

// Node uses the host's zone instead, and no real zone has these offsets.
test.each(['ABC-1:10', 'ABC-1:10DEF,M3.5.0,M10.5.0/3', '+01:10'])(
  'TZ=%s, which Node ignores, causes a warning',
  (setting) => {
    expect(zoneWith(setting).warning).toContain(setting);
  },
);

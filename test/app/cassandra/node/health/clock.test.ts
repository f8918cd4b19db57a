/** Tests parsing of `chronyc` output, recorded from chrony 4.3. */

import { expect, test } from '@jest/globals';
import { parseClockOffset } from '../../../../../app/cassandra/node/health/clock.ts';

test('returns the absolute offset in milliseconds', () => {
  const tracking = (offset: string) =>
    `7F7F0101,,10,1795574381.862177853,${offset},0.000000000,0.000000000,0.000,0.000,0.000,0.000000000,0.000000000,0.0,Normal\n`;
  expect(parseClockOffset(tracking('0.000000000'))).toEqual({ offsetMs: 0 });
  expect(parseClockOffset(tracking('0.001234567'))).toEqual({ offsetMs: 1.235 });
  expect(parseClockOffset(tracking('-0.020000000'))).toEqual({ offsetMs: 20 });
});

test('reports an unsynchronized clock as unknown instead of 0', () =>
  expect(
    parseClockOffset(
      '00000000,,0,0.000000000,0.000000000,0.000000000,0.000000000,0.000,0.000,0.000,1.000000000,1.000000000,0.0,Not synchronised\n',
    ),
  ).toEqual({ offsetMs: null, why: 'chrony has no time yet' }));

test.each(['', '506 Cannot talk to daemon\n', '7F7F0101,,10,now,soon,0,0,0,0,0,0,0,0,Normal\n'])(
  'rejects the output "%s"',
  (printed) => expect(parseClockOffset(printed)).toEqual({ offsetMs: null, why: 'chronyc printed something else' }),
);

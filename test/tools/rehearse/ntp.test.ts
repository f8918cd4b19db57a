/** Tests the rehearsal's NTP server. */

import { expect, test } from '@jest/globals';
import { ntpReply } from '../../../tools/rehearse/dns/ntp.ts';

/** An NTPv4 client request with a transmit timestamp of 1 s. */
const REQUEST = Buffer.from(`23${'00'.repeat(39)}0000000100000000`, 'hex');

test("returns the current time and echoes the client's timestamp", () => {
  // The time is 500 ms after the Unix epoch. NTP counts from 1900.
  expect(ntpReply(REQUEST, 500)?.toString('hex')).toBe(
    '240300f600000000000000003600000483aa7e80800000000000000100000000' + '83aa7e808000000083aa7e8080000000',
  );
});

test('ignores packets that are too short or are not client requests', () => {
  expect(ntpReply(REQUEST.subarray(1), 0)).toBeUndefined();
  expect(ntpReply(Buffer.alloc(48), 0)).toBeUndefined();
});

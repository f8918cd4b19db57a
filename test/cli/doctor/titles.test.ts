/** Tests the titles in the text output of `picl-idp doctor`. */

import { expect, test } from '@jest/globals';
import { titleOf } from '../../../cli/doctor/titles.ts';

test.each([
  ['ring role webhead', 'Cassandra role webhead'],
  ['ring places', 'Cassandra topology'],
  ['zones of balancers us-east-1', 'load balancer zones us-east-1'],
  ['certificate ring-node/ring-1', 'certificate ring-node/ring-1'],
])('shows the subject "%s" as "%s"', (subject, title) => expect(titleOf(subject)).toBe(title));

/** Generates globally unique ids for log lines and requests. */

import { randomBytes } from 'node:crypto';

/** Keeps the collision probability below one in a million across a billion processes. */
const PREFIX_BYTES = 10;

/** Returns an id generator. An id is a random prefix, a hyphen and a counter, so it is unique but predictable. */
export function createIdSource(): () => string {
  const prefix = randomBytes(PREFIX_BYTES).toString('hex');
  let counter = 0;
  return () => {
    counter += 1;
    return `${prefix}-${counter.toString(36)}`;
  };
}

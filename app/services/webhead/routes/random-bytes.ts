/** The route that supplies random bytes to clients without a good entropy source. */

import * as z from 'zod';
import { defineRoute, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';

const RANDOM_BYTES = 32;

export function randomBytesRoutes({ random }: WebheadService): readonly Route[] {
  return [
    defineRoute({
      method: 'POST',
      path: '/v1/get_random_bytes',
      summary: 'Returns random bytes, for clients with a weak entropy source.',
      authentication: 'none',
      response: z.object({ data: z.string() }),
      errors: [],
      handle: async () => ({ data: random(RANDOM_BYTES).toString('hex') }),
    }),
  ];
}

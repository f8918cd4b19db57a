/** A worker that sends `createAccount` commands to a dbwriter, as webheads do. */

import { handleParentRequests } from '../parent-requests.ts';
import { createAll } from './create.ts';

export interface CreateLoad {
  readonly url: string;
  /** Reference to the secret that signs the calls. */
  readonly secret: string;
  readonly creations: number;
  readonly inFlight: number;
}

handleParentRequests(async (load: CreateLoad) => ({
  perSecond: (await createAll(load)).perSecond,
  answered: load.creations,
}));

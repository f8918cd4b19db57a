/** A worker that sends `createAccount` commands to a dbwriter, as webheads do. */

import { answerRequests } from '../answer-requests.ts';
import { createAll } from './create.ts';

export interface CreateLoad {
  readonly url: string;
  /** Reference to the secret that signs the calls. */
  readonly secret: string;
  readonly creations: number;
  readonly inFlight: number;
}

answerRequests(async (load: CreateLoad) => ({
  perSecond: (await createAll(load)).perSecond,
  answered: load.creations,
}));

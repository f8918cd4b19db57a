/** A worker that sends `createAccount` commands to a dbwriter, as webheads do. */

import { handleParentRequests } from '../parent-requests.ts';
import { type CreateLoad, createAll } from './create.ts';

handleParentRequests(async (load: CreateLoad) => ({
  perSecond: (await createAll(load)).perSecond,
  answered: load.creations,
}));

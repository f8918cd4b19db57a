/** A worker that sends `createAccount` commands to a dbwriter, as webheads do. */

import { handleParentRequests } from '../parent-requests.ts';
import { type CreateLoad, createAccounts } from './create.ts';

handleParentRequests(async (load: CreateLoad) => ({
  perSecond: (await createAccounts(load)).perSecond,
  answered: load.creations,
}));

/**
 * The load worker of the `*.create` benchmarks. It sends `createAccount` commands to the dbwriter service, and
 * reports their rate and the number of responses (`answered`).
 */

import { handleParentRequests } from '../parent-requests.ts';
import { type CreateLoad, createAccounts } from './create.ts';

handleParentRequests(async (load: CreateLoad) => ({
  perSecond: (await createAccounts(load)).perSecond,
  answered: load.creations,
}));

/** Runs the protocol suite on SQLite. */

import { openStorageService } from '../support/storage-service.ts';
import { describeProtocol } from './suite.ts';

describeProtocol(async (options) => {
  const service = openStorageService(options);
  return { ...service, sql: async (statement) => service.database.prepare(statement).all() };
});

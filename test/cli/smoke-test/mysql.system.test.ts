/** Runs the deploy's checks on a MySQL primary and a lagging replica. A false failure would roll back a good release. */

import { createLink } from '../../../tools/mysql/link.ts';
import { REGIONS, startMysqlPair } from '../../../tools/mysql/pair.ts';
import { startMysqlServices } from '../../../tools/prove/mysql/services.ts';
import { memoryTmpdir } from '../../../tools/rigs/memory-tmpdir.ts';
import { twoRegionsCases } from './two-regions-cases.ts';

const REPLICATION_DELAY_MS = 150;
/** Deadlines that a loaded host does not miss. */
const PATIENT = {
  DBWRITER_MYSQL_REQUEST_MS_MAX: '30000',
  WEBHEAD_MYSQL_REQUEST_MS_MAX: '30000',
  WEBHEAD_MYSQL_REPLICA_WAIT_MS: '8000',
  TOKENSERVER_MYSQL_REQUEST_MS_MAX: '30000',
  TOKENSERVER_MYSQL_REPLICA_WAIT_MS: '8000',
};

twoRegionsCases(async (overrides, cleanup) => {
  // Only replication is delayed, so that every response overtakes its write.
  const replication = cleanup.adopt(createLink(0), (link) => link.close());
  const commands = cleanup.adopt(createLink(0), (link) => link.close());
  const pair = await startMysqlPair(replication, { parent: memoryTmpdir() });
  cleanup.defer(pair.stop);
  const services = await startMysqlServices(pair, commands, { ...overrides, ...PATIENT });
  cleanup.defer(services.stop);
  replication.delayMs = REPLICATION_DELAY_MS;
  return { ...services, operatorUrl: () => services.dbwriterUrl(REGIONS[0]) };
});

/** A fixture with only the network and logs stacks of one region. */

import { LogsStack } from '../../../lib/stacks/logs-stack.ts';
import { NetworkStack } from '../../../lib/stacks/network-stack.ts';
import type { Environment, Region } from '../../../regions/schema.ts';
import { emptyApp, IMAGE } from '../../support/construct-stack.ts';

/** Creates both stacks as if the region were the primary, and returns props for a dependent stack. */
export function createLogsFixture(environment: Environment, region: Region) {
  const scope = emptyApp();
  const shared = { environment, region, image: IMAGE };
  const networkStack = new NetworkStack(scope, shared);
  const logsStack = new LogsStack(scope, { ...shared, networkStack, primaryLogs: undefined });
  return { ...shared, scope, networkStack, logsStack };
}

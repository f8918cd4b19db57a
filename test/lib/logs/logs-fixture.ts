/** A fixture with only the network and logs stacks of one region. */

import type { StartImage } from '../../../lib/model/image/start-image.ts';
import { LogsStack } from '../../../lib/stacks/logs-stack.ts';
import { NetworkStack } from '../../../lib/stacks/network-stack.ts';
import type { Environment, Region } from '../../../regions/schema.ts';
import { emptyApp, IMAGE } from '../../support/construct-stack.ts';

const PROGRAMS = ['log-agent', 'log-cleaner', 'log-router'].map((name) => `picl-idp-${name}.service`);

/** An image whose release has all logging units, regardless of this checkout. */
export const IMAGE_WITH_LOGS: StartImage = {
  ...IMAGE,
  release: { ...IMAGE.release, units: [...new Set([...IMAGE.release.units, ...PROGRAMS])] },
};

/** Creates both stacks as if the region were the primary, and returns props for a dependent stack. */
export function createLogsFixture(environment: Environment, region: Region) {
  const scope = emptyApp();
  const shared = { environment, region, image: IMAGE_WITH_LOGS };
  const networkStack = new NetworkStack(scope, shared);
  const logsStack = new LogsStack(scope, { ...shared, networkStack, primaryLogs: undefined });
  return { ...shared, scope, networkStack, logsStack };
}

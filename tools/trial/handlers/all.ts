/** The handlers of all CloudFormation resource types that a trial deployment (`npm run trial`) supports. */

import { BUCKETS } from './buckets.ts';
import { COMPUTE } from './compute.ts';
import { DNS } from './dns.ts';
import { IMAGES } from './images.ts';
import { LOAD_BALANCERS } from './load-balancers.ts';
import { MESSAGES } from './messages.ts';
import { NETWORK } from './network.ts';
import { OPERATION } from './operation.ts';
import type { ResourceHandlers } from './resource-handler.ts';
import { SECRETS } from './secrets.ts';
import { SECURITY_GROUPS } from './security-groups.ts';

export const HANDLERS: ResourceHandlers = {
  ...NETWORK,
  ...SECURITY_GROUPS,
  ...COMPUTE,
  ...LOAD_BALANCERS,
  ...DNS,
  ...SECRETS,
  ...MESSAGES,
  ...OPERATION,
  ...BUCKETS,
  ...IMAGES,
};

/** The handlers of all CloudFormation resource types that a trial deployment (`npm run trial`) supports. */

import { BUCKET_HANDLERS } from './buckets.ts';
import { COMPUTE_HANDLERS } from './compute.ts';
import { DNS_HANDLERS } from './dns.ts';
import { IMAGE_BUILDER_HANDLERS } from './images.ts';
import { LOAD_BALANCER_HANDLERS } from './load-balancers.ts';
import { MESSAGING_HANDLERS } from './messages.ts';
import { NETWORK_HANDLERS } from './network.ts';
import { OPERATIONS_HANDLERS } from './operation.ts';
import { RDS_HANDLERS } from './rds.ts';
import type { ResourceHandlers } from './resource-handler.ts';
import { SECRET_HANDLERS } from './secrets.ts';
import { SECURITY_GROUP_HANDLERS } from './security-groups.ts';

export const HANDLERS: ResourceHandlers = {
  ...NETWORK_HANDLERS,
  ...SECURITY_GROUP_HANDLERS,
  ...COMPUTE_HANDLERS,
  ...LOAD_BALANCER_HANDLERS,
  ...DNS_HANDLERS,
  ...SECRET_HANDLERS,
  ...MESSAGING_HANDLERS,
  ...OPERATIONS_HANDLERS,
  ...RDS_HANDLERS,
  ...BUCKET_HANDLERS,
  ...IMAGE_BUILDER_HANDLERS,
};

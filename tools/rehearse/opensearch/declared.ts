/**
 * Reads the OpenSearch domain's network settings from the templates deployed in a rehearsal (the local emulation of
 * AWS).
 */

import { asArray, asObject } from '../../../cli/topology/assembly.ts';
import type { CreatedResource, ResourceRegistry } from '../../trial/resource-registry.ts';
import { allocateInterface } from '../load-balancers/links.ts';
import type { NetworkInterface } from '../types.ts';

/**
 * Returns the domain's network interface.
 * @throws RangeError if the domain is not in a VPC.
 */
export function openSearchInterface(registry: ResourceRegistry, domain: CreatedResource): NetworkInterface {
  const { SubnetIds: subnets, SecurityGroupIds: groups } = asObject(domain.declared['VPCOptions']);
  const [subnetId] = asArray(subnets).map(String);
  if (subnetId === undefined) throw new RangeError(`the OpenSearch domain ${domain.physicalId} has no subnet`);
  return allocateInterface(registry, domain, {
    subnetId,
    securityGroupIds: asArray(groups).map(String),
    isPublic: false,
  });
}

/** Reads the load balancer targets that Auto Scaling, a template or an API call registered in moto. */

import { asArray, asObject } from '../../../cli/assembly.ts';
import type { Moto } from '../../moto/moto.ts';
import { readInstances } from '../instances/instances.ts';
import type { TargetGroup } from './declared.ts';
import type { RegisteredTarget, TargetsByGroup } from './target-tracker.ts';

/** Moto states that mean "registered". The proxy determines the actual health. */
const REGISTERED: readonly unknown[] = ['healthy', 'unhealthy', 'initial'];

/** @param groups the target groups of one region. DescribeInstances is slow in moto, so all groups share one call. */
export async function readTargets(moto: Moto, region: string, groups: readonly TargetGroup[]): Promise<TargetsByGroup> {
  const instances = await readInstances(moto, region);
  const addresses = new Map(instances.map(({ id, interfaces: [first] }) => [id, first?.address]));
  const found = groups.map(async ({ arn, name }) => {
    const parameters = { TargetGroupArn: arn };
    const response = await moto.call({ service: 'elbv2', region, operation: 'DescribeTargetHealth', parameters });
    const targets = asArray(asObject(response as never)['TargetHealthDescriptions'])
      .map(asObject)
      .filter(({ TargetHealth: health }) => REGISTERED.includes(asObject(health)['State']))
      .flatMap(({ Target: target }): RegisteredTarget[] => {
        const id = String(asObject(target)['Id']);
        const address = id.startsWith('i-') ? addresses.get(id) : id;
        // A terminated instance stays registered until Auto Scaling deregisters it.
        return address === undefined ? [] : [{ id, address, port: Number(asObject(target)['Port']) }];
      });
    return [name, targets] as const;
  });
  return new Map(await Promise.all(found));
}

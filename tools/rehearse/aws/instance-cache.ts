/**
 * Caches the DescribeInstances responses of moto (the AWS API mock) until the next EC2 or Auto Scaling write.
 * `npm run rehearse` polls the instances twice a second, which would otherwise use a quarter of a CPU core.
 */

import type { Moto, MotoCall } from '../../moto/moto.ts';

const READ_ONLY_OPERATION = /^(Describe|Get|List)/;
const INSTANCE_SERVICES = ['ec2', 'autoscaling'];

export interface CachingMoto extends Moto {
  /** Call this after each request that bypassed this wrapper, so that writes invalidate the cache. */
  noteCall(call: Pick<MotoCall, 'service' | 'operation'>): void;
}

export function withInstanceCache(moto: Moto): CachingMoto {
  const cache = new Map<string, Promise<unknown>>();
  const noteCall: CachingMoto['noteCall'] = ({ service, operation }) => {
    if (INSTANCE_SERVICES.includes(service) && !READ_ONLY_OPERATION.test(operation)) cache.clear();
  };
  const call = (request: MotoCall) => {
    if (request.operation !== 'DescribeInstances') return moto.call(request).finally(() => noteCall(request));
    const key = JSON.stringify(request);
    const response = cache.get(key) ?? moto.call(request);
    cache.set(key, response);
    response.catch(() => cache.delete(key));
    return response;
  };
  return { ...moto, call, noteCall };
}

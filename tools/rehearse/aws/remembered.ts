/**
 * Caches moto's DescribeInstances responses until the next EC2 or Auto Scaling write. Without the cache, polling twice
 * a second uses a quarter of a CPU core.
 */

import type { Moto, MotoCall } from '../../moto/moto.ts';

const ONLY_READS = /^(Describe|Get|List)/;
const WITH_INSTANCES = ['ec2', 'autoscaling'];

export interface RememberingMoto extends Moto {
  /** Call this after each request that bypassed this wrapper, so that writes invalidate the cache. */
  noteCall(call: Pick<MotoCall, 'service' | 'operation'>): void;
}

export function rememberInstances(moto: Moto): RememberingMoto {
  const answers = new Map<string, Promise<unknown>>();
  const noteCall: RememberingMoto['noteCall'] = ({ service, operation }) => {
    if (WITH_INSTANCES.includes(service) && !ONLY_READS.test(operation)) answers.clear();
  };
  const call = (asked: MotoCall) => {
    if (asked.operation !== 'DescribeInstances') return moto.call(asked).finally(() => noteCall(asked));
    const key = JSON.stringify(asked);
    const answer = answers.get(key) ?? moto.call(asked);
    answers.set(key, answer);
    answer.catch(() => answers.delete(key));
    return answer;
  };
  return { ...moto, call, noteCall };
}

/** Moto's list of instances, kept until somebody changes one: asked twice a second, it would take a quarter of a processor. */

import type { Moto, MotoCall } from '../../moto/moto.ts';

const ONLY_READS = /^(Describe|Get|List)/;
const WITH_INSTANCES = ['ec2', 'autoscaling'];

export interface RememberingMoto extends Moto {
  /** Is told of each call that has reached moto another way, once it is answered. */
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

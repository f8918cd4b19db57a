/** Finds the changes that interrupt service, for `npm run review` and `picl-idp deploy`. */

import { type BeforeAfter, environmentOf, pairResources } from '../guard/before-after.ts';

export interface Interruption {
  readonly environment: string;
  /** A sentence that names the change. */
  readonly what: string;
  /** Sentences that say who is affected, and how. */
  readonly effect: string;
}

export function findInterruptions(stackSets: BeforeAfter, _options = { hasNewImages: false }): readonly Interruption[] {
  return pairResources(stackSets, 'AWS::RDS::DBInstance')
    .filter(({ old, now }) => old['DBInstanceClass'] !== now['DBInstanceClass'])
    .map(({ stack, now }) => ({
      environment: environmentOf(stack),
      what: `Aurora instance ${now['DBInstanceIdentifier']} restarts.`,
      effect: 'While the writer restarts, users in every region get 503 for writes.',
    }));
}

/** Resolves the Cassandra cluster that a command targets, from an environment name or a `--ring` file. */

import type { Endpoint } from '../../../app/cli/options.ts';
import { ClusterRefused } from '../../../app/platform/concurrency/wait-for-condition.ts';
import type { ClusterTarget } from './target.ts';

export interface TargetOptions {
  readonly environment: string | undefined;
  /** Path of a JSON file that describes the cluster. */
  readonly ring?: string | undefined;
  readonly contact?: Endpoint | undefined;
  /** A lost region, in which no AWS service is called. @default - none */
  readonly lostRegion?: string;
}

/** @throws ClusterRefused unless exactly one of `environment` and `ring` is set; errors from loading it. */
export async function openTarget(options: TargetOptions): Promise<ClusterTarget> {
  const { environment, ring, ...connectionOptions } = options;
  requireSingleTarget(options);
  if (ring !== undefined) {
    const { ringFileTarget } = await import('./ring-file.ts');
    return ringFileTarget(ring, { contact: undefined, ...connectionOptions });
  }
  const [{ environmentTarget }, { loadEnvironment }] = await Promise.all([
    import('./environment-target.ts'),
    import('../../project/environments.ts'),
  ]);
  return environmentTarget(loadEnvironment(environment ?? ''), connectionOptions);
}

/** @throws ClusterRefused unless exactly one of `environment` and `ring` is set. */
export function requireSingleTarget({ environment, ring }: Pick<TargetOptions, 'environment' | 'ring'>): void {
  if ((environment === undefined) !== (ring === undefined)) return;
  throw new ClusterRefused(
    'specify either an environment (--environment ENV for npx picl-idp region) or --ring FILE, but not both',
  );
}

/** Filters the caller's environment variables for commands that run in the sandbox. */

import { withoutAwsSettings } from '../moto/moto.ts';

/**
 * Removes AWS and proxy variables, which would send requests elsewhere. They are deleted because the AWS CLI rejects
 * empty values.
 */
export function sandboxEnvironment(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const others = Object.entries(withoutAwsSettings(environment)).filter(
    ([name]) => !/^(https?|all)_proxy$/i.test(name),
  );
  return Object.fromEntries(others);
}

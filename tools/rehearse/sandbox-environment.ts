/** Filters the caller's environment variables for commands that run inside a rehearsal (the local emulation of AWS). */

import { withoutAwsSettings } from '../moto/moto.ts';

/**
 * Removes AWS and proxy variables, which would direct requests away from the emulated services. Setting them to empty
 * strings would not work, because the AWS CLI rejects empty values.
 */
export function sandboxEnvironment(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const keptVariables = Object.entries(withoutAwsSettings(environment)).filter(
    ([name]) => !/^(https?|all)_proxy$/i.test(name),
  );
  return Object.fromEntries(keptVariables);
}

/** A test service whose argument selects how it fails during startup or shutdown. */

import { runService } from '../../../../app/platform/process/lifecycle.ts';
import { ConfigError } from '../../../../app/platform/settings/config.ts';

const scenario = process.argv[2];

await runService({
  name: 'service',
  logLevel: 'info',
  start: async ({ log }) => {
    if (scenario === 'misconfigured') throw new ConfigError(['A_PORT: is missing', 'A_PROT: is no setting']);
    if (scenario === 'unable') throw new Error('no room');
    const alive = setInterval(() => undefined, 1000);
    setTimeout(() => {
      log.info('started');
      if (scenario === 'thrower') throw new Error('thrown later');
      if (scenario === 'rejecter') void Promise.reject(new Error('thrown later'));
    }, 1);
    return {
      stop: async () => {
        if (scenario === 'stuck') await new Promise(() => undefined);
        if (scenario === 'clumsy') throw new Error('cannot stop');
        clearInterval(alive);
      },
    };
  },
});

/** Test child process that logs one line and exits. */

import { createLogger } from '../../../../app/platform/log/log.ts';

createLogger({ service: 'keysigner' }).info('stopping');

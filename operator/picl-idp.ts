#!/usr/bin/env node
/** Entry point of the operator CLI: `picl-idp COMMAND`. */

import { runCommandLine } from '../app/operator/command-line.ts';
import { serviceCommands } from '../app/operator/commands.ts';
import { clusterCommand } from './cluster/command.ts';
import { costCommand } from './cost/command.ts';
import { doctorCommand } from './doctor/command.ts';
import { environmentKeysCommand } from './keys/command.ts';
import { logsOfEnvironmentsCommand } from './logs/command.ts';
import { regionCommand } from './region/command.ts';
import { ringCommand } from './ring/command.ts';

await runCommandLine(
  'Operates the identity service: AWS account, secrets and keys, Cassandra cluster and schema, storage nodes and their users, and cost.',
  [
    ...serviceCommands(
      environmentKeysCommand(),
      clusterCommand(),
      ringCommand(),
      regionCommand(),
      logsOfEnvironmentsCommand(),
    ),
    ...[costCommand(), doctorCommand()],
  ],
);

#!/usr/bin/env node
/** Entry point of the operator CLI: `picl-idp COMMAND`. */

import { runCommandLine } from '../app/cli/command-line.ts';
import { serviceCommands } from '../app/cli/commands.ts';
import { operatorPolicyCommand } from './account-setup/command.ts';
import { backupsCommand } from './backups/command.ts';
import { clusterCommand } from './cassandra/cluster/command.ts';
import { regionCommand } from './cassandra/region/command.ts';
import { ringCommand } from './cassandra/ring/command.ts';
import { costCommand } from './cost/command.ts';
import { deployCommand } from './deploy/command.ts';
import { doctorCommand } from './doctor/command.ts';
import { escrowCommand } from './escrow/command.ts';
import { initCommand } from './init/command.ts';
import { environmentKeysCommand } from './keys/command.ts';
import { environmentLogsCommand } from './logs/command.ts';
import { syncCommand } from './mysql/sync/command.ts';
import { projectCommands } from './project/commands.ts';
import { withEnvironmentOption } from './remote/environment-option.ts';
import { smokeTestCommand } from './smoke-test/command.ts';
import { storeCommand } from './store/command.ts';

await runCommandLine(
  'Operates the identity service: AWS account, secrets and keys, Cassandra cluster and schema, storage nodes and their users, and cost.',
  [
    ...serviceCommands(
      environmentKeysCommand(),
      clusterCommand(),
      ringCommand(),
      regionCommand(),
      storeCommand(),
      environmentLogsCommand(),
    ).map(withEnvironmentOption),
    ...[
      initCommand(),
      syncCommand(),
      backupsCommand(),
      escrowCommand(),
      costCommand(),
      doctorCommand(),
      deployCommand(),
      smokeTestCommand(),
      operatorPolicyCommand(),
      ...projectCommands(),
    ],
  ],
);

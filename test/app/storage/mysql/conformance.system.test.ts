/** Runs the conformance suites and the model-based test on real MySQL, with three dbwriters. */

import { afterAll, beforeAll, test } from '@jest/globals';
import { emptyDatabase, openMysqlBacking, useMysql } from '../../../support/mysql.ts';
import { openStoreFixture } from '../../../support/store-fixture.ts';
import { describeAccountLimits } from '../account-limits-conformance.ts';
import { describeAssignments } from '../assignment-conformance.ts';
import { describeStoreConformance } from '../conformance.ts';
import { describeDeviceCommands } from '../device-command-conformance.ts';
import { describeMailOperations } from '../mail-conformance.ts';
import { expectMatchesModel } from '../model-walk.ts';
import { describeOperatorCommands } from '../operator-conformance.ts';
import { describeSignOut } from '../sign-out-conformance.ts';
import { describePruning } from '../sql/pruning-conformance.ts';
import { describeAccountOperations } from '../store-conformance.ts';
import { describeLimitsAndEvents, describeTokenOperations } from '../token-conformance.ts';

const server = useMysql();
let backing: Awaited<ReturnType<typeof openMysqlBacking>>;
beforeAll(async () => {
  backing = await openMysqlBacking(server());
});
afterAll(() => backing.close());

const open = async () => ({ ...backing, close: () => emptyDatabase(server()) });
const openFixture = async () => openStoreFixture({ backing: await open() });

describeAccountOperations('MySQL', open);
describeTokenOperations('MySQL', open);
// One of these tests closes its store.
describeLimitsAndEvents('MySQL', () => emptyDatabase(server()).then(() => openMysqlBacking(server())));
describeMailOperations('MySQL', open);
describeAssignments('MySQL', open);
describeOperatorCommands('MySQL', open);
describePruning('MySQL', open);
describeStoreConformance('MySQL', openFixture);
describeDeviceCommands('MySQL', openFixture);
describeSignOut('MySQL', open);
describeAccountLimits('MySQL', open);

test('the MySQL store matches the reference model', () => expectMatchesModel(() => backing.store, { runs: 30 }));

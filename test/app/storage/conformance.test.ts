/** Runs the command-level conformance suites on SQLite. */

import { openStoreFixture } from '../../support/store-fixture.ts';
import { describeStoreConformance } from './conformance.ts';
import { describeDeviceCommands } from './device-command-conformance.ts';

describeStoreConformance('SQLite', () => openStoreFixture());
describeDeviceCommands('SQLite', () => openStoreFixture());
describeStoreConformance('SQLite behind a dbwriter', () => openStoreFixture({ remote: true }));

/** Column mappings for the assignment and storage node tables. */

import {
  bigNumber,
  type Column,
  createPartialRowWriter,
  createRowReader,
  createRowWriter,
  flag,
  number,
  text,
} from '../mapping.ts';

/** Number of previous client states to retain. Older ones are dropped. */
const CLIENT_STATES_MAX = 100;

const oldClientStates: Column<readonly string[]> = {
  name: 'old_client_states',
  read: (value) => (typeof value === 'string' ? value.split(' ').filter(Boolean) : []),
  write: (states) => states.slice(-CLIENT_STATES_MAX).join(' '),
  empty: "''",
};

export const ASSIGNMENT = {
  uid: number('uid'),
  node: text('node'),
  generation: bigNumber('generation'),
  keysChangedAt: bigNumber('keys_changed_at'),
  clientState: text('client_state'),
  oldClientStates,
  placedAt: number('placed_at'),
  isUnassigned: flag('unassigned'),
  changeId: text('change_id'),
};
export const assignmentRecord = createRowReader(ASSIGNMENT);
export const assignmentValues = createRowWriter(ASSIGNMENT);

export const NODE = {
  node: text('node'),
  capacity: number('capacity'),
  closed: flag('closed'),
  down: flag('down'),
  revokedAt: number('revoked_at'),
};
export const nodeRecord = createRowReader(NODE);
export const nodeValues = createPartialRowWriter(NODE);

/** Columns of the purge queue, which lists the obsolete data that users left on storage nodes. */
export const PURGE_ENTRY = {
  cursor: text('cursor'),
  email: text('email'),
  uid: number('uid'),
  node: text('node'),
  generation: bigNumber('generation'),
  keysChangedAt: bigNumber('keys_changed_at'),
  clientState: text('client_state'),
};
export const purgeEntryRecord = createRowReader(PURGE_ENTRY);
export const purgeEntryValues = createRowWriter(PURGE_ENTRY);

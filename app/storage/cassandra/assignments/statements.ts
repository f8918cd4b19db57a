/**
 * CQL statements for storage nodes and the assignment of users to them. Parameters are named after their columns;
 * a `seen_` parameter is the expected value in an LWT condition.
 */

import { insertClause, namesOf, selectList, setClause } from '../mapping.ts';
import { ASSIGNMENT, NODE, PURGE_ENTRY } from './columns.ts';

const NODES_MAX = 1000;

export const ASSIGNMENT_STATEMENTS = {
  // picl_claims.assignments
  readAssignment: `SELECT ${selectList(ASSIGNMENT)} FROM picl_claims.assignments WHERE service = :service AND email = :email`,
  createAssignment: `UPDATE picl_claims.assignments SET ${setClause(ASSIGNMENT)} WHERE service = :service AND email = :email
    IF change_id = null`,
  changeAssignment: `UPDATE picl_claims.assignments SET ${setClause(ASSIGNMENT)} WHERE service = :service AND email = :email
    IF change_id = :seen_change_id`,
  dropAssignment: `DELETE FROM picl_claims.assignments WHERE service = :service AND email = :email
    IF change_id = :seen_change_id`,

  // picl_claims.numbers: global counters
  readNumber: 'SELECT number, change_id FROM picl_claims.numbers WHERE name = :name',
  createNumber: `UPDATE picl_claims.numbers SET number = :number, change_id = :change_id WHERE name = :name
    IF change_id = null`,
  changeNumber: `UPDATE picl_claims.numbers SET number = :number, change_id = :change_id WHERE name = :name
    IF change_id = :seen_change_id`,

  // picl.nodes
  readNodes: `SELECT ${selectList(NODE)}, removed FROM picl.nodes WHERE service = :service LIMIT ${NODES_MAX}`,
  writeNode: `INSERT INTO picl.nodes ${insertClause(['service', ...namesOf(NODE), 'removed'])} USING TIMESTAMP :written_at`,

  // picl.node_users
  readNodeUsers: `SELECT uid, email FROM picl.node_users
    WHERE service = :service AND node = :node AND bucket = :bucket AND uid > :after LIMIT :rows_max`,
  readNodeUser: `SELECT uid, email FROM picl.node_users
    WHERE service = :service AND node = :node AND bucket = :bucket AND uid = :uid`,
  writeNodeUser: `INSERT INTO picl.node_users ${insertClause(['service', 'node', 'bucket', 'uid', 'email'])}
    USING TIMESTAMP :written_at`,
  dropNodeUser: `DELETE FROM picl.node_users USING TIMESTAMP :written_at
    WHERE service = :service AND node = :node AND bucket = :bucket AND uid = :uid`,

  // picl.left_data: the queue of obsolete user data to purge. picl.left_days: the days that have queue entries.
  readLeftDays: 'SELECT day FROM picl.left_days WHERE service = :service AND day >= :day LIMIT :rows_max',
  writeLeftDay: `INSERT INTO picl.left_days ${insertClause(['service', 'day'])} USING TIMESTAMP :written_at`,
  dropLeftDay: 'DELETE FROM picl.left_days USING TIMESTAMP :written_at WHERE service = :service AND day = :day',
  readLeftData: `SELECT ${selectList(PURGE_ENTRY)} FROM picl.left_data WHERE service = :service AND day = :day AND cursor > :after
    LIMIT :rows_max`,
  readLeft: 'SELECT node FROM picl.left_data WHERE service = :service AND day = :day AND cursor = :cursor',
  writeLeftData: `INSERT INTO picl.left_data ${insertClause(['service', 'day', ...namesOf(PURGE_ENTRY)])} USING TIMESTAMP :written_at`,
  dropLeftData: 'DELETE FROM picl.left_data USING TIMESTAMP :written_at WHERE service = :service AND day = :day',
} as const;

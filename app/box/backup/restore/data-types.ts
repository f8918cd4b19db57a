/**
 * Keeps a user's latest choice of data types (Firefox's "engines") through a restore. The choice is in the unencrypted
 * `meta/global`. In the SQL, `main` is the backup and `present` is the data folder's database.
 */

import type { DatabaseSync } from 'node:sqlite';
import * as z from 'zod';
import { tryParseJson } from '../../../platform/text/json-depth.ts';
import { parseMetaGlobal } from '../../../services/syncstorage/lease/meta-global.ts';
import type { TypeChoice, UserPlan } from './user-plan.ts';

/** A collection's name, except for those that Sync itself needs. */
const DATA_TYPE_PATTERN = /^(?!(meta|crypto|clients)$)[\w.-]{1,32}$/;

const choiceSchema = z.looseObject({
  engines: z.record(z.string(), z.unknown()).optional(),
  declined: z.array(z.unknown()).default([]),
});

/** Devices that each choose their own data types ignore `declined`, and list what they sync in `meta/syncids`. */
export function parseChoice(metaGlobal: string, metaSyncIds: string, chosenAt: number): TypeChoice {
  const { engines = [], declined } = parseMetaGlobal(metaGlobal);
  const synced = [...engines, ...(parseMetaGlobal(metaSyncIds).engines ?? [])];
  const isDataType = (name: unknown): name is string => typeof name === 'string' && DATA_TYPE_PATTERN.test(name);
  const off = declined.filter(isDataType).filter((name) => !synced.includes(name));
  return { on: engines.filter(isDataType), off, chosenAt };
}

/**
 * A restore gives `meta/global` a new timestamp, which the next restore must not take for a new choice. This table has
 * the time of the choice for as long as the record has the timestamp `renewedAt`. Only restores use it.
 */
const CHOICES_TABLE = `CREATE TABLE IF NOT EXISTS main.restoredChoices (
  uid INTEGER PRIMARY KEY, renewedAt INTEGER NOT NULL, chosenAt INTEGER NOT NULL) STRICT`;

const metaGlobalsOf = (schema: string) =>
  `${schema}.collections JOIN ${schema}.records AS meta ON collection = number AND name = 'meta' AND id = 'global'`;

/** @returns by uid, when a device last wrote `meta/global` */
export function readChoiceTimes(database: DatabaseSync, schema: string): ReadonlyMap<number, number> {
  const hasTable = database.prepare(`SELECT 1 FROM ${schema}.sqlite_schema WHERE name = 'restoredChoices'`).get();
  const noted = `(SELECT chosenAt FROM ${schema}.restoredChoices AS noted
    WHERE noted.uid = collections.uid AND renewedAt = meta.modified)`;
  const select = `SELECT uid, ifnull(${hasTable ? noted : 'NULL'}, meta.modified) AS time FROM ${metaGlobalsOf(schema)}`;
  const rows = database.prepare(select).all();
  return new Map(rows.map(({ uid, time }) => [Number(uid), Number(time)]));
}

/** Call it once the user's timestamps are final. */
export function noteChoiceTime(database: DatabaseSync, uid: number, chosenAt: number): void {
  database.exec(CHOICES_TABLE);
  const note = `INSERT OR REPLACE INTO main.restoredChoices SELECT uid, meta.modified, ? FROM ${metaGlobalsOf('main')} WHERE uid = ?`;
  database.prepare(note).run(chosenAt, uid);
}

/** Repeats in the backup what Firefox did when the user turned data types off or on. */
export function repeatChoice(database: DatabaseSync, { uid, types: { turnedOff, turnedOn } }: UserPlan): void {
  const read = (schema: string) => {
    const row = database.prepare(`SELECT payload FROM ${metaGlobalsOf(schema)} WHERE uid = ?`).get(uid);
    return choiceSchema.safeParse(tryParseJson(String(row?.['payload']))).data;
  };
  const isOff = 'uid = ? AND name IN (SELECT value FROM json_each(?))';
  for (const sql of [
    `INSERT INTO main.deletedCollections (number) SELECT number FROM main.collections WHERE ${isOff}`,
    `DELETE FROM main.collections WHERE ${isOff}`,
  ])
    database.prepare(sql).run(uid, JSON.stringify(turnedOff));

  const restored = read('main');
  if (restored === undefined) return;
  const kept = Object.entries(restored.engines ?? {}).filter(([name]) => !turnedOff.includes(name));
  const added = Object.entries(read('present')?.engines ?? {}).filter(([name]) => turnedOn.includes(name));
  const engines = restored.engines && Object.fromEntries([...kept, ...added]);
  const declined = new Set([...restored.declined, ...turnedOff]).difference(new Set(turnedOn));
  const update = `UPDATE main.records SET payload = ?
    WHERE id = 'global' AND collection = (SELECT number FROM main.collections WHERE uid = ? AND name = 'meta')`;
  database.prepare(update).run(JSON.stringify({ ...restored, engines, declined: [...declined] }), uid);
}

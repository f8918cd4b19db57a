/** Compiles the store's queries, which are written for SQLite, to MySQL's syntax, and checks their parameters. */

import {
  type BinaryOperationNode,
  ColumnNode,
  type FunctionNode,
  MysqlQueryCompiler,
  type OnConflictNode,
  PrimitiveValueListNode,
  ReferenceNode,
  ValueNode,
} from 'kysely';

/** Scalar functions with another name in MySQL, whose `length` counts bytes. */
const FUNCTIONS: Readonly<Record<string, string>> = { length: 'char_length', max: 'greatest', min: 'least' };

/** The text columns by which accounts, credentials and users are looked up. */
const TEXT_KEYS = new Set(['normalizedEmail', 'email', 'storedId', 'sessionStoredId', 'deviceId', 'limitKey', 'node']);
/** These keys are text too, except in the token server's tables. */
const ID_KEYS = new Set(['uid', 'id']);
const NUMERIC_ID_TABLES = /`(?:users|nodes|services)`/;

/** MySQL compares text with a number numerically, so the key 0 would match almost every row. */
export function assertTextKeys(keys: readonly unknown[]): void {
  for (const key of keys)
    if (typeof key !== 'string' && key !== null) throw new TypeError(`a key must be a string, got ${typeof key}`);
}

export class StoreQueryCompiler extends MysqlQueryCompiler {
  protected override visitFunction(node: FunctionNode): void {
    super.visitFunction({ ...node, func: FUNCTIONS[node.func] ?? node.func });
  }

  /** MySQL cannot name the conflicting key, so use upserts only on tables with a single unique key. */
  protected override visitOnConflict({ updates = [] }: OnConflictNode): void {
    this.append('on duplicate key update ');
    this.compileList(updates);
  }

  protected override visitBinaryOperation(node: BinaryOperationNode): void {
    const { leftOperand: left, rightOperand: right } = node;
    const column = ReferenceNode.is(left) && ColumnNode.is(left.column) ? left.column.column.name : '';
    if (TEXT_KEYS.has(column) || (ID_KEYS.has(column) && !NUMERIC_ID_TABLES.test(this.getSql()))) {
      if (ValueNode.is(right)) assertTextKeys([right.value]);
      if (PrimitiveValueListNode.is(right)) assertTextKeys(right.values);
    }
    super.visitBinaryOperation(node);
  }

  /** mysql2 would expand an object or an array into SQL expressions. */
  protected override addParameter(parameter: unknown): void {
    if (typeof parameter === 'object' && parameter !== null)
      throw new TypeError('a SQL parameter must be a string, a number or null, got an object');
    super.addParameter(parameter);
  }
}

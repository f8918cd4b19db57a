/** Reads and serializes a list of records, one database page at a time. */

import type { Page, PageOptions, Position, Precondition, Selection, Target, Task, UserOperations } from '../ports.ts';
import type { ListRequest } from '../requests/selection.ts';
import { serializeRecord } from '../responses.ts';

/** Delimiters of the two list formats: a JSON array and newline-delimited JSON. */
export const FORMATS = {
  'application/json': { open: '[', between: ',', afterEach: '', close: ']' },
  'application/newlines': { open: '', between: '', afterEach: '\n', close: '' },
} as const;

interface ListingOptions {
  readonly users: UserOperations;
  readonly target: Target;
  readonly query: ListRequest;
  readonly type: keyof typeof FORMATS;
  readonly check: Precondition;
}

export class Listing {
  /** The collection's last-modified time, from the same snapshot as the first page that was read. */
  lastModified = 0;
  count = 0;
  isDone = false;
  readonly #options: ListingOptions;
  readonly #limit: number;
  #selection: Selection;
  #after: Position | undefined;
  #isChecked = false;
  #isFollowed = false;

  constructor(options: ListingOptions) {
    const { selection, limit = Number.MAX_SAFE_INTEGER } = options.query;
    this.#options = options;
    this.#limit = limit;
    this.#selection = selection;
    this.#after = selection.after;
  }

  /** Checks the precondition, and returns the start of the response. */
  *first(): Task<Buffer> {
    const { query, type } = this.#options;
    const { open, close } = FORMATS[type];
    if (query.skip > 0) this.#after = yield* this.#seek(undefined, query.skip);
    const isEmpty = query.limit === 0 || (query.skip > 0 && this.#after === undefined);
    if (!isEmpty) return yield* this.#nextPage(open);
    if (!this.#isChecked) yield* this.#read(undefined, { limit: 1, withPayloads: false });
    this.#after = undefined;
    this.isDone = true;
    return Buffer.from(open + close);
  }

  /** Returns the next part of the response, which is empty only at the end. */
  *next(): Task<Buffer> {
    for (;;) {
      const bytes = yield* this.#nextPage('');
      if (bytes.length > 0 || this.isDone) return bytes;
      yield;
    }
  }

  /** Whether the limit may cut the list short. */
  mayHaveNextOffset(): boolean {
    return this.#options.query.limit !== undefined && this.#after !== undefined;
  }

  /** @returns the position of the last record within the limit, or undefined if no records follow it */
  *findNextOffset(): Task<Position | undefined> {
    if (this.isDone && this.#isFollowed) return this.#after;
    const until = this.isDone ? this.#after : yield* this.#seek(this.#after, this.#limit - this.count);
    if (until === undefined || (yield* this.#seek(until, 1)) === undefined) return undefined;
    // Stop at the offset sent in the header, even if records expire or change during streaming. Otherwise the client's
    // next request would return some records again.
    this.#selection = { ...this.#selection, until };
    return until;
  }

  *#nextPage(start: string): Task<Buffer> {
    const { isFull } = this.#options.query;
    const { between, afterEach, close } = FORMATS[this.#options.type];
    const options = { limit: this.#limit - this.count, withPayloads: isFull };
    const { records, next, isFollowed = false } = yield* this.#read(this.#after, options);
    const texts = [start];
    for (const record of records) {
      const text = isFull ? serializeRecord(record) : JSON.stringify(record.id);
      texts.push(this.count > 0 ? between : '', text, afterEach);
      this.count += 1;
    }
    this.#after = next;
    this.#isFollowed = isFollowed;
    this.isDone = next === undefined || this.count === this.#limit;
    if (this.isDone) texts.push(close);
    // Every further concatenation would copy the whole page.
    return Buffer.from(texts.join(''));
  }

  /** @returns the position of the last of `count` records after `start`, or undefined if there are fewer */
  *#seek(start: Position | undefined, count: number): Task<Position | undefined> {
    let after = start;
    let remaining = count;
    for (;;) {
      const { records, next } = yield* this.#read(after, { limit: remaining, withPayloads: false });
      after = next;
      remaining = remaining - records.length;
      if (after === undefined || remaining === 0) return after;
      yield;
    }
  }

  #read(after: Position | undefined, options: PageOptions): Task<Page> {
    const { users, target, check } = this.#options;
    return users.page(target, { ...this.#selection, after }, options, (modified) => {
      if (this.#isChecked) return;
      check(modified);
      this.#isChecked = true;
      this.lastModified = modified;
      // Exclude records that change during streaming, because they are newer than the response's `X-Last-Modified`.
      const older = Math.min(this.#selection.older ?? Number.MAX_SAFE_INTEGER, modified + 1);
      this.#selection = { ...this.#selection, older };
    });
  }
}

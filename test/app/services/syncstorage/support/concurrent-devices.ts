/** One user's devices, which write and poll concurrently through unreliable instances, and the model they must fit. */

import { expect } from '@jest/globals';
import type { SendRequest, StorageResponse } from './storage-service.ts';

const PATH = '/storage/history';
const RECORDS_PER_REQUEST = 5;

/** Resolves to undefined if the request's outcome is unknown. */
export type TrySend = (...request: Parameters<SendRequest>) => Promise<StorageResponse | undefined>;

/** The records of one upload or batch. Their payload is its index. */
interface Group {
  readonly size: number;
  state: 'uncommitted' | 'unknown' | 'acknowledged';
  time?: number;
}

interface Listed {
  readonly id: string;
  readonly payload: string;
  readonly modified: number;
}

const timeOf = ({ headers }: StorageResponse) => Number(headers['x-last-modified']);

export class ConcurrentDevices {
  /** The timestamps of all acknowledged writes. */
  readonly times = new Set<number>();
  readonly #groups: Group[] = [];
  readonly #polled = new Map<string, Listed>();
  /** The counter values that were acknowledged. */
  readonly #increments = new Set<number>();
  #polledUpTo = 0;
  /** The latest timestamp that any device has received. */
  #latest = 0;

  /** Uploads new records, as a batch if there are several requests. */
  async upload(send: TrySend, requests: number): Promise<void> {
    const group: Group = { size: requests * RECORDS_PER_REQUEST, state: 'uncommitted' };
    const payload = String(this.#groups.push(group) - 1);
    const body = (part: number) =>
      Array.from({ length: RECORDS_PER_REQUEST }, (_, index) => ({ id: `${payload}-${part}-${index}`, payload }));
    let batch = 'true';
    for (let part = 1; part < requests; part += 1) {
      const staged = await send('POST', `${PATH}?batch=${batch}`, { body: body(part) });
      if (staged === undefined) return;
      expect(staged.status).toBe(202);
      ({ batch } = staged.json as { batch: string });
    }
    group.state = 'unknown';
    const earlier = this.#latest;
    const response = await send('POST', `${PATH}?batch=${batch}&commit=true`, { body: body(0) });
    if (response === undefined) return;
    group.time = this.#acknowledge(response, earlier);
    group.state = 'acknowledged';
  }

  /** Increments a counter with three racing conditional writes. */
  async race(send: TrySend): Promise<void> {
    const read = await send('GET', '/storage/meta/counter');
    if (read === undefined) return;
    const { payload, modified } = read.status === 404 ? { payload: '0', modified: 0 } : (read.json as Listed);
    const value = Number(payload) + 1;
    expect(value).toBeGreaterThan(Math.max(0, ...this.#increments));
    const write = { body: { payload: String(value) }, headers: { 'x-if-unmodified-since': modified.toFixed(2) } };
    const earlier = this.#latest;
    for (const response of await Promise.all([1, 2, 3].map(() => send('PUT', '/storage/meta/counter', write)))) {
      if (response === undefined || response.status === 412) continue;
      this.#acknowledge(response, earlier);
      expect(this.#increments).not.toContain(value);
      this.#increments.add(value);
    }
  }

  /** Reads what is new. It must consist of whole groups, and complete all that were acknowledged before. */
  async poll(send: TrySend): Promise<void> {
    const due = this.#groups.map(({ time }) => time);
    const response = await send('GET', `${PATH}?full=1&newer=${this.#polledUpTo.toFixed(2)}`);
    if (response === undefined) return;
    expect(response.status).toBe(200);
    expect(timeOf(response)).toBeGreaterThanOrEqual(this.#polledUpTo);
    this.#polledUpTo = timeOf(response);
    this.#latest = Math.max(this.#latest, this.#polledUpTo);
    for (const [index, records] of Map.groupBy(response.json as Listed[], ({ payload }) => Number(payload))) {
      expect(this.#groups[index]).toMatchObject({
        size: records.length,
        state: expect.not.stringMatching('uncommitted'),
      });
      expect(new Set(records.map(({ modified }) => modified)).size).toBe(1);
      for (const record of records) this.#polled.set(record.id, record);
    }
    expect(
      due.filter((time, index) => time !== undefined && this.#polled.get(`${index}-0-0`)?.modified !== time),
    ).toEqual([]);
  }

  /** Checks that polling has found exactly what is stored. Call it once all requests have ended. */
  async verify(send: SendRequest): Promise<void> {
    await this.race(send);
    await this.poll(send);
    const stored = (await send('GET', `${PATH}?full=1`)).json as Listed[];
    expect(Object.fromEntries(stored.map((record) => [record.id, record]))).toEqual(Object.fromEntries(this.#polled));
    expect(this.#increments.size).toBeGreaterThan(1);
  }

  #acknowledge(response: StorageResponse, earlier: number): number {
    const time = timeOf(response);
    expect(response.status).toBe(200);
    expect(time).toBeGreaterThan(earlier);
    expect(this.times).not.toContain(time);
    this.times.add(time);
    this.#latest = Math.max(this.#latest, time);
    return time;
  }
}

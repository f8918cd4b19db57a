/**
 * Models of how desktop Firefox (modules/services-sync) and phones (components/sync15 in application-services) set up
 * a storage and upload to it. A record's payload is the name of its key, so a wrong key makes it unreadable.
 */

import type { SendRequest, StorageResponse } from './storage-service.ts';

/** In desktop Firefox's order. */
export const ENGINES = ['prefs', 'passwords', 'tabs', 'bookmarks', 'addons', 'forms', 'history'];
/** Desktop Firefox syncs these only if the user turns them on. */
export const OPTIONAL_ENGINES = ['addresses', 'creditcards'];
const ALL_ENGINES = [...ENGINES, ...OPTIONAL_ENGINES];
const PHONE_ENGINES = ['passwords', 'tabs', 'bookmarks', 'history'];
const META = '/storage/meta/global';
const KEYS = '/storage/crypto/keys';

interface MetaContent {
  syncID: string;
  engines?: Record<string, { syncID: string }>;
  declined: readonly string[];
}
interface Stored {
  readonly id: string;
  readonly modified: number;
  readonly payload: string;
}
type Times = Readonly<Record<string, number | undefined>>;

class RequestFailed extends Error {
  readonly status: number;
  constructor(status: number) {
    super(`status ${status}`);
    this.status = status;
  }
}

/** @returns the status of a failed request, 0 for a network error, or undefined */
async function failureOf(work: Promise<unknown>): Promise<number | undefined> {
  try {
    await work;
    return undefined;
  } catch (error) {
    if (error instanceof RequestFailed) return error.status;
    throw error;
  }
}

/** Resolves to undefined after a network error. */
export type Transport = (...request: Parameters<SendRequest>) => Promise<StorageResponse | undefined>;

export abstract class SimulatedDevice {
  /** The record ids of each engine. */
  readonly records = new Map<string, Set<string>>();
  enabled: readonly string[];
  readonly name: string;
  protected readonly declined: readonly string[];
  /** The engines whose record this device believes the server to have. */
  protected readonly uploaded = new Set<string>();
  readonly #transport: Transport;
  #idCount = 0;

  constructor(name: string, transport: Transport, declined: readonly string[]) {
    this.name = name;
    this.#transport = transport;
    this.declined = declined;
    this.enabled = ENGINES.filter((engine) => !declined.includes(engine));
    for (const engine of ['clients', ...ALL_ENGINES]) this.records.set(engine, new Set([name]));
  }

  /** @param only the engines of a partial sync */
  async sync(only?: readonly string[]): Promise<void> {
    await failureOf(this.runSync(only));
  }

  /** Forgets what the device keeps only in memory. */
  restart(): void {}

  protected abstract runSync(only: readonly string[] | undefined): Promise<void>;

  protected newId(): string {
    this.#idCount += 1;
    return `${this.name}${this.#idCount}`;
  }

  protected async call<Body>(method: Parameters<SendRequest>[0], path: string, body?: unknown, since?: number) {
    const headers: Record<string, string> = since === undefined ? {} : { 'x-if-unmodified-since': String(since) };
    const response = await this.#transport(method, path, { body, headers });
    if (response?.status === 404) return undefined;
    if (response?.status !== 200) throw new RequestFailed(response?.status ?? 0);
    return response.json as Body;
  }

  protected async readTimes(): Promise<Times> {
    return (await this.call<Times>('GET', '/info/collections')) ?? {};
  }

  protected async putMeta(content: MetaContent, since: number): Promise<number> {
    return (await this.call<number>('PUT', META, { payload: JSON.stringify(content) }, since)) ?? 0;
  }

  /** @returns whether all records were readable */
  protected async download(engine: string, key: string | undefined): Promise<boolean> {
    const records = (await this.call<Stored[]>('GET', `/storage/${engine}?full=1`)) ?? [];
    const readable = records.filter(({ payload }) => payload === key);
    for (const { id } of readable) this.records.get(engine)?.add(id);
    return readable.length === records.length;
  }

  /** Uploads the device's own record, once after each reset. */
  protected async upload(engine: string, key: string | undefined, since: number): Promise<void> {
    if (this.uploaded.has(engine)) return;
    await this.call('POST', `/storage/${engine}?batch=true&commit=true`, [{ id: this.name, payload: key }], since);
    this.uploaded.add(engine);
  }
}

interface CachedMeta {
  readonly content: MetaContent;
  modified: number;
  /** Firefox never downloads a record again that it has created and not yet finished. */
  isNew?: boolean;
  isChanged?: boolean;
}

export class SimulatedDesktop extends SimulatedDevice {
  #syncId = this.newId();
  #meta: CachedMeta | undefined;
  #metaTime: number | undefined;
  #keys: Stored | undefined;
  readonly #engineIds = new Map<string, string>();
  #turnedOn: readonly string[] = [];

  /** Ticks checkboxes in the Sync settings. */
  turnOn(engines: readonly string[]): void {
    this.#turnedOn = engines;
  }

  protected async runSync(only: readonly string[] | undefined): Promise<void> {
    const times = await this.readTimes();
    await this.#setUp(times);
    let mustBackOff = (await failureOf(this.#syncEngine('clients', times))) === 503;
    const meta = await this.#requireMeta();
    this.#adoptEnabledEngines(meta);
    for (const engine of this.enabled.filter((name) => only?.includes(name) ?? true)) {
      if ((await failureOf(this.#syncEngine(engine, times))) === 503) mustBackOff = true;
      if (mustBackOff) break;
    }
    if (!meta.isNew && !meta.isChanged) return;
    meta.modified = await this.putMeta(meta.content, meta.modified);
    Object.assign(meta, { isNew: false, isChanged: false });
  }

  override restart(): void {
    this.#meta = undefined;
    this.#metaTime = undefined;
    this.#keys = undefined;
  }

  #reset(): void {
    this.#syncId = this.newId();
    this.#meta = undefined;
    this.uploaded.clear();
    this.records.set('clients', new Set([this.name]));
  }

  async #getMeta(): Promise<CachedMeta | undefined> {
    if (this.#meta !== undefined) return this.#meta;
    const record = await this.call<Stored>('GET', META);
    this.#meta = record && { content: JSON.parse(record.payload), modified: record.modified };
    return this.#meta;
  }

  async #requireMeta(): Promise<CachedMeta> {
    const meta = await this.#getMeta();
    if (meta === undefined) throw new RequestFailed(404);
    return meta;
  }

  async #createMeta(): Promise<void> {
    const content = { syncID: this.#syncId, declined: this.declined };
    this.#meta = { content, modified: await this.putMeta(content, 0), isNew: true };
  }

  async #setUp(times: Times): Promise<void> {
    let meta = await this.#getMeta();
    if (times['meta'] !== this.#metaTime && !meta?.isNew) {
      this.#meta = undefined;
      meta = await this.#getMeta();
      if (meta === undefined) await this.#createMeta();
      this.#metaTime = times['meta'];
    }
    if (meta === undefined) return this.#startAfresh();
    if (meta.content.syncID === this.#syncId) return this.#updateKeys(times);
    this.#reset();
    this.#keys = undefined;
    this.#syncId = meta.content.syncID;
    await this.#updateKeys(times);
    await this.#setUp(await this.readTimes());
  }

  async #updateKeys({ crypto }: Times): Promise<void> {
    const known = this.#keys;
    if (crypto !== undefined && known !== undefined && crypto <= known.modified) return;
    const keys = crypto === undefined ? undefined : await this.call<Stored>('GET', KEYS);
    if (keys === undefined) return this.#startAfresh();
    if (known !== undefined && known.payload !== keys.payload) this.#reset();
    this.#keys = keys;
  }

  async #startAfresh(): Promise<void> {
    this.#reset();
    this.#keys = undefined;
    await this.call('DELETE', '/storage');
    await this.#createMeta();
    await this.call('PUT', KEYS, { payload: this.newId() }, 0);
    await this.readTimes();
    this.#keys = await this.call<Stored>('GET', KEYS);
    if (this.#keys === undefined) throw new RequestFailed(404);
  }

  #adoptEnabledEngines({ isNew, content: { engines, declined } }: CachedMeta): void {
    if (isNew || engines === undefined) return;
    const isOn = (engine: string) => engine in engines || this.#turnedOn.includes(engine);
    const listed = ALL_ENGINES.filter((engine) => isOn(engine) && !declined.includes(engine));
    this.#turnedOn = [];
    const isAlone = this.records.get('clients')?.size === 1;
    if (!isAlone || listed.length > 0 || declined.length > 0) this.enabled = listed;
  }

  async #syncEngine(engine: string, times: Times): Promise<void> {
    const meta = await this.#requireMeta();
    const listed = meta.content.engines?.[engine];
    const { syncID } = listed ?? { syncID: this.newId() };
    if (this.#engineIds.get(engine) !== syncID) this.uploaded.delete(engine);
    this.#engineIds.set(engine, syncID);
    if (listed === undefined) {
      await this.call('DELETE', `/storage/${engine}`);
      meta.content.engines = { ...meta.content.engines, [engine]: { syncID } };
      meta.isChanged = true;
    }
    const key = this.#keys?.payload;
    if (times[engine] !== undefined) await this.download(engine, key);
    await this.upload(engine, key, times[engine] ?? 0);
  }
}

export class SimulatedPhone extends SimulatedDevice {
  readonly #syncIds = new Map<string, string>();

  protected async runSync(): Promise<void> {
    const state = (await this.#readSetup()) ?? (await this.#startAfresh());
    if (state === undefined) return;
    const { times, meta, key } = state;
    for (const engine of ['clients', ...PHONE_ENGINES].filter((name) => !meta.declined.includes(name))) {
      const syncIds = `${meta.syncID} ${meta.engines?.[engine]?.syncID}`;
      if (this.#syncIds.get(engine) !== syncIds) this.uploaded.delete(engine);
      this.#syncIds.set(engine, syncIds);
      // One unreadable record fails the whole engine.
      if (await this.download(engine, key)) await this.upload(engine, key, times[engine] ?? 0);
    }
  }

  #newEngines(declined: readonly string[]) {
    const names = ['clients', ...ENGINES].filter((name) => !declined.includes(name));
    return Object.fromEntries(names.map((name) => [name, { syncID: this.newId() }]));
  }

  /** Completes a list that lacks engines. @returns undefined if the storage needs a fresh start */
  async #readSetup() {
    await this.call('GET', '/info/configuration');
    const times = await this.readTimes();
    const record = await this.call<Stored>('GET', META);
    if (record === undefined) return undefined;
    const stored: MetaContent = JSON.parse(record.payload);
    const meta = { ...stored, engines: { ...this.#newEngines(stored.declined), ...stored.engines } };
    const lacksEngines = Object.keys(meta.engines).length > Object.keys(stored.engines ?? {}).length;
    if (lacksEngines) await this.putMeta(meta, record.modified);
    const keys = await this.call<Stored>('GET', KEYS);
    return keys && { times, meta, key: keys.payload };
  }

  async #startAfresh() {
    await this.call('DELETE', '');
    await this.putMeta({ syncID: this.newId(), engines: this.#newEngines(this.declined), declined: this.declined }, 0);
    await this.call('PUT', KEYS, { payload: this.newId() }, 0);
    return this.#readSetup();
  }
}

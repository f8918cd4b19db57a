/** A simulated desktop Firefox that merges saved passwords as version 153 does (engines.sys.mjs and passwords.sys.mjs). */

import { SimulatedDesktop } from './simulated-devices.ts';

const PASSWORDS = '/storage/passwords';

interface Login {
  readonly password: string;
  /** `timePasswordChanged`, in seconds. */
  readonly changedAt: number;
}

interface Listed {
  readonly id: string;
  readonly modified: number;
  readonly payload: string;
}

export class PasswordDesktop extends SimulatedDesktop {
  readonly logins = new Map<string, Login>();
  /** When it uploaded each password. Uploads after a reset of its Sync state are left out. */
  readonly uploadTimes = new Map<string, number>();
  /** Seconds since the epoch. */
  now: () => number = () => 0;
  readonly #changedIds = new Set<string>();
  #lastSync = 0;

  change(id: string, password: string): void {
    this.logins.set(id, { password, changedAt: this.now() });
    this.#changedIds.add(id);
  }

  protected override async download(engine: string, key: string | undefined): Promise<boolean> {
    return engine === 'passwords' || super.download(engine, key);
  }

  /** For passwords, this is the whole engine. @param since the collection's timestamp at the start of the sync, or 0 */
  protected override async upload(engine: string, key: string | undefined, since: number): Promise<void> {
    if (engine !== 'passwords') return super.upload(engine, key, since);
    if (!this.uploaded.has(engine)) this.#lastSync = 0;
    this.uploaded.add(engine);
    const isReset = this.#lastSync === 0;
    const outgoing = new Set(isReset ? this.logins.keys() : this.#changedIds);
    if (since === 0 || since > this.#lastSync) {
      const records = await this.call<Listed[]>('GET', `${PASSWORDS}?full=1&newer=${this.#lastSync}`);
      for (const record of records ?? []) this.#reconcile(record, key, outgoing);
      this.#lastSync = Math.max(this.#lastSync, since);
    }
    const sent = [...this.logins].filter(([id]) => outgoing.has(id));
    if (sent.length === 0) return;
    // Each upload has another IV.
    const body = sent.map(([id, login]) => ({ id, payload: JSON.stringify({ ...login, key, iv: this.newId() }) }));
    const result = await this.call<{ modified: number }>('POST', `${PASSWORDS}?batch=true&commit=true`, body, since);
    this.#lastSync = result?.modified ?? 0;
    for (const [id, login] of sent) {
      if (this.logins.get(id) === login) this.#changedIds.delete(id);
      if (!isReset) this.uploadTimes.set(login.password, this.now());
    }
  }

  #reconcile({ id, modified, payload }: Listed, key: string | undefined, outgoing: Set<string>): void {
    const remote: Login & { readonly key: string } = JSON.parse(payload);
    if (remote.key !== key) return;
    const local = this.logins.get(id);
    if (local === undefined) this.logins.set(id, { password: remote.password, changedAt: remote.changedAt });
    else if (local.password === remote.password) {
      if (local.changedAt === remote.changedAt) outgoing.delete(id);
    } else if (!outgoing.has(id) || modified > local.changedAt) {
      // `LoginHelper.buildModifiedLogin` ignores the record's own time.
      this.logins.set(id, { password: remote.password, changedAt: this.now() });
    }
  }
}

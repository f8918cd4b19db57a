/** A simulated device whose requests are sent only when the test says so. */

import type { Clock } from '../../../../../app/platform/concurrency/waiting.ts';
import type { SimulatedDesktop, SimulatedDevice, SimulatedPhone } from './simulated-devices.ts';
import type { SendRequest } from './storage-service.ts';

export type Kind = typeof SimulatedDesktop | typeof SimulatedPhone;

const ENGINE_PATH = /^\/storage\/(?!meta|crypto)/;

/** Belongs to the device whose request is being served. There is only one at a time. */
let pauseRequest: () => Promise<void>;

/** With this clock, a request that waits for a lease polls again only when its device is told to send. */
export function steppedWaitClock(clock: { readonly ms: number }): Clock {
  return { now: () => clock.ms, sleep: () => pauseRequest() };
}

export class SteppedDevice {
  readonly device: SimulatedDevice;
  /** Whether a 503 has ended a sync in the middle of its engines. */
  wasCutShort = false;
  readonly #connect: (salt: string) => SendRequest;
  #sendRequest: SendRequest;
  #tokenCount = 0;
  #sync: Promise<unknown> | undefined;
  #arrival = Promise.withResolvers<void>();
  #release: (isOnline: boolean) => void = () => undefined;
  #isOnline = true;
  #isWaiting = false;

  constructor(name: string, kind: Kind, declined: readonly string[], connect: (salt: string) => SendRequest) {
    this.#connect = connect;
    this.#sendRequest = connect(name);
    const transport = async (...request: Parameters<SendRequest>) => {
      await this.#untilReleased();
      const response = this.#isOnline ? await this.#sendRequest(...request) : undefined;
      if (response?.status === 503 && ENGINE_PATH.test(request[1])) this.wasCutShort = true;
      return this.#isOnline ? response : undefined;
    };
    this.device = new kind(name, transport, declined);
  }

  /**
   * Sends the next requests of the running sync, or of a new one. Stops early if the service makes one wait.
   * @returns whether that sync has ended
   */
  async send(count: number, only?: readonly string[]): Promise<boolean> {
    if (this.#sync === undefined) await this.#untilNextRequest(() => this.#start(only));
    for (let sent = 0; sent < count && this.#sync !== undefined; sent += 1) {
      await this.#untilNextRequest(() => this.#release(true));
      if (this.#isWaiting) break;
    }
    return this.#sync === undefined;
  }

  renewToken(): void {
    this.#tokenCount += 1;
    this.#sendRequest = this.#connect(`${this.device.name}${this.#tokenCount}`);
  }

  /** Fails all remaining requests of the running sync. */
  async goOffline(): Promise<void> {
    while (this.#sync !== undefined) await this.#untilNextRequest(() => this.#release(false));
  }

  async restart(): Promise<void> {
    await this.goOffline();
    this.device.restart();
    this.renewToken();
  }

  #start(only: readonly string[] | undefined): void {
    this.#sync = this.device.sync(only).then(() => {
      this.#sync = undefined;
    });
  }

  async #untilReleased(): Promise<void> {
    this.#isOnline = await new Promise<boolean>((resolve) => {
      this.#release = resolve;
      this.#arrival.resolve();
    });
  }

  async #pauseRequest(): Promise<void> {
    this.#isWaiting = true;
    await this.#untilReleased();
    this.#isWaiting = false;
    if (!this.#isOnline) throw new Error('the device has disconnected');
  }

  async #untilNextRequest(proceed: () => void): Promise<void> {
    this.#arrival = Promise.withResolvers();
    pauseRequest = () => this.#pauseRequest();
    proceed();
    await Promise.race([this.#arrival.promise, this.#sync]);
  }
}

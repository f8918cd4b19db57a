/** The webhead's client for the stretcher, a dedicated password hashing process. */

import { connect, type Socket } from 'node:net';
import type { StretchedPassword } from '../../../dbwriter-protocol/values.ts';
import { stretchPassword, type VerifierVersion } from '../../../domain/accounts/verifier.ts';
import { readMessages, stretcherResponse, writeMessage } from './wire.ts';

/** A hash was refused or abandoned: the queue is full, the stretcher is down or slow, or the client disconnected. */
export class StretcherBusy extends Error {
  override readonly name = 'StretcherBusy';
}

/** The client's site (its IPv4 address or IPv6 /48) has too many hashes queued. */
export class TooManyHashes extends Error {
  override readonly name = 'TooManyHashes';
}

export interface PasswordToStretch {
  /** 64 hex characters, as is the salt. */
  readonly authPW: string;
  readonly authSalt: string;
  readonly verifierVersion: VerifierVersion;
  /** Aborting cancels the hash if it has not started. */
  readonly signal: AbortSignal;
  /**
   * The client's site. Sites are served round-robin, and each may fill only part of the queue. Undefined if the client
   * is exempt from that limit.
   */
  readonly site?: string | undefined;
}

export interface Stretcher {
  /** @throws StretcherBusy, TooManyHashes */
  stretch(password: PasswordToStretch): Promise<StretchedPassword>;
  isUp(): Promise<boolean>;
  close(): Promise<void>;
}

/**
 * The time allowed for hashing, in addition to the time in the queue. A hash takes under a second even under load. The
 * total must fit in the 30 s that clients wait for a response.
 */
const HASH_TIMEOUT_MS = 5_000;
/** Shorter than the timeout of the whole heartbeat, which would not name the stretcher. */
const PING_TIMEOUT_MS = 2500;

interface StretchedKeys {
  readonly verifyHash: string;
  /** The key for the server's layer of encryption around the user's key kB. The name comes from the onepw protocol. */
  readonly wrapwrapKey: string;
}

interface PendingCall {
  readonly resolve: (keys: StretchedKeys) => void;
  readonly reject: (error: StretcherBusy | TooManyHashes) => void;
  readonly site: string | undefined;
}

/** @param maxWaitMs the stretcher's queue timeout. */
export function connectStretcher({
  socketPath,
  maxWaitMs,
  callsMax,
}: {
  socketPath: string;
  maxWaitMs: number;
  /**
   * The limit on this process's pending calls. Above it, only sites with no pending call are admitted, up to twice the
   * limit. All clients without a site count as one site here.
   */
  callsMax: number;
}): Stretcher {
  const pending = new Map<number, PendingCall>();
  let socket: Socket | undefined;
  let lastId = 0;

  const finish = (id: number, settle: (call: PendingCall) => void) => {
    const call = pending.get(id);
    pending.delete(id);
    if (call !== undefined) settle(call);
  };

  /** Connects lazily, and reconnects after the connection is lost. */
  const open = (): Socket => {
    if (socket !== undefined) return socket;
    const newSocket = connect(socketPath);
    let cause: Error | undefined;
    newSocket.on('error', (error) => {
      cause = error;
    });
    newSocket.on('close', () => {
      socket = undefined;
      for (const id of [...pending.keys()])
        finish(id, ({ reject }) => reject(new StretcherBusy('lost the connection to the stretcher', { cause })));
    });
    readMessages(newSocket, stretcherResponse, (response) => {
      finish(response.id, ({ resolve, reject }) => {
        if ('refused' in response) reject(refusalError(response));
        else resolve({ verifyHash: response.verifyHash, wrapwrapKey: response.wrapwrapKey });
      });
    });
    socket = newSocket;
    return newSocket;
  };

  const requestHash = ({
    authPW,
    authSalt,
    verifierVersion,
    signal,
    site,
  }: PasswordToStretch & { verifierVersion: 1 | 2 }) => {
    const isSiteWaiting = () => [...pending.values()].some((call) => call.site === site);
    if (pending.size >= 2 * callsMax || (pending.size >= callsMax && isSiteWaiting()))
      throw new StretcherBusy(`more than ${callsMax} password hashes are pending`);
    lastId += 1;
    const id = lastId;
    const { promise, resolve, reject } = Promise.withResolvers<StretchedKeys>();
    pending.set(id, { resolve, reject, site });
    const cancel = (reason: string) =>
      finish(id, (call) => {
        // `gone` tells the stretcher to drop the request from its queue.
        if (socket !== undefined) writeMessage(socket, { id, gone: true });
        call.reject(new StretcherBusy(reason));
      });
    const onAbort = () => cancel('the client disconnected');
    const timer = setTimeout(() => cancel('the stretcher timed out'), maxWaitMs + HASH_TIMEOUT_MS);
    signal.addEventListener('abort', onAbort, { once: true });
    writeMessage(open(), { id, authPW, authSalt, verifierVersion, site });
    if (signal.aborted) onAbort();
    return promise.finally(() => {
      clearTimeout(timer);
      signal.removeEventListener('abort', onAbort);
    });
  };

  return {
    stretch: async (password) => {
      const { authSalt, verifierVersion } = password;
      // Version 0 is test-only and cheap, so it runs in this process.
      if (verifierVersion === 0) return hashInProcess(password);
      return { authSalt, verifierVersion, ...(await requestHash({ ...password, verifierVersion })) };
    },
    isUp: () => isResponding(socketPath),
    close: async () => {
      socket?.destroy();
    },
  };
}

/** `isOverShare` means that the client's site has used up its share of the stretcher's queue. */
function refusalError({ refused, isOverShare }: { refused: string; isOverShare: boolean }) {
  return isOverShare ? new TooManyHashes(refused) : new StretcherBusy(`the stretcher refused: ${refused}`);
}

/**
 * Ends a new connection, and waits for the stretcher to end its side. Connecting alone would prove nothing, because the
 * kernel accepts connections for a process that hangs.
 */
function isResponding(socketPath: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path: socketPath, signal: AbortSignal.timeout(PING_TIMEOUT_MS) });
    socket.on('end', () => resolve(true)).on('error', () => resolve(false));
    socket.end().resume();
  });
}

/** Hashes a password on this process's thread pool, without a queue. */
export async function hashInProcess({
  authPW,
  authSalt,
  verifierVersion,
}: PasswordToStretch): Promise<StretchedPassword> {
  const password = { authPW: Buffer.from(authPW, 'hex'), authSalt: Buffer.from(authSalt, 'hex'), verifierVersion };
  const { verifyHash, wrapwrapKey } = await stretchPassword(password);
  return {
    authSalt,
    verifierVersion,
    verifyHash: verifyHash.toString('hex'),
    wrapwrapKey: wrapwrapKey.toString('hex'),
  };
}

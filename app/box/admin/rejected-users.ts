/** The users of external accounts whom the token server has rejected recently. They are kept only in memory. */

import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { LRUCache } from 'lru-cache';
import { DAY_MS } from '../../platform/durations.ts';
import { clientIp } from '../../platform/http/client-ip.ts';
import type { RejectedUser } from './api.ts';

/** Anyone with an account can add an entry. A user who was pushed out returns with their next attempt to sync. */
const USERS_MAX = 50;
const KEPT_MS = 7 * DAY_MS;
const USER_AGENT_CHARACTERS_MAX = 255;

export interface RejectedUsers {
  add(uid: string, request: IncomingMessage): void;
  remove(uid: string): void;
  /** Newest first. */
  list(): readonly RejectedUser[];
}

/** @param proxies the number of trusted reverse proxies */
export function createRejectedUsers(proxies: number, now: () => number): RejectedUsers {
  const usersByUid = new LRUCache<string, RejectedUser>({ max: USERS_MAX });
  return {
    add: (uid, request) => {
      const ip = clientIp(request, proxies);
      // With too high a number of proxies, the client chooses this text.
      const address = isIP(ip) === 0 || ip.includes('%') ? 'an unknown address' : ip;
      const userAgent = request.headers['user-agent']?.slice(0, USER_AGENT_CHARACTERS_MAX) ?? '';
      usersByUid.set(uid, { uid, at: now(), address, userAgent });
    },
    remove: (uid) => void usersByUid.delete(uid),
    list: () => [...usersByUid.values()].filter(({ at }) => now() - at < KEPT_MS),
  };
}

/** The client's methods for two-step authentication and recovery keys. */
import { type ClientTokenKeys } from './onepw.ts';
import { type Requests } from './transport.ts';
import type { SecurityStatus } from './types.ts';
/** Changes need a session that signed in within 10 minutes, with the second factor if the account has one. */
export declare function createSecurityMethods({ get, post }: Requests): {
    securityStatus: (sessionToken: string) => Promise<SecurityStatus>;
    /** Starts the setup, which `verifySessionCode` completes. */
    createTotp: (sessionToken: string) => Promise<{
        secret: string;
        qrCodeUrl: string;
    }>;
    destroyTotp: (sessionToken: string) => Promise<object>;
    replaceBackupCodes: (sessionToken: string) => Promise<string[]>;
    /** Sends a TOTP code or a backup code. @returns false if it is wrong or already used */
    verifySessionCode: (sessionToken: string, code: string) => Promise<boolean>;
    /** Like `verifySessionCode`, before `resetAccount`. */
    verifyResetCode: (accountResetToken: string, code: string) => Promise<boolean>;
    /** Replaces any earlier key. @param keys from `fetchKeys` @returns the key, which the server never sees */
    createRecoveryKey: (sessionToken: string, { kB }: {
        kB: string;
    }) => Promise<string>;
    destroyRecoveryKey: (sessionToken: string) => Promise<object>;
};
/** Recovers kB and wraps it for the new password. @returns the fields with which a reset keeps kB */
export declare function recoverKb(post: Requests['post'], { token, recoveryKey, unwrapBkey }: {
    token: ClientTokenKeys;
    recoveryKey: string;
    unwrapBkey: Uint8Array;
}): Promise<{
    recoveryKeyId: string;
    wrapKb: string;
}>;

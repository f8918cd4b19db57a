/** The accounts API client for Node and browsers. It stores no sessions or tokens: callers pass them to each method. */
import { type AccountKeys, type ClientCredentials } from './onepw.ts';
import { type TransportOptions } from './transport.ts';
import type { AttachedClient, BrowserIdPublicKey, Device, DeviceChange, EmailChange, ForgotCodeSent, MailOptions, MailStatus, PasswordAction, Session, StartedReset, SyncData } from './types.ts';
export type * from './types.ts';
export type AccountsClientOptions = Pick<TransportOptions, 'url'> & Partial<TransportOptions> & {
    /** Overrides password hashing, for callers that already have credentials, such as load generators. */
    readonly deriveCredentials?: (email: string, password: string) => Promise<ClientCredentials>;
};
export type AccountsClient = ReturnType<typeof createAccountsClient>;
/**
 * Creates a client. Its methods throw AccountsError for an API error and NetworkError for a transport failure.
 * @example const client = createAccountsClient({ url: 'https://accounts.example.org' });
 */
export declare function createAccountsClient({ deriveCredentials, ...options }: AccountsClientOptions): {
    previewAuthorization: (parameters: import("./types.ts").AuthorizationParameters) => Promise<import("./types.ts").AuthorizationPreview>;
    authorize: (sessionToken: string, parameters: import("./types.ts").AuthorizationParameters) => Promise<{
        code: string;
        state: string;
        redirect: string;
        scope: string;
    }>;
    accessToken: (sessionToken: string, { clientId, scope }: {
        clientId: string;
        scope: string;
    }) => Promise<{
        access_token: string;
        expires_in: number;
    }>;
    scopedKeyData: (sessionToken: string, { clientId, scope }: {
        clientId: string;
        scope: string;
    }) => Promise<Readonly<Record<string, {
        readonly keyRotationTimestamp: number;
    }>>>;
    createPairing: (sessionToken: string, tokenHash: string) => Promise<{
        id: string;
        expiresInMs: number;
    }>;
    pairingStatus: (id: string) => Promise<import("./types.ts").PairingStatus>;
    pairingAccount: (phone: {
        id: string;
        token: string;
    }) => Promise<{
        email: string;
    }>;
    sendPairingRequest: (request: {
        id: string;
        token: string;
        message: string;
    }) => Promise<object>;
    pairingRequest: (sessionToken: string, id: string) => Promise<import("./types.ts").PairingRequest | undefined>;
    sendPairingResponse: (sessionToken: string, response: {
        id: string;
        message: string;
    }) => Promise<object>;
    securityStatus: (sessionToken: string) => Promise<import("./types.ts").SecurityStatus>;
    createTotp: (sessionToken: string) => Promise<{
        secret: string;
        qrCodeUrl: string;
    }>;
    destroyTotp: (sessionToken: string) => Promise<object>;
    replaceBackupCodes: (sessionToken: string) => Promise<string[]>;
    verifySessionCode: (sessionToken: string, code: string) => Promise<boolean>;
    verifyResetCode: (accountResetToken: string, code: string) => Promise<boolean>;
    createRecoveryKey: (sessionToken: string, { kB }: {
        kB: string;
    }) => Promise<string>;
    destroyRecoveryKey: (sessionToken: string) => Promise<object>;
    /**
     * Creates an account, and emails its verification code.
     * @example const { uid, sessionToken } = await client.createAccount({ email, password });
     */
    createAccount: ({ email, password, keys, preVerified, device, ...mail }: {
        email: string;
        password: string;
        keys?: boolean;
        preVerified?: boolean;
        device?: DeviceChange;
    } & MailOptions) => Promise<Session>;
    /** @example const { sessionToken, verified } = await client.login({ email, password }); */
    login: ({ email, password, keys, service, reason, }: {
        email: string;
        password: string;
        keys?: boolean;
        service?: string;
        reason?: string;
    }) => Promise<Session>;
    /**
     * Fetches the account's keys; each key fetch token works once.
     * @example
     * const { keyFetchToken = '', unwrapBkey } = await client.login({ email, password, keys: true });
     * const { kB } = await client.fetchKeys({ keyFetchToken, unwrapBkey });
     */
    fetchKeys: ({ keyFetchToken, unwrapBkey, }: {
        keyFetchToken: string;
        unwrapBkey: Uint8Array;
    }) => Promise<AccountKeys>;
    /** Fetches the keys without another sign-in or code. It counts toward the rate limit for password changes. */
    fetchKeysWithPassword: (action: PasswordAction) => Promise<AccountKeys>;
    accountExists: (email: string) => Promise<boolean>;
    accountStatus: (uid: string) => Promise<{
        exists: boolean;
    }>;
    profile: (sessionToken: string) => Promise<{
        email?: string;
        locale?: string;
    }>;
    destroyAccount: ({ email, password, sessionToken }: PasswordAction) => Promise<Record<string, never>>;
    sessionStatus: (sessionToken: string) => Promise<{
        uid: string;
        state: string;
    }>;
    /** Revokes this session, or the same account's session with the given token id. */
    destroySession: (sessionToken: string, otherTokenId?: string) => Promise<Record<string, never>>;
    emailStatus: (sessionToken: string) => Promise<{
        email: string;
        verified: boolean;
    } & MailStatus>;
    /** @returns the delivery status of the previous email */
    resendVerifyCode: (sessionToken: string, mail?: MailOptions) => Promise<MailStatus>;
    /** `sessionToken` is needed only after an error with `extras.sessionRequired`. */
    verifyEmail: ({ uid, code, sessionToken }: {
        uid: string;
        code: string;
        sessionToken?: string;
    }) => Promise<Record<string, never>>;
    /** @param durationMs at most 24 hours */
    signCertificate: (sessionToken: string, { publicKey, durationMs }: {
        publicKey: BrowserIdPublicKey;
        durationMs: number;
    }) => Promise<string>;
    /** Changes the password and preserves the keys. @returns a replacement session if `sessionToken` was passed. */
    changePassword: ({ email, oldPassword, newPassword, sessionToken, keys, }: {
        email: string;
        oldPassword: string;
        newPassword: string;
        sessionToken?: string;
        keys?: boolean;
    }) => Promise<Session | undefined>;
    /** Emails the two codes for `changeEmail`. The session must have signed in within 10 minutes. */
    sendEmailCodes: (sessionToken: string, newEmail: string) => Promise<{
        expiresAt: number;
    }>;
    /** Changes the email address, and preserves the password, keys and sessions. */
    changeEmail: ({ newEmail, codes, sessionToken, ...credentials }: EmailChange) => Promise<void>;
    sendForgotCode: (email: string, mail?: MailOptions) => Promise<ForgotCodeSent>;
    /**
     * Resends the same code. This service gets the email address from the token, but Mozilla's original server requires
     * `email`.
     */
    resendForgotCode: (passwordForgotToken: string, email: string, mail?: MailOptions) => Promise<ForgotCodeSent>;
    forgotStatus: (passwordForgotToken: string) => Promise<{
        tries: number;
        ttl: number;
    } & MailStatus>;
    /** @returns a token for one password reset */
    verifyForgotCode: (passwordForgotToken: string, code: string) => Promise<string>;
    /** Like `verifyForgotCode`, and also returns what else the reset involves. With `keep`, it can be repeated. */
    startReset: (passwordForgotToken: string, code: string, { keep }?: {
        keep?: boolean | undefined;
    }) => Promise<StartedReset>;
    /**
     * Resets the password. Without `recoveryKey`, this also replaces kB, from which the Sync encryption key is derived.
     * @returns a session if one was requested
     */
    resetAccount: ({ accountResetToken, email, newPassword, recoveryKey, wantsSession, keys, }: {
        accountResetToken: string;
        email: string;
        newPassword: string;
        recoveryKey?: string | undefined;
        wantsSession?: boolean;
        keys?: boolean;
    }) => Promise<Session | undefined>;
    /**
     * Registers this session's device, or changes the device with the given id.
     * @example const { id } = await client.putDevice(sessionToken, { name: 'Laptop', type: 'desktop' });
     */
    putDevice: (sessionToken: string, device: DeviceChange) => Promise<{
        id: string;
        createdAt?: number;
    }>;
    devices: (sessionToken: string) => Promise<readonly Device[]>;
    /** The commands that other devices have sent to this session's device, from `index` on. */
    deviceCommands: (sessionToken: string, index?: number) => Promise<{
        index: number;
        last: boolean;
        messages: readonly unknown[];
    }>;
    destroyDevice: (sessionToken: string, id: string) => Promise<Record<string, never>>;
    attachedClients: (sessionToken: string) => Promise<readonly AttachedClient[]>;
    /** Signs out one of the attached clients. */
    endAttachedClient: (sessionToken: string, { sessionTokenId, refreshTokenId }: Pick<AttachedClient, 'sessionTokenId' | 'refreshTokenId'>) => Promise<Record<string, never>>;
    /** Signs out every attached client except the current one. */
    endOtherClients: (sessionToken: string) => Promise<Record<string, never>>;
    /** Returns the account's Firefox Sync storage usage. */
    syncData: (sessionToken: string) => Promise<SyncData>;
    /** Deletes the account's Firefox Sync data. Signed-in devices will upload their data again. */
    deleteSyncData: ({ email, password, sessionToken }: PasswordAction) => Promise<Pick<SyncData, "isStoredHere">>;
    notifyDevices: (sessionToken: string, message: {
        to: 'all' | readonly string[];
        excluded?: readonly string[];
        payload: Readonly<Record<string, unknown>>;
        TTL?: number;
    }) => Promise<Record<string, never>>;
    /** For test suites. */
    lockAccount: ({ email, password }: {
        email: string;
        password: string;
    }) => Promise<Record<string, never>>;
    /** @returns the delivery status of the previous email */
    sendUnlockCode: (email: string, mail?: MailOptions) => Promise<MailStatus>;
    unlockAccount: ({ uid, code }: {
        uid: string;
        code: string;
    }) => Promise<Record<string, never>>;
    randomBytes: () => Promise<string>;
    supportDocument: () => Promise<Record<string, unknown>>;
};

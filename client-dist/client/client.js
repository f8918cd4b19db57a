/** The accounts API client for Node and browsers. It stores no sessions or tokens: callers pass them to each method. */
import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js';
import { AccountsError } from './errors.js';
import { createOAuthMethods } from './oauth.js';
import { deriveTokenKeys, openKeyBundle, deriveCredentials as stretchCredentials, xor, } from './onepw.js';
import { createPairingMethods } from './pairing.js';
import { createSecurityMethods, recoverKb } from './security.js';
import { createTransport, sessionKeys } from './transport.js';
const ERRNO_EMAIL_CASE = 120;
const TIMEOUT_MS = 30_000;
const RETRIES_MAX = 3;
/**
 * The longest `retryAfter` that the client waits for. It matches the delay that the service returns during a partial
 * outage.
 */
const RETRY_AFTER_MS_MAX = 30_000;
/**
 * Creates a client. Its methods throw AccountsError for an API error and NetworkError for a transport failure.
 * @example const client = createAccountsClient({ url: 'https://accounts.example.org' });
 */
export function createAccountsClient({ deriveCredentials = stretchCredentials, ...options }) {
    const transport = createTransport({
        fetch: (...parameters) => globalThis.fetch(...parameters),
        now: Date.now,
        random: (bytes) => globalThis.crypto.getRandomValues(new Uint8Array(bytes)),
        timeoutMs: TIMEOUT_MS,
        retriesMax: RETRIES_MAX,
        retryAfterMsMax: RETRY_AFTER_MS_MAX,
        pause: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
        language: undefined,
        ...options,
    });
    const get = (path, token) => transport.send({ method: 'GET', path, ...(token === undefined ? {} : { token }) });
    const post = (path, body, token) => transport.send({ method: 'POST', path, body, ...(token === undefined ? {} : { token }) });
    const optionalSession = (token) => (token === undefined ? undefined : sessionKeys(token));
    /**
     * Sends a password-authenticated request. The email address salts the password hash, so its letter case matters. If
     * the service returns a different spelling of the address, the request is retried once with that spelling.
     */
    const withStoredSpelling = async ({ email, password }, send) => {
        try {
            return await send(await deriveCredentials(email, password), false);
        }
        catch (error) {
            const storedEmail = error instanceof AccountsError && error.errno === ERRNO_EMAIL_CASE ? error.extras['email'] : undefined;
            if (typeof storedEmail !== 'string')
                throw error;
            return send(await deriveCredentials(storedEmail, password), true);
        }
    };
    const fetchKeys = async ({ keyFetchToken, unwrapBkey, }) => {
        const token = deriveTokenKeys('keyFetchToken', keyFetchToken);
        const { bundle } = await get('/v1/account/keys', token);
        const { kA, wrapKb } = openKeyBundle(token.bundleKey, bundle);
        return { kA: bytesToHex(kA), kB: bytesToHex(xor(wrapKb, unwrapBkey)) };
    };
    const startPasswordChange = (credentials, sessionToken) => withStoredSpelling(credentials, async ({ email, authPW, unwrapBkey }) => {
        const started = await post('/v1/password/change/start', { email, oldAuthPW: authPW }, optionalSession(sessionToken));
        return { ...started, email, unwrapBkey };
    });
    /** Fetches kB, and wraps it for another password or address. @returns what the request that finishes the change needs */
    const wrapKbAgain = async (started, { email, password }) => {
        const { kB } = await fetchKeys(started);
        const { authPW, unwrapBkey } = await deriveCredentials(email, password);
        const fields = { authPW, wrapKb: bytesToHex(xor(hexToBytes(kB), unwrapBkey)), email };
        return { fields, unwrapBkey, token: deriveTokenKeys('passwordChangeToken', started.passwordChangeToken) };
    };
    const startReset = (passwordForgotToken, code, { keep = false } = {}) => {
        const token = deriveTokenKeys('passwordForgotToken', passwordForgotToken);
        return post(`/v1/password/forgot/verify_code${keep ? '?keep=true' : ''}`, { code }, token);
    };
    return {
        ...createSecurityMethods({ get, post }),
        ...createOAuthMethods({ get, post }),
        ...createPairingMethods({ get, post }),
        /**
         * Creates an account, and emails its verification code.
         * @example const { uid, sessionToken } = await client.createAccount({ email, password });
         */
        createAccount: async ({ email, password, keys = false, preVerified, device, ...mail }) => {
            const { authPW, unwrapBkey } = await deriveCredentials(email, password);
            const created = await post(`/v1/account/create${keysQuery(keys)}`, {
                email,
                authPW,
                preVerified,
                device,
                ...mail,
            });
            return { verified: preVerified === true, ...created, unwrapBkey };
        },
        /** @example const { sessionToken, verified } = await client.login({ email, password }); */
        login: ({ email, password, keys = false, service, reason, }) => withStoredSpelling({ email, password }, async ({ email: saltEmail, authPW, unwrapBkey }, retried) => {
            const original = retried ? { originalLoginEmail: email } : {};
            const body = { email: saltEmail, authPW, service, reason, ...original };
            const response = await post(`/v1/account/login${keysQuery(keys)}`, body);
            return { verified: false, ...response, unwrapBkey };
        }),
        /**
         * Fetches the account's keys; each key fetch token works once.
         * @example
         * const { keyFetchToken = '', unwrapBkey } = await client.login({ email, password, keys: true });
         * const { kB } = await client.fetchKeys({ keyFetchToken, unwrapBkey });
         */
        fetchKeys,
        /** Fetches the keys without another sign-in or code. It counts toward the rate limit for password changes. */
        fetchKeysWithPassword: async (action) => fetchKeys(await startPasswordChange(action, action.sessionToken)),
        accountExists: async (email) => (await post('/v1/account/status', { email })).exists,
        accountStatus: (uid) => get(`/v1/account/status?uid=${encodeURIComponent(uid)}`),
        profile: (sessionToken) => get('/v1/account/profile', sessionKeys(sessionToken)),
        destroyAccount: ({ email, password, sessionToken }) => withStoredSpelling({ email, password }, ({ email: saltEmail, authPW }) => post('/v1/account/destroy', { email: saltEmail, authPW }, optionalSession(sessionToken))),
        sessionStatus: (sessionToken) => get('/v1/session/status', sessionKeys(sessionToken)),
        /** Revokes this session, or the same account's session with the given token id. */
        destroySession: (sessionToken, otherTokenId) => post('/v1/session/destroy', { customSessionToken: otherTokenId }, sessionKeys(sessionToken)),
        emailStatus: (sessionToken) => get('/v1/recovery_email/status', sessionKeys(sessionToken)),
        /** @returns the delivery status of the previous email */
        resendVerifyCode: (sessionToken, mail = {}) => post('/v1/recovery_email/resend_code', { ...mail }, sessionKeys(sessionToken)),
        /** `sessionToken` is needed only after an error with `extras.sessionRequired`. */
        verifyEmail: ({ uid, code, sessionToken }) => post('/v1/recovery_email/verify_code', { uid, code }, optionalSession(sessionToken)),
        /** @param durationMs at most 24 hours */
        signCertificate: async (sessionToken, { publicKey, durationMs }) => (await post('/v1/certificate/sign', { publicKey, duration: durationMs }, sessionKeys(sessionToken))).cert,
        /** Changes the password and preserves the keys. @returns a replacement session if `sessionToken` was passed. */
        changePassword: async ({ email, oldPassword, newPassword, sessionToken, keys = false, }) => {
            const started = await startPasswordChange({ email, password: oldPassword }, sessionToken);
            const { fields, unwrapBkey, token } = await wrapKbAgain(started, { email: started.email, password: newPassword });
            const body = { ...fields, sessionToken: optionalSession(sessionToken)?.id };
            const changed = await post(`/v1/password/change/finish${keysQuery(keys)}`, body, token);
            return sessionToken === undefined ? undefined : { verified: started.verified, ...changed, unwrapBkey };
        },
        /** Emails the two codes for `changeEmail`. The session must have signed in within 10 minutes. */
        sendEmailCodes: (sessionToken, newEmail) => post('/v1/account/email/send_codes', { email: newEmail }, sessionKeys(sessionToken)),
        /** Changes the email address, and preserves the password, keys and sessions. */
        changeEmail: async ({ newEmail, codes, sessionToken, ...credentials }) => {
            const started = await startPasswordChange(credentials, sessionToken);
            const wrapped = await wrapKbAgain(started, { email: newEmail, password: credentials.password });
            const body = { ...wrapped.fields, codes, sessionToken: sessionKeys(sessionToken).id };
            await post('/v1/account/email/change', body, wrapped.token);
        },
        sendForgotCode: (email, mail = {}) => post('/v1/password/forgot/send_code', { email, ...mail }),
        /**
         * Resends the same code. This service gets the email address from the token, but Mozilla's original server requires
         * `email`.
         */
        resendForgotCode: (passwordForgotToken, email, mail = {}) => post('/v1/password/forgot/resend_code', { email, ...mail }, deriveTokenKeys('passwordForgotToken', passwordForgotToken)),
        forgotStatus: (passwordForgotToken) => get('/v1/password/forgot/status', deriveTokenKeys('passwordForgotToken', passwordForgotToken)),
        /** @returns a token for one password reset */
        verifyForgotCode: async (passwordForgotToken, code) => (await startReset(passwordForgotToken, code)).accountResetToken,
        /** Like `verifyForgotCode`, and also returns what else the reset involves. With `keep`, it can be repeated. */
        startReset,
        /**
         * Resets the password. Without `recoveryKey`, this also replaces kB, from which the Sync encryption key is derived.
         * @returns a session if one was requested
         */
        resetAccount: async ({ accountResetToken, email, newPassword, recoveryKey, wantsSession = false, keys = false, }) => {
            const { authPW, unwrapBkey } = await deriveCredentials(email, newPassword);
            const token = deriveTokenKeys('accountResetToken', accountResetToken);
            const recovery = recoveryKey === undefined ? {} : await recoverKb(post, { token, recoveryKey, unwrapBkey });
            const reset = await post(`/v1/account/reset${keysQuery(keys)}`, { authPW, email, sessionToken: wantsSession || undefined, ...recovery }, token);
            return wantsSession ? { verified: true, ...reset, unwrapBkey } : undefined;
        },
        /**
         * Registers this session's device, or changes the device with the given id.
         * @example const { id } = await client.putDevice(sessionToken, { name: 'Laptop', type: 'desktop' });
         */
        putDevice: (sessionToken, device) => post('/v1/account/device', { ...device }, sessionKeys(sessionToken)),
        devices: async (sessionToken) => (await get('/v1/account/devices', sessionKeys(sessionToken))).list,
        /** The commands that other devices have sent to this session's device, from `index` on. */
        deviceCommands: (sessionToken, index = 0) => get(`/v1/account/device/commands?index=${index}`, sessionKeys(sessionToken)),
        destroyDevice: (sessionToken, id) => post('/v1/account/device/destroy', { id }, sessionKeys(sessionToken)),
        attachedClients: async (sessionToken) => (await get('/v1/account/attached_clients', sessionKeys(sessionToken))).list,
        /** Signs out one of the attached clients. */
        endAttachedClient: (sessionToken, { sessionTokenId, refreshTokenId }) => post('/v1/account/attached_client/destroy', { sessionTokenId, refreshTokenId }, sessionKeys(sessionToken)),
        /** Signs out every attached client except the current one. */
        endOtherClients: (sessionToken) => post('/v1/account/attached_client/destroy_others', {}, sessionKeys(sessionToken)),
        /** Returns the account's Firefox Sync storage usage. */
        syncData: (sessionToken) => get('/v1/account/sync_data', sessionKeys(sessionToken)),
        /** Deletes the account's Firefox Sync data. Signed-in devices will upload their data again. */
        deleteSyncData: ({ email, password, sessionToken }) => withStoredSpelling({ email, password }, ({ email: saltEmail, authPW }) => post('/v1/account/sync_data/destroy', { email: saltEmail, authPW }, optionalSession(sessionToken))),
        notifyDevices: (sessionToken, message) => post('/v1/account/devices/notify', message, sessionKeys(sessionToken)),
        /** For test suites. */
        lockAccount: ({ email, password }) => withStoredSpelling({ email, password }, ({ email: saltEmail, authPW }) => post('/v1/account/lock', { email: saltEmail, authPW })),
        /** @returns the delivery status of the previous email */
        sendUnlockCode: (email, mail = {}) => post('/v1/account/unlock/resend_code', { email, ...mail }),
        unlockAccount: ({ uid, code }) => post('/v1/account/unlock/verify_code', { uid, code }),
        randomBytes: async () => (await post('/v1/get_random_bytes', {})).data,
        supportDocument: () => get('/.well-known/browserid'),
    };
}
function keysQuery(keys) {
    return keys ? '?keys=true' : '';
}

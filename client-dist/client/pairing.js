/** The client's methods for pairing a phone by QR code. The caller encrypts the messages. */
import { sessionKeys } from './transport.js';
/** The computer's methods need the session of a login with the reason `phone_pairing`. */
export function createPairingMethods({ get, post }) {
    const query = (id) => `?id=${encodeURIComponent(id)}`;
    return {
        /** For the computer. Replaces the session's earlier mailbox. */
        createPairing: (sessionToken, tokenHash) => post('/v1/pairing', { tokenHash }, sessionKeys(sessionToken)),
        pairingStatus: (id) => get(`/v1/pairing/status${query(id)}`),
        /** For the phone. */
        pairingAccount: (phone) => post('/v1/pairing/account', phone),
        /** For the phone. */
        sendPairingRequest: (request) => post('/v1/pairing/request', request),
        /** For the computer. @returns undefined if no phone has sent one */
        pairingRequest: async (sessionToken, id) => (await get(`/v1/pairing/request${query(id)}`, sessionKeys(sessionToken))).request,
        /** For the computer. */
        sendPairingResponse: (sessionToken, response) => post('/v1/pairing/response', response, sessionKeys(sessionToken)),
    };
}

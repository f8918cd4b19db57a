/** The client's methods for pairing a phone by QR code. The caller encrypts the messages. */
import { type Requests } from './transport.ts';
import type { PairingRequest, PairingStatus } from './types.ts';
/** The computer's methods need the session of a login with the reason `phone_pairing`. */
export declare function createPairingMethods({ get, post }: Requests): {
    /** For the computer. Replaces the session's earlier mailbox. */
    createPairing: (sessionToken: string, tokenHash: string) => Promise<{
        id: string;
        expiresInMs: number;
    }>;
    pairingStatus: (id: string) => Promise<PairingStatus>;
    /** For the phone. */
    pairingAccount: (phone: {
        id: string;
        token: string;
    }) => Promise<{
        email: string;
    }>;
    /** For the phone. */
    sendPairingRequest: (request: {
        id: string;
        token: string;
        message: string;
    }) => Promise<object>;
    /** For the computer. @returns undefined if no phone has sent one */
    pairingRequest: (sessionToken: string, id: string) => Promise<PairingRequest | undefined>;
    /** For the computer. */
    sendPairingResponse: (sessionToken: string, response: {
        id: string;
        message: string;
    }) => Promise<object>;
};

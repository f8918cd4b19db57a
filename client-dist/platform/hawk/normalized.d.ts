/** Builds Hawk's normalized strings. Uses no Node APIs, because it also runs in browsers. */
export interface HawkArtifacts {
    /** Seconds since the epoch. */
    readonly ts: number | string;
    readonly nonce: string;
    readonly method: string;
    /** Path and query. */
    readonly resource: string;
    readonly host: string;
    readonly port: number | string;
    readonly hash?: string | undefined;
    readonly ext?: string | undefined;
    readonly app?: string | undefined;
    readonly dlg?: string | undefined;
}
/** Returns the input to a request's MAC. @see Hawk 1.1, normalized request string */
export declare function hawkNormalizedString(artifacts: HawkArtifacts): string;
/**
 * Returns the prefix of the payload hash input, which continues with the payload and a line feed. Content type
 * parameters are ignored.
 */
export declare function hawkPayloadPrefix(contentType: string): string;

/** Builds Hawk's normalized strings. Uses no Node APIs, because it also runs in browsers. */
/** Returns the input to a request's MAC. @see Hawk 1.1, normalized request string */
export function hawkNormalizedString(artifacts) {
    const { ts, nonce, method, resource, host, port, hash = '', ext = '', app, dlg = '' } = artifacts;
    const escapedExt = ext === '' ? '' : ext.replace(/\\/g, '\\\\').replace(/\n/g, '\\n');
    const head = `hawk.1.header\n${ts}\n${nonce}\n${method.toUpperCase()}\n${resource}\n${host.toLowerCase()}\n${port}\n${hash}\n${escapedExt}\n`;
    return app === undefined ? head : `${head}${app}\n${dlg}\n`;
}
/**
 * Returns the prefix of the payload hash input, which continues with the payload and a line feed. Content type
 * parameters are ignored.
 */
export function hawkPayloadPrefix(contentType) {
    const [mediaType = ''] = contentType.split(';', 1);
    return `hawk.1.payload\n${mediaType.trim().toLowerCase()}\n`;
}

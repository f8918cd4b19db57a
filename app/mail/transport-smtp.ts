/** The SMTP mail transport. */

import { isIPv4 } from 'node:net';
import { createTransport } from 'nodemailer';
import type * as z from 'zod';
import { isLoopback, withoutBrackets } from '../platform/http/addresses.ts';
import { privateCaAdvice } from '../platform/http/extra-ca.ts';
import { MailFailed, type MailTransport, malformedAddressFailure, toNodemailerMessage } from './mailer.ts';
import type { smtpLogin } from './smtp-login.ts';

/** Generous, because some servers delay their greeting to unknown clients and scan a message before accepting it. */
const SMTP_TIMEOUT_MS = 60_000;
const CONNECTIONS_MAX = 5;
/** The standard port for implicit TLS. */
const TLS_PORT = 465;
const REDACTED = '[redacted]';
/** The length of a part by which a quoted user name or password is recognized. */
const SECRET_PART_CHARACTERS = 6;
/** A piece of Base64 can start at any position in a group of four characters. */
const BASE64_OFFSETS = [0, 1, 2, 3];

interface SmtpOptions {
  readonly host: string;
  readonly port: number;
  /** Requires STARTTLS, or implicit TLS on port 465. If false, TLS is opportunistic. */
  readonly tls: boolean;
  /** Uses implicit TLS on any port. @default false */
  readonly tlsFirst?: boolean;
  /** If false, opportunistic TLS accepts any certificate. Required TLS never does. @default true, except on loopback */
  readonly verifiesCertificate?: boolean | undefined;
  readonly login?: z.infer<typeof smtpLogin> | undefined;
  /**
   * The service's public URL. Its host is sent in EHLO, because relays may reject the local host name. @default the
   * local host name
   */
  readonly publicUrl?: string;
}

/** Returns the EHLO argument: a domain name or an IP address literal. @see RFC 5321, 4.1.3 */
function ehloNameOf(publicUrl: string): string {
  const { hostname } = new URL(publicUrl);
  if (hostname.startsWith('[')) return `[IPv6:${withoutBrackets(hostname)}]`;
  return isIPv4(hostname) ? `[${hostname}]` : hostname.replace(/\.$/, '');
}

export function openSmtpTransport(options: SmtpOptions): MailTransport {
  const { host, port, tls, tlsFirst = false, login, publicUrl } = options;
  // A local mail server usually has a self-signed certificate, and loopback traffic cannot be intercepted.
  const { verifiesCertificate = !isLoopback(host) } = options;
  const transport = createTransport({
    pool: true,
    host,
    port,
    ...(publicUrl === undefined ? {} : { name: ehloNameOf(publicUrl) }),
    secure: tlsFirst || (tls && port === TLS_PORT),
    requireTLS: tls,
    ...(!tls && !verifiesCertificate ? { tls: { rejectUnauthorized: false } } : {}),
    ...(login === undefined ? {} : { auth: { user: login.username, pass: login.password } }),
    maxConnections: CONNECTIONS_MAX,
    connectionTimeout: SMTP_TIMEOUT_MS,
    greetingTimeout: SMTP_TIMEOUT_MS,
    socketTimeout: SMTP_TIMEOUT_MS,
    disableFileAccess: true,
    disableUrlAccess: true,
  });
  return {
    send: async (mail, signal) => {
      try {
        await transport.sendMail({ ...toNodemailerMessage(mail), signal });
      } catch (error) {
        throw malformedAddressFailure(error) ?? toMailFailed(error as SmtpError, options);
      }
    },
    close: () => transport.close(),
  };
}

interface SmtpError extends Error {
  /** nodemailer's error code, and the underlying system or TLS code. */
  readonly code?: string;
  readonly originalCode?: string;
  /** The server's response and the SMTP command that caused it. */
  readonly response?: string;
  readonly responseCode?: number;
  readonly command?: string;
}

/** Permanent failures caused by the recipient address. @see RFC 3463, 3.2 */
const NO_SUCH_ADDRESS = /^5\d\d[ -]5\.1\.[1236]\b/;

/**
 * Converts an SMTP error to MailFailed. Its message omits the original message and the server's response, because both may contain the
 * recipient.
 */
function toMailFailed(error: SmtpError, options: SmtpOptions): MailFailed {
  const { response = '', responseCode, command = '' } = error;
  const code = error.originalCode ?? error.code ?? '';
  const server = `${options.host}:${options.port}`;
  const connectionProblem = describeConnectionError(code, server, options);
  const problem =
    connectionProblem ?? describeMissingTls(error, server, options) ?? describeCertificateError(code, server);
  const errorSummary = [code, command.split(' ')[0], responseCode].filter(Boolean).join(' ');
  const message = `the mail transport failed: ${problem ?? `${server} ${errorSummary}`}`;
  // Node's or OpenSSL's message adds nothing to an explained connection error.
  const detail = response || (connectionProblem === undefined ? error.message : '');
  const isMessageError = command === 'RCPT TO' || command === 'DATA';
  return new MailFailed(message, {
    fault: !isMessageError ? 'server' : NO_SUCH_ADDRESS.test(response) ? 'address' : 'mail',
    detail: detail === '' ? undefined : withoutCredentials(detail, options.login),
  });
}

/** A server may quote what it was sent: the credentials as text, or in the Base64 of any AUTH mechanism. */
function withoutCredentials(text: string, login: SmtpOptions['login']): string {
  if (login === undefined) return text;
  const { username, password } = login;
  // The server may have cut or wrapped its quote, so any part of the password counts.
  const passwordParts = partsOf(password);
  const encodedParts = [...passwordParts, ...partsOf(username)];
  const encodesSecret = (word: string) =>
    BASE64_OFFSETS.some((offset) => {
      const decoded = Buffer.from(word.slice(offset), 'base64').toString();
      return encodedParts.some((part) => decoded.includes(part));
    });
  // The longer one goes first, because it may contain the other.
  const secrets = [password, username].sort((first, second) => second.length - first.length);
  return secrets
    .reduce((rest, secret) => rest.replaceAll(secret, REDACTED), text)
    .replace(/[A-Za-z0-9+/]{2,}={0,2}/g, (word) => (encodesSecret(word) ? REDACTED : word))
    .replace(/\S+/g, (word) => (passwordParts.some((part) => word.includes(part)) ? REDACTED : word));
}

function partsOf(secret: string): readonly string[] {
  const length = Math.max(1, secret.length - SECRET_PART_CHARACTERS + 1);
  return Array.from({ length }, (_, start) => secret.slice(start, start + SECRET_PART_CHARACTERS));
}

/** @returns undefined for a code that is not about reaching the server */
function describeConnectionError(code: string, server: string, { host }: SmtpOptions): string | undefined {
  switch (code) {
    case 'ECONNREFUSED': {
      const hint = isLoopback(host) ? `. In a container, ${host} is the container itself, not its host` : '';
      return `${server} refused the connection (${code}): check the port, and that the mail server runs${hint}`;
    }
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return `${server} cannot be reached (${code}): check the address and the firewall`;
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return `the name ${host} cannot be resolved (${code}): check its spelling and the DNS`;
    // OpenSSL has read a plaintext greeting as a TLS record.
    case 'ERR_SSL_WRONG_VERSION_NUMBER':
    case 'ERR_SSL_PACKET_LENGTH_TOO_LONG':
      return `${server} responded without TLS (${code}): smtps:// is for implicit TLS, usually on port ${TLS_PORT}. For a STARTTLS port, such as 587, use smtp://`;
    default:
      return undefined;
  }
}

/** @returns undefined unless TLS is required, and the server has rejected STARTTLS or does not know EHLO */
function describeMissingTls(error: SmtpError, server: string, { tls, login }: SmtpOptions): string | undefined {
  const { command, responseCode } = error;
  const lacksEhlo = command === 'EHLO' && (responseCode === 500 || responseCode === 502);
  if (!tls || responseCode === undefined || (command !== 'STARTTLS' && !lacksEhlo)) return undefined;
  const relay = login === undefined ? 'a relay' : 'a relay that needs no login';
  return `TLS is required, but ${server} does not offer it (${command} ${responseCode}): enable STARTTLS there. For ${relay} on a network that you trust, start with --smtp-tls-optional or BOX_SMTP_TLS_OPTIONAL=true`;
}

const UNTRUSTED = 'is not signed by a trusted CA';
const NAME_MISMATCH = 'does not match the host name: connect with a name that it lists';

/** Explanations of certificate errors, keyed by Node or OpenSSL error code. */
const CERTIFICATE_ERRORS: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  CERT_HAS_EXPIRED: 'has expired: renew it',
  CERT_NOT_YET_VALID: 'is not valid yet: check the system clocks',
  ERR_TLS_CERT_ALTNAME_INVALID: NAME_MISMATCH,
};

/** @returns undefined for a code that is not about a certificate */
function describeCertificateError(code: string, server: string): string | undefined {
  const explanation = CERTIFICATE_ERRORS[code];
  const advice = explanation === UNTRUSTED ? `: ${privateCaAdvice()}` : '';
  return explanation && `the certificate of ${server} ${explanation}${advice} (${code})`;
}

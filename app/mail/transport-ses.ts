/** The Amazon SES mail transport. */

import { createTransport } from 'nodemailer';
import { MailFailed, type MailTransport, malformedAddressFailure, toNodemailerMessage } from './mailer.ts';

const ATTEMPTS_MAX = 2;
/** Per-attempt timeouts. Without them the SDK would hang on a dead connection instead of retrying on a new one. */
const CONNECT_TIMEOUT_MS = 10_000;
const ATTEMPT_TIMEOUT_MS = 60_000;
/** SES errors that affect a single message. All others are treated as server failures. */
const PER_MESSAGE_ERRORS = ['BadRequestException', 'MessageRejected'];

interface SesOptions {
  readonly region: string;
  /** @default - the default configuration set of the sender's identity */
  readonly configurationSet?: string | undefined;
  /** @default 60,000 */
  readonly attemptTimeoutMs?: number;
}

/** Creates the transport, using the credentials of the instance role. */
export async function openSesTransport({
  region,
  configurationSet,
  attemptTimeoutMs = ATTEMPT_TIMEOUT_MS,
}: SesOptions): Promise<MailTransport> {
  // Imported lazily, because the SDK uses more memory than the rest of a small service.
  const { default: ses } = await import('@aws-sdk/client-sesv2');
  const { SESv2Client, SendEmailCommand } = ses;
  const sesClient = new SESv2Client({
    region,
    maxAttempts: ATTEMPTS_MAX,
    requestHandler: {
      connectionTimeout: CONNECT_TIMEOUT_MS,
      requestTimeout: attemptTimeoutMs,
      throwOnRequestTimeout: true,
    },
  });
  /** nodemailer never aborts a request that has started, so pass the signal to the SDK directly. */
  const abortableTransport = (signal: AbortSignal) => {
    const send = (command: unknown) =>
      sesClient.send(command as InstanceType<typeof SendEmailCommand>, { abortSignal: signal });
    return createTransport({ SES: { sesClient: { send }, SendEmailCommand } });
  };
  const sesOptions = configurationSet === undefined ? {} : { ses: { ConfigurationSetName: configurationSet } };
  return {
    send: async (mail, signal) => {
      try {
        await abortableTransport(signal).sendMail({ ...toNodemailerMessage(mail), ...sesOptions, signal });
      } catch (error) {
        throw malformedAddressFailure(error) ?? toMailFailed(error as Error);
      }
    },
    close: () => sesClient.destroy(),
  };
}

/** The error's message may contain the recipient. That of a signature error also quotes the session token. */
function toMailFailed({ name, message }: Error): MailFailed {
  const fault = PER_MESSAGE_ERRORS.includes(name) ? 'mail' : 'server';
  return new MailFailed(`the mail transport failed: ${name}`, {
    fault,
    isMalformed: name === 'BadRequestException',
    detail: fault === 'mail' ? message : undefined,
  });
}

/**
 * The sign-in and sign-up flow: handles the forms and waits for email verification. The last step depends on how the
 * page was opened:
 * - By Firefox: the page hands the session and keys to Firefox.
 * - By a relying service (an OAuth client): the page asks for consent, and redirects back with an authorization code.
 * - Directly by the user: the page keeps the session and shows the account.
 */

import type { AccountsClient, MailStatus } from '../../../../client/client.ts';
import { DEVICES_MAX } from '../../../../domain/accounts/device-limit.ts';
import {
  authorizeRelyingService,
  type NewSession,
  requestedAuthorization,
  sendSessionToFirefox,
  signInFirefox,
} from './authorization.ts';
import {
  type BrowserUser,
  type EngineChoice,
  type Firefox,
  findFirefox,
  isAndroid,
  mayLink,
  reloadOnceOnAndroid,
} from './firefox.ts';
import { FORGOT_KEY } from './forgot.ts';
import {
  announce,
  clearPasswords,
  element,
  emailAddress,
  field,
  inputOf,
  newPassword,
  onPress,
  onSubmit,
  runAction,
  UserFacingError,
} from './form.ts';
import { holdSession, releaseSession, takeInterruption } from './leaving.ts';
import { withUnlockEmail } from './locked.ts';
import { POLL_INTERVAL_MS, showMailStatus } from './mail-status.ts';
import { message } from './messages.ts';
import { isRejection } from './retries.ts';
import { createSignInSteps } from './sign-in-steps.ts';
import { PUBLIC_URL } from './start-page.ts';
import { forgetSession, isIdle, type StoredSession, storedSession, storeSession } from './stored-session.ts';
import { writeToTab } from './tab-storage.ts';
import { setAwaitingLink } from './verify.ts';
import { show } from './views.ts';

/** Stops an abandoned page from polling forever. */
const MAX_POLLS = 1800;

interface SignInOptions {
  readonly query: URLSearchParams;
  readonly firefox: Promise<Firefox | undefined>;
  /** Called after a successful sign-in. @returns the status message */
  readonly done: (user: SignedInUser) => Promise<string>;
}

export interface SignedInUser extends BrowserUser {
  /** Set if Firefox owns the session. */
  readonly firefox: Firefox | undefined;
}

export function runSignIn(client: AccountsClient, { query, firefox, done }: SignInOptions) {
  const oauthRequest = requestedAuthorization(query);
  /** Whether Firefox opened the page to sign itself in. */
  const isForFirefox = query.get('context')?.includes('webchannel') === true;
  // Whether the user opened the page directly, to manage the account.
  const isForAccount = !isForFirefox && oauthRequest === undefined;
  let pendingVerification: { readonly opened: NewSession; readonly engines: EngineChoice | undefined } | undefined;
  let hasStartedSignIn = false;
  const hasSignUp = document.getElementById('to-sign-up') !== null;

  if (isForFirefox) reloadOnceOnAndroid(query);

  const showInitialForm = () => {
    pendingVerification = undefined;
    show(hasSignUp && query.get('action') === 'signup' ? 'signing-up' : 'signing-in');
  };
  const steps = createSignInSteps(client, showInitialForm);

  /**
   * @returns the Firefox instance that opened the page to sign in, if any
   * @throws UserFacingError if Firefox does not respond, which also happens after a sign-out
   */
  const findRequestingFirefox = async (): Promise<Firefox | undefined> => {
    if (!isForFirefox) return undefined;
    // Ask again, because the channel can have opened or closed since the page was loaded.
    const detectedFirefox = await findFirefox();
    if (detectedFirefox !== undefined) {
      offerEngines(detectedFirefox.engines);
      return detectedFirefox;
    }
    // Firefox never responds to a page that is not served over HTTPS.
    if (!isSecureContext) throw new UserFacingError(message('insecure'));
    const advice = message(isAndroid(query) ? 'reloadPage' : 'openFromFirefox');
    // Firefox also ignores this page if its setting has another name for the server, such as localhost.
    throw new UserFacingError(`${advice} ${message('checkServerSetting')} ${PUBLIC_URL}`);
  };

  const startAttempt = async (): Promise<void> => {
    hasStartedSignIn = true;
    // The message may be for another user.
    takeInterruption();
    await findRequestingFirefox();
  };

  /** Revokes the session if the action fails, so that it does not linger in the user's device list. */
  const revokeOnError = async <Result>(session: StoredSession, action: () => Promise<Result>): Promise<Result> => {
    try {
      return await action();
    } catch (error) {
      if (!steps.usedBackupCode(session.sessionToken)) revokeInBackground(session);
      throw error;
    }
  };
  /** Not awaited, so that the user sees the error without delay. */
  const revokeInBackground = ({ sessionToken }: StoredSession): void =>
    void client.destroySession(sessionToken).catch(() => undefined);

  /** @throws UserFacingError if the user declines to link this account to the browser */
  const checkLink = async (account: { readonly email: string; readonly uid?: string }): Promise<void> => {
    if (isForFirefox && !(await mayLink(account))) throw new UserFacingError(message('notLinked'));
  };

  const replaceStoredSession = (session: StoredSession): void => {
    const previous = storedSession();
    // A stored session is left over if it could not be resumed during an outage. Revoke it before replacing it.
    if (previous !== undefined && previous.sessionToken !== session.sessionToken) revokeInBackground(previous);
    storeSession(session);
  };

  const completeOrAwaitVerification = async (
    session: Omit<NewSession, 'email'>,
    engines?: EngineChoice,
  ): Promise<string> => {
    if (isForAccount) replaceStoredSession(session);
    // Use the account's stored spelling of the address, which is where email is sent.
    const { email, verified, ...mail } = await client.emailStatus(session.sessionToken);
    const newSession = { ...session, email };
    if (verified) return completeSignIn(newSession, engines);
    clearPasswords('sign-in', 'sign-up');
    pendingVerification = { opened: newSession, engines };
    element('unconfirmed').textContent = email;
    showMailStatus(mail);
    show('confirming');
    setAwaitingLink(session.uid, true);
    void pollVerification(pendingVerification);
    return '';
  };

  /** Polls until the address is verified or the user leaves this step. */
  const pollVerification = async (pending: NonNullable<typeof pendingVerification>): Promise<void> => {
    for (let polls = 1; ; polls += 1) {
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
      const status = await client.emailStatus(pending.opened.sessionToken).catch((error: unknown) => error);
      if (pendingVerification !== pending) return;
      showMailStatus(status as MailStatus);
      const isVerified = (status as { readonly verified?: boolean }).verified === true;
      const shouldGiveUp = polls === MAX_POLLS || isRejection(status, 'INVALID_TOKEN');
      if (!isVerified && !shouldGiveUp) continue;
      await runAction([], async () => {
        try {
          if (!isVerified) throw new UserFacingError(message('sessionEnded'));
          return await completeSignIn(pending.opened, pending.engines);
        } catch (error) {
          // Keys can be fetched only once, so a failed sign-in must start over.
          showInitialForm();
          throw error;
        }
      });
      return;
    }
  };

  const completeSignIn = async (newSession: NewSession, engines: EngineChoice | undefined): Promise<string> => {
    // Firefox or a relying service may own the session from here on. Clear the pending state, so that the "Use another
    // account" button no longer revokes the session.
    pendingVerification = undefined;
    const { email, uid, sessionToken } = newSession;
    setAwaitingLink(uid, false);
    const requestingFirefox = await revokeOnError(newSession, findRequestingFirefox);
    // Check the device limit here, because Firefox registers its own device and does not report a rejection.
    const devices = requestingFirefox === undefined ? [] : await client.devices(sessionToken).catch(() => []);
    if (requestingFirefox !== undefined) {
      const signIn = { firefox: requestingFirefox, opened: newSession, engines };
      const keys = await revokeOnError(newSession, () => sendSessionToFirefox(client, signIn));
      await signInFirefox(client, { ...signIn, keys, asked: oauthRequest });
    } else if (oauthRequest !== undefined) {
      const preview = await revokeOnError(newSession, () => client.previewAuthorization(oauthRequest));
      const redirect = async () => {
        const url = await authorizeRelyingService(client, { opened: newSession, asked: oauthRequest });
        releaseSession(newSession);
        location.assign(url);
        return message('working');
      };
      const step = { sessionToken, next: () => revokeOnError(newSession, redirect) };
      clearPasswords('sign-in', 'sign-up');
      steps.askForConsent(step, { ...preview, state: oauthRequest.state });
      return '';
    }
    const statusText = await done({ email, uid, sessionToken, firefox: requestingFirefox });
    clearPasswords('sign-in', 'sign-up');
    if (devices.length >= DEVICES_MAX) throw new UserFacingError(message('tooManyDevices'));
    return isForFirefox ? message('firefoxSignedIn') : statusText;
  };

  const wantsKeys = isForFirefox || oauthRequest !== undefined;
  onSubmit('sign-in', async (fields) => {
    await startAttempt();
    const credentials = { email: emailAddress(fields), password: field(fields, 'password') };
    const session = await withUnlockEmail(client, credentials, () => client.login({ ...credentials, keys: wantsKeys }));
    holdSession(session);
    await revokeOnError(session, () => checkLink({ email: credentials.email, uid: session.uid }));
    const next = () => completeOrAwaitVerification(session);
    if (session.verificationMethod !== 'totp-2fa') return next();
    // An invalid OAuth request must not cost a code.
    if (!isForFirefox && oauthRequest !== undefined)
      await revokeOnError(session, () => client.previewAuthorization(oauthRequest));
    const { uid, sessionToken } = session;
    clearPasswords('sign-in');
    steps.askForCode({ sessionToken, next }, async () => {
      await done({ email: credentials.email, uid, sessionToken, firefox: undefined });
    });
    return '';
  });
  onSubmit('sign-up', async (fields) => {
    await startAttempt();
    const credentials = { email: emailAddress(fields), password: await newPassword(fields) };
    await checkLink({ email: credentials.email });
    const session = await client.createAccount({ ...credentials, keys: wantsKeys });
    holdSession(session);
    return completeOrAwaitVerification(session, isForFirefox ? chosenEngines(fields) : undefined);
  });

  onPress('resend', async () => {
    if (pendingVerification === undefined) return '';
    const { mailFailedAt } = await client.resendVerifyCode(pendingVerification.opened.sessionToken);
    return message(mailFailedAt === undefined ? 'mailSent' : 'mailTriedAgain');
  });
  onPress('leave', async () => {
    if (pendingVerification !== undefined) revokeInBackground(pendingVerification.opened);
    pendingVerification = undefined;
    if (isForAccount) forgetSession();
    for (const id of ['sign-in', 'sign-up']) element<HTMLFormElement>(id).reset();
    element('unconfirmed').textContent = '';
    show('signing-in');
    return '';
  });
  onPress('to-sign-in', async () => {
    show('signing-in');
    return '';
  });
  if (hasSignUp)
    onPress('to-sign-up', async () => {
      show('signing-up');
      return '';
    });

  const forgotLink = element<HTMLAnchorElement>('forgot-link');
  forgotLink.addEventListener('click', () => {
    writeToTab(FORGOT_KEY, { email: inputOf('sign-in', 'email').value.trim(), from: location.href });
  });

  fillEmail(query.get('email'));
  void firefox.then((detectedFirefox) => {
    fillEmail(detectedFirefox?.user?.email);
    if (isForFirefox && detectedFirefox !== undefined) offerEngines(detectedFirefox.engines);
  });

  /** Resumes the stored session after a page reload. */
  const resumeStoredSession = async (stored: StoredSession): Promise<string> => {
    if (isIdle()) {
      revokeInBackground(stored);
      forgetSession();
      showInitialForm();
      throw new UserFacingError(message('sessionEnded'));
    }
    try {
      const statusText = await completeOrAwaitVerification(stored);
      hasStartedSignIn = true;
      return statusText;
    } catch (error) {
      showInitialForm();
      if (!isRejection(error, 'INVALID_TOKEN')) throw error;
      forgetSession();
      throw new UserFacingError(message('sessionEnded'));
    }
  };
  const stored = isForAccount ? storedSession() : undefined;
  if (stored === undefined) {
    showInitialForm();
    announce(takeInterruption('signInInterrupted'));
  }
  return {
    begin: showInitialForm,
    /** Resolves once the stored session has been resumed or found invalid. */
    begun: stored === undefined ? Promise.resolve() : runAction([], () => resumeStoredSession(stored)),
    /**
     * Whether a sign-in is in progress or was requested in the page URL. Firefox can request a sign-in even if it
     * already has a session.
     */
    isWanted: () => hasStartedSignIn || oauthRequest !== undefined,
  };
}

function fillEmail(email: string | null | undefined): void {
  for (const input of document.querySelectorAll<HTMLInputElement>('#signing-in [name=email], #signing-up [name=email]'))
    if (input.value === '') input.value = email ?? '';
}

/** Shows only the Sync engines that this browser supports. */
function offerEngines(engines: readonly string[]): void {
  const checkboxes = [...element('engines').querySelectorAll('input')];
  for (const checkbox of checkboxes) if (!engines.includes(checkbox.value)) checkbox.closest('label')?.remove();
  element('engines').hidden = engines.length === 0;
}

/** Reads the engine choice from the sign-up form. Existing users have already chosen. */
function chosenEngines(fields: FormData): EngineChoice {
  const offeredEngines = [...element('engines').querySelectorAll('input')].map(({ value }) => value);
  const chosen = fields.getAll('engine');
  return { offeredEngines, declinedEngines: offeredEngines.filter((engine) => !chosen.includes(engine)) };
}

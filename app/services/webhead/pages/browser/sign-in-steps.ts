/** The steps of a sign-in that may follow the password: the second factor, and consent for a relying service. */

import type { AccountsClient, AuthorizationPreview } from '../../../../client/client.ts';
import { AccountsError } from '../../../../client/errors.ts';
import { isGranted, SESSION_SCOPE, SYNC_SCOPES } from '../../../../domain/oauth/scopes.ts';
import { element, field, onPress, onSubmit, requireCorrectCode, UserFacingError } from './form.ts';
import { message } from './messages.ts';
import { show } from './views.ts';

interface Step {
  readonly sessionToken: string;
  /** Continues the sign-in, and returns the status message. */
  readonly next: () => Promise<string>;
}

interface SignInSteps {
  askForCode(step: Step): void;
  askForConsent(step: Step, request: AuthorizationPreview & { readonly state: string }): void;
}

/** @param restart returns to the first form */
export function createSignInSteps(client: AccountsClient, restart: () => void): SignInSteps {
  let current: Step;
  let deniedUrl: URL;

  /** Keys can be fetched only once, so a failed sign-in must start over. */
  const proceed = () =>
    current.next().catch((error: unknown) => {
      restart();
      throw error;
    });
  const revoke = () => client.destroySession(current.sessionToken).catch(() => undefined);

  onSubmit('sign-in-code', async (fields) => {
    element<HTMLFormElement>('sign-in-code').reset();
    await requireCorrectCode(client.verifySessionCode(current.sessionToken, field(fields, 'code'))).catch(
      (error: unknown) => {
        if (!(error instanceof AccountsError && (error.is('INVALID_TOKEN') || error.is('TOTP_NOT_FOUND')))) throw error;
        restart();
        throw new UserFacingError(message('sessionEnded'));
      },
    );
    return proceed();
  });
  onPress('leave-code', async () => {
    void revoke();
    element<HTMLFormElement>('sign-in').reset();
    restart();
    return '';
  });
  onPress('allow', proceed);
  onPress('deny', async () => {
    await revoke();
    location.assign(deniedUrl);
    return message('working');
  });

  return {
    askForCode: (step) => {
      current = step;
      show('second-step');
    },
    askForConsent: (step, { name, scope, redirectUri, state }) => {
      current = step;
      // RFC 6749, 4.1.2.1
      deniedUrl = new URL(redirectUri);
      deniedUrl.searchParams.set('error', 'access_denied');
      deniedUrl.searchParams.set('state', state);
      element('consent-client').textContent = deniedUrl.hostname === '' ? name : `${name} (${deniedUrl.hostname})`;
      element('consent-scopes').replaceChildren(...scope.split(' ').map(scopeItem));
      show('consent');
    },
  };
}

function scopeItem(scope: string): HTMLLIElement {
  const item = document.createElement('li');
  item.append(
    describeScope(scope),
    Object.assign(document.createElement('span'), { className: 'hint', textContent: scope }),
  );
  return item;
}

function describeScope(scope: string): string {
  if (isGranted(SESSION_SCOPE, [scope])) return message('scopeSession');
  if (SYNC_SCOPES.some((sync) => isGranted(sync, [scope]))) return message('scopeSync');
  return scope.split(':')[0] === 'profile' ? message('scopeProfile') : '';
}

/** The account page's forms that change the email address. */

import type { AccountsClient } from '../../../../client/client.ts';
import { isNewEmailAddress } from '../../../../domain/accounts/email-address.ts';
import { notifyProfileChanged } from './firefox.ts';
import { element, emailAddress, field, onPress, onSubmit, showFields, UserFacingError } from './form.ts';
import { withUnlockEmail } from './locked.ts';
import { message } from './messages.ts';
import { type AccountPage, clearSecrets, type Reauthentication } from './reauthentication.ts';
import { createEmailChange, isRejection, isUncertain } from './retries.ts';
import { hasSecondFactor } from './security.ts';
import { show } from './views.ts';

/** The usual messages for these errors speak of signing up, or of links. */
const REJECTIONS = [
  ['ACCOUNT_EXISTS', 'addressTaken'],
  ['SIGN_UP_CLOSED', 'addressNotAllowed'],
  ['INVALID_VERIFICATION_CODE', 'wrongEmailCodes'],
] as const;

export function runEmailChange(
  client: AccountsClient,
  { withSession }: AccountPage,
  reauthentication: Reauthentication,
): void {
  // The server omits the forms that it does not support.
  if (document.getElementById('change-email') === null) return;

  const askForCodes = ({ newEmail, needsTotp }: { newEmail: string; needsTotp: boolean }): void => {
    clearSecrets();
    const input = element<HTMLFormElement>('change-email').elements.namedItem('email') as HTMLInputElement;
    input.value = newEmail;
    showFields('change-email-totp', needsTotp);
    show('changing-email');
  };

  if (document.getElementById('request-email') !== null)
    onSubmit('request-email', async (fields) => {
      const newEmail = newAddress(fields);
      const title = element('changing-email').querySelector('h1')?.textContent ?? '';
      return reauthentication.ask(title, async ({ sessionToken }) => {
        await client.sendEmailCodes(sessionToken, newEmail).catch(explainRejection);
        askForCodes({ newEmail, needsTotp: false });
        return message('emailCodesSent');
      });
    });

  onPress('has-email-code', async () => {
    askForCodes({ newEmail: '', needsTotp: hasSecondFactor() });
    return '';
  });
  onPress('cancel-email', reauthentication.returnToAccount);

  const changeEmail = createEmailChange(client);
  onSubmit('change-email', (fields) =>
    withSession(async (user) => {
      const newEmail = newAddress(fields);
      const codes = [field(fields, 'newCode'), field(fields, 'currentCode')].filter((code) => code.trim() !== '');
      await reauthentication.run(user, { fields, codeGroup: 'change-email-totp' }, async (session, credentials) => {
        const change = { ...credentials, sessionToken: session.sessionToken, newEmail, codes };
        await withUnlockEmail(client, credentials, () => changeEmail(change)).catch((error: unknown) => {
          if (isUncertain(error)) throw new UserFacingError(`${message('unconfirmed')} ${message('emailUnconfirmed')}`);
          explainRejection(error);
        });
        return '';
      });
      if (user.firefox !== undefined) notifyProfileChanged(user);
      // If the page cannot be refreshed, still report the change. Otherwise the user would keep trying the old address.
      return reauthentication.returnToAccount(message('emailChanged')).catch(() => message('emailChanged'));
    }),
  );
}

function newAddress(fields: FormData): string {
  const email = emailAddress(fields);
  if (!isNewEmailAddress(email)) throw new UserFacingError(message('noAddress'));
  return email;
}

function explainRejection(error: unknown): never {
  const [, messageName] = REJECTIONS.find(([code]) => isRejection(error, code)) ?? [];
  throw messageName === undefined ? error : new UserFacingError(message(messageName));
}

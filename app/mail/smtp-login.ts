/** SMTP credentials. */

import * as z from 'zod';
import { loginText } from '../platform/settings/user-json.ts';

/** The JSON schema of the credentials file or secret. */
export const smtpLogin = z.strictObject({ username: loginText, password: loginText });

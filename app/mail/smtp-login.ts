/** SMTP credentials. */

import * as z from 'zod';

/** The JSON schema of the credentials file or secret. */
export const smtpLogin = z.strictObject({ username: z.string().min(1), password: z.string().min(1) });

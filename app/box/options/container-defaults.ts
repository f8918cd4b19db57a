/** The defaults of `start --container`, the image's command, with which a public server needs only `BOX_URL`. */

import { resolve } from 'node:path';
import { ConfigError, type Environment } from '../../platform/settings/config.ts';
import { BOX_OPTIONS } from './option-table.ts';

export const CONTAINER_OPTION = '--container';

/**
 * Adds each default that no variable contradicts. An empty variable counts as unset, because the forms of NAS app
 * stores pass every field.
 * @throws ConfigError without a public URL
 */
export function withContainerDefaults(environment: Environment): Environment {
  const given = Object.fromEntries(Object.entries(environment).filter(([, value]) => value));
  const hasAny = (...names: readonly string[]) => names.some((name) => name in given);
  // BOX_HTTPS conflicts with a public URL, and gets its own error.
  const wantsHttps = BOX_OPTIONS.BOX_HTTPS.setting.safeParse(given['BOX_HTTPS']).data === true;
  if (!hasAny('BOX_URL', 'BOX_PUBLIC_URL') && !wantsHttps)
    throw new ConfigError([
      'BOX_URL: is missing; set it to the https URL of this server, such as https://sync.example.org',
    ]);
  return {
    BOX_PRODUCTION: 'true',
    BOX_LISTEN_HOST: '0.0.0.0',
    BOX_PORT: String(BOX_OPTIONS.BOX_PORT.defaultValue),
    BOX_MAIL_PORT: String(BOX_OPTIONS.BOX_MAIL_PORT.defaultValue),
    BOX_DATA_FOLDER: resolve(String(BOX_OPTIONS.BOX_DATA_FOLDER.defaultValue)),
    ...(hasAny('BOX_SMTP', 'BOX_SES_REGION') ? {} : { BOX_MAIL: 'false' }),
    ...given,
    // The image's health check uses plain HTTP. Production mode rejects BOX_HTTPS with the right advice.
    ...(wantsHttps ? { BOX_PRODUCTION: 'true' } : {}),
  };
}

/** Every route of the JSON API. */

import type { Route } from '../route.ts';
import type { WebheadService } from '../service.ts';
import { accountRoutes } from './account.ts';
import { accountLockRoutes } from './account-lock.ts';
import { attachedClientRoutes } from './attached-clients.ts';
import { deviceCommandRoutes } from './device-commands.ts';
import { deviceRoutes } from './devices.ts';
import { emailChangeRoutes } from './email-change.ts';
import { oauthRoutes } from './oauth.ts';
import { pairingRoutes } from './pairing.ts';
import { passwordRoutes } from './password.ts';
import { passwordOtpRoutes } from './password-otp.ts';
import { profileRoutes } from './profile.ts';
import { randomBytesRoutes } from './random-bytes.ts';
import { recoveryEmailRoutes } from './recovery-email.ts';
import { secondFactorRoutes } from './second-factor.ts';
import { securitySettingsRoutes } from './security-settings.ts';
import { sessionRoutes } from './session.ts';
import { syncDataRoutes } from './sync-data.ts';

export function allRoutes(service: WebheadService): readonly Route[] {
  return [
    ...accountRoutes(service),
    ...accountLockRoutes(service),
    ...sessionRoutes(service),
    ...recoveryEmailRoutes(service),
    ...passwordRoutes(service),
    ...passwordOtpRoutes(service),
    ...emailChangeRoutes(service),
    ...secondFactorRoutes(service),
    ...securitySettingsRoutes(service),
    ...deviceRoutes(service),
    ...deviceCommandRoutes(service),
    ...attachedClientRoutes(service),
    ...syncDataRoutes(service),
    ...oauthRoutes(service),
    ...pairingRoutes(service),
    ...profileRoutes(service),
    ...randomBytesRoutes(service),
  ];
}

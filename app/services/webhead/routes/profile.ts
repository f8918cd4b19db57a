/** The profile routes, for clients with an access token. */

import * as z from 'zod';
import { serviceError } from '../../../domain/accounts/service-errors.ts';
import { isGranted } from '../../../domain/oauth/scopes.ts';
import { defineRoute, type Route } from '../route.ts';
import type { WebheadService } from '../service.ts';

export function profileRoutes({ publicUrl }: WebheadService): readonly Route[] {
  return [
    defineRoute({
      method: 'GET',
      path: '/profile/v1/profile',
      summary: "Returns the profile of the access token's user. Supports If-None-Match.",
      authentication: 'accessToken',
      hasEntityTag: true,
      response: z.object({
        uid: z.string(),
        sub: z.string(),
        email: z.string(),
        locale: z.string().nullable(),
        displayName: z.null(),
        avatar: z.string(),
        avatarDefault: z.boolean(),
      }),
      errors: ['INVALID_SCOPES'],
      handle: async ({ auth: { account, scopes } }) => {
        if (!isGranted('profile:email', scopes)) throw serviceError('INVALID_SCOPES');
        const { uid, email, locale } = account;
        const avatar = `${publicUrl}/pages/assets/avatar.svg`;
        return { uid, sub: uid, email, locale, displayName: null, avatar, avatarDefault: true };
      },
    }),
    fieldRoute('email'),
    fieldRoute('uid'),
  ];
}

function fieldRoute(field: 'email' | 'uid'): Route {
  const scope = `profile:${field}`;
  return defineRoute({
    method: 'GET',
    path: `/profile/v1/${field}`,
    summary: `Returns the ${field} of the access token's user. Needs the scope profile or ${scope}.`,
    authentication: 'accessToken',
    response: z.object({ [field]: z.string() }),
    errors: ['INVALID_SCOPES'],
    handle: async ({ auth: { account, scopes } }) => {
      if (!isGranted(scope, scopes)) throw serviceError('INVALID_SCOPES');
      return { [field]: account[field] };
    },
  });
}

/** The page texts that differ on a server that sends no email. */

import type { PageLanguage, PageTexts } from './texts.ts';

export const NO_MAIL_TEXTS: Readonly<Record<PageLanguage, Partial<PageTexts>>> = {
  en: {
    confirmIntro: 'This server sends no email. Ask its operator to activate',
    confirmWait: 'This page will then continue automatically.',
    forgotIntro:
      'This server sends no email. Ask its operator for a reset link. Unless you have a recovery key, resetting your password loses the synced data on the server.',
  },
  'pt-BR': {
    confirmIntro: 'Este servidor não envia e-mails. Peça ao operador que ative',
    confirmWait: 'Depois disso, esta página continua sozinha.',
    forgotIntro:
      'Este servidor não envia e-mails. Peça ao operador um link de redefinição. Sem uma chave de recuperação, redefinir a senha faz perder os dados sincronizados no servidor.',
  },
};

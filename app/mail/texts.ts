/** Email text in every supported language. */

import Negotiator from 'negotiator';
import { formatResetOtp } from '../domain/accounts/reset-otp.ts';
import { formatTime } from '../platform/text/format.ts';
import type { Mail, NoticeKind, Pairings } from './mail.ts';
import { isNotice, NOTICE_TEXTS } from './notice-texts.ts';

export interface MailText {
  readonly subject: string;
  readonly heading: string;
  readonly body: string;
  /** The text of the link. */
  readonly action: string;
  /** Advice for a recipient who did not request the email. */
  readonly footnote: string;
  /** A code for the recipient to paste. */
  readonly otp?: { readonly label: string; readonly value: string };
}

export type MailLanguage = 'en' | 'pt-BR';
type MailKind = Exclude<Mail['kind'], NoticeKind>;

const ENGLISH: Record<MailKind, MailText> = {
  'verify-email': {
    subject: 'Verify your Firefox Account',
    heading: 'Ready to sync?',
    body: 'Confirm that this is your email address to activate your account. Your devices can then start syncing.',
    action: 'Activate now',
    footnote: 'If you did not sign up, you can ignore this email. The account will stay inactive.',
  },
  'email-verified': {
    subject: 'Firefox Account Verified',
    heading: 'Your account is active',
    body: 'Your address is verified. Connect your other devices to sync your data across all of them.',
    action: 'Connect a device',
    footnote: 'This message is for your information. No action is needed.',
  },
  'reset-password': {
    subject: 'Reset your Firefox Account password',
    heading: 'Forgot your password?',
    body: 'We received a request to reset your password. The link works for an hour.',
    action: 'Reset password',
    footnote: 'If you did not request this, delete this email. Your password will not change.',
  },
  'password-reset': {
    subject: 'Your Firefox Account password has been reset',
    heading: 'Your password was reset',
    body: 'A reset link or code was used to set a new password. Devices will ask you to sign in again.',
    action: 'Reset it again',
    footnote:
      'If this was not you, someone else can read your email. Reset your password again and secure your mailbox.',
  },
  'password-changed': {
    subject: 'Your Firefox Account password has been changed',
    heading: 'Your password was changed',
    body: 'The password of your account has been changed. Devices will ask you to sign in again.',
    action: 'Reset password',
    footnote: 'If this was not you, reset your password immediately.',
  },
  'unlock-account': {
    subject: 'Re-verify your Firefox Account',
    heading: 'Your account is locked',
    body: 'We locked your account after too many incorrect passwords. Confirm your email address to unlock it.',
    action: 'Unlock account',
    footnote: 'If someone else was guessing your password, choose a new, longer one.',
  },
  'approve-new-email': {
    subject: 'Approve the new email address of your Firefox Account',
    heading: 'Moving to another address?',
    body: 'Enter the code below on your account page within an hour, to move your account to this address:',
    action: 'Open the account page',
    footnote:
      'If this was not you, someone else knows your password. Give the code to nobody, and change your password immediately.',
  },
  'verify-new-email': {
    subject: 'Verify the new email address of your Firefox Account',
    heading: 'Is this your new address?',
    body: 'Enter the code below on your account page within an hour, with the code that was sent to your current address.',
    action: 'Open the account page',
    footnote: 'If you did not request this, give the code to nobody, and delete this email.',
  },
};

const BRAZILIAN_PORTUGUESE: Record<MailKind, MailText> = {
  'verify-email': {
    subject: 'Confirme sua Conta Firefox',
    heading: 'Pronto para sincronizar?',
    body: 'Ative sua conta confirmando que este endereço é seu. Depois disso seus dispositivos já podem sincronizar.',
    action: 'Ativar agora',
    footnote: 'Você não criou uma conta? Então não precisa fazer nada: sem este passo a conta continua inativa.',
  },
  'email-verified': {
    subject: 'Conta Firefox confirmada',
    heading: 'Sua conta está ativa',
    body: 'Seu endereço foi confirmado. Conecte seus outros dispositivos para ter tudo em todos eles.',
    action: 'Conectar um dispositivo',
    footnote: 'Esta mensagem é apenas informativa; você não precisa fazer nada.',
  },
  'reset-password': {
    subject: 'Redefina a senha da sua Conta Firefox',
    heading: 'Esqueceu sua senha?',
    body: 'Alguém, esperamos que você, pediu para redefinir a senha da sua conta. O link vale por uma hora.',
    action: 'Redefinir senha',
    footnote: 'Não foi você? Então apague esta mensagem; sua senha continua a mesma.',
  },
  'password-reset': {
    subject: 'A senha da sua Conta Firefox foi redefinida',
    heading: 'Sua senha foi redefinida',
    body: 'Um link ou código de redefinição foi usado para definir uma nova senha. Seus dispositivos vão pedir que você entre de novo.',
    action: 'Redefinir de novo',
    footnote: 'Não foi você? Então alguém lê seu e-mail: redefina a senha de novo e proteja sua caixa de entrada.',
  },
  'password-changed': {
    subject: 'A senha da sua Conta Firefox foi alterada',
    heading: 'Sua senha foi alterada',
    body: 'A senha da sua conta foi alterada. Seus dispositivos vão pedir que você entre de novo.',
    action: 'Redefinir senha',
    footnote: 'Não foi você? Então redefina sua senha agora mesmo.',
  },
  'unlock-account': {
    subject: 'Confirme novamente sua Conta Firefox',
    heading: 'Sua conta está bloqueada',
    body: 'Houve muitas senhas erradas, por isso bloqueamos sua conta. Confirme que este endereço é seu para desbloqueá-la.',
    action: 'Desbloquear conta',
    footnote: 'Se outra pessoa estava tentando adivinhar, uma senha nova e longa a mantém do lado de fora.',
  },
  'approve-new-email': {
    subject: 'Aprove o novo e-mail da sua Conta Firefox',
    heading: 'Mudando de endereço?',
    body: 'Digite o código abaixo na página da sua conta em até uma hora, para passar sua conta para este endereço:',
    action: 'Abrir a página da conta',
    footnote:
      'Não foi você? Então outra pessoa sabe sua senha. Não informe o código a ninguém e altere sua senha agora mesmo.',
  },
  'verify-new-email': {
    subject: 'Confirme o novo e-mail da sua Conta Firefox',
    heading: 'Este é seu novo endereço?',
    body: 'Digite o código abaixo na página da sua conta em até uma hora, junto com o código enviado ao seu endereço atual.',
    action: 'Abrir a página da conta',
    footnote: 'Não foi você? Então não informe o código a ninguém e apague esta mensagem.',
  },
};

const TEXTS: Record<MailLanguage, Record<MailKind, MailText>> = { en: ENGLISH, 'pt-BR': BRAZILIAN_PORTUGUESE };

const OTP_LABELS: Record<MailLanguage, string> = {
  en: 'Or paste this code into the app in which you requested the reset. Do not share it',
  'pt-BR': 'Ou cole este código no aplicativo em que você pediu a redefinição. Não o compartilhe',
};

const EMAIL_CODE_LABELS: Record<MailLanguage, string> = {
  en: 'Your code. Do not share it',
  'pt-BR': 'Seu código. Não o compartilhe',
};

/** Returns the best supported match for an Accept-Language header, falling back to English. */
export function mailLanguage(acceptLanguage: string | undefined): MailLanguage {
  if (acceptLanguage === undefined) return 'en';
  const [best] = new Negotiator({ headers: { 'accept-language': acceptLanguage } }).languages(['en', 'pt-BR', 'pt']);
  return best === 'pt-BR' || best === 'pt' ? 'pt-BR' : 'en';
}

const UNCONFIRMED: Readonly<Record<MailLanguage, string>> = {
  en: 'A server error interrupted this change, so it may not have taken effect. Please check your account.',
  'pt-BR': 'Um erro do servidor interrompeu esta alteração, que pode não ter sido aplicada. Verifique sua conta.',
};

export function mailText(mail: Mail, language: MailLanguage): MailText {
  const text = textOfKind(mail, language);
  return mail.isUnconfirmed ? { ...text, body: `${UNCONFIRMED[language]} ${text.body}` } : text;
}

function textOfKind(mail: Mail, language: MailLanguage): MailText {
  if (mail.kind === 'reset-password' && mail.context.showsOtp === true)
    return { ...TEXTS[language][mail.kind], otp: { label: OTP_LABELS[language], value: formatResetOtp(mail) } };
  if (mail.kind === 'approve-new-email' || mail.kind === 'verify-new-email') {
    const text = TEXTS[language][mail.kind];
    const body = 'newEmail' in mail ? `${text.body} ${mail.newEmail}` : text.body;
    return { ...text, body, otp: { label: EMAIL_CODE_LABELS[language], value: mail.code } };
  }
  if (!isNotice(mail)) return TEXTS[language][mail.kind];
  const { prefix, notices, pairing, ...defaults } = NOTICE_TEXTS[language];
  const { more, ...pairingText } = pairing;
  const text = { ...defaults, ...(mail.pairings === undefined ? notices[mail.kind] : pairingText) };
  const detail = mail.pairings === undefined ? mail.detail : describePairings(mail.pairings, more);
  return { ...text, subject: `${prefix}: ${text.heading}`, body: [text.body, detail].join(' ').trim() };
}

function describePairings({ listed, count }: Pairings, more: string): string {
  const entries = listed.map(({ device, at }) => `${device} (${formatTime(at)})`);
  if (count > listed.length) entries.push(`${count - listed.length} ${more}`);
  return `${entries.join('; ')}.`;
}

/** Localized text for the server-rendered pages. Messages shown by the browser script are in `browser/messages.ts`. */

import Negotiator from 'negotiator';

export type PageLanguage = 'en' | 'pt-BR';

/** Returns the best supported match for an Accept-Language header, falling back to English. */
export function pageLanguage(acceptLanguage: string | undefined): PageLanguage {
  if (acceptLanguage === undefined) return 'en';
  const [best] = new Negotiator({ headers: { 'accept-language': acceptLanguage } }).languages(['en', 'pt-BR', 'pt']);
  return best === 'pt-BR' || best === 'pt' ? 'pt-BR' : 'en';
}

const ENGLISH = {
  noScript: 'These pages derive your keys in your browser, so they need JavaScript.',
  email: 'E-mail',
  password: 'Password',
  newPassword: 'New password',
  newPasswordAgain: 'New password again',
  passwordHint: 'At least 8 characters.',
  accountTitle: 'Your account',
  accountIntro: 'Your password never leaves this browser.',
  signIn: 'Sign in',
  signUp: 'Make an account',
  signUpIntro: 'The keys to your data are made in this browser, and nobody else can read them.',
  noAccount: 'No account yet?',
  hasAccount: 'Have an account?',
  forgotLink: 'Forgot your password?',
  engines: 'What to sync',
  bookmarks: 'Bookmarks',
  history: 'History',
  passwords: 'Passwords',
  tabs: 'Open tabs',
  addons: 'Add-ons',
  prefs: 'Settings',
  addresses: 'Addresses',
  creditcards: 'Payment cards',
  confirmTitle: 'Confirm your address',
  confirmIntro: 'We mailed a link to',
  confirmWait: 'Open it on any device. This page will then continue automatically.',
  confirmUnsent:
    'The mail could not be sent yet. Is the address correct? We will keep trying, or choose “Mail it again” to retry now.',
  otherAccount: 'Use another account',
  clients: 'Signed in on',
  stored: 'Stored by Sync',
  others: 'Other',
  deleteStored: 'Delete what is stored',
  deleteStoredWarning:
    'Signed-in devices will upload their data again at their next sync. Data that was only on a lost device cannot be recovered.',
  changePassword: 'Change password',
  oldPassword: 'Current password',
  signOut: 'Sign out',
  signOutOthers: 'Sign out everywhere else',
  resendCode: 'Mail it again',
  destroy: 'Delete this account',
  destroyWarning: 'This deletes the account for all devices. It cannot be undone.',
  forgotTitle: 'Reset your password',
  forgotIntro:
    'We will email you a link. Resetting your password creates new keys, so data that only the old keys can decrypt will be lost.',
  sendLink: 'Mail me the link',
  forgotUnsent: 'The mail could not be sent yet. We will keep trying, or choose “Mail me the link” to retry now.',
  resetTitle: 'Choose a new password',
  resetIntro: 'Your devices will ask you to sign in again.',
  reset: 'Set password',
  verifyTitle: 'Activate your account',
  verifyIntro: 'Confirm that this is your email address.',
  verify: 'Activate now',
  verifyContested:
    'This address was signed up more than once. Enter the password that you chose. If it does not work, someone else signed up after you: reset the password to take over the account.',
  unlockTitle: 'Unlock your account',
  unlockIntro: 'Your account was locked after too many incorrect passwords.',
  unlock: 'Unlock account',
} as const;

export type PageTexts = Readonly<Record<keyof typeof ENGLISH, string>>;

const BRAZILIAN_PORTUGUESE: PageTexts = {
  noScript: 'Estas páginas derivam suas chaves no seu navegador e por isso precisam de JavaScript.',
  email: 'E-mail',
  password: 'Senha',
  newPassword: 'Nova senha',
  newPasswordAgain: 'Nova senha novamente',
  passwordHint: 'Pelo menos 8 caracteres.',
  accountTitle: 'Sua conta',
  accountIntro: 'Sua senha nunca sai deste navegador.',
  signIn: 'Entrar',
  signUp: 'Criar uma conta',
  signUpIntro: 'As chaves dos seus dados são criadas neste navegador, e ninguém mais pode lê-las.',
  noAccount: 'Ainda não tem conta?',
  hasAccount: 'Já tem uma conta?',
  forgotLink: 'Esqueceu sua senha?',
  engines: 'O que sincronizar',
  bookmarks: 'Favoritos',
  history: 'Histórico',
  passwords: 'Senhas',
  tabs: 'Abas abertas',
  addons: 'Extensões',
  prefs: 'Configurações',
  addresses: 'Endereços',
  creditcards: 'Cartões de pagamento',
  confirmTitle: 'Confirme seu endereço',
  confirmIntro: 'Enviamos um link para',
  confirmWait: 'Abra-o em qualquer dispositivo. Depois disso, esta página continua sozinha.',
  confirmUnsent:
    'O e-mail ainda não pôde ser enviado. O endereço está certo? Continuamos tentando; “Enviar novamente” tenta na mesma hora.',
  otherAccount: 'Usar outra conta',
  clients: 'Onde você entrou',
  stored: 'Guardado pelo Sync',
  others: 'Outros',
  deleteStored: 'Excluir o que está guardado',
  deleteStoredWarning:
    'Os dispositivos conectados enviam de novo o que têm na próxima sincronização. O que só um dispositivo perdido tinha se perde para sempre.',
  changePassword: 'Alterar senha',
  oldPassword: 'Senha atual',
  signOut: 'Sair',
  signOutOthers: 'Sair de todos os outros lugares',
  resendCode: 'Enviar novamente',
  destroy: 'Excluir esta conta',
  destroyWarning: 'Isto encerra a conta em todos os dispositivos. Não pode ser desfeito.',
  forgotTitle: 'Redefinir sua senha',
  forgotIntro:
    'Enviamos um link por e-mail. Quem redefine a senha recebe novas chaves: o que só as antigas abrem se perde.',
  sendLink: 'Enviar o link',
  forgotUnsent: 'O e-mail ainda não pôde ser enviado. Continuamos tentando; “Enviar o link” tenta na mesma hora.',
  resetTitle: 'Escolha uma nova senha',
  resetIntro: 'Seus dispositivos vão pedir que você entre de novo.',
  reset: 'Definir senha',
  verifyTitle: 'Ative sua conta',
  verifyIntro: 'Um toque confirma que este endereço é seu.',
  verify: 'Ativar agora',
  verifyContested:
    'Este endereço foi cadastrado mais de uma vez. Digite a senha que você escolheu. Se ela não funcionar, outra pessoa se cadastrou depois de você: redefina a senha para assumir a conta.',
  unlockTitle: 'Desbloqueie sua conta',
  unlockIntro: 'Houve muitas senhas erradas. Um toque reabre sua conta.',
  unlock: 'Desbloquear conta',
};

export function pageTexts(language: PageLanguage): PageTexts {
  return language === 'pt-BR' ? BRAZILIAN_PORTUGUESE : ENGLISH;
}

/** Localized text for the server-rendered pages. Messages shown by the browser script are in `browser/messages.ts`. */

import Negotiator from 'negotiator';
import { PASSWORD_ADVICE } from '../../../platform/firefox/password-advice.ts';

export type PageLanguage = 'en' | 'pt-BR';

/** Returns the best supported match for an Accept-Language header, falling back to English. */
export function pageLanguage(acceptLanguage: string | undefined): PageLanguage {
  if (acceptLanguage === undefined) return 'en';
  const [best] = new Negotiator({ headers: { 'accept-language': acceptLanguage } }).languages(['en', 'pt-BR', 'pt']);
  return best === 'pt-BR' || best === 'pt' ? 'pt-BR' : 'en';
}

const ENGLISH = {
  noScript: 'These pages derive your keys in your browser, so they need JavaScript.',
  /** Followed by the host name. */
  server: 'Firefox Sync on',
  connect: 'Connect a device',
  email: 'Email',
  password: 'Password',
  newPassword: 'New password',
  newPasswordAgain: 'New password again',
  passwordHint: 'At least 8 characters.',
  accountTitle: 'Your account',
  accountIntro: 'Your password never leaves this browser.',
  signIn: 'Sign in',
  signUp: 'Create an account',
  signUpIntro: 'The keys to your data are created in this browser, and nobody else can read them.',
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
  confirmTitle: 'Confirm your email',
  confirmIntro: 'We sent a link to',
  confirmWait: 'Open it on any device. This page will then continue automatically.',
  confirmUnsent:
    'The email could not be sent yet. Is the address correct? We will keep trying, or choose “Resend email” to retry now.',
  otherAccount: 'Use another account',
  clients: 'Connected devices',
  stored: 'Stored by Sync',
  others: 'Other',
  deleteStored: 'Delete synced data',
  deleteStoredWarning:
    'Signed-in devices will upload their data again at their next sync. Data that was only on a lost device cannot be recovered.',
  deleteStoredAdvice: PASSWORD_ADVICE,
  manageAccount: 'Password and account',
  changePassword: 'Change password',
  oldPassword: 'Current password',
  signOut: 'Sign out',
  signOutOthers: 'Sign out everywhere else',
  resendCode: 'Resend email',
  destroy: 'Delete this account',
  destroyWarning: 'This deletes the account for all devices. It cannot be undone.',
  forgotTitle: 'Reset your password',
  forgotIntro:
    'We will email you a link. Unless you have a recovery key, resetting your password loses the synced data on the server.',
  sendLink: 'Send reset link',
  forgotUnsent: 'The email could not be sent yet. We will keep trying, or choose “Send reset link” to retry now.',
  resetTitle: 'Choose a new password',
  resetIntro: 'Your devices will ask you to sign in again.',
  reset: 'Set password',
  resetLoss:
    'Without a recovery key, the bookmarks, passwords and other synced data on the server are lost for good. Only what is still on your devices is uploaded again. If you have created a key since your last reset, keep it ready for the next step.',
  withoutKey: 'I do not have the key, and accept losing the data on the server',
  invitedTitle: 'Choose your password',
  invitedIntro: 'You were invited to this server.',
  totp: 'Two-step authentication',
  code: 'Code',
  codeHint:
    'Six digits from your authenticator app, or a backup code. If you have lost both, ask the operator of this server.',
  totpOff: 'Off. Your password alone is enough to sign in.',
  totpOn: 'On. Backup codes left:',
  noCodes:
    'You have no backup codes. If you lose your authenticator app, you can neither sign in nor reset your password.',
  addTotp: 'Turn on two-step authentication',
  removeTotp: 'Turn off two-step authentication',
  newCodes: 'Create new backup codes',
  recoveryKey: 'Recovery key',
  keyOff: 'None. If you forget your password, the synced data on the server is lost.',
  keyOn: 'You have a key. It keeps your synced data if you forget your password.',
  newKey: 'Create a new recovery key',
  removeKey: 'Remove the recovery key',
  reauthenticate: 'First confirm that it is you.',
  continue: 'Continue',
  cancel: 'Cancel',
  scan: 'Scan this QR code with an authenticator app, or type the key below it into the app.',
  qrCode: 'QR code for your authenticator app',
  appCode: 'Code from the app',
  saveTitle: 'Save this now',
  saveCodes:
    'Each of these backup codes works once in place of your authenticator app. Keep them somewhere safe, outside Firefox. They are not shown again.',
  saveKey:
    'This recovery key works once, and replaces any earlier key. Keep it somewhere safe, outside Firefox. It is not shown again.',
  download: 'Download as a file',
  saved: 'I have saved it',
  consentTitle: 'Allow access?',
  consentIntro: 'asks for access to:',
  consentDuration: 'The access can last until you sign this app out on your account page.',
  allow: 'Allow',
  deny: 'Deny',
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
  server: 'Firefox Sync em',
  connect: 'Conectar um dispositivo',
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
  confirmTitle: 'Confirme seu e-mail',
  confirmIntro: 'Enviamos um link para',
  confirmWait: 'Abra-o em qualquer dispositivo. Depois disso, esta página continua sozinha.',
  confirmUnsent:
    'O e-mail ainda não pôde ser enviado. O endereço está certo? Continuamos tentando; “Enviar novamente” tenta na mesma hora.',
  otherAccount: 'Usar outra conta',
  clients: 'Dispositivos conectados',
  stored: 'Guardado pelo Sync',
  others: 'Outros',
  deleteStored: 'Excluir os dados sincronizados',
  deleteStoredWarning:
    'Os dispositivos conectados enviam de novo o que têm na próxima sincronização. O que só um dispositivo perdido tinha se perde para sempre.',
  deleteStoredAdvice:
    'As senhas salvas podem voltar a versões antigas. Feche o Firefox nos seus outros dispositivos, se ainda puder. Exporte as senhas salvas no dispositivo que você usou por último e sincronize-o primeiro. Depois, exclua o arquivo exportado.',
  manageAccount: 'Senha e conta',
  changePassword: 'Alterar senha',
  oldPassword: 'Senha atual',
  signOut: 'Sair',
  signOutOthers: 'Sair de todos os outros lugares',
  resendCode: 'Enviar novamente',
  destroy: 'Excluir esta conta',
  destroyWarning: 'Isto encerra a conta em todos os dispositivos. Não pode ser desfeito.',
  forgotTitle: 'Redefinir sua senha',
  forgotIntro:
    'Enviamos um link por e-mail. Sem uma chave de recuperação, redefinir a senha faz perder os dados sincronizados no servidor.',
  sendLink: 'Enviar o link',
  forgotUnsent: 'O e-mail ainda não pôde ser enviado. Continuamos tentando; “Enviar o link” tenta na mesma hora.',
  resetTitle: 'Escolha uma nova senha',
  resetIntro: 'Seus dispositivos vão pedir que você entre de novo.',
  reset: 'Definir senha',
  resetLoss:
    'Sem uma chave de recuperação, os favoritos, as senhas e os outros dados sincronizados no servidor se perdem para sempre. Só o que ainda está nos seus dispositivos é enviado de novo. Se você criou uma chave desde a última redefinição, tenha-a à mão para a próxima etapa.',
  withoutKey: 'Não tenho a chave e aceito perder os dados do servidor',
  invitedTitle: 'Escolha sua senha',
  invitedIntro: 'Você recebeu um convite para este servidor.',
  totp: 'Autenticação em duas etapas',
  code: 'Código',
  codeHint:
    'Seis dígitos do seu aplicativo autenticador, ou um código de reserva. Se você perdeu os dois, fale com o operador deste servidor.',
  totpOff: 'Desativada. Sua senha basta para entrar.',
  totpOn: 'Ativada. Códigos de reserva restantes:',
  noCodes:
    'Você não tem códigos de reserva. Se perder o aplicativo autenticador, não poderá entrar nem redefinir a senha.',
  addTotp: 'Ativar a autenticação em duas etapas',
  removeTotp: 'Desativar a autenticação em duas etapas',
  newCodes: 'Criar novos códigos de reserva',
  recoveryKey: 'Chave de recuperação',
  keyOff: 'Nenhuma. Se você esquecer a senha, os dados sincronizados no servidor se perdem.',
  keyOn: 'Você tem uma chave. Ela mantém seus dados sincronizados se você esquecer a senha.',
  newKey: 'Criar uma nova chave de recuperação',
  removeKey: 'Remover a chave de recuperação',
  reauthenticate: 'Primeiro confirme que é você.',
  continue: 'Continuar',
  cancel: 'Cancelar',
  scan: 'Leia este código QR com um aplicativo autenticador, ou digite nele a chave abaixo.',
  qrCode: 'Código QR para seu aplicativo autenticador',
  appCode: 'Código do aplicativo',
  saveTitle: 'Guarde isto agora',
  saveCodes:
    'Cada um destes códigos de reserva funciona uma vez no lugar do aplicativo autenticador. Guarde-os em um lugar seguro, fora do Firefox. Eles não serão mostrados de novo.',
  saveKey:
    'Esta chave de recuperação funciona uma vez e substitui qualquer chave anterior. Guarde-a em um lugar seguro, fora do Firefox. Ela não será mostrada de novo.',
  download: 'Baixar como arquivo',
  saved: 'Já guardei',
  consentTitle: 'Permitir o acesso?',
  consentIntro: 'pede acesso a:',
  consentDuration: 'O acesso pode durar até você desconectar este aplicativo na página da sua conta.',
  allow: 'Permitir',
  deny: 'Negar',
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

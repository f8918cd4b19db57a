/** Localized status and error messages of the pairing pages. */

const ENGLISH = {
  paired: 'The phone is connected. You can sign it out on your account page.',
  canceled: 'The pairing is canceled. No device was connected.',
  expired: 'The pairing has expired or was interrupted. Start again.',
  unconfirmed: 'The phone did not confirm the pairing. Look for it on your account page, or start again.',
  invalidRequest: 'The pairing was stopped, because the request is not that of Firefox for Android or iOS.',
  // Both are followed by the phone's IP address.
  sameNetwork: 'The same as this computer',
  otherNetwork: 'Not the same as this computer. That is normal on mobile data',
  wrongNumber: 'That is not the number that the phone shows.',
  tooManyNumbers: 'The pairing was stopped after three wrong numbers. No device was connected.',
  signedIn: 'Firefox is signing in, and will then sync. You can close this page.',
  used: 'Another device has already used this QR code. If that was not you, cancel the pairing on the computer.',
  unknown: 'This QR code has expired, or the pairing was canceled. Create a new code on the computer.',
  useScanner: 'To pair, scan the QR code from the sign-in screen in the settings of Firefox for Android or iOS.',
  invalidResponse: 'The pairing was stopped, because the response of the computer is not valid.',
};
export type PairingMessageName = keyof typeof ENGLISH;

const BRAZILIAN_PORTUGUESE: Record<PairingMessageName, string> = {
  paired: 'O celular está conectado. Você pode desconectá-lo na página da sua conta.',
  canceled: 'O pareamento foi cancelado. Nenhum dispositivo foi conectado.',
  expired: 'O pareamento expirou ou foi interrompido. Comece de novo.',
  unconfirmed: 'O celular não confirmou o pareamento. Procure-o na página da sua conta ou comece de novo.',
  invalidRequest: 'O pareamento foi interrompido, porque a solicitação não é do Firefox para Android ou iOS.',
  sameNetwork: 'A mesma deste computador',
  otherNetwork: 'Não é a mesma deste computador. Isso é normal com dados móveis',
  wrongNumber: 'Esse não é o número que o celular mostra.',
  tooManyNumbers: 'O pareamento foi interrompido após três números errados. Nenhum dispositivo foi conectado.',
  signedIn: 'O Firefox está entrando e vai sincronizar em seguida. Você pode fechar esta página.',
  used: 'Outro dispositivo já usou este código QR. Se não foi você, cancele o pareamento no computador.',
  unknown: 'Este código QR expirou ou o pareamento foi cancelado. Crie um novo código no computador.',
  useScanner: 'Para parear, leia o código QR pela tela de entrada nas configurações do Firefox para Android ou iOS.',
  invalidResponse: 'O pareamento foi interrompido, porque a resposta do computador não é válida.',
};

const MESSAGES = document.documentElement.lang === 'pt-BR' ? BRAZILIAN_PORTUGUESE : ENGLISH;

export function pairingMessage(name: PairingMessageName): string {
  return MESSAGES[name];
}

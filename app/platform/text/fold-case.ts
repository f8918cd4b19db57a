/** Prepares text for a case-insensitive search. */

/** `toLowerCase` chooses the form of a sigma by its position, which differs between a word and a part of it. */
export function foldCase(text: string): string {
  return text.toLowerCase().normalize('NFC').replaceAll('ς', 'σ');
}

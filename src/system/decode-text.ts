import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { CONFIG_ERRORS } from '../errors/config.ts';
import { Refusal } from './refusal.ts';

export class UnsupportedEncoding extends Refusal {
  static readonly reason = 'is in UTF-32, or in UTF-16 without a byte order mark';
}

/**
 * The text of a user's file in UTF-8, or in UTF-16 with a byte order mark. Invalid bytes become U+FFFD.
 * Throws UnsupportedEncoding. `source` names the file in that message.
 */
export function decodeText(bytes: Uint8Array, source: string, { keepsMark = false } = {}): string {
  // The library's own decoder sets up five converters when it is loaded, which would delay every kornakctl command.
  const text = new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { ignoreBOM: keepsMark }).decode(bytes);
  // The other forms of Unicode have a zero byte in their first character.
  if (!text.slice(0, 2).includes('\0')) return text;
  throw new UnsupportedEncoding(CONFIG_ERRORS.invalidEncoding({ detail: `${source} ${UnsupportedEncoding.reason}` }));
}

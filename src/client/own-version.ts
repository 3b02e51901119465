import { readFileSync } from 'node:fs';
import { recordFromJson, textField } from '../core/layout/fields.ts';

/** Reads package.json, which is two directories up from both the source and the built file. */
export function ownVersion(): string {
  const text = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
  return textField(recordFromJson(text) ?? {}, 'version') ?? 'unknown';
}

// The body of some errors is fixed by compatibility with Patroni. This header carries the reason, as JSON in printable ASCII.
import { recordFromJson, textField } from '../../core/layout/fields.ts';
import type { JsonRecord } from '../../core/basics/json-record.ts';
import type { ErrorCode, Problem } from '../../errors/problem.ts';

const CHARS_MAX = 600;

export function causeHeader({ code, message, hint }: Problem): Readonly<Record<string, string>> {
  const json = JSON.stringify({ code, message: message.slice(0, CHARS_MAX), hint: hint.slice(0, CHARS_MAX) });
  const escaped = json.replaceAll(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return { 'X-Kornak-Cause': escaped };
}

/** Undefined if the header is missing or invalid. */
export function causeFromHeader(header: unknown): Problem | undefined {
  return typeof header === 'string' ? causeFrom(recordFromJson(header) ?? {}) : undefined;
}

export function causeFrom(record: JsonRecord): Problem | undefined {
  const [code, message, hint] = ['code', 'message', 'hint'].map((name) => textField(record, name));
  return isErrorCode(code) && message !== undefined && hint !== undefined ? { code, message, hint } : undefined;
}

function isErrorCode(text: string | undefined): text is ErrorCode {
  return /^KN\d{4,5}$/.test(text ?? '');
}

import type { StoredEvent } from '../core/explain/failover-chain.ts';

export function factsOf(evidence: StoredEvent['evidence']): readonly string[] {
  return Object.entries(evidence).map(([name, value]) => `${name}=${factText(value)}`);
}

/** Numbers are rounded, because durations have more digits than are useful. */
function factText(value: unknown): string {
  if (typeof value === 'string') return value;
  return typeof value === 'number' ? String(Math.round(value)) : JSON.stringify(value);
}

export function eventFields({
  kind,
  member,
  wallAt,
  rule,
  text,
  evidence,
  code,
  hint,
}: StoredEvent): Readonly<Record<string, unknown>> {
  return { kind, member, at: wallAt, rule, text, evidence, code, hint };
}

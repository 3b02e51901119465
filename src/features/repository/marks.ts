// The marks that keep a backup beyond the ordinary retention. They are one pgBackRest annotation, and have their own dates, so they
// apply whatever the settings of the cluster that reads them. Pure.
import { z } from 'zod';
import type { Shape } from '../../client/endpoint.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import { PERIOD_KINDS } from '../../core/config-change/kept-backups.ts';
import type { KeepReason } from './status.ts';

export const MARKS_ANNOTATION = 'kornak-keep';

const MARK = z.object({
  kind: z.enum(['name', ...PERIOD_KINDS]),
  /** The operator's name for the backup, or its period: 2024, 2024-01, or the date of the week's Monday. */
  name: z.string(),
  /** Null until it is released. */
  until: z.iso.datetime().nullable(),
});
export type Mark = Shape<typeof MARK>;

const KEEPING = z.object({
  version: z.literal(1),
  /** Increases with each change, which shows when an older copy of the annotation has come back. */
  revision: z.int().optional(),
  marks: z.array(MARK),
  /** The ordinary retention has passed it, so the WAL after it is not expected to exist. */
  end_only: z.boolean().optional(),
  /** An operator has released it by its label, so it is not chosen for a period again. */
  released: z.boolean().optional(),
});
export type Keeping = Shape<typeof KEEPING>;

export interface Marked {
  readonly label: string;
  /** The backup that it builds on. */
  readonly prior?: string | undefined;
  /** Unreadable if the annotation is damaged, or from a newer version. */
  readonly keeping?: Keeping | 'unreadable' | undefined;
}

export function keepingFromText(text: string | undefined): Marked['keeping'] {
  return text === undefined ? undefined : (KEEPING.safeParse(recordFromJson(text)).data ?? 'unreadable');
}

export function keepingOf({ keeping }: Marked): Keeping {
  return typeof keeping === 'object' ? keeping : { version: 1, marks: [] };
}

export function isEndOnly(backup: Marked): boolean {
  return keepingOf(backup).end_only === true;
}

/** Whether this is the backup's label, or a name under which it was kept. */
export function isCalled(backup: Marked, text: string | undefined): boolean {
  return backup.label === text || keepingOf(backup).marks.some(({ kind, name }) => kind === 'name' && name === text);
}

export function endMs({ until }: Pick<Mark, 'until'>): number {
  return until === null ? Infinity : Date.parse(until);
}

export function currentMarks(backup: Marked, nowMs: number): readonly Mark[] {
  return keepingOf(backup).marks.filter((mark) => endMs(mark) > nowMs);
}

/** When the last of them ends, or null if one has no end. */
export function lastUntil(reasons: readonly Pick<Mark, 'until'>[]): string | null {
  const ms = Math.max(0, ...reasons.map(endMs));
  return ms === Infinity ? null : new Date(ms).toISOString();
}

/** Why each kept backup is kept, by its label. `backups` is oldest first. */
export function keepReasons(backups: readonly Marked[], nowMs: number): ReadonlyMap<string, readonly KeepReason[]> {
  const kept = new Map<string, readonly KeepReason[]>();
  for (const backup of backups.toReversed()) {
    const { label, prior } = backup;
    const reasons = [...currentMarks(backup, nowMs), ...(kept.get(label) ?? [])];
    if (reasons.length === 0) continue;
    kept.set(label, reasons);
    if (prior !== undefined)
      kept.set(prior, [{ kind: 'dependency', name: label, until: lastUntil(reasons) }, ...(kept.get(prior) ?? [])]);
  }
  return kept;
}

export function reasonsText(reasons: readonly KeepReason[]): string {
  const own = reasons.filter(({ kind }) => kind !== 'dependency');
  const texts = own.map(({ kind, name }) => (kind === 'name' ? `"${name}"` : `${kind} ${name}`));
  return [...texts, ...(own.length < reasons.length ? ['base of a kept backup'] : [])].join(', ');
}

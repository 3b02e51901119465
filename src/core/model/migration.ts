// A cluster's move from Patroni on another store, as recorded in `kornak/migration`.

/** pausing: nothing has been copied yet. moving: the agents may start. aborting: Patroni has not been resumed yet. */
export const MIGRATION_PHASES = ['pausing', 'moving', 'finished', 'aborting', 'aborted'] as const;

export interface Migration {
  readonly phase: (typeof MIGRATION_PHASES)[number];
  /** The primary and its timeline at the start. */
  readonly leader: string;
  readonly timeline: number;
  readonly systemId: string;
  /** Patroni was paused before the migration, so an abort leaves it paused. */
  readonly wasPaused: boolean;
  /** REST API URLs by member name. */
  readonly members: Readonly<Record<string, string>>;
}

/** No role may change, because the old store may be used again. An unreadable record counts too. */
export function isMigrating(
  view: { readonly migration?: { readonly value: Migration | undefined } } | undefined,
): boolean {
  return view?.migration !== undefined && view.migration.value?.phase !== 'finished';
}

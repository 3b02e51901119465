// Rebuilds the affected indexes on the new version. etcd has what changed, and the catalogs show what is left, so any primary can continue.
import { z } from 'zod';
import type { RunningOperation } from '../../../client/record/operation.ts';
import { reasonOf } from '../../../core/basics/thrown.ts';
import { SqlFailure } from '../../../postgres/access/base/sql-failure.ts';
import type { Query } from '../../feature.ts';
import { BULK_MS } from '../../copies/instance.ts';
import type { UpgradingMember } from '../journal.ts';
import {
  type Affected,
  affectedIn,
  BOUNDARY,
  type Boundary,
  changedProviders,
  TEXT_CHANGES,
  type TextChanges,
} from '../../../postgres/jobs/collations/affected.ts';
import { listed } from './report.ts';
import {
  boundaryNow,
  DATABASES,
  objectText,
  rebuildOrder,
  reindex,
  remedyLine,
} from '../../../postgres/jobs/collations/reindex.ts';

/** Runs `work` in a superuser's session. */
export type Connect = <T>(database: string, work: (query: Query) => Promise<T>) => Promise<T>;
type Progress = RunningOperation['progress'];

export interface RebuildResult {
  readonly notes: readonly string[];
  /** False if an index that was to be rebuilt was not. Objects that can only be reported do not count. */
  readonly isComplete: boolean;
}

/** An operation of its own, which can be cancelled although the upgrade no longer can. */
export const REBUILD_STEP = { kind: 'upgrade', detail: 'rebuild indexes' } as const;
const KEY = 'indexes';
const RECORD = z.object({
  version: z.literal(1),
  system_id: z.string(),
  changes: TEXT_CHANGES,
  since: BOUNDARY.optional(),
  /** The rebuild was planned for before the start, so it includes the exclusion constraints. */
  is_first: z.boolean().optional(),
});
const SESSION = 'Kornak reindex';
/** Of a function, a table or another object. */
const UNKNOWN_NAME = new Set(['42883', '42P01', '42704']);
const CLEAN_UP_MS = 600_000;
/** Not for the collations that initdb created, which already have the new version. */
const REFRESH = `SELECT format('ALTER COLLATION %s.%I REFRESH VERSION', collnamespace::regnamespace, collname) AS statement FROM pg_collation
  WHERE CASE WHEN oid >= 16384 AND collprovider::text = ANY ($1) THEN collversion <> pg_collation_actual_version(oid) END
  UNION ALL SELECT format('ALTER DATABASE %I REFRESH COLLATION VERSION', datname) FROM pg_database d, to_jsonb(d) j
  WHERE datname = current_database() AND j ->> 'datlocprovider' = ANY ($1) AND j ->> 'datcollversion' IS NOT NULL`;

export function memberSessions({ member, signal }: UpgradingMember, timeoutMs = BULK_MS): Connect {
  return (database, work) => member.sql({ timeoutMs, database, signal }, work);
}

export async function findAffected(
  connect: Connect,
  changes: TextChanges,
  since?: Boundary,
): Promise<readonly Affected[]> {
  const found: (readonly Affected[])[] = [];
  for (const { datname } of await connect('template1', (query) => query(DATABASES)))
    found.push(await connect(String(datname), (query) => affectedIn(query, String(datname), changes, since)));
  return found.flat();
}

/** Before the cluster stops. `systemId` is that of the new version. */
export async function recordChanges(
  { context }: UpgradingMember,
  systemId: string,
  changes: TextChanges,
  isFirst: boolean,
): Promise<void> {
  await context.keys.update(KEY, () => ({ version: 1, system_id: systemId, changes, is_first: isFirst }));
}

export function resumedEarly(reasons: readonly string[]): readonly string[] {
  return listed('Warning: clients resumed before all indexes were rebuilt, and may have had wrong answers:', reasons);
}

function needsConcurrentWork({ kind }: Affected): boolean {
  return kind === 'leftover' || kind === 'index' || kind === 'unique index';
}

export class IndexRebuild {
  readonly #local: UpgradingMember;
  readonly #changes: TextChanges;
  readonly #since: Boundary;
  readonly #isFirst: boolean;
  readonly #failures: string[] = [];
  #rebuilt = 0;

  private constructor(local: UpgradingMember, changes: TextChanges, since: Boundary, isFirst: boolean) {
    this.#isFirst = isFirst;
    this.#local = local;
    this.#changes = changes;
    this.#since = since;
  }

  /** Undefined if no changes are recorded for this data. */
  static async open(
    local: UpgradingMember,
    systemId: string | undefined,
    connect = memberSessions(local),
  ): Promise<IndexRebuild | undefined> {
    const { keys } = local.context;
    const record = RECORD.optional().parse((await keys.read(KEY))?.value);
    if (record === undefined || record.system_id !== systemId) return undefined;
    const since = record.since ?? (await connect('template1', boundaryNow));
    await keys.update(KEY, () => ({ ...record, since }));
    return new IndexRebuild(local, record.changes, since, record.is_first === true);
  }

  left(connect = memberSessions(this.#local)): Promise<readonly Affected[]> {
    return findAffected(connect, this.#changes, this.#since);
  }

  /** On a server without clients. An index that fails is tried again by `concurrently`. */
  async offline(connect: Connect, signal: AbortSignal, progress: Progress): Promise<RebuildResult> {
    await this.#each(rebuildOrder(await this.left(connect), true), { signal, progress }, ({ database, name }) =>
      connect(database, (query) => reindex(query, 'INDEX', name)),
    );
    return { notes: [...this.#count(), ...resumedEarly(this.#failures)], isComplete: this.#failures.length === 0 };
  }

  async concurrently(operation: Pick<RunningOperation, 'child'>, progress: Progress): Promise<RebuildResult> {
    const { context } = this.#local;
    let left = await this.left();
    if (left.some(needsConcurrentWork)) {
      await operation
        .child(REBUILD_STEP, ({ signal }) => this.#rebuild(left, signal, progress))
        .catch((error: unknown) => this.#failures.push(reasonOf(error)));
      left = await this.left();
    }
    const lines = left.map(remedyLine);
    for (const line of lines) context.log.log('WARNING', `upgrade: not rebuilt: ${line}`);
    const notes = [
      ...this.#count(),
      ...listed(
        'Warning: the rebuild is incomplete. Fix the cause, and run "kornakctl upgrade --resume":',
        this.#failures,
      ),
      ...listed('Warning: these may give wrong answers until you act:', lines),
      ...listed('After that, record the new collation versions:', await this.#refreshVersions(left)),
    ];
    const isAnyLeft = left.some(needsConcurrentWork) || rebuildOrder(left, this.#isFirst).length > 0;
    return { notes, isComplete: this.#failures.length === 0 && !isAnyLeft };
  }

  #count(): readonly string[] {
    return this.#rebuilt === 0 ? [] : [`Rebuilt ${this.#rebuilt} ${this.#rebuilt === 1 ? 'index' : 'indexes'}.`];
  }

  async #rebuild(left: readonly Affected[], signal: AbortSignal, progress: Progress): Promise<void> {
    const connect = memberSessions({ ...this.#local, signal });
    const interrupted = left.filter(({ kind }) => kind === 'leftover').map(({ database }) => database);
    for (const database of new Set(interrupted)) await this.#cleanUp(database);
    await this.#each(rebuildOrder(left, false), { signal, progress }, async ({ database, name }) => {
      try {
        await connect(database, async (query) => {
          await query(`SET application_name = '${SESSION}'`);
          await reindex(query, 'INDEX CONCURRENTLY', name);
        });
      } catch (error) {
        await this.#cleanUp(database).catch((failure: unknown) => this.#failures.push(reasonOf(failure)));
        throw error;
      }
    });
  }

  async #each(
    indexes: readonly Affected[],
    { signal, progress }: Pick<RunningOperation, 'signal' | 'progress'>,
    rebuild: (index: Affected) => Promise<unknown>,
  ): Promise<void> {
    for (const [done, index] of indexes.entries()) {
      progress({ phase: `rebuilding ${objectText(index)}`, fraction: done / indexes.length });
      try {
        await rebuild(index);
        this.#rebuilt += 1;
        this.#local.context.log.log('INFO', `upgrade: rebuilt ${objectText(index)}`);
      } catch (error) {
        signal.throwIfAborted();
        const isUnknownName = error instanceof SqlFailure && UNKNOWN_NAME.has(error.code ?? '');
        const hint = isUnknownName ? '; its function may need ALTER FUNCTION ... SET search_path' : '';
        this.#failures.push(`${objectText(index)}: ${reasonOf(error)}${hint}`);
      }
    }
  }

  /** A rebuild outlives its client, and one that fails leaves an invalid index, which every write must still maintain. */
  #cleanUp(database: string): Promise<void> {
    const connect = memberSessions({ ...this.#local, signal: this.#local.context.signal }, CLEAN_UP_MS);
    return connect(database, async (query) => {
      await query(
        'SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE application_name = $1 AND usename = session_user',
        [SESSION],
      );
      for (const { kind, name } of await affectedIn(query, database, this.#changes, this.#since))
        if (kind === 'leftover') await query(`DROP INDEX CONCURRENTLY IF EXISTS ${name}`);
    });
  }

  /** PostgreSQL's own warning about the version stays while anything depends on the old order. Returns the statements for later. */
  async #refreshVersions(left: readonly Affected[]): Promise<readonly string[]> {
    const connect = memberSessions(this.#local);
    const later: string[] = [];
    for (const { datname } of await connect('template1', (query) => query(DATABASES))) {
      const database = String(datname);
      const providers = changedProviders(this.#changes, String(datname));
      if (providers.length === 0) continue;
      const isOpen = left.some((each) => each.database === database && /index|exclusion|partition/.test(each.kind));
      await connect(database, async (query) => {
        for (const { statement } of await query(REFRESH, [providers]))
          if (isOpen) later.push(`in database ${database}, run: ${String(statement)};`);
          else await query(String(statement));
      });
    }
    return later;
  }
}

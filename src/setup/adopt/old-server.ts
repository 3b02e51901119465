// SQL on an adopted server's own socket, whatever manages the server. This code runs on the host.
import { readFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { PARENT_VARIABLE } from '../../client/operator-identity.ts';
import { reasonOf } from '../../core/basics/thrown.ts';
import { Redacted } from '../../core/model/redacted.ts';
import type { RunSql } from '../../features/admin/roles/catalog.ts';
import { runSteps } from '../../features/admin/roles/change.ts';
import { sqlOn } from '../../features/host/run-sql.ts';
import { atMost, isOver, pause, poll } from '../../system/deadline.ts';
import { STOP_MS } from '../apply/cluster-actions.ts';
import { unprepared } from '../apply/step-runner.ts';
import { SYSTEM_ROLES } from '../cluster-file/cluster-spec.ts';
import { kornakctl } from '../observe/live-cluster.ts';
import { column } from '../observe/node-access.ts';
import { defineCall } from '../remote/call.ts';
import { runCommand } from '../remote/on-host.ts';

export interface Target {
  readonly dataDir: string;
  readonly stateDir: string;
  readonly version: number;
  readonly port: number;
  readonly systemId: string;
  /** The superuser's, in case that the socket needs it. */
  readonly password: string;
}

const ARCHIVE_MS = 90_000;
const RETURN = { waitMs: 600_000, attempts: 5 };

export function serverSql({ dataDir, password }: Target): RunSql {
  return async (options, work) => {
    const [port, socketDir = ''] = (await readFile(`${dataDir}/postmaster.pid`, 'utf8')).split('\n').slice(3);
    const login = { username: SYSTEM_ROLES.superuser, password: new Redacted(password) };
    const place = { host: resolve(dataDir, socketDir), port: Number(port), database: 'postgres', login };
    return sqlOn(place, 'setup')(options, work);
  };
}

/** False while the server does not answer. */
async function holds(target: Target, condition: string): Promise<boolean> {
  const [value] = await column<boolean>(serverSql(target), `SELECT ${condition}`).catch(() => []);
  return value === true;
}

export const QUERY_SERVER = defineCall({
  name: 'query PostgreSQL',
  user: 'postgres',
  run: (request: Target & { readonly query: string }) => column(serverSql(request), request.query),
});

export const CREATE_ROLES = defineCall({
  name: "create Kornak's roles",
  user: 'postgres',
  changes: true,
  run: ({ statements, ...target }: Target & { readonly statements: readonly string[] }) =>
    runSteps(serverSql(target), [{ statements }]),
});

/** Archiving fails until the primary has created the stanza. */
export const AWAIT_ARCHIVING = defineCall({
  name: 'check WAL archiving',
  user: 'postgres',
  run(target: Target, { deadline }): Promise<true | undefined> {
    const works = `last_archived_time > coalesce(last_failed_time, '-infinity')
      OR NOT EXISTS (SELECT FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready') FROM pg_stat_archiver`;
    return poll(async () => (await holds(target, works)) || undefined, 1_000, atMost(deadline, ARCHIVE_MS));
  },
});

interface SwitchAndReturn extends Target {
  readonly name: string;
  readonly candidate: string | undefined;
  readonly prepares: boolean;
}

/**
 * One call does both switchovers, so that an interrupted run does not leave the clients with a read-only server. This
 * node keeps the original slots meanwhile, so the way back waits for no copy.
 */
export const SWITCH_AND_RETURN = defineCall({
  name: 'switch over and back',
  user: 'postgres',
  changes: true,
  limitMs: 2 * STOP_MS,
  async run(request: SwitchAndReturn, context) {
    const { name, candidate } = request;
    const failureOf = (command: string): Promise<string | undefined> =>
      runCommand(command, context.deadline).then(() => undefined, reasonOf);
    const away = candidate && kornakctl('switchover', '--leader', name, '--candidate', candidate, '--force');
    const back = kornakctl('switchover', '--candidate', name, '--force');
    let why = away && (await failureOf(request.prepares ? away : unprepared(away)));
    let attempts = 0;
    const limit = atMost(context.deadline, RETURN.waitMs);
    while (!(await holds(request, 'NOT pg_is_in_recovery()'))) {
      if (isOver(limit) || attempts === RETURN.attempts)
        throw new Error(`${name} is not the primary, so its direct clients cannot write`, { cause: why });
      if (await holds(request, "status = 'streaming' FROM pg_stat_wal_receiver")) {
        context.progress(`switching back to ${name}`);
        attempts += 1;
        // The run's operation ends with its connection, and a child of it would then be refused.
        why = await failureOf(unprepared(`${back} || env -u ${PARENT_VARIABLE} ${back}`));
        if (why !== undefined) await pause(attempts * 1_000, limit);
      } else await pause(200, limit);
    }
    if (attempts === 0 && why !== undefined) throw new Error(why);
  },
});

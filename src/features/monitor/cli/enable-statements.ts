// `kornakctl stats queries --enable`. Repeating it is safe, and it never restarts PostgreSQL.
import type { Member } from '../../../core/model/cluster.ts';
import { callMember, failedRequest } from '../../../client/call-member.ts';
import { namedCluster } from '../../../client/read-cluster.ts';
import { callFeature } from '../../../client/feature-client.ts';
import type { Session } from '../../../ctl/session.ts';
import { MONITOR_ERRORS } from '../../../errors/features/monitor.ts';
import { HOST_ERRORS } from '../../../errors/features/host.ts';
import { Refusal } from '../../../system/refusal.ts';
import { shellCommand } from '../../../system/shell-quote.ts';
import { findMembers } from '../../../client/members/find.ts';
import { MONITOR_API } from '../api.ts';
import type { MemberStatements } from '../stats/stats.ts';
import { plain, plainJson } from '../text.ts';
import { leaderOf, type StatsOptions } from './show-stats.ts';
import { preloads } from '../stats/statements.ts';

const CONFIG_MS = 15_000;
const APPLIED_WITHIN_MS = 30_000;
const POLL_MS = 500;

export async function enableStatements(options: StatsOptions, session: Session): Promise<number> {
  const cluster = namedCluster(options.cluster, session);
  const found = await findMembers(cluster, session, options.memberUrl);
  const leader = leaderOf(found);
  const states = await statesOf(found.members, session);
  const libraries = librariesToSet(states);
  if ((states.find(({ member }) => member === leader.name)?.schema ?? null) === null)
    await callFeature(session, leader, MONITOR_API.enableStatements);
  if (libraries !== undefined) {
    await setLibraries(leader, libraries, session);
    await untilApplied(found.members, session);
  }
  const pending = states.filter((state) => !state.is_loaded).map(({ member }) => member);
  const unchecked = found.members
    .map(({ name }) => name)
    .filter((name) => states.every(({ member }) => member !== name));
  const lines = [
    ...(libraries === undefined ? [] : [`Set shared_preload_libraries to ${libraries}.`]),
    ...unchecked.map((name) => `Could not check ${name}. Make sure that pg_stat_statements is installed there.`),
    ...(pending.length === 0
      ? ['pg_stat_statements is enabled.']
      : [
          `pg_stat_statements starts recording after a restart of ${pending.join(', ')}. To restart them one at a time:`,
          `  ${shellCommand('kornakctl', 'restart', cluster, '--rolling', '--pending')}`,
        ]),
  ];
  if (options.json === true)
    session.terminal.out(plainJson({ enabled: pending.length === 0, pending_restart: pending, unchecked }));
  else for (const line of lines) session.terminal.out(plain(line));
  return 0;
}

/** Leaves out the members that run Patroni. */
async function statesOf(members: readonly Member[], session: Session): Promise<readonly MemberStatements[]> {
  const states = members.map((member) =>
    callFeature(session, member, MONITOR_API.statements).catch((error: unknown) => {
      if (error instanceof Refusal && error.problem.code === HOST_ERRORS.unsupported.code) return undefined;
      throw error;
    }),
  );
  return (await Promise.all(states)).filter((state) => state !== undefined);
}

/** The new value for /config, or undefined if it need not change. Throws Refusal if /config cannot load the library safely. */
export function librariesToSet(states: readonly MemberStatements[]): string | undefined {
  const missing = states.find((state) => !state.is_available);
  if (missing !== undefined) throw new Refusal(MONITOR_ERRORS.statementsMissing({ member: missing.member }));
  const shared = states.filter((state) => !state.is_set_locally && !state.is_set_by_alter_system);
  const overridden = states.find((state) => !shared.includes(state) && !preloads(state.preload));
  if (overridden !== undefined) {
    const place = overridden.is_set_by_alter_system ? 'postgresql.auto.conf (ALTER SYSTEM)' : "the member's file";
    throw new Refusal(MONITOR_ERRORS.preloadOverridden({ member: overridden.member, place }));
  }
  if (shared.every(({ preload }) => preloads(preload))) return undefined;
  const lists = new Set(shared.map(({ preload }) => withStatements(preload.trim())));
  if (lists.size === 1) return [...lists][0];
  const values = shared.map(({ member, preload }) => `${member} has "${preload}"`).join(', ');
  throw new Refusal(MONITOR_ERRORS.preloadDiffers({ values }));
}

function withStatements(list: string): string {
  if (preloads(list)) return list;
  return list === '' ? 'pg_stat_statements' : `${list},pg_stat_statements`;
}

async function setLibraries(leader: Member, libraries: string, session: Session): Promise<void> {
  const body = { postgresql: { parameters: { shared_preload_libraries: libraries } } };
  const reply = await callMember(leader, { method: 'PATCH', path: '/config', body, budgetMs: CONFIG_MS }, session);
  if (reply.kind !== 'answered' || reply.status !== 200) throw failedRequest(leader.name, reply);
}

/** Members test a setting before they apply it. A restart before that would not load the library. */
async function untilApplied(members: readonly Member[], session: Session): Promise<void> {
  const { terminal } = session;
  const endMs = terminal.now().getTime() + APPLIED_WITHIN_MS;
  terminal.progress('waiting for the members to apply the setting');
  for (;;) {
    const late = (await statesOf(members, session)).filter(({ preload }) => !preloads(preload));
    if (late.length === 0) break;
    if (terminal.now().getTime() > endMs)
      throw new Refusal(MONITOR_ERRORS.preloadNotApplied({ members: late.map(({ member }) => member).join(', ') }));
    await terminal.sleep(POLL_MS);
  }
  terminal.progress(undefined);
}

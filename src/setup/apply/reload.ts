// Reloads a service, checks that it still serves, and otherwise puts the host's earlier files back.
import { reasonOf } from '../../core/basics/thrown.ts';
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { atMost, type Deadline, isOver, pause } from '../../system/deadline.ts';
import { isDefined } from '../../system/is-defined.ts';
import { shellFile } from '../../system/shell-file.ts';
import { type ClusterSpec, hostLabel, isSameHost, PORTS } from '../cluster-file/cluster-spec.ts';
import { hasExpired } from '../credentials/ca-replacement.ts';
import { sha256 } from '../observe/host-facts.ts';
import type { FileChange, Step } from '../plan/step.ts';
import { defineCall } from '../remote/call.ts';
import { runCommand } from '../remote/on-host.ts';
import { script } from '../remote/script.ts';
import { PATHS, type Unit, UNITS } from '../render/layout.ts';
import type { ManagedFile } from '../render/managed-file.ts';
import { filesScript } from './host-actions.ts';
import { type Check, type Service, serviceChecks } from './service-checks.ts';
import type { StepRunner } from './step-runner.ts';

type ReloadOutcome =
  /** `oldFault` was there before the reload, and still is. */
  | { readonly kind: 'reloaded'; readonly oldFault: string | undefined }
  | { readonly kind: 'failed'; readonly fault: string; readonly faultAfterUndo: string | undefined };

interface Reload {
  readonly checks: readonly Check[];
  readonly reload: () => Promise<unknown>;
  readonly undo: () => Promise<unknown>;
}

const SERVE_MS = 10_000;
/** A reload is only a signal, so one passed round may have seen the old configuration. */
const ROUNDS = 2;
const ROUND_MS = 250;

/** One call, so that the files are put back even if the connection is lost. */
export const RELOAD_SERVICE = defineCall({
  name: 'reload a service',
  changes: true,
  limitMs: 300_000,
  async run(
    request: Service & { readonly reloadScript: string; readonly undoScript: string },
    { deadline },
  ): Promise<ReloadOutcome> {
    const work = {
      checks: await serviceChecks(request, deadline),
      reload: () => runCommand(request.reloadScript, deadline),
      undo: () => runCommand(request.undoScript, deadline),
    };
    return reloadChecked(work, deadline);
  },
});

/** Only a check that passed before must pass afterwards, because the change may be one part of a repair. */
export async function reloadChecked({ checks, reload, undo }: Reload, deadline: Deadline): Promise<ReloadOutcome> {
  const before = await Promise.all(checks.map((check) => check()));
  const required = checks.filter((_, index) => before[index] === undefined);
  const faultAfter = (change: () => Promise<unknown>): Promise<string | undefined> =>
    change().then(() => lastingFault(required, atMost(deadline, SERVE_MS)), reasonOf);
  const fault = await faultAfter(reload);
  if (fault !== undefined) return { kind: 'failed', fault, faultAfterUndo: await faultAfter(undo) };
  return { kind: 'reloaded', oldFault: await firstFault(checks.filter((check) => !required.includes(check))) };
}

async function firstFault(checks: readonly Check[]): Promise<string | undefined> {
  return (await Promise.all(checks.map((check) => check()))).find(isDefined);
}

async function lastingFault(checks: readonly Check[], deadline: Deadline): Promise<string | undefined> {
  for (let passed = 0; passed < ROUNDS;) {
    await pause(ROUND_MS, deadline);
    const fault = await firstFault(checks);
    if (fault !== undefined && isOver(deadline)) return fault;
    passed = fault === undefined ? passed + 1 : 0;
  }
  return undefined;
}

export async function reloadService(runner: StepRunner, unit: Unit): Promise<void> {
  const { host, context } = runner;
  const { changes, units } = undoPlan(unit, context.earlierSteps?.filter((step) => isSameHost(step.host, host)) ?? []);
  // nft loads all rules or none, and reports which. A host with only etcd cannot run a call.
  if (unit === UNITS.firewall || changes.some(restoresExpired))
    return void (await runner.change(reloadScript(unit), undefined, unit));
  const ports = portsInUse(context.spec, changes);
  const markers = units.map((each) => `${each}.reload`);
  const undoScript = [filesScript(changes, markers), ...(changes.length === 0 ? [] : units.map(reloadScript))].join(
    '\n',
  );
  const scripts = { reloadScript: reloadScript(unit), undoScript, routeScript: shellFile('setup/render/route.sh') };
  const outcome = await runner.call(RELOAD_SERVICE, { unit, address: host.address, ports, ...scripts }, unit);
  if (outcome.kind === 'reloaded') {
    if (outcome.oldFault !== undefined)
      context.warn(`${unit} on ${host.name} fails a check both before and after its reload: ${outcome.oldFault}`);
    return;
  }
  const { fault, faultAfterUndo } = outcome;
  if (changes.length === 0) return runner.fail(fault, unit);
  const names = { unit, host: hostLabel(host), fault };
  throw new KornakError(
    faultAfterUndo === undefined
      ? SETUP_ERRORS.reloadUndone(names)
      : SETUP_ERRORS.reloadNotUndone({ ...names, detail: faultAfterUndo }),
  );
}

/** Whether an undo would restore an expired certificate. With a new CA, checks may fail until the primary has its new files. */
function restoresExpired({ path, after }: FileChange): boolean {
  return /(?<!dashboard)\.crt$/.test(path) && hasExpired(after?.content ?? '', new Date());
}

function portsInUse({ postgres, proxy }: ClusterSpec, undo: readonly FileChange[]): Service['ports'] {
  // PgBouncer keeps its port until it restarts.
  const oldPool = undo.find(({ path }) => path === PATHS.pgbouncer)?.after?.content ?? '';
  const pool = Number(/^listen_port = (\d+)$/m.exec(oldPool)?.[1] ?? proxy.poolPort);
  return { api: PORTS.api, postgres: postgres.port, write: proxy.writePort, stats: proxy.statsPort, pool };
}

function reloadScript(unit: Unit): string {
  return script('apply/service.sh', 'reload', unit);
}

/**
 * The changes and reloads that reverse the last `files` step among one host's `earlier` steps. Its files refer to each
 * other, so all go back. Once a service has been started with them, only those that `unit` reads do.
 */
export function undoPlan(
  unit: Unit,
  earlier: readonly Step[],
): { readonly changes: readonly FileChange[]; readonly units: readonly Unit[] } {
  const index = earlier.findLastIndex(({ kind }) => kind === 'files');
  const written = earlier[index];
  if (written?.kind !== 'files' || !written.pending.includes(`${unit}.reload`)) return { changes: [], units: [unit] };
  const since = earlier.slice(index + 1);
  const changes = since.every(({ kind }) => kind === 'reload')
    ? written.changes
    : written.changes.filter(({ before, after }) => before !== undefined && after?.reloads?.includes(unit));
  return {
    changes: changes.toReversed().map(reversed),
    units: [...since.flatMap((step) => (step.kind === 'reload' ? step.unit : [])), unit],
  };
}

function reversed({ path, before, after }: FileChange): FileChange {
  return {
    path,
    before: after && { ...after, sha256: sha256(after.content) },
    after: before && { ...before, path, owner: before.owner as ManagedFile['owner'], shown: 'path' },
  };
}

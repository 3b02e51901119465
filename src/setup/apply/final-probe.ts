// The end of `setup apply`: repair the probe's and PgBouncer's roles, and try every endpoint as a client.
import { failed, type Result, succeeded } from '../../core/basics/result.ts';
import { recordFromJson } from '../../core/layout/fields.ts';
import type { Terminal } from '../../ctl/terminal/terminal.ts';
import { HOST_ERRORS } from '../../errors/features/host.ts';
import { PROBE_ERRORS } from '../../errors/features/probe.ts';
import { KornakError } from '../../errors/kornak-error.ts';
import { runLines } from '../../features/probe/report.ts';
import { failuresOf, PROBE_RUN, type ProbeRun } from '../../features/probe/status.ts';
import type { Host } from '../cluster-file/cluster-spec.ts';
import { kornakctl } from '../observe/live-cluster.ts';
import { accessProblem } from '../observe/observe.ts';
import type { ShellFor } from '../remote/connections.ts';
import { reportedError } from './step-failure.ts';

const PROBE_MS = 90_000;
/** An agent may just have restarted. */
const ATTEMPTS = 3;
const PAUSE_MS = 5_000;

/** If the probe did not run, fails with its error output. */
async function probeOn(node: Host, shellFor: ShellFor, terminal: Terminal): Promise<Result<ProbeRun>> {
  for (let attempt = 1; ; attempt += 1) {
    const result = await shellFor(node).run(kornakctl('probe', '--repair', '--json'), PROBE_MS);
    if (result.kind !== 'exited') throw new KornakError(accessProblem(node, result));
    const { data: run } = PROBE_RUN.safeParse(recordFromJson(result.stdout));
    if (run !== undefined) return succeeded(run);
    const why = result.stderr.trim();
    if (attempt === ATTEMPTS || hasNoProbe(why) || hasRepairFailed(why)) return failed(why);
    await terminal.sleep(PAUSE_MS);
  }
}

/** The node or the leader runs Patroni, or a release without the probe. */
function hasNoProbe(why: string): boolean {
  const codes = [HOST_ERRORS.unsupported, HOST_ERRORS.noRoute];
  return why.includes('unknown command') || codes.some(({ code }) => code === reportedError(why)?.code);
}

function hasRepairFailed(why: string): boolean {
  return reportedError(why)?.code === PROBE_ERRORS.repairFailed.code;
}

/** Returns false if the probe could not run, or applications would fail too. Any other failure of the probe is only a warning. */
export async function runFinalProbe(
  node: Host,
  shellFor: ShellFor,
  terminal: Terminal,
  isOneHost: boolean,
): Promise<boolean> {
  terminal.progress('running kornakctl probe');
  const run = await probeOn(node, shellFor, terminal);
  if (run.kind === 'failed') {
    terminal.talk(`Warning: no endpoint was tried, because "kornakctl probe" failed on ${node.name}:\n${run.why}`);
    return hasNoProbe(run.why) || (isOneHost && !hasRepairFailed(run.why));
  }
  for (const line of runLines(run.value)) terminal.out(line);
  // A new balancer can take minutes to accept its targets. If it has worked before, doctor reports it as critical.
  const all = failuresOf(run.value);
  const failures = all.filter(({ failure }) => failure.code !== PROBE_ERRORS.balancerFailed.code);
  if (failures.length < all.length)
    terminal.talk(
      'Warning: the load balancer does not work yet. When it shows healthy targets, run "kornakctl probe" on a node.',
    );
  // If the probe was admitted before, doctor reports the rejection as critical.
  const certain = failures.filter(
    ({ failure }) => failure.hop !== 'probe' && failure.code !== PROBE_ERRORS.rejected.code,
  );
  if (certain.length < failures.length)
    terminal.talk(
      'Warning: the probe cannot log in. If that is intended, add "probe: {enabled: false}" to the cluster file.',
    );
  if (isOneHost && certain.length > 0)
    terminal.talk('Warning: endpoints may fail until the file is applied on every host. Then run "kornakctl probe".');
  return isOneHost || certain.length === 0;
}

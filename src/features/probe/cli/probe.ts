// `kornakctl probe`. It exits with 1 if an endpoint or the commit fails.
import { namedCluster, readExisting } from '../../../client/read-cluster.ts';
import { oneLine } from '../../../core/basics/one-line.ts';
import { prettyTable } from '../../../ctl/output/pretty-table.ts';
import type { Session } from '../../../ctl/session.ts';
import { withJsonFailure } from '../../../ctl/output/json-failure.ts';
import { runLines } from '../report.ts';
import { requestRun } from '../request.ts';
import { failuresOf, type ProbeRun } from '../status.ts';
import type { ProbeFlags } from '../commands.ts';

const COLUMNS = ['Endpoint', 'Host', 'Address', 'Login'].map((title) => ({ title }));

export const probe = withJsonFailure(async (named: string | undefined, flags: ProbeFlags, session: Session) => {
  const cluster = namedCluster(named, session);
  const { view } = await readExisting(cluster, session);
  const run = await requestRun(session, { cluster, view }, { repair: flags.repair === true, probe: true });
  session.terminal.out(flags.json === true ? JSON.stringify(run) : [table(cluster, run), ...runLines(run)].join('\n'));
  return failuresOf(run).length > 0 ? 1 : 0;
});

function table(cluster: string, { member, endpoints }: ProbeRun): string {
  if (endpoints.length === 0) return 'The client probe is off, so no endpoint was tried.';
  const rows = endpoints.map(({ kind, host, address, failure, latency_ms: latencyMs }) =>
    [kind, host, address, failure === undefined ? `${latencyMs} ms` : `fails at ${failure.hop}`].map(oneLine),
  );
  return prettyTable(COLUMNS, rows, oneLine(` Cluster: ${cluster} (from ${member}) `));
}

import { valueAt } from '../../config/sources/config-document.ts';
import type { SettingMap } from '../../core/settings/read-settings.ts';
import { serverParameters } from '../../core/settings/server-parameters.ts';
import type { Clock } from '../../ports/clock.ts';
import { findBinaries } from '../../postgres/access/programs/binaries.ts';
import { deadlineIn } from '../../system/deadline.ts';

/** Placeholder for a value that the user must fill in. */
export const UNKNOWN = '#FIXME';
const METHOD = 'scram-sha-256';
const ANSWER_MS = 5_000;

/** A configuration for a new cluster on the installed PostgreSQL. `given` is the `postgresql` section from the environment. */
export async function sample(address: string, given: SettingMap, clock: Clock): Promise<SettingMap> {
  const textAt = (...path: string[]): string | undefined => {
    const value = valueAt({ map: given, places: new Map() }, path);
    return typeof value === 'string' ? value : undefined;
  };
  const programs = { binDir: textAt('bin_dir'), binNames: { postgres: textAt('bin_name', 'postgres') ?? 'postgres' } };
  const found = await findBinaries(programs, deadlineIn(clock, ANSWER_MS));
  if (found.kind === 'missing') throw new Error(found.why);
  const replicator = textAt('authentication', 'replication', 'username') ?? 'replicator';
  return {
    bootstrap: {
      dcs: { postgresql: { use_pg_rewind: true, parameters: controlledDefaults(found.binaries.majorVersion) } },
    },
    postgresql: {
      listen: `${address}:5432`,
      connect_address: `${address}:5432`,
      data_dir: UNKNOWN,
      bin_dir: found.binaries.dir,
      authentication: {
        superuser: { username: 'postgres', password: UNKNOWN },
        replication: { username: replicator, password: UNKNOWN },
        rewind: { username: 'rewind_user', password: UNKNOWN },
      },
      parameters: { password_encryption: METHOD },
      pg_hba: [`host all all all ${METHOD}`, `host replication ${replicator} all ${METHOD}`],
    },
  };
}

function controlledDefaults(majorVersion: number): SettingMap {
  const { parameters } = serverParameters(
    {},
    { parameters: {} },
    { listenAddresses: '', port: 0, clusterName: '', majorVersion },
  );
  const defaults = [...parameters.values()].filter(({ from }) => from === 'default');
  return Object.fromEntries(defaults.map(({ name, text }) => [name, /^\d+$/.test(text) ? Number(text) : text]));
}

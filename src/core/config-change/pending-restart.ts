import type { PendingRestart, StartupParameter } from '../model/restart.ts';
import { COMMAND_LINE_PARAMETERS } from '../settings/controlled-parameters.ts';
import type { SettingMap } from '../settings/read-settings.ts';
import { type FixedParameters, serverParameters } from '../settings/server-parameters.ts';

const NO_FIXED_PARAMETERS = { listenAddresses: '', port: 0, clusterName: '', majorVersion: 0 };
const LISTEN: ReadonlySet<string> = new Set(['listen_addresses', 'port']);
const CONTROLLED: ReadonlySet<string> = new Set(COMMAND_LINE_PARAMETERS.map(({ name }) => name));

/**
 * The changes that need a restart, or undefined if there are none. Command-line parameters are compared with the configuration, because
 * the server never rereads them from a file. For all others, the server's own pending value is used.
 */
export function pendingRestart(
  running: readonly StartupParameter[],
  parameters: SettingMap,
  listen?: Pick<FixedParameters, 'listenAddresses' | 'port'>,
): PendingRestart | undefined {
  const wanted = serverParameters({}, { parameters }, { ...NO_FIXED_PARAMETERS, ...listen }).parameters;
  const changes = running.flatMap(({ name, value, pending }) => {
    const isOurs = CONTROLLED.has(name) || (listen !== undefined && LISTEN.has(name));
    const next = isOurs ? wanted.get(name)?.text : pending;
    return next === undefined || next === value ? [] : [[name, { old_value: value, new_value: next }] as const];
  });
  return changes.length === 0 ? undefined : Object.fromEntries(changes);
}

// All that setup asks of the service manager, as shell commands for systemd.
import { shellQuote } from '../../system/shell-quote.ts';

export interface ServiceState {
  /** Also while it is starting. */
  readonly isRunning: boolean;
  readonly isEnabled: boolean;
  /** It has no unit file. */
  readonly isMissing?: boolean;
}

export const SERVICES = {
  isPresent: 'test -d /run/systemd/system',
  rereadUnits: 'systemctl daemon-reload',
  enable: (unit: string) => `systemctl enable --quiet ${shellQuote(unit)}`,
  start: (unit: string) => `systemctl start ${shellQuote(unit)}`,
  /** For etcd and the agent, which become ready only together with other hosts. */
  startWithoutWaiting: (unit: string) => `systemctl start --no-block ${shellQuote(unit)}`,
  restart: (unit: string) => `systemctl restart ${shellQuote(unit)}`,
  reload: (unit: string) => `systemctl reload ${shellQuote(unit)}`,
  stop: (unit: string) => `systemctl stop ${shellQuote(unit)}`,
  disable: (unit: string) => `systemctl disable --quiet ${shellQuote(unit)}`,
  /** Prints `active`, `activating`, `failed` or another state. */
  activeState: (unit: string) => `systemctl show --property=ActiveState --value ${shellQuote(unit)}`,
  mainPid: (unit: string) => `systemctl show --property=MainPID --value ${shellQuote(unit)}`,
  lastLog: (unit: string) => `journalctl --no-pager --output=cat --lines=10 --unit=${shellQuote(unit)}`,
  /** `parseServiceStates` reads its output. */
  states: (units: readonly string[]) =>
    `systemctl show --property=Id,ActiveState,UnitFileState ${units.map(shellQuote).join(' ')}`,
} as const;

export function parseServiceStates(output: string): ReadonlyMap<string, ServiceState> {
  return new Map(
    output.split('\n\n').map((block) => [
      /^Id=(.*)$/m.exec(block)?.[1] ?? '',
      {
        isRunning: /^ActiveState=(active|activating|reloading)$/m.test(block),
        isEnabled: /^UnitFileState=enabled$/m.test(block),
        isMissing: !/^UnitFileState=./m.test(block),
      },
    ]),
  );
}

// Single commands for systemd, and the parser for the states of its units.
import { shellQuote } from '../../system/shell-quote.ts';

export interface ServiceState {
  /** Also while it is starting. */
  readonly isRunning: boolean;
  readonly isStopping?: boolean;
  readonly isEnabled: boolean;
  /** It has no unit file. */
  readonly isMissing?: boolean;
}

export const SERVICES = {
  rereadUnits: 'systemctl daemon-reload',
  enable: (unit: string) => `systemctl enable --quiet ${shellQuote(unit)}`,
  start: (unit: string) => `systemctl start ${shellQuote(unit)}`,
  stop: (unit: string) => `systemctl stop ${shellQuote(unit)}`,
  disable: (unit: string) => `systemctl disable --quiet ${shellQuote(unit)}`,
  /** Prints `active`, `activating`, `failed` or another state. */
  activeState: (unit: string) => `systemctl show --property=ActiveState --value ${shellQuote(unit)}`,
  mainPid: (unit: string) => `systemctl show --property=MainPID --value ${shellQuote(unit)}`,
  lastLog: (unit: string) => `journalctl --no-pager --output=cat --lines=10 --unit=${shellQuote(unit)}`,
} as const;

export function parseServiceStates(output: string): ReadonlyMap<string, ServiceState> {
  return new Map(
    output.split('\n\n').map((block) => [
      /^Id=(.*)$/m.exec(block)?.[1] ?? '',
      {
        isRunning: /^ActiveState=(active|activating|reloading)$/m.test(block),
        isStopping: /^ActiveState=deactivating$/m.test(block),
        isEnabled: /^UnitFileState=enabled$/m.test(block),
        isMissing: !/^UnitFileState=./m.test(block),
      },
    ]),
  );
}

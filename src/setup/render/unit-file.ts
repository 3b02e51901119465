import { UNIT_DIR, type Unit } from './layout.ts';
import { GENERATED, type ManagedFile, publicFile } from './managed-file.ts';

/** Setup has its own units, so that it never edits the configuration that Debian's packages own. */
export function unitFile(
  unit: Unit,
  description: string,
  service: readonly string[],
  order = AFTER_NETWORK,
): ManagedFile {
  const sections = [
    [`# ${GENERATED}`, '[Unit]', `Description=${description}`, ...order],
    ['[Service]', ...service],
    ['[Install]', 'WantedBy=multi-user.target'],
  ];
  const content = `${sections.map((lines) => lines.join('\n')).join('\n\n')}\n`;
  return { ...publicFile(`${UNIT_DIR}/${unit}`, content), restarts: { units: [unit] } };
}

export const AFTER_NETWORK: readonly string[] = ['Wants=network-online.target', 'After=network-online.target'];

export const OPEN_FILES = 65_536;

export const KEEP_RUNNING = ['Restart=on-failure', 'RestartSec=3s', `LimitNOFILE=${OPEN_FILES}`] as const;

/** Unlike a change of the unit itself, a drop-in restarts nothing. */
export function dropIn(unit: string, name: string, lines: readonly string[]): ManagedFile {
  return publicFile(`${UNIT_DIR}/${unit}.d/kornak-${name}.conf`, [`# ${GENERATED}`, ...lines, ''].join('\n'));
}

/** Puts a service before PostgreSQL's queries. The weight counts where systemd controls the CPU, and the nice value elsewhere. */
export function cpuPriority(unit: Unit): ManagedFile {
  return dropIn(unit, 'priority', ['[Service]', 'CPUWeight=1000', 'Nice=-10']);
}

/** Never add RemoveIPC: for a service that runs as postgres, it would delete PostgreSQL's shared memory. */
const SANDBOX = [
  'NoNewPrivileges=yes',
  'CapabilityBoundingSet=',
  'ProtectSystem=strict',
  'ProtectHome=yes',
  'PrivateTmp=yes',
  'PrivateDevices=yes',
  'ProtectProc=invisible',
  'ProtectClock=yes',
  'ProtectControlGroups=yes',
  'ProtectHostname=yes',
  'ProtectKernelLogs=yes',
  'ProtectKernelModules=yes',
  'ProtectKernelTunables=yes',
  'RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK',
  'RestrictNamespaces=yes',
  'RestrictRealtime=yes',
  'RestrictSUIDSGID=yes',
  'LockPersonality=yes',
  'SystemCallArchitectures=native',
  'SystemCallFilter=@system-service',
  'SystemCallErrorNumber=EPERM',
];

/** The service can write only to its unit's own directories. It takes effect at the next start. */
export function sandbox(unit: Unit, more: readonly string[] = []): ManagedFile {
  return dropIn(unit, 'sandbox', ['[Service]', ...SANDBOX, ...more]);
}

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

export const KEEP_RUNNING = ['Restart=on-failure', 'RestartSec=3s', 'LimitNOFILE=65536'] as const;

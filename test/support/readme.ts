// The README's section "Install".
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** What a user types into `setup init` to get the README's file. The URL is a receiver on the lab's machine `ops`. */
export const README_ANSWERS: readonly string[] = [
  'shop',
  'admin@203.0.113.11 admin@203.0.113.12 admin@203.0.113.13',
  '10.0.0.11',
  '10.0.0.12',
  '10.0.0.13',
  // The defaults for the way in, the clients, the operators and the public ports.
  ...Array<string>(4).fill(''),
  '/mnt/backups',
  'slack',
  'http://10.0.0.5:9000/hidden',
  'Wednesday 05:00',
  'UTC',
  // No database to import, and the distribution's packages.
  'no',
  'no',
];

export function readmeBlocks(language: 'sh' | 'yaml'): readonly string[] {
  const sections = readFileSync(join(import.meta.dirname, '../../README.md'), 'utf8').split(/^## /m);
  const install = sections.find((section) => section.startsWith('Install\n')) ?? '';
  return [...install.matchAll(/^```(\w+)\n([^]*?)^```$/gm)].flatMap(([, name, body = '']) =>
    name === language ? body : [],
  );
}

// The README's section "Install".
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** What a user types into `setup init` to get the README's file. The URL is a receiver on the lab's machine `ops`. */
export const README_ANSWERS: readonly string[] = [
  'shop',
  '10.0.0.11 10.0.0.12 10.0.0.13',
  '',
  '1',
  '10.0.0.100',
  '',
  '/mnt/backups',
  'slack',
  'http://10.0.0.5:9000/hidden',
];

export function readmeBlocks(language: 'sh' | 'yaml'): readonly string[] {
  const sections = readFileSync(join(import.meta.dirname, '../../README.md'), 'utf8').split(/^## /m);
  const install = sections.find((section) => section.startsWith('Install\n')) ?? '';
  return [...install.matchAll(/^```(\w+)\n([^]*?)^```$/gm)].flatMap(([, name, body = '']) =>
    name === language ? body : [],
  );
}

import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';

const DIR = join(import.meta.dirname, '../fixtures/real-world');

/** Configurations modeled on those of distributions, Ansible roles, images and operators, by name. */
export const REAL_WORLD: ReadonlyMap<string, string> = new Map(
  readdirSync(DIR).map((file) => [basename(file, '.yml'), readFileSync(join(DIR, file), 'utf8')]),
);

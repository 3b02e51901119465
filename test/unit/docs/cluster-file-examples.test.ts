// Setup must accept the parts of a cluster file that the manual shows.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { decodeClusterMap } from '../../../src/setup/cluster-file/read-cluster-file.ts';

const DOCS = join(import.meta.dirname, '../../../docs');
const BASE = {
  cluster: 'shop',
  nodes: { pg1: '10.0.0.11', pg2: '10.0.0.12', pg3: '10.0.0.13' },
  databases: { shop: {} },
  backup: { repository: { path: '/mnt/backups' } },
};

const BLOCKS = readdirSync(DOCS, { recursive: true, encoding: 'utf8' })
  .filter((page) => page.endsWith('.md'))
  .flatMap((page) =>
    [...readFileSync(join(DOCS, page), 'utf8').matchAll(/^```yaml\n([^`]+)```/gm)].map(([, text = '']) => ({
      page,
      text,
    })),
  );
const EXAMPLES = BLOCKS.filter(({ text }) => /^(cluster|backup|alerts|proxy|databases|users|watchdog):/.test(text));

test.each(EXAMPLES)('example %# in $page', ({ text }) => {
  const example = parse(text) as Partial<typeof BASE>;
  expect(() => decodeClusterMap({ ...BASE, ...example, backup: { ...BASE.backup, ...example.backup } })).not.toThrow();
});

test.each(['s3', 'azure', 'gcs', 'sftp'])('the example of a repository in %s', (kind) => {
  const kinds = parse(BLOCKS.find(({ text }) => text.startsWith('s3:'))?.text ?? '') as Record<string, unknown>;
  expect(() => decodeClusterMap({ ...BASE, backup: { repository: { [kind]: kinds[kind] } } })).not.toThrow();
});

import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { configDirOf, confNamesOf, confPathOf, type PostgresOptions } from '../options.ts';
import { isGenerated } from './postgresql-conf.ts';
import { keepReplaced } from './keep-replaced.ts';
import { copyOwned, ensureDirectory, exists, readIfPresent, writeFileIfChanged } from '../../system/write-file.ts';

/**
 * What stood in postgresql.conf before us is kept under another name and included first. One that was generated includes that
 * file itself, so it cannot take its place: then what initdb or a copy brought into the data directory does, or nothing at all.
 */
export async function prepareBaseConf(options: PostgresOptions): Promise<void> {
  const { dataDir, runAs } = options;
  const { conf, base } = confNamesOf(options);
  const basePath = join(configDirOf(options), base);
  const confPath = confPathOf(options);
  const [hasBase, isInTheWay] = await Promise.all([exists(basePath), isHandWritten(confPath)]);
  if (isInTheWay) return hasBase ? keepReplaced(options, confPath) : rename(confPath, basePath);
  if (hasBase) return;
  await ensureDirectory(configDirOf(options), runAs, 0o755);
  for (const name of [base, `${base}.backup`, conf, `${conf}.backup`, 'postgresql.conf']) {
    const path = join(dataDir, name);
    if (await isHandWritten(path)) return copyOwned(path, basePath, runAs);
  }
  options.note?.(
    `${basePath} is missing and has no backup; parameters that Kornak does not set use PostgreSQL's defaults`,
    'WARNING',
  );
  await writeFileIfChanged({ path: basePath, mode: 0o600, owner: runAs }, '# Settings beneath those of kornak.\n');
}

/** It is there, and no agent wrote it. */
async function isHandWritten(path: string): Promise<boolean> {
  const text = await readIfPresent(path);
  return text !== undefined && !isGenerated(text) && !/^\s*include\w*\s*=?\s*'[^']*\.base\.conf'/m.test(text);
}

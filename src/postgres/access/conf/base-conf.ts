import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { configDirOf, confNamesOf, confPathOf, type PostgresOptions } from '../base/options.ts';
import { isGenerated } from './postgresql-conf.ts';
import { keepReplaced } from './keep-replaced.ts';
import { copyOwned, ensureDirectory, exists, readIfPresent, writeFileIfChanged } from '../../../system/write-file.ts';

/**
 * Renames the original postgresql.conf to the base file, which the generated file includes first. A generated file
 * cannot become the base file, because it would include itself. In that case the base file is copied from what initdb
 * or a clone left in the data directory, or created empty.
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

/** Whether the file exists and no agent generated it. */
async function isHandWritten(path: string): Promise<boolean> {
  const text = await readIfPresent(path);
  return text !== undefined && !isGenerated(text) && !/^\s*include\w*\s*=?\s*'[^']*\.base\.conf'/m.test(text);
}

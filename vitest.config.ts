import { dirname, join, relative, resolve } from 'node:path';
import { defineConfig } from 'vitest/config';
import type { VitestPluginContext } from 'vitest/node';
import { LedgerReporter } from './scripts/tiers/ledger-reporter.mjs';

/** Kornak, Patroni, libpq and etcd read settings from the environment. No test may see those of the developer's shell. */
const SETTING_VARIABLE = /^(PATRONI|PG|ETCD|KORNAK_(?!TEST_))/;
for (const name of Object.keys(process.env)) if (SETTING_VARIABLE.test(name)) Reflect.deleteProperty(process.env, name);

const DIST = join(import.meta.dirname, 'dist/');
/** vitest would look for a string only below node_modules. */
const IN_DIST = new RegExp(`^${DIST.replaceAll(/[^\w/]/g, '\\$&')}`);

/**
 * For the tiers' runners, which have just built dist/: tests import the compiled modules, and Node.js loads them itself.
 * Transforming src/ again and running it in vitest's module runner takes longer than the unit tests do.
 */
const builtModules = {
  name: 'built-modules',
  enforce: 'pre' as const,
  resolveId(id: string, importer = '') {
    const path = id.startsWith('.') ? resolve(dirname(importer), id) : id;
    const name = /^(?:src\/|(?=lab\/|sim\/))(.+)\.ts$/.exec(relative(import.meta.dirname, path))?.[1];
    return name === undefined ? undefined : `${DIST}${name}.js`;
  },
};
const usesBuild = process.env['TEST_COMPILED_MODULES'] !== undefined;

/** A plugin adds the reporter, because `--reporter` would replace one that is configured. */
const ledger = {
  name: 'ledger',
  configureVitest({ vitest, project: { name } }: VitestPluginContext) {
    if (name === 'long' && process.env['KORNAK_TEST_JOB'] === undefined)
      vitest.config.reporters.push(new LedgerReporter());
  },
};

/** One project per folder of test/. docs/develop/testing.md says which tier runs it. */
const project = (name: string, timeoutMs: number, { isolate = true, retry = 0 } = {}) => ({
  plugins: usesBuild ? [builtModules, ledger] : [ledger],
  test: {
    name,
    include: [`test/${name}/**/*.test.ts`],
    setupFiles: name === 'long' || name === 'integration' ? ['test/support/report-lost-commits.ts'] : [],
    environment: 'node' as const,
    server: { deps: { external: usesBuild ? [IN_DIST] : [] } },
    isolate,
    retry,
    testTimeout: timeoutMs,
    // The first hook that boots a machine also builds its image.
    hookTimeout: name === 'long' ? 1_200_000 : timeoutMs,
    teardownTimeout: 30_000,
    // Longer titles of table cases would be truncated, and could then not be found by name.
    chaiConfig: { truncateThreshold: 200 },
  },
});

export default defineConfig({
  test: {
    projects: [
      // Test files without global side effects share loaded modules. Reloading them took longer than the tests.
      project('unit', 20_000, { isolate: false }),
      project('property', process.env['KORNAK_TEST_LONG'] === undefined ? 30_000 : 900_000, { isolate: false }),
      project('sim', 120_000, { isolate: false }),
      project('process', 20_000, { isolate: false }),
      project('seeds', 240_000, { isolate: false }),
      project('launch', 60_000),
      // These tests have no PostgreSQL, and a busy machine can stall for longer than their leases. The summary names each retry.
      project('contract', 60_000, { retry: 1 }),
      // Never retry these: a lost commit or a second primary comes from a race, and may show only as a wait that runs out.
      project('integration', 240_000),
      project('long', 240_000),
    ],
  },
});

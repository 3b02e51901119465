// A vitest reporter that records each file of test/long in the ledger. `npm run test:long` records its jobs itself.
import { join, relative } from 'node:path';
import { record, startOfRun } from './ledger.mjs';
import { root, violationsIn } from './step.mjs';
import { nameWithSet } from './version-sets.mjs';

const isLong = ({ project }) => project.name === 'long';

const selectsApplications = ({ moduleId }) =>
  moduleId.includes('/test/long/applications/') && process.env.KORNAK_TEST_APPLICATIONS !== undefined;

function jobOf(file) {
  const name = relative(join(root, 'test/long'), file).replace(/\.test\.ts$/, '');
  return nameWithSet(name, Number(process.env.KORNAK_TEST_DEBIAN));
}

const errorText = ({ message, stack, diff }) => [message, diff, stack].filter(Boolean).join('\n');

/** The errors of a file's hooks and tests. */
function logOf(module) {
  const ofHooks = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors().map(errorText));
  const failed = [...module.children.allTests('failed')];
  return [...ofHooks, ...failed.flatMap((test) => [test.fullName, ...test.result().errors.map(errorText)])].join('\n');
}

export class LedgerReporter {
  #start;
  #filteredFiles = [];
  #results = [];

  onTestRunStart(specifications) {
    if (specifications.some(isLong)) this.#start = startOfRun();
    this.#results = [];
    this.#filteredFiles = specifications
      .filter(({ project, testLines }) => project.globalConfig.testNamePattern !== undefined || testLines?.length > 0)
      .map(({ moduleId }) => moduleId);
  }

  /** Records at once, because the run may be killed before its other files end. */
  onTestModuleEnd(module) {
    if (!isLong(module)) return;
    const count = (state) => [...module.children.allTests(state)].length;
    const skipped = count('skipped') + count('pending');
    const log = logOf(module);
    const result = {
      name: jobOf(module.moduleId),
      passed: count('passed'),
      // A hook can fail the file without failing a test.
      failed: Math.max(count('failed'), Number(module.state() === 'failed')),
      skipped,
      isPartial: selectsApplications(module) || (skipped > 0 && this.#filteredFiles.includes(module.moduleId)),
      seconds: module.diagnostic().duration / 1000,
      log,
      violations: violationsIn(log),
    };
    this.#results.push({ file: module.moduleId, ...result });
    record(this.#start, result);
  }

  /** An error outside any test fails its file, or every file if its origin is unknown. */
  onTestRunEnd(_modules, errors) {
    for (const result of this.#results) {
      const own = errors.filter((error) => (error.VITEST_TEST_PATH ?? result.file) === result.file);
      const log = own.map(errorText).join('\n');
      if (own.length > 0)
        record(this.#start, { ...result, failed: result.failed + 1, log, violations: violationsIn(log) });
    }
  }
}

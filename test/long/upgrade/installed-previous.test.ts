// The upgrade of a cluster that a team installed with the previous release, and whose secrets it keeps in git.
import { expect, test } from 'vitest';
import { LAB_PACKAGE, machinesMissing } from '../../../lab/machines/machines.ts';
import { programsMissing } from '../../../lab/process/programs-missing.ts';
import type { LoadReport } from '../../../src/features/history/model.ts';
import type { SetupLab } from '../../support/setup-lab.ts';
import { installedByRelease } from './installed-by-release.ts';
import { createRecords, expectArchiving, SECTIONS } from './installed-records.ts';
import { BUILD_TIMEOUT_MS, historyHasRelease, PREVIOUS_RELEASE } from './released-checkout.ts';

const PROGRAMS = ['/usr/bin/git', '/usr/lib/git-core', '/usr/bin/age-keygen'];
const KEYS = { first: '~/.config/kornak/age-key.txt', second: '~/second-key.txt' };
const IN_CLONE = `cd clone; export KORNAK_AGE_KEY_FILE=${KEYS.second}`;
const COMMIT = `git init -q; git add cluster.yml shop.secrets.age
  git -c user.name=Test -c user.email=test@example.com commit -qm 'Install the cluster'`;

async function createKeys({ operator }: SetupLab): Promise<string> {
  const create = (file: string) =>
    operator.run(`mkdir -p ~/.config/kornak; age-keygen -o ${file}; age-keygen -y ${file}`);
  return `\nsecrets: {recipients: {first: ${await create(KEYS.first)}, second: ${await create(KEYS.second)}}}\n`;
}

/** Reads the load since `sinceMs`. Returns a function that checks that this period still has the same figures. */
async function readHistory(lab: SetupLab, sinceMs: number): Promise<() => Promise<void>> {
  // The last steps may not be complete on every member.
  const [since, until] = [sinceMs, Date.now() - 30_000].map((ms) => new Date(ms).toISOString());
  const read = async () => {
    const text = await lab.node(1).run(`kornakctl stats load --since ${since} --until ${until} --limit 100 --json`);
    const { points, queries } = JSON.parse(text) as LoadReport;
    return {
      points: points.map(({ at_ms: at, waits }) => ({ at, waits })),
      inserts: queries.find(({ query }) => query?.startsWith('INSERT INTO counted'))?.calls,
    };
  };
  const before = await read();
  expect.soft(before.inserts).toBeGreaterThan(0);
  return async () => expect.soft(await read()).toEqual(before);
}

test.skipIf(machinesMissing() ?? programsMissing('age-keygen', 'git') ?? !historyHasRelease(PREVIOUS_RELEASE))(
  'a fresh clone updates the cluster, which keeps its secrets, records and load history, archives, and fails over',
  { timeout: BUILD_TIMEOUT_MS + 900_000 },
  async () => {
    const { lab, ...cluster } = await installedByRelease(PREVIOUS_RELEASE, SECTIONS, {
      readOnly: PROGRAMS,
      prepare: createKeys,
    });
    const installedMs = Date.now();
    const inClone = (script: string) => lab.operator.try(`${IN_CLONE}; ${script}`);
    await lab.operator.run(`${COMMIT}; git clone -q . clone; cp -r shop.secrets released.secrets`);
    const expectRecords = await createRecords(lab);
    const expectHistory = await readHistory(lab, installedMs);

    // The hosts do not know who applied their file, which must not make an edit look outdated.
    const edit = `echo 'postgresql: {parameters: {work_mem: 9MB}}' >> cluster.yml`;
    const plan = await inClone(`${edit}; kornakctl setup plan cluster.yml --exit-code --package ${LAB_PACKAGE}`);
    expect.soft(plan.code, plan.stderr).toBe(3);
    expect.soft(plan.stdout).toContain('work_mem');
    expect.soft(plan.stdout).not.toMatch(/will refuse|cannot tell whether/);
    await inClone('git checkout cluster.yml');

    const setup = (command: string) =>
      lab.operator.run(`${IN_CLONE}; kornakctl setup ${command} cluster.yml --force --package ${LAB_PACKAGE}`);
    const applyWithoutRestart = async () => {
      const postmasters = await cluster.postmasters();
      await setup('apply');
      expect.soft(await cluster.postmasters()).toEqual(postmasters);
    };
    // An operator may apply before the update. there-and-back.test.ts has the changelog's order.
    await applyWithoutRestart();
    await cluster.expectNoChange();
    await setup('update');
    await applyWithoutRestart();
    await cluster.expectUpdated();

    // The first operator has nothing to pull and nothing to apply.
    const unchanged = 'git diff --exit-code --stat && diff -r --exclude applied.json shop.secrets ~/released.secrets';
    expect.soft(await inClone(unchanged)).toMatchObject({ code: 0, stdout: '' });
    await cluster.expectNoChange();

    await expectHistory();
    await expectArchiving(lab);
    await expectRecords();
    expect(await cluster.lostInFailover()).toEqual([]);
  },
);

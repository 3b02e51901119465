// Follows the README's section "Install" in a terminal, from a fresh clone of HEAD. The user's machine has only Node.js
// and npm, whose cache stands in for the registry. build/results/readme.txt gets all output.
import { appendFileSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { driversMissing, installedDrivers } from '../../../lab/drivers/install.ts';
import { python } from '../../../lab/drivers/programs.ts';
import { type Machine, SHARED } from '../../../lab/machines/machine.ts';
import { MachineRoom, machinesMissing } from '../../../lab/machines/machines.ts';
import { npmCache } from '../../../lab/machines/npm-cache.ts';
import { LAB_NODE } from '../../../lab/machines/packages.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { findProgram } from '../../../src/local/process/launch.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { shellQuote } from '../../../src/system/shell-quote.ts';
import { README_ANSWERS, readmeBlocks } from '../../support/readme.ts';
import { startReceiver } from './guide-lab.ts';

const TRANSCRIPT = join(PACKAGE_ROOT, 'build/results/readme.txt');
const CLONE = '/root/kornak';
const COMMANDS = readmeBlocks('sh').flatMap((block) => block.replaceAll(/ +#.*/g, '').trim().split('\n'));

async function usersMachine(): Promise<Machine> {
  const npm = realpathSync(findProgram('npm') ?? 'npm');
  const cache = await npmCache();
  const readOnly = [join(npm, '../..'), cache, await installedDrivers()];
  const room = await MachineRoom.create(['ops', 'pg1', 'pg2', 'pg3'], { bare: ['ops'], readOnly });
  onTestFinished(() => room.remove());
  await runChecked(['git', 'clone', '--quiet', '--depth=1', `file://${PACKAGE_ROOT}`, join(room.sharedDir, 'clone')]);
  const ops = room.at('ops');
  await ops.run(`mv ${SHARED}/clone ${CLONE}; cp -r ${cache}/. .; echo 'cd ${CLONE}' > /tmp/session
    ln -s ${LAB_NODE} /usr/local/bin/node; ln -s ${shellQuote(npm)} /usr/local/bin/npm`);
  await startReceiver(ops);
  return ops;
}

/** Returns what the terminal shows. Variables and the directory last from one command to the next. */
async function enter(ops: Machine, command: string, answers: readonly string[] = []): Promise<string> {
  const script = `. /tmp/session; ${command} && { export -p; echo "cd $PWD"; } > /tmp/session`;
  const startMs = performance.now();
  const { code, stdout, stderr } = await ops.try(
    `SHELL=/bin/bash TERM=dumb node ${CLONE}/test/support/type-answers.mjs ${shellQuote(script)}`,
    answers.map((answer) => `${answer}\n`).join(''),
  );
  const shown = (stdout + stderr).replaceAll(/\r+\n/g, '\n');
  const outcome = `exit code ${code} after ${Math.round(performance.now() - startMs)} ms`;
  appendFileSync(TRANSCRIPT, `$ ${command}\n${shown}>>> ${outcome}\n\n`);
  // As the README says. The test's time limit ends this.
  if (code !== 0 && shown.includes(BACKUP_ERRORS.busy.code)) return enter(ops, command, answers);
  // Once the cluster exists, the later commands are worth running after a failure.
  const check = /^npm | setup /.test(command) ? expect : expect.soft;
  check(code, `${command}\n${shown}`).toBe(0);
  return shown;
}

test.skipIf(machinesMissing() ?? driversMissing())('the README', { timeout: 1_800_000 }, async () => {
  mkdirSync(dirname(TRANSCRIPT), { recursive: true });
  writeFileSync(TRANSCRIPT, '');
  const ops = await usersMachine();
  let screen = '';
  for (const command of COMMANDS)
    screen += await enter(ops, command, command.includes('setup init') ? README_ANSWERS : ['y']);
  const shown = (pattern: RegExp): string => pattern.exec(screen)?.[1] ?? expect.fail(`not shown: ${pattern}`);

  expect.soft(screen).toContain('Still unprotected:');
  expect.soft(screen).toMatch(/Drill of backup \S+ passed/);
  expect.soft(screen).not.toContain('/hidden');
  const notifications = await enter(ops, 'cat /tmp/notifications');
  expect.soft(notifications.trim().split('\n')).toEqual(Array(3).fill(expect.stringMatching(/test/i)));

  await ops.run(`cp -r ${CLONE}/lab/drivers/shop app; cat >> app/settings.py`, shown(/(DATABASES = \{[^]*?^\}\n)/m));
  const django = `PGPASSWORD=$(cat ${shown(/The password is in (\S+)\.$/m)}) ${await python()} -m django`;
  const migrated = await enter(ops, `${django} migrate --no-color --pythonpath /root/app --settings settings`);
  expect.soft(migrated).toContain('shop.0001_initial... OK');

  const origin = shown(/^Dashboard: (\S+)\/ /m);
  const password = await ops.run(`cat ${shown(/Log in as admin, with the password in (\S+)\.$/m)}`);
  const curl = `curl -sS --fail-with-body --max-time 30 --cacert ${shown(/sslrootcert=([^&]+)/)}`;
  expect(await ops.run(`${curl} ${origin}/`)).toContain('<title>');
  const login = JSON.stringify({ user: 'admin', password });
  const session = await ops.run(`${curl} -H 'Origin: ${origin}' --json @- ${origin}/api/login`, login);
  expect(JSON.parse(session)).toMatchObject({ cluster: 'shop', role: 'operator' });
});

// Follows the README's section "Install" on a laptop, with bare cloud machines that have just booted for the first time.
// Root on ops is the application, in the private network. build/results/readme.txt gets all output.
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { driversMissing, installedDrivers } from '../../../lab/drivers/install.ts';
import { python } from '../../../lab/drivers/programs.ts';
import type { Machine } from '../../../lab/machines/machine.ts';
import { MachineRoom, machinesMissing } from '../../../lab/machines/machines.ts';
import { BACKUP_ERRORS } from '../../../src/errors/features/backup.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { README_ANSWERS, readmeBlocks } from '../../support/readme.ts';
import { startReceiver } from './guide-lab.ts';
import { CLONE, HOME, laptopDirs, onLaptop, prepareLaptop, typeOnLaptop } from './laptop.ts';

const TRANSCRIPT = join(PACKAGE_ROOT, 'build/results/readme.txt');
const MACHINES = ['ops', 'pg1', 'pg2', 'pg3'];
const COMMANDS = readmeBlocks('sh').flatMap((block) => block.replaceAll(/ +#.*/g, '').trim().split('\n'));

/** Returns what the terminal shows. */
async function enter(ops: Machine, command: string, answers: readonly string[] = []): Promise<string> {
  const startMs = performance.now();
  const { code, stdout, stderr } = await typeOnLaptop(ops, command, answers);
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

/** Those of the node's listening TCP ports that accept a connection at `address`. */
async function openPorts(ops: Machine, node: Machine, address: string | undefined): Promise<readonly string[]> {
  const ports = new Set((await node.run('ss -Hltn')).match(/(?<=:)\d+(?= )/g));
  const attempt = `timeout 3 bash -c ": < /dev/tcp/${address}/$port" && echo $port`;
  return (await ops.run(`for port in ${[...ports].join(' ')}; do ${attempt} & done; wait`)).split('\n');
}

test.skipIf(machinesMissing() ?? driversMissing())('the README', { timeout: 1_800_000 }, async () => {
  mkdirSync(dirname(TRANSCRIPT), { recursive: true });
  writeFileSync(TRANSCRIPT, '');
  const readOnly = [...(await laptopDirs()), await installedDrivers()];
  const room = await MachineRoom.create(MACHINES, { cloud: true, bare: MACHINES, readOnly });
  onTestFinished(() => room.remove());
  const ops = room.at('ops');
  const nodes = room.machines.slice(1);
  await Promise.all(nodes.map((node) => node.cut()));
  await prepareLaptop(room);
  await startReceiver(ops);
  let screen = '';
  for (const command of COMMANDS) {
    if (command.includes('setup apply')) await Promise.all(nodes.map((node) => node.wipe()));
    screen += await enter(ops, command, command.includes('setup init') ? README_ANSWERS : ['y', 'y']);
  }
  const shown = (pattern: RegExp): string => pattern.exec(screen)?.[1] ?? expect.fail(`not shown: ${pattern}`);

  for (const node of nodes) expect.soft(await openPorts(ops, node, node.publicAddress), node.name).toEqual(['22']);
  expect.soft(await openPorts(ops, room.at('pg1'), room.at('pg1').address)).toContain('6432');
  expect.soft(screen).toContain('Download http://127.0.0.1');
  expect.soft(screen).toContain('Still unprotected:');
  expect.soft(screen).toMatch(/Drill of backup \S+ passed/);
  expect.soft(screen).not.toContain('/hidden');
  const notifications = await ops.run('cat /tmp/notifications');
  expect.soft(notifications.trim().split('\n')).toEqual(Array(3).fill(expect.stringMatching(/test/i)));

  await enter(ops, `${shown(/run HAProxy with the file from "(.+)"/)} > haproxy.cfg`);
  await ops.run(
    `apt-get -qq install haproxy; install -m 644 ${HOME}/shop/haproxy.cfg /etc/haproxy; systemctl restart haproxy`,
  );
  await ops.run(`cp -r ${CLONE}/lab/drivers/shop app; cat >> app/settings.py`, shown(/(DATABASES = \{[^]*?^\}\n)/m));
  const django = `PGPASSWORD=$(cat ${shown(/The password is in (\S+)\.$/m)}) ${await python()} -m django`;
  const migrated = await ops.run(`${django} migrate --no-color --pythonpath /root/app --settings settings`);
  expect.soft(migrated).toContain('shop.0001_initial... OK');

  await ops.run(`${onLaptop(shown(/^Dashboard: run "(.+)"/m))} </dev/null >/tmp/dashboard 2>&1 &`);
  await expect.poll(() => ops.run('cat /tmp/dashboard'), { timeout: 60_000, interval: 500 }).toContain('://');
  screen += await ops.run('cat /tmp/dashboard');
  const origin = shown(/^Dashboard of shop: (\S+)\/$/m);
  const password = await ops.run(`cat ${shown(/Log in as admin, with the password in (\S+)\.$/m)}`);
  const curl = 'curl -sS --fail-with-body --max-time 30';
  expect(await ops.run(`${curl} ${origin}/`)).toContain('<title>');
  const login = JSON.stringify({ user: 'admin', password });
  const session = await ops.run(`${curl} -H 'Origin: ${origin}' --json @- ${origin}/api/login`, login);
  expect(JSON.parse(session)).toMatchObject({ cluster: 'shop', role: 'operator' });
});

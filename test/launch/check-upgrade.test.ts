// kornak --check-upgrade, against a process that has the command line of an agent.
import { execFileSync, spawn, type SpawnOptions, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { AGENT_ERRORS } from '../../src/errors/agent.ts';
import { LEAST } from '../unit/config/written-config.ts';

const KORNAK = resolve(import.meta.dirname, '../../bin/kornak');
const ACCEPTED = { status: 0, stderr: '' };
const refusedWith = ({ code }: { code: string }) => ({ status: 1, stderr: expect.stringContaining(code) });
let dir: string;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'kornak-upgrade-'));
  chmodSync(dir, 0o755);
  writeFileSync(join(dir, 'kornak'), 'echo; read -r line\n');
});
afterEach(() => rmSync(dir, { recursive: true }));

function check(pid: number | string | undefined) {
  const { status, stderr } = spawnSync(process.execPath, [KORNAK, '--check-upgrade', `${pid}`], { encoding: 'utf8' });
  return { status, stderr };
}

async function agentWith(text: string, args = ['member.yml'], options: SpawnOptions = {}): Promise<number | undefined> {
  writeFileSync(join(dir, 'member.yml'), text);
  const agent = spawn('/bin/sh', ['./kornak', ...args], { ...options, cwd: dir, stdio: 'pipe' });
  onTestFinished(() => void agent.kill());
  await once(agent.stdout, 'data');
  return agent.pid;
}

test.each([[['member.yml']], [['--supervise', 'member.yml']]])('it judges the file in %j', async (args) => {
  const pid = await agentWith(LEAST, args);
  expect(check(pid)).toEqual(ACCEPTED);
  writeFileSync(join(dir, 'member.yml'), `${LEAST}tags: [\n`);
  expect(check(pid)).toEqual(refusedWith(AGENT_ERRORS.invalidConfig));
});

test("the agent's variables count", async () => {
  const withoutScope = LEAST.replace(/^scope:.*\n/m, '');
  expect(check(await agentWith(withoutScope))).toEqual(refusedWith(AGENT_ERRORS.invalidConfig));
  expect(check(await agentWith(withoutScope, undefined, { env: { PATRONI_SCOPE: 'shop' } }))).toEqual(ACCEPTED);
  expect(check(await agentWith('', [], { env: { PATRONI_CONFIGURATION: LEAST } }))).toEqual(ACCEPTED);
});

test.runIf(process.getuid?.() === 0)("root reads the file as the agent's user", async () => {
  const idOf = (flag: string): number => Number(execFileSync('id', [flag, 'postgres']));
  const pid = await agentWith(LEAST, undefined, { uid: idOf('-u'), gid: idOf('-g') });
  expect(check(pid)).toEqual(ACCEPTED);
  chmodSync(join(dir, 'member.yml'), 0o640);
  expect(check(pid)).toEqual(refusedWith(AGENT_ERRORS.invalidConfig));
});

test('it needs the pid of an agent', () => {
  expect(check(process.pid)).toEqual(refusedWith(AGENT_ERRORS.agentUnreadable));
  expect(check('9999999999')).toEqual(refusedWith(AGENT_ERRORS.agentUnreadable));
  expect(check('self').status).toBe(2);
});

import { execFileSync } from 'node:child_process';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { OPERATOR_VARIABLE, operatorIdentity } from '../../../src/client/operator-identity.ts';
import { RecordHolder } from '../../../src/client/record/remote-owner.ts';
import { HOST_ERRORS } from '../../../src/errors/features/host.ts';
import { SETUP_ERRORS } from '../../../src/errors/features/setup.ts';
import { OPERATION_ERRORS } from '../../../src/errors/operations.ts';
import { executePlan } from '../../../src/setup/apply/execute-plan.ts';
import { BEGIN_RECORD, recorded, recordRequest, UPDATE_RECORD } from '../../../src/setup/apply/recorded.ts';
import { type Channel, complete, type Shell } from '../../../src/setup/remote/shell.ts';
import { type Unit, UNITS } from '../../../src/setup/render/layout.ts';
import { runUpdate } from '../../../src/setup/update/update.ts';
import { answering, channelTo } from '../../support/host-calls.ts';
import { OperationsRig } from '../../support/operations-rig.ts';
import { failure, FakeTerminal } from '../ctl/a-session.ts';
import { blueprintOf, specOf } from './fixtures.ts';

const host = { name: 'n1', address: '10.0.0.1', roles: [] };

/** A plan of two steps, and a node that holds its record. */
function aRun(unit: Unit = UNITS.agent, kind: 'start' | 'restart' = 'start') {
  const node = new OperationsRig().process('n1');
  let holder: RecordHolder;
  let channel: Channel;
  const begin = answering(BEGIN_RECORD, (request, { atEnd }) => {
    holder = new RecordHolder(node.operations, recordRequest(request));
    atEnd?.(() => holder.abandon());
    return holder.greeting;
  });
  const send = answering(UPDATE_RECORD, (message) => holder.send(message));
  const onScript = vi.fn<(script: string) => unknown>();
  const shell: Shell = {
    async run(script) {
      await onScript(script);
      return { kind: 'exited', code: 0, stdout: '', stderr: '' };
    },
    open: () => (channel = channelTo(begin, send)),
    upload: vi.fn(),
    close: vi.fn(),
  };
  const step = { kind, unit, host } as const;
  const plan = { stages: [{ title: '', isParallel: false, steps: [step, step] }], isComplete: true, notes: [] };
  const context = { ...blueprintOf(specOf([1])), shellFor: () => shell, nodes: [], warn: vi.fn() };
  const apply = () =>
    recorded(plan, host, context, (operation) => executePlan(plan, context, new FakeTerminal(), operation));
  const record = async () => (await node.operations.list())[0];
  const disconnect = () => channel.close();
  const update = () => runUpdate(plan, context, new FakeTerminal());
  return { update, node, shell, onScript, apply, record, disconnect, warn: context.warn };
}

it('records the run, and passes its id to the commands on the hosts', async () => {
  const { apply, record, onScript } = aRun();
  await apply();
  expect(await record()).toMatchObject({ kind: 'setup', state: 'succeeded' });
  expect(onScript).toHaveBeenCalledWith(expect.stringContaining(`KORNAK_PARENT_OPERATION=${(await record())?.id}`));
});

it('changes nothing during a restore', async () => {
  const { apply, node, onScript } = aRun();
  await expect(node.operations.run({ kind: 'restore' }, apply)).rejects.toMatchObject(
    failure(OPERATION_ERRORS.excluded),
  );
  expect(onScript).not.toHaveBeenCalled();
});

it('repairs etcd even during a restore', async () => {
  const { apply, node, onScript, warn } = aRun(UNITS.etcd);
  await node.operations.run({ kind: 'restore' }, apply);
  expect(onScript).toHaveBeenCalledTimes(2);
  expect(warn).toHaveBeenCalledOnce();
});

it('does not update etcd during a restore', async () => {
  const { update, node } = aRun(UNITS.etcd, 'restart');
  await expect(node.operations.run({ kind: 'restore' }, update)).rejects.toMatchObject(
    failure(OPERATION_ERRORS.excluded),
  );
});

it.each([UNITS.pgbouncer, UNITS.keepalived, UNITS.etcd])(
  'holds back the alerts of %s before it restarts it',
  async (unit) => {
    const { update, record, onScript } = aRun(unit, 'restart');
    onScript.mockImplementationOnce(record).mockRejectedValue(new Error('stop after the first script'));
    await expect(update()).rejects.toThrow('stop after');
    expect(await onScript.mock.results[0]?.value).toMatchObject({ hold: { phase: 'host restart', members: ['n1'] } });
  },
);

it('continues while etcd is unreachable', async () => {
  const { apply, node, onScript } = aRun();
  onScript.mockImplementation(() => (node.isConnected = false));
  await apply();
  expect(onScript).toHaveBeenCalledTimes(2);
});

it('runs with a warning if the node cannot hold the record', async () => {
  const { apply, shell, warn } = aRun();
  shell.open = () => ({ input: new PassThrough().end(), output: new PassThrough(), close: vi.fn() });
  await apply();
  expect(warn).toHaveBeenCalledOnce();
});

it('stops before the next step when it is cancelled', async () => {
  const { apply, node, record, onScript } = aRun();
  onScript.mockImplementation(async () => node.operations.cancel((await record())?.id ?? ''));
  await expect(apply()).rejects.toMatchObject(failure(HOST_ERRORS.taskCancelled));
  expect(onScript).toHaveBeenCalledOnce();
  expect(await record()).toMatchObject({ state: 'cancelled' });
});

it('stops before the next step when the connection to the holder drops', async () => {
  const { apply, record, onScript, disconnect } = aRun();
  onScript.mockImplementation(disconnect);
  await expect(apply()).rejects.toMatchObject(failure(SETUP_ERRORS.connectionLost));
  expect(onScript).toHaveBeenCalledOnce();
  await expect.poll(record).toMatchObject({ state: 'interrupted' });
});

it('has the commands on a host name the operator, and not root on that host', () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('SUDO_USER', "o'brien");
  const operator = operatorIdentity();
  const input = complete(`printenv ${OPERATOR_VARIABLE}`);
  vi.stubEnv('SUDO_USER', 'root');
  vi.stubEnv(OPERATOR_VARIABLE, execFileSync('bash', ['-s'], { input, encoding: 'utf8' }).trim());
  expect([operatorIdentity(), operator]).toEqual([operator, expect.stringContaining("(o'brien@")]);
});

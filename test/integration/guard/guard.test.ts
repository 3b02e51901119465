import { once } from 'node:events';
import { spawn } from 'node:child_process';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { dismissGuard } from '../../../src/agent/guard/dismiss-guard.ts';
import { GuardClient } from '../../../src/agent/guard/guard-client.ts';
import { GuardRig, bootMs, isAlive, kill, present, printReaction, program, until } from './guard-rig.ts';

let rig: GuardRig;
beforeEach(async () => {
  rig = new GuardRig();
  rig.holdsCluster();
  // Start the guard before setting a deadline: on a busy machine it takes a while to start.
  await rig.client.state(20_000);
});
afterEach(() => rig.dispose());

/** A deadline that must not pass before the test's next step, even on a busy machine. */
const SHORT_MS = 2_000;

const dead = () => until(() => rig.working() === 0 || undefined);

describe('the deadline', () => {
  test('passes with the agent connected and idle: all processes are killed and standby.signal is created', async () => {
    const order = rig.order(await rig.startTree(), SHORT_MS);
    expect(await rig.client.arm(order, 5_000)).toEqual({ kind: 'ok', state: { kind: 'armed', order } });
    expect(rig.working()).toBeGreaterThan(4);
    await dead();
    printReaction('agent idle', order.deadlineMs);
    expect(await rig.fired()).toMatchObject({ state: { term: 7, left: 0 } });
    await until(() => rig.hasStandbySignal() || undefined);
  });

  test.each(['SIGKILL', 'SIGSTOP'] as const)('passes after the agent got %s', async (signal) => {
    const postmaster = await rig.startTree();
    const agent = rig.startAgent(postmaster, SHORT_MS);
    await once(present(agent.stdout ?? undefined), 'data');
    await sleep(SHORT_MS + 500);
    expect(rig.working()).toBeGreaterThan(4);
    agent.kill(signal);
    await dead();
    await rig.fired();
  });

  test('extended in time keeps all processes alive, regardless of its length', async () => {
    const postmaster = await rig.startTree();
    for (let push = 0; push < 15; push += 1) {
      const answer = await rig.client.arm(rig.order(postmaster, SHORT_MS), 5_000);
      expect(answer).toMatchObject({ kind: 'ok', state: { kind: 'armed' } });
      await sleep(200);
    }
    expect(rig.working()).toBeGreaterThan(4);
  });

  test('that passed while the guard was suspended fires before pending requests are read', async () => {
    const postmaster = await rig.startTree();
    await rig.client.arm(rig.order(postmaster, SHORT_MS), 5_000);
    kill(rig.guardPid, 'SIGSTOP');
    const late = rig.client.arm(rig.order(postmaster, 60_000), 10_000);
    await sleep(SHORT_MS + 500);
    expect(rig.working()).toBeGreaterThan(4);
    kill(rig.guardPid, 'SIGCONT');
    expect(await late).toMatchObject({ kind: 'ok', state: { kind: 'fired' } });
    await dead();
    await until(() => rig.log.includes('was stalled for') || undefined);
  });

  test('in the past fires at once', async () => {
    const postmaster = await rig.startTree();
    expect(await rig.client.arm(rig.order(postmaster, -1), 5_000)).toMatchObject({ state: { kind: 'fired' } });
    await dead();
  });

  test('without a postmaster kills every server process in the directory', async () => {
    await rig.startTree();
    await rig.client.arm(rig.order(undefined, 300), 5_000);
    await dead();
  });

  test('spares a process that reused the pid, and one in another directory', async () => {
    const stranger = rig.startStranger();
    await rig.client.arm(rig.order({ ...stranger, startTicks: stranger.startTicks - 1 }, 300), 5_000);
    await rig.fired();
    await rig.armedFor(rig.order(stranger, SHORT_MS, 8));
    await rig.fired();
    expect(isAlive(stranger.pid)).toBe(true);
  });

  test('creates no standby.signal in a directory without a cluster', async () => {
    const bare = new GuardRig();
    await bare.client.arm(bare.order(await bare.startTree(), 100), 5_000);
    await bare.fired();
    await until(() => bare.log.includes('could not create standby.signal') || undefined);
    expect(bare.hasStandbySignal()).toBe(false);
    await bare.dispose();
  });
});

describe('orders', () => {
  test('disarm ends the watch', async () => {
    const postmaster = await rig.startTree();
    await rig.client.arm(rig.order(postmaster, SHORT_MS), 5_000);
    expect(await rig.client.disarm(5_000)).toEqual({ kind: 'ok', state: { kind: 'disarmed' } });
    await sleep(SHORT_MS + 500);
    expect(rig.working()).toBeGreaterThan(4);
  });

  test('for a term that has fired are refused, and for a later term accepted', async () => {
    await rig.client.arm(rig.order(await rig.startTree(), 100), 5_000);
    await rig.fired();
    expect(await rig.client.arm(rig.order(undefined, 60_000), 5_000)).toMatchObject({ state: { kind: 'fired' } });
    await rig.armedFor(rig.order(undefined, 60_000, 8));
    expect(rig.hasStandbySignal()).toBe(true);
    expect(await rig.client.arm(rig.order(undefined, 90_000, 7), 5_000)).toMatchObject({
      state: { order: { term: 8 } },
    });
  });

  test('may shorten the deadline', async () => {
    const postmaster = await rig.startTree();
    await rig.client.arm(rig.order(postmaster, 60_000), 5_000);
    await rig.client.arm(rig.order(postmaster, 200), 5_000);
    await dead();
  });
});

describe('the guard', () => {
  test('is unique: a second guard for the same directory exits', async () => {
    await rig.client.state(5_000);
    const first = rig.guardPid;
    const second = spawn(process.execPath, [program, rig.dataDir, rig.stateDir], {
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    const said = once(present(second.stderr ?? undefined), 'data');
    expect((await once(second, 'exit'))[0]).toBe(75);
    expect(String((await said)[0])).toContain(`another guard (pid ${first})`);
    expect(await rig.client.state(5_000)).toMatchObject({ kind: 'ok' });
  });

  test('is restarted after it died, despite its stale socket, and gets no expired order', async () => {
    await rig.client.arm(rig.order(await rig.startTree(), 60_000), 5_000);
    await rig.client.disarm(5_000);
    const first = rig.guardPid;
    kill(first, 'SIGKILL');
    await until(() => !isAlive(first) || undefined);
    await sleep(2_000);
    expect(await rig.client.state(5_000)).toEqual({ kind: 'ok', state: { kind: 'disarmed' } });
    expect(rig.guardPid).not.toBe(first);
  });

  test('that replaces an armed one gets the same deadline automatically', async () => {
    await rig.client.arm(rig.order(await rig.startTree(), 6_000), 5_000);
    const first = rig.guardPid;
    kill(first, 'SIGKILL');
    await dead();
    expect(rig.guardPid).not.toBe(first);
    expect(rig.log).toContain(`guard ${rig.guardPid}: the deadline of term 7 passed`);
  });

  test('ignores SIGTERM and SIGHUP while armed, and ends on SIGTERM when disarmed', async () => {
    await rig.client.arm(rig.order(undefined, 60_000), 5_000);
    kill(rig.guardPid, 'SIGTERM');
    kill(rig.guardPid, 'SIGHUP');
    await until(() => rig.log.includes('SIGTERM ignored') || undefined);
    expect(await rig.client.disarm(5_000)).toMatchObject({ kind: 'ok' });
    kill(rig.guardPid, 'SIGTERM');
    await until(() => !isAlive(rig.guardPid) || undefined);
  });

  test('tolerates garbage, partial lines, endless lines and many connections', async () => {
    const postmaster = await rig.startTree();
    await rig.client.arm(rig.order(postmaster, 60_000), 5_000);
    const path = join(rig.stateDir, 'guard.sock');
    const garbage = [
      '\n',
      'nonsense\n',
      '{"id":1}\n',
      '{"id":1,"op":"arm","order":{"reign":1}}\n',
      '\u0000\u00ff\n',
      '{"id":2,"op":"dis',
      'x'.repeat(100_000),
    ];
    for (const text of garbage)
      connect(path)
        .on('error', () => {})
        .write(text);
    const many = Array.from({ length: 20 }, () => connect(path).on('error', () => {}));
    await sleep(300);
    // Our connection was the oldest and was evicted. The next request opens a new one.
    await until(async () => (await rig.client.state(5_000)).kind === 'ok' || undefined);
    expect(await rig.client.state(5_000)).toMatchObject({ kind: 'ok', state: { kind: 'armed' } });
    expect(rig.working()).toBeGreaterThan(4);
    for (const socket of many) socket.destroy();
  });

  test('works in a directory whose path exceeds the limit for socket addresses', async () => {
    const long = new GuardRig(true);
    expect(await long.client.state(5_000)).toEqual({ kind: 'ok', state: { kind: 'disarmed' } });
    await long.dispose();
  });

  test('that is suspended leaves a request unanswered', async () => {
    await rig.client.state(5_000);
    kill(rig.guardPid, 'SIGSTOP');
    expect(await rig.client.arm(rig.order(undefined, 60_000), 300)).toMatchObject({ kind: 'unanswered' });
    kill(rig.guardPid, 'SIGCONT');
  });

  test('of another data directory is not used', async () => {
    await rig.client.state(5_000);
    const other = new GuardClient({ dataDir: '/elsewhere', stateDir: rig.stateDir, program }, () => {});
    expect(await other.state(5_000)).toMatchObject({ kind: 'unanswered' });
    other.close();
  });

  test('outlives the agent that started it', async () => {
    const postmaster = await rig.startTree();
    const agent = rig.startAgent(postmaster, 60_000, 'once');
    await once(present(agent.stdout ?? undefined), 'data');
    agent.kill('SIGKILL');
    await once(agent, 'exit');
    const answer = await rig.client.state(5_000);
    expect(answer).toMatchObject({ state: { kind: 'armed', order: { term: 7, postmaster } } });
    expect(bootMs()).toBeGreaterThan(0);
  });
});

describe('dismissed by an agent that has stopped', () => {
  test('it exits if it is disarmed and PostgreSQL is down', async () => {
    const { guardPid } = rig;
    await dismissGuard(rig.stateDir);
    await until(() => !isAlive(guardPid) || undefined);
    await expect(dismissGuard(rig.stateDir)).resolves.toBeUndefined();
  });

  test('it stays while it is armed, and while PostgreSQL runs', async () => {
    const { guardPid } = rig;
    await rig.client.arm(rig.order(undefined, 60_000), 5_000);
    await dismissGuard(rig.stateDir);
    await rig.startTree();
    await rig.client.disarm(5_000);
    await dismissGuard(rig.stateDir);
    expect(await rig.client.state(5_000)).toMatchObject({ kind: 'ok' });
    expect([rig.guardPid, isAlive(guardPid)]).toEqual([guardPid, true]);
  });
});

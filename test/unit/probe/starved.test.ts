// The probe logs in to a stand-in for PostgreSQL while its own process gets little CPU time.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Redacted } from '../../../src/core/model/redacted.ts';
import type { Endpoint } from '../../../src/features/probe/endpoints.ts';
import { ProbeSession } from '../../../src/features/probe/session.ts';
import type { Clock } from '../../../src/ports/clock.ts';

const TIMEOUT_MS = 5_000;
const STALL_MS = 3_000;
const READY = 'Z\0\0\0\u0005I';

/** The process runs once after each `stall`. */
function starvedClock() {
  let nowMs = 0;
  const timers = new Map<() => void, number>();
  const clock: Clock = {
    bootMs: () => nowMs,
    wallAt: () => '',
    after(delayMs, fire) {
      timers.set(fire, nowMs + delayMs);
      return () => void timers.delete(fire);
    },
  };
  const stall = (ms: number): void => {
    nowMs += ms;
    for (const [fire, atMs] of timers) if (atMs <= nowMs && timers.delete(fire)) fire();
  };
  return { clock, stall };
}

/** The server answers a request if `onRequest` returns true. */
async function sessionWith(clock: Clock, onRequest: (isQuery: boolean) => boolean): Promise<ProbeSession> {
  const server = createServer((socket) => {
    onTestFinished(() => void socket.destroy());
    socket.on('error', () => undefined);
    socket.on('data', (request: Buffer) => {
      const isTlsRequest = request.length === 8;
      const isQuery = request.toString('latin1').startsWith('Q');
      if (!onRequest(isQuery)) return;
      if (isTlsRequest) socket.write('N');
      else socket.write(`${isQuery ? 'I\0\0\0\u0004' : 'R\0\0\0\u0008\0\0\0\0'}${READY}`);
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const target = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const access = { password: new Redacted('secret'), timeoutMs: TIMEOUT_MS, clock };
  return new ProbeSession({ kind: 'write', target } as Endpoint, access);
}

test.each(['logIn', 'commit'] as const)('%s succeeds although the probe stalls beyond its timeout', async (step) => {
  const { clock, stall } = starvedClock();
  const session = await sessionWith(clock, () => {
    stall(STALL_MS);
    return true;
  });
  expect((await session[step]()).error).toBeUndefined();
  expect(clock.bootMs()).toBeGreaterThan(TIMEOUT_MS);
});

test.each([
  ['on time', 10, TIMEOUT_MS + 10],
  ['within a minute if the probe is short of CPU', STALL_MS, 60_000 + STALL_MS],
])('a server that does not answer fails the login %s', async (_, stepMs, withinMs) => {
  const { clock, stall } = starvedClock();
  const session = await sessionWith(clock, (isQuery) => {
    if (isQuery) while (clock.bootMs() < withinMs) stall(stepMs);
    return !isQuery;
  });
  expect((await session.logIn()).error?.detail).toContain('timed out');
});

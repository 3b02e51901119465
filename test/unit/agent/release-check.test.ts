import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type OtherMember, refuseOldMembers } from '../../../src/agent/release-check.ts';
import { decodeMember } from '../../../src/core/layout/member-key.ts';
import { AGENT_ERRORS } from '../../../src/errors/agent.ts';
import { storedBy } from '../compat/stored.ts';

const TOO_OLD = { code: AGENT_ERRORS.membersTooOld.code };

/** A member with the key that a release has published, and with a REST API. */
async function running(key: string) {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const stop = () => new Promise((resolve) => server.close(resolve));
  onTestFinished(async () => void (await stop()));
  const apiUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}/patroni`;
  return { name: 'pg2', data: { ...decodeMember(key).value, apiUrl }, stop };
}

async function startBeside(member: OtherMember, { isPostgresRunning = false, later = member } = {}) {
  const log = vi.fn();
  const readAgain = () => Promise.resolve([later]);
  await refuseOldMembers([member], { log: { log }, isPostgresRunning, readAgain, sleep: () => Promise.resolve() });
  return log.mock.calls;
}

test.each(['0.5.0', '0.9.0', '0.12.0'] as const)('an agent refuses to start beside %s', async (version) => {
  await expect(startBeside(await running(storedBy(version).member))).rejects.toMatchObject({
    problem: { ...TOO_OLD, message: expect.stringContaining('pg2') },
  });
});

test('it only warns if its PostgreSQL is running', async () => {
  const old = await running(storedBy('0.8.0').member);
  expect(await startBeside(old, { isPostgresRunning: true })).toMatchObject([['WARNING', expect.any(String), TOO_OLD]]);
});

test.each([
  ['the previous release', storedBy('0.13.0').member],
  ['Patroni', '{"state":"running","version":"4.1.4"}'],
])('it starts beside %s without a word', async (_, key) => {
  for (const isPostgresRunning of [false, true])
    expect(await startBeside(await running(key), { isPostgresRunning })).toEqual([]);
});

test('the key of an old agent that has stopped does not count', async () => {
  const old = await running(storedBy('0.8.0').member);
  await old.stop();
  expect(await startBeside(old)).toEqual([]);
});

test('nor does the key that an updated agent is about to replace', async () => {
  const later = await running(storedBy('0.13.0').member);
  expect(await startBeside(await running(storedBy('0.8.0').member), { later })).toEqual([]);
});

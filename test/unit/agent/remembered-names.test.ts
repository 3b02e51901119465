import dns, { type LookupAddress } from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { httpGet } from '../../../src/agent/http-get.ts';
import { lookupFailure, rememberNames } from '../../../src/system/remembered-names.ts';

const at = (address: string) => (): Promise<LookupAddress[]> => Promise.resolve([{ address, family: 4 }]);
const failing = (code: string) => (): Promise<never> => Promise.reject(Object.assign(new Error(code), { code }));
const hanging = (): Promise<never> => new Promise(() => {});

/** Connects to a listener on 127.0.0.1 by name. The resolver behaves in the given ways, in order. */
async function askingBy(...turns: readonly (() => Promise<LookupAddress[]>)[]) {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { lookup } = dns;
  onTestFinished(() => {
    Object.assign(dns, { lookup });
    server.close();
  });
  const service = { lookups: 0 };
  rememberNames(() => (turns[service.lookups++] ?? hanging)());
  const { port } = server.address() as AddressInfo;
  return { service, ask: async (host = 'member.invalid') => (await httpGet(`http://${host}:${port}/`, 5_000)).kind };
}

test('a member is reached while the name service hangs, and lookups do not pile up', async () => {
  const { service, ask } = await askingBy(at('127.0.0.1'), hanging);
  expect([await ask(), await ask(), await ask(), await ask()]).toEqual(['ok', 'ok', 'ok', 'ok']);
  expect(service.lookups).toBe(2);
});

test('a cached address is used while DNS fails, but not after the name was deleted', async () => {
  const { ask } = await askingBy(at('127.0.0.1'), failing('EAI_AGAIN'), failing('ENOTFOUND'), failing('EAI_AGAIN'));
  expect([await ask(), await ask(), await ask(), await ask()]).toEqual(['ok', 'ok', 'silent', 'silent']);
});

test('a changed address is used at once', async () => {
  const { ask } = await askingBy(at('127.0.0.2'), at('127.0.0.1'));
  expect([await ask(), await ask()]).toEqual(['silent', 'ok']);
});

test('localhost is looked up once a minute', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => vi.useRealTimers());
  const { service, ask } = await askingBy(at('127.0.0.1'), at('127.0.0.1'));
  expect([await ask('localhost'), await ask('localhost'), service.lookups]).toEqual(['ok', 'ok', 1]);
  vi.advanceTimersByTime(60_000);
  expect([await ask('localhost'), service.lookups]).toEqual(['ok', 2]);
});

test('a failure is known until a lookup succeeds', async () => {
  const { ask } = await askingBy(at('127.0.0.1'), failing('EAI_AGAIN'), failing('ENOTFOUND'), at('127.0.0.1'));
  const next = () => ask().then(() => lookupFailure('member.invalid'));
  expect(await next()).toBeUndefined();
  expect(await next()).toMatchObject({ why: 'EAI_AGAIN', isRemembered: true });
  expect(await next()).toMatchObject({ why: 'ENOTFOUND', isRemembered: false });
  expect(await next()).toBeUndefined();
});

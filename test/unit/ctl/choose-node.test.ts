import { setTimeout } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { chooseNode } from '../../../src/cli/remote/choose-node.ts';
import type { ShellFor } from '../../../src/setup/remote/connections.ts';
import { specOf } from '../setup/fixtures.ts';

it('waits for a slow survivor before a change, instead of using a machine that has returned', async () => {
  const spec = specOf([1, 2, 3]);
  const recovery = JSON.stringify({ id: '1', lost: spec.hosts.slice(0, 2) });
  const shellFor: ShellFor = ({ name }) => ({
    async run() {
      const record = name === 'n3' ? await setTimeout(3_300, recovery) : '';
      const fields = [JSON.stringify({ cluster: spec.name, host: name }), record, 'version 1', 'yes', 'yes'];
      return { kind: 'exited', code: 0, stdout: fields.join('\0'), stderr: '' };
    },
    open: vi.fn(),
    upload: vi.fn(),
    close: vi.fn(),
  });
  const { host } = await chooseNode({ spec, on: undefined, version: '1', mayChange: true }, shellFor, vi.fn());
  expect(host.name).toBe('n3');
});

it.each([
  { action: 'shows', mayChange: false, node: 'n2' },
  { action: 'resumes', mayChange: true, node: 'n3' },
])('$action the window on $node, although n1 has an abandoned turn, and n3 no agent', async ({ mayChange, node }) => {
  const spec = specOf([1, 2, 3]);
  const shellFor: ShellFor = ({ name }) => {
    const state = {
      report: { round: name === 'n1' ? '2030-01-01' : '2030-01-08' },
      turn: name === 'n2' ? undefined : {},
    };
    const manifest = JSON.stringify({ cluster: spec.name, host: name });
    const stdout = [manifest, '', 'version 1', 'yes', name === 'n3' ? '' : 'yes', JSON.stringify(state)].join('\0');
    const run = () => Promise.resolve({ kind: 'exited', code: 0, stdout, stderr: '' } as const);
    return { run, open: vi.fn(), upload: vi.fn(), close: vi.fn() };
  };
  const wish = { spec, on: undefined, version: '1', mayChange, isForWindow: true };
  expect((await chooseNode(wish, shellFor, vi.fn())).host.name).toBe(node);
});

it.each([
  { n2: 'is still trying', slow: 'n2', delayMs: 5_000 },
  { n2: 'has failed sooner', slow: 'n3', delayMs: 1_500 },
])('shows from the only node that reads etcd, although an earlier one $n2', async ({ slow, delayMs }) => {
  const spec = specOf([1, 2, 3]);
  const asked = new Set<string>();
  const shellFor: ShellFor = ({ name }) => ({
    async run() {
      const isBrief = name !== 'n1' && !asked.has(name);
      asked.add(name);
      if (name === slow && !isBrief) await setTimeout(delayMs, undefined, { ref: false });
      const etcd = isBrief ? 'unasked' : name === 'n3' ? 'yes' : '';
      const fields = [JSON.stringify({ cluster: spec.name, host: name }), '', 'version 1', etcd, 'yes'];
      return { kind: 'exited', code: 0, stdout: fields.join('\0'), stderr: '' };
    },
    open: vi.fn(),
    upload: vi.fn(),
    close: vi.fn(),
  });
  const { host } = await chooseNode({ spec, on: undefined, version: '1', mayChange: false }, shellFor, vi.fn());
  expect(host.name).toBe('n3');
});

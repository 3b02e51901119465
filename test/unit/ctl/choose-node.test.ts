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

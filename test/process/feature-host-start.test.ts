import { expect, it } from 'vitest';
import { HostProcess } from '../../src/agent/features/host-process.ts';
import type { StateMessage } from '../../src/core/model/feature-messages.ts';

const SLOW_HOST = `setTimeout(() => process.send({ kind: 'ack' }), 1500); process.on('message', () => {})`;
const STATE = { kind: 'state' } as StateMessage;

it('the feature host may take longer to start than to answer later', async () => {
  const seen: string[] = [];
  const why = await new Promise<string>((resolve) => {
    const onMessage = ({ kind }: { readonly kind: string }): void => {
      seen.push(kind);
      host.sendState(STATE);
    };
    const host = new HostProcess(['-e', SLOW_HOST], { silenceMs: 1_000, heapMiB: 64 }, { onMessage, onExit: resolve });
    host.sendState(STATE);
  });
  expect([seen, why]).toEqual([['ack'], 'it did not respond for 1 s']);
}, 20_000);

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { notifyService } from '../../../src/agent/notify-service.ts';

const MANAGER = String.raw`use Socket; $| = 1; socket(S, AF_UNIX, SOCK_DGRAM, 0); bind(S, pack("S", AF_UNIX) . "\0$ARGV[0]") or die;
  print "bound"; recv(S, $told, 99, 0); print $told`;

test('a service manager gets the datagram', async () => {
  const name = `kornak-test-${process.pid}`;
  await expect(notifyService('READY=1', `@${name}`)).rejects.toThrow('could not send to the socket');
  const { stdout } = spawn('perl', ['-e', MANAGER, name], { timeout: 10_000 });
  await once(stdout, 'data');
  const told = once(stdout, 'data');
  await notifyService('READY=1', `@${name}`);
  expect(String(await told)).toBe('READY=1');
});

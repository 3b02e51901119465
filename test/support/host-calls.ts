import { PassThrough } from 'node:stream';
import { serveCalls } from '../../src/setup/host/serve.ts';
import type { HostCall } from '../../src/setup/remote/call.ts';
import type { Channel } from '../../src/setup/remote/shell.ts';

/** The same call with another implementation. */
export function answering<Request, Response>(
  call: HostCall<Request, Response>,
  run: NoInfer<HostCall<Request, Response>['run']>,
): HostCall<Request, Response> {
  return { ...call, run };
}

/** A result of `Shell.open` that serves calls in this process. Closing it is like losing the connection. */
export function channelTo(...calls: readonly HostCall<never, unknown>[]): Channel {
  const toHost = new PassThrough().on('error', () => undefined);
  const fromHost = new PassThrough();
  fromHost.write('Welcome to this host\n');
  const close = (): void => {
    toHost.end();
    fromHost.destroy();
  };
  const errors = serveCalls(calls, { input: toHost, output: fromHost }).then(() => '', String);
  return { input: fromHost, output: toHost, close, errors: errors.finally(close) };
}

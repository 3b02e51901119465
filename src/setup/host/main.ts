// The program that setup brings to a host. remote/start-program.sh starts it as root.
import { PARENT_VARIABLE } from '../../client/operator-identity.ts';
import { become } from '../remote/on-host.ts';
import { HOST_CALLS } from './calls.ts';
import { serveCalls, withCauses } from './serve.ts';

function fail(error: unknown): never {
  process.stderr.write(`${withCauses(error)}\n`);
  process.exit(1);
}

// With --local, Ctrl-C reaches this process too. It ends with its input instead, after the change in progress.
for (const signal of ['SIGINT', 'SIGHUP']) process.on(signal, () => undefined);
process.on('uncaughtException', fail);
const [user = 'root', parent = ''] = process.argv.slice(2);
if (parent !== '') process.env[PARENT_VARIABLE] = parent;
if (user !== 'root') become(user, true);
const calls = HOST_CALLS.filter((call) => call.user === user);
serveCalls(calls, { input: process.stdin, output: process.stdout }).then(() => process.exit(0), fail);

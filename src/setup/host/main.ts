// The program that setup brings to a host. remote/start-program.sh starts it as root.
import { userInfo } from 'node:os';
import { PARENT_VARIABLE } from '../../client/operator-identity.ts';
import { HOST_CALLS } from './calls.ts';
import { serveCalls, withCauses } from './serve.ts';

/** @types/node lacks initgroups, which keeps groups such as ssl-cert. */
const posix = process as Required<NodeJS.Process> & { initgroups(user: string, group: number): void };

function become(user: string): void {
  posix.seteuid(user);
  const { uid, gid, homedir } = userInfo();
  posix.seteuid(0);
  posix.initgroups(user, gid);
  posix.setgid(gid);
  posix.setuid(uid);
  Object.assign(process.env, { HOME: homedir, USER: user, LOGNAME: user });
}

function fail(error: unknown): never {
  process.stderr.write(`${withCauses(error)}\n`);
  process.exit(1);
}

// With --local, Ctrl-C reaches this process too. It ends with its input instead, after the change in progress.
for (const signal of ['SIGINT', 'SIGHUP']) process.on(signal, () => undefined);
process.on('uncaughtException', fail);
const [user = 'root', parent = ''] = process.argv.slice(2);
if (parent !== '') process.env[PARENT_VARIABLE] = parent;
if (user !== 'root') become(user);
const calls = HOST_CALLS.filter((call) => call.user === user);
serveCalls(calls, { input: process.stdin, output: process.stdout }).then(() => process.exit(0), fail);

// Stands in for a Mac: an ordinary account on the machine ops, which reaches only the public network. Its PATH has
// Node.js, npm, ssh, sh, mkdir and nice. For kornakctl, Node.js reports macOS, and /proc is hidden.
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { type Machine, SHARED } from '../../../lab/machines/machine.ts';
import type { MachineRoom } from '../../../lab/machines/machines.ts';
import { npmCache } from '../../../lab/machines/npm-cache.ts';
import { LAB_NODE } from '../../../lab/machines/packages.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { findProgram } from '../../../src/local/process/launch.ts';
import { runChecked, type RunResult } from '../../../src/local/process/run.ts';
import { shellQuote } from '../../../src/system/shell-quote.ts';
import { mirrorNode } from '../../support/node-mirror.ts';

export const HOME = '/Users/dev';
export const CLONE = `${HOME}/kornak`;
const UID = 501;
const TMPDIR = `/var/folders/zz/${'z'.repeat(30)}/T/`;
const MIRROR_PORT = 9001;

const MIRROR = `require('node:http').createServer(({ url }, response) => {
  require('node:fs').createReadStream('${SHARED}/mirror' + url).pipe(response);
}).listen(${MIRROR_PORT}, '127.0.0.1')`;

const npmProgram = (): string => realpathSync(findProgram('npm') ?? 'npm');

/** The directories that the room must show to its machines. npm's cache stands in for the registry. */
export async function laptopDirs(): Promise<readonly string[]> {
  return [join(npmProgram(), '../..'), await npmCache()];
}

/** Creates the account, with a fresh clone of HEAD and a mirror that has this Node.js. */
export async function prepareLaptop(room: MachineRoom): Promise<void> {
  const clone = join(room.sharedDir, 'clone');
  await runChecked(['git', 'clone', '--quiet', '--depth=1', `file://${PACKAGE_ROOT}`, clone]);
  mirrorNode(join(room.sharedDir, 'mirror'), clone, process.execPath);
  await room.at('ops')
    .run(`mkdir -p ${HOME}/bin ${TMPDIR}; useradd --uid ${UID} --gid users --home-dir ${HOME} dev; cd ${HOME}
    mv ${SHARED}/clone ${CLONE}; cp -r ${await npmCache()}/. /root/.ssh .; sed -i '/^User /d' .ssh/config
    ln -s ${LAB_NODE} bin/node; ln -s ${shellQuote(npmProgram())} bin/npm; ln -s /usr/bin/{ssh,sh,mkdir,nice} bin
    echo "Object.defineProperty(process, 'platform', { value: 'darwin' })" > as-mac.cjs
    echo 'cd ${CLONE}' > session; chown -R dev . ${TMPDIR}
    ip rule add uidrange ${UID}-${UID} to 10.0.0.0/8 prohibit
    ${LAB_NODE} -e ${shellQuote(MIRROR)} </dev/null >/dev/null 2>&1 &`);
}

/** A command for root on ops. Variables and the directory last from one to the next. */
export function onLaptop(command: string): string {
  // npm ci must get the build tools that run here, which are Linux's.
  const isKornak = command.startsWith('kornakctl');
  const asMac = isKornak ? `NODE_OPTIONS=--require=${HOME}/as-mac.cjs` : '';
  const session = `. ~/session; ${asMac} ${command} && { export -p; echo "cd $PWD"; } > ~/session`;
  const variables = `HOME=${HOME} PATH=${HOME}/bin TMPDIR=${TMPDIR} TERM=dumb NODEJS_ORG_MIRROR=http://127.0.0.1:${MIRROR_PORT}`;
  const login = `setpriv --reuid=dev --regid=users --clear-groups env -i ${variables} /bin/bash --norc -c ${shellQuote(session)}`;
  // Node.js for Linux finds its own program through this link.
  const hideProc = `mount -t tmpfs none /proc; mkdir /proc/self; ln -s ${LAB_NODE} /proc/self/exe`;
  return isKornak ? `unshare --mount sh -ec ${shellQuote(`${hideProc}; exec ${login}`)}` : login;
}

/** Runs the command in a terminal, and types one answer at each prompt. */
export function typeOnLaptop(ops: Machine, command: string, answers: readonly string[]): Promise<RunResult> {
  return ops.try(
    `SHELL=/bin/bash ${LAB_NODE} ${CLONE}/test/support/type-answers.mjs ${shellQuote(onLaptop(command))}`,
    answers.map((answer) => `${answer}\n`).join(''),
  );
}

// Turns systemd units into shell scripts, for machines without systemd. Sandboxing, cgroups and readiness are left out.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const DIRECTORIES = { StateDirectory: '/var/lib', RuntimeDirectory: '/run', LogsDirectory: '/var/log' };

/** The unit from a host's rendered files under `root`, or else from the package, followed by its drop-ins. */
export function readUnit(root: string, unit: string, checkout: string): string {
  const rendered = join(root, 'etc/systemd/system', unit);
  const main = existsSync(rendered) ? rendered : join(checkout, 'packaging/systemd', unit);
  const dropIns = existsSync(`${rendered}.d`) ? readdirSync(`${rendered}.d`).toSorted() : [];
  const files = [main, ...dropIns.map((name) => join(`${rendered}.d`, name))];
  return files.map((file) => readFileSync(file, 'utf8')).join('\n');
}

/** A script that restarts the service whenever it ends, unless /run/units/NAME.stopped exists. NAME.pid names its main process. */
export function serviceScript(name: string, unit: string): string {
  const values = (key: string): string[] => {
    const all = unit.split('\n').flatMap((line) => (line.startsWith(`${key}=`) ? [line.slice(key.length + 1)] : []));
    return all.slice(all.lastIndexOf('') + 1);
  };
  const user = values('User').at(-1) ?? 'root';
  const commands = (key: string): string[] =>
    values(key).map((line) => {
      // Programs are looked up in PATH, so that a test can choose other versions.
      const [, flags = '', command] = /^([-+]*)(?:\/usr\/s?bin\/)?(.*)$/.exec(line) ?? [];
      const asUser = flags.includes('+') ? '' : `setpriv --reuid=${user} --regid=${user} --init-groups `;
      return `nice -n ${values('Nice').at(-1) ?? 0} ${asUser}${command}`;
    });
  return [
    `exec >>/var/log/${name}.log 2>&1; export HOME=~${user}`,
    // The machines share one file system, often in memory, so a reserve must not be sized from it.
    ...(name === 'kornak' ? ['export KORNAK_DISK_RESERVE=16MB'] : []),
    // The nice value of the service's session stands in for the weight of its cgroup.
    ...(values('CPUWeight').at(-1) === '1000' ? ['echo -10 >/proc/self/autogroup'] : []),
    ...Object.entries(DIRECTORIES).flatMap(([key, parent]) =>
      values(key).map((dir) => `install -d -o ${user} -g ${user} ${parent}/${dir}`),
    ),
    `while :; do while [ -e /run/units/${name}.stopped ]; do sleep 0.2; done; set -a`,
    ...values('Environment').map((assignments) => `export ${assignments}`),
    ...values('EnvironmentFile').map((file) => `. ${file}`),
    ...commands('ExecStartPre'),
    // These machines have no syslog.
    `${commands('ExecStart').join('').replace('--dont-fork', '$& --log-console')} & MAINPID=$!; echo $MAINPID >/run/units/${name}.pid`,
    ...commands('ExecStartPost'),
    'wait $MAINPID',
    ...commands('ExecStopPost'),
    `rm /run/units/${name}.pid; sleep 1; done`,
  ].join('\n');
}

// Lets an operator's machine reach the installed cluster's nodes over SSH, with Debian's default settings for sshd.
import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runChecked } from '../../src/local/process/run.ts';
import type { InstalledCluster } from './cluster.ts';
import { type InstalledNode, OPERATOR_DIR } from './node.ts';

/**
 * Puts the programs where a login finds them. These machines have no systemd, so a script answers `systemctl is-active`.
 * Logins get an empty home directory, so that this computer's shell profile does not run.
 */
const START = String.raw`mount -t tmpfs -o mode=755 programs /usr/local/sbin
ln -s /run/checkout/bin/kornakctl "$(command -v node)" /usr/local/sbin
printf '#!/bin/sh\ntest -e "/run/units/$2.pid"\n' | install /dev/stdin /usr/local/sbin/systemctl
mkdir -p /run/sshd; install -m 600 ssh-client.pub /run/sshd-keys
/usr/sbin/sshd -h ${OPERATOR_DIR}/ssh-host -o AuthorizedKeysFile=/run/sshd-keys -o SetEnv=HOME=/run/sshd -E /var/log/sshd.log`;

/** Starts sshd on every node, and adds the login to cluster.yml. Returns the configuration file for `ssh -F`. */
export async function startSsh({ dir, nodes }: InstalledCluster): Promise<string> {
  for (const name of ['ssh-host', 'ssh-client'])
    await runChecked(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', join(dir, name)]);
  const addresses = nodes.map(({ address }) => address).join(',');
  await writeFile(join(dir, 'known_hosts'), `${addresses} ${await readFile(join(dir, 'ssh-host.pub'), 'utf8')}`);
  const config = join(dir, 'ssh.conf');
  const lines = ['User root', `IdentityFile ${dir}/ssh-client`, `UserKnownHostsFile ${dir}/known_hosts`];
  await writeFile(config, [...lines, 'IdentityAgent none', 'StrictHostKeyChecking yes', ''].join('\n'));
  await appendFile(join(dir, 'cluster.yml'), 'ssh: { config_file: ssh.conf }\n');
  await Promise.all(nodes.map(startSshd));
  return config;
}

/** Call it again after a boot. */
export async function startSshd(node: InstalledNode): Promise<void> {
  await node.run(START);
}

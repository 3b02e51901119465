// What the tests of `setup init --from` share: a server that setup did not install, and a client that keeps its connection string.
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { cached, downloadScript } from '../../lab/debian/cache.ts';
import { imageOf, RELEASES, selectedDebian } from '../../lab/machines/images.ts';
import { type Machine, SHARED } from '../../lab/machines/machine.ts';
import { Client, type SetupLab } from './setup-lab.ts';

export const OLD_URL = 'postgresql://app@10.0.0.11/shop?sslmode=disable&connect_timeout=3';

export function sqlOn(machine: Machine, text: string, database = 'shop'): Promise<string> {
  return machine.run(`cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1 ${database}`, text);
}

/** The client uses neither TLS nor SCRAM, which a new cluster would demand. */
export async function createOldClient(lab: SetupLab): Promise<Client> {
  const sql = `SET password_encryption = md5; CREATE USER app REPLICATION PASSWORD 'old'; CREATE DATABASE shop OWNER app;`;
  await sqlOn(lab.node(1), sql, 'postgres');
  await lab.operator.run('echo old > app.password');
  return new Client(lab.operator, OLD_URL, 'app.password');
}

/** Kills `setup apply` once it has reported `step`, and the script `meanwhile` has ended. */
export function applyUntil(lab: SetupLab, step: string, meanwhile = ':'): Promise<string> {
  return lab.operator.run(`exec 3< <(exec setsid kornakctl setup apply cluster.yml --force 2>&1); apply=$!
    while read -r line <&3; do
      echo "$line" >&2
      case $line in '['*'${step}'*) ${meanwhile}; kill -KILL -- -$apply; exit ;; esac
    done; exit 1`);
}

export async function installPatroni(lab: SetupLab, nodes: readonly number[]): Promise<void> {
  const { codename } = RELEASES[selectedDebian()];
  const { base, servers } = await imageOf(selectedDebian());
  const download = downloadScript('patroni python3-etcd', '$base', '$servers/var/lib/dpkg/status');
  const dir = await cached(
    `${codename}-patroni`,
    `${download}\nfor file in archives/*.deb; do dpkg-deb -x "$file" result; done`,
    { codename, base, servers },
  );
  await cp(dir, join(lab.room.sharedDir, 'patroni'), { recursive: true, verbatimSymlinks: true });
  // Unpacking is much faster than installing Python.
  const unpack = `tar -cC ${SHARED}/patroni . | tar -xC / --keep-directory-symlink; systemctl daemon-reload`;
  await Promise.all(nodes.map((node) => lab.node(node).run(unpack)));
}

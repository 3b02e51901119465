// An application that has its own copies of the password and the CA, so that it outlives the operator's files.
import { until } from '../../../src/local/wait.ts';
import { Client, type SetupLab } from '../../support/setup-lab.ts';

export const PORTS = [5000, 5001, 5432, 6432];
export const PASSPHRASE = 'correct horse';
export const SHOP = `databases: {shop: {owner: shop}}
backup:
  repository: {path: /mnt/backups}
  passphrase: {secret: backup-passphrase}
  schedule: {full: 'off', diff: 'off'}
`;
/** For the page's command that gives ca.crt to the application. */
export const LOCAL_APPLICATION = { 'app:/etc/shop': '/etc/shop' };

/** Applies the file, and returns the application, which has begun to write. */
export async function installShop(lab: SetupLab, file: string): Promise<Client> {
  const { operator } = lab;
  await operator.run(
    `mkdir -p /media/safe /etc/shop shop.secrets; tee {/media/safe,shop.secrets}/backup-passphrase`,
    PASSPHRASE,
  );
  const { url } = lab.client(await lab.apply(file));
  await operator.run('cp shop.secrets/{ca.crt,users/shop.password} /etc/shop');
  const client = new Client(operator, url.replace('/root/shop.secrets', '/etc/shop'), '/etc/shop/shop.password');
  await client.startWriting();
  return client;
}

export function asSuperuser(lab: SetupLab, node: number, sql: string): Promise<string> {
  return lab.node(node).run('cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1', sql);
}

/** Waits until all commits so far are in the archive. */
export async function archiveNow(lab: SetupLab, primary: number): Promise<void> {
  const segment = await asSuperuser(lab, primary, 'SELECT pg_walfile_name(pg_switch_wal())');
  const query = `SELECT last_archived_wal >= '${segment}' FROM pg_stat_archiver`;
  await until('the WAL is archived', async () => (await asSuperuser(lab, primary, query)) === 't', 60_000);
}

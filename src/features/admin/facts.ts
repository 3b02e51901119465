// What `tune` and `firewall` need to know about this member.
import { readdir } from 'node:fs/promises';
import { cpus, totalmem } from 'node:os';
import { hasRepository } from '../../config/features/backup.ts';
import { featureSettingsOf } from '../../config/features/feature-settings.ts';
import { load } from '../../config/load.ts';
import { isLoopback } from '../../config/values/address.ts';
import type { LocalMember } from '../feature.ts';
import type { AdminContext } from './admin-member.ts';
import { readHardware, readText } from './hardware.ts';
import type { PortFacts, ServerSetting, TuningFacts } from './status.ts';

/** Only numeric settings, because others may contain secrets. */
const SETTINGS = `
  SELECT name, current_setting(name) AS value, unit, context = 'postmaster' AS needs_restart,
    (SELECT max(sourcefile) FROM pg_file_settings f WHERE lower(f.name) = s.name AND sourcefile LIKE '%/postgresql.auto.conf') AS overridden_in
  FROM pg_settings s WHERE vartype IN ('integer', 'real') AND name = ANY($1)`;
const SQL_MS = 5_000;
const SSH_CONFIG = '/etc/ssh/sshd_config';
const SSH_DIRECTORIES = ['/etc/ssh/sshd_config.d', '/etc/systemd/system/ssh.socket.d'];

export async function tuningFacts(member: LocalMember, names: readonly string[]): Promise<TuningFacts> {
  const settings = await member.sql({ timeoutMs: SQL_MS }, (query) => query(SETTINGS, [names])).catch(() => []);
  const id = (await readText('/proc/sys/kernel/random/boot_id'))?.trim();
  return {
    hardware: await readHardware(member.dataDir),
    machine: { id, memory_bytes: totalmem(), cores: cpus().length },
    settings: settings as unknown as readonly ServerSetting[],
  };
}

export async function portFacts(context: AdminContext): Promise<PortFacts> {
  const { postgresql, restapi, kornak } = context.member.config();
  const { document } = await load(context.member.configPaths, process.env);
  const sources = { local: document.map, shared: context.cluster().view?.config.raw ?? {} };
  const backup = featureSettingsOf(sources, 'backup');
  const routing = featureSettingsOf(sources, 'routing');
  const proxies = 'settings' in routing ? routing.settings : undefined;
  const dashboard = kornak.dashboard.listen;
  const listed = SSH_DIRECTORIES.map(async (dir) =>
    (await readdir(dir).catch(() => [])).map((name) => `${dir}/${name}`),
  );
  const texts = await Promise.all([SSH_CONFIG, ...(await Promise.all(listed)).flat()].map(readText));
  return {
    postgresql: postgresql.port,
    restapi: restapi.listen.port,
    dashboard: dashboard === undefined || isLoopback(dashboard.host) ? undefined : dashboard.port,
    pgbackrest: 'settings' in backup && hasRepository(backup.settings) ? backup.settings.port : undefined,
    pgbouncer: proxies?.pgbouncer?.port,
    has_haproxy: proxies?.haproxy !== undefined,
    ssh: sshPortsIn(texts.join('\n')),
  };
}

/** The ports that sshd's configuration or its socket unit name. Empty if they name none. */
export function sshPortsIn(text: string): readonly number[] {
  const lines = text.matchAll(
    /^[ \t]*(?:Port[\s=]+"?|ListenStream=|Listen(?:Address|Stream)[\s=]+(?:\[\S+\]|[^\s:]+):)(\d+)"?(?=\s|$)/gim,
  );
  return [...new Set([...lines].map(([, port]) => Number(port)))].filter((port) => port > 0 && port < 65_536);
}

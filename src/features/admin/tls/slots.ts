// Finds the certificates that this member uses. Requests name a service, and never a path.
import { realpath } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import type { LocalConfig } from '../../../config/local-config.ts';
import { isWildcard } from '../../../config/values/address.ts';
import { parameterText } from '../../../core/settings/parameter-text.ts';
import { urlHost } from '../../../system/url-host.ts';
import type { AdminContext } from '../admin-member.ts';
import { AGENT_ROLES } from '../agent-roles.ts';
import type { TlsServer } from './served.ts';

export interface Slot {
  readonly service: string;
  readonly certFile: string;
  readonly keyFile: string;
  /** The file with which this member verifies the same service of other members. */
  readonly caFile: string | undefined;
  readonly hosts?: readonly string[];
  readonly passphrase?: string | undefined;
  /** Where to see the certificate in use. */
  readonly server?: TlsServer;
  /** Why its files must not be written. */
  readonly blocker?: string | undefined;
}

type Declared = Omit<Slot, 'certFile' | 'keyFile'> & Partial<Record<'certFile' | 'keyFile', string | undefined>>;

const SQL_MS = 3_000;
const SSL_SETTINGS = `SELECT name, setting FROM pg_settings WHERE name IN ('ssl', 'ssl_cert_file', 'ssl_key_file', 'ssl_ca_file')`;

export async function slotsOf(context: AdminContext): Promise<readonly Slot[]> {
  const config = context.member.config();
  const ssl = await sslSettings(context);
  const own = localSlots(config, context, ssl?.['ssl_ca_file']).flatMap(({ certFile, keyFile = certFile, ...slot }) =>
    certFile === undefined || keyFile === undefined
      ? []
      : [{ ...slot, certFile: resolve(certFile), keyFile: resolve(keyFile) }],
  );
  return ssl === undefined ? own : [await postgresSlot(context, ssl, own), ...own];
}

function localSlots(
  { restapi, ctl, etcd, postgresql }: LocalConfig,
  context: AdminContext,
  clientCa: string | undefined,
): readonly Declared[] {
  const { tls, listen, connectAddress } = restapi;
  const others = context.settings();
  const ofRoles = AGENT_ROLES.map((role) => {
    const { options = {}, sslPassword } = postgresql[role] ?? {};
    const files = { certFile: options['sslcert'], keyFile: options['sslkey'], caFile: clientCa };
    return { service: `${role}-client`, ...files, passphrase: sslPassword?.reveal() };
  });
  return [
    {
      service: 'restapi',
      certFile: tls?.certFile,
      keyFile: tls?.keyFile,
      caFile: ctl.caFile,
      passphrase: tls?.keyPassword?.reveal(),
      hosts: [connectAddress.host],
      server: { host: localHost(listen.host), port: listen.port },
    },
    {
      service: 'restapi-client',
      certFile: ctl.certFile,
      keyFile: ctl.keyFile,
      caFile: tls?.caFile,
      passphrase: ctl.keyPassword?.reveal(),
    },
    { service: 'etcd-server', caFile: undefined, ...others.etcd },
    { service: 'pgbackrest', caFile: undefined, ...others.pgbackrest },
    { service: 'etcd', certFile: etcd.certFile, keyFile: etcd.keyFile, caFile: etcd.caFile },
    ...ofRoles,
  ];
}

/** With absolute paths. Undefined if PostgreSQL does not use TLS. A stopped server is described by the member's file. */
async function sslSettings({
  member,
}: AdminContext): Promise<Readonly<Record<string, string | undefined>> | undefined> {
  const { parameters } = member.config().postgresql;
  const rows = await member.sql({ timeoutMs: SQL_MS }, (query) => query(SSL_SETTINGS)).catch(() => undefined);
  const values =
    rows === undefined ? parameters : Object.fromEntries(rows.map(({ name, setting }) => [String(name), setting]));
  if (!/^(on|true|yes|1)$/i.test(parameterText(values['ssl']) ?? '')) return undefined;
  const defaults = { ssl_cert_file: 'server.crt', ssl_key_file: 'server.key', ssl_ca_file: '' };
  return Object.fromEntries(
    Object.entries(defaults).map(([name, fallback]) => {
      const file = parameterText(values[name]) ?? fallback;
      return [name, file === '' ? undefined : resolve(member.dataDir, file)];
    }),
  );
}

async function postgresSlot(
  { member }: AdminContext,
  ssl: Readonly<Record<string, string | undefined>>,
  own: readonly Slot[],
): Promise<Slot> {
  const { parameters, replication, connUrl, listenAddresses, port } = member.config().postgresql;
  const { ssl_cert_file: certFile = '', ssl_key_file: keyFile = '', ssl_ca_file: clientCa } = ssl;
  // Anyone who may change /config can set these two paths. Unless the member's own file names them, they must be in a known place.
  const named = ['ssl_cert_file', 'ssl_key_file'].map((name) =>
    resolve(member.dataDir, parameterText(parameters[name]) ?? ''),
  );
  const real = (dir: string): Promise<string> => realpath(dir).catch(() => dir);
  const known = await Promise.all([member.dataDir, ...own.map((slot) => dirname(slot.certFile))].map(real));
  const isTrusted = async (file: string): Promise<boolean> =>
    named.includes(file) || known.includes(await real(dirname(file)));
  const isWritable = (await isTrusted(certFile)) && (await isTrusted(keyFile));
  const root = replication.options['sslrootcert'];
  return {
    service: 'postgresql',
    certFile,
    keyFile,
    caFile: root === undefined || root === 'system' ? clientCa : resolve(member.dataDir, root),
    hosts: [urlHost(connUrl)],
    server: { host: localHost(listenAddresses.split(',')[0] ?? ''), port, isPostgres: true },
    blocker: isWritable ? undefined : "its path is not set in the member's own file",
  };
}

function localHost(listen: string): string {
  return listen === '' || isWildcard(listen) ? 'localhost' : listen;
}

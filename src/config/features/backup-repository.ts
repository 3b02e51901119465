// Where backups are stored. Secrets are local only. Their files may be named in /config, because the PostgreSQL account reads them.
import { isIPv6 } from 'node:net';
import { isAbsolute, resolve } from 'node:path';
import { refuse } from '../report.ts';
import {
  InvalidValue,
  kind,
  type LocalSetting,
  plainSection,
  section,
  type ValuesOf,
} from '../settings/declaration.ts';
import {
  flag,
  integer,
  oneLineSecret,
  oneOf,
  parseAnyText,
  parseText,
  secret,
  trimmedText,
} from '../settings/kinds.ts';

/** A relative path would mean something else on each member. */
export const fullPath = kind({ types: ['text'] }, (value) => {
  const path = parseText(value).trim();
  if (!isAbsolute(path)) throw new InvalidValue('must be an absolute path');
  return resolve(path);
});

const endpoint = kind({ types: ['text'] }, (value) => {
  const text = parseText(value).trim();
  if (/^http:/i.test(text)) throw new InvalidValue('must use HTTPS');
  const [, host, port = '443'] = /^(?:https:\/\/)?([\w.-]+)(?::(\d{1,5}))?\/?$/i.exec(text) ?? [];
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535)
    throw new InvalidValue('must be a host name with an optional port, and no path');
  return { host, port: Number(port) };
});

const bucketName = kind({ types: ['text'] }, (value) => {
  const name = parseText(parseAnyText(value).trim());
  if (!/^[\w$][\w.-]*$/.test(name)) throw new InvalidValue('must be a name, not a URL or a path');
  return name;
});

const hostName = kind({ types: ['text'] }, (value) => {
  const name = parseText(value).trim();
  if (!/^[\w.-]+$/.test(name) && !isIPv6(name))
    throw new InvalidValue('must be a host name or an IP address, without a user, a port or a path');
  return name;
});

const knownHosts = kind({ types: ['list', 'text'] }, (value) => {
  const text = [value].flat().map(parseAnyText).join('\n');
  const lines = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => /^[^#]/.test(line));
  if (lines.length === 0 || !lines.every((line) => /^\S+\s+\S+\s+AAAA\S+/.test(line)))
    throw new InvalidValue('must be lines of the form "HOST KEY_TYPE KEY", as ssh-keyscan prints them');
  return lines.join('\n');
});

const uriStyle = oneOf('host', 'path');

const OBJECT_STORE = {
  prefix: trimmedText({
    key: 'prefix',
    default: '/',
    description: 'Path of the repository inside the bucket or container.',
  }),
  caFile: fullPath({ key: 'ca_file', description: "CA certificate of the service. The default is the system's." }),
  verifiesTls: flag({ key: 'verify_tls', default: true, description: "Verify the service's certificate." }),
};

const s3 = (env: string) =>
  plainSection({
    bucket: trimmedText({ key: 'bucket', description: 'Name of the bucket. It must exist.' }),
    endpoint: endpoint({
      key: 'endpoint',
      example: 'endpoint: s3.eu-central-1.amazonaws.com',
      description: 'Host name of the service, with an optional port. It must use HTTPS.',
    }),
    region: trimmedText({ key: 'region', default: 'us-east-1', description: 'Region of the bucket.' }),
    uriStyle: uriStyle({
      key: 'uri_style',
      description:
        'How the bucket is addressed. The default is host for Amazon S3, and path for other services and for names with dots.',
    }),
    ...OBJECT_STORE,
    keyType: oneOf(
      'shared',
      'auto',
      'web-id',
    )({
      key: 'key_type',
      default: 'shared',
      description:
        "shared uses key and key_secret. auto uses the role of the host's EC2 instance. web-id uses a web identity.",
    }),
    key: oneLineSecret({ key: 'key', env: `${env}_S3_KEY`, fromEtcd: 'never', description: 'Access key ID.' }),
    keyFile: fullPath({ key: 'key_file', description: 'File that holds the access key ID.' }),
    keySecret: oneLineSecret({
      key: 'key_secret',
      env: `${env}_S3_KEY_SECRET`,
      fromEtcd: 'never',
      description: 'Secret access key.',
    }),
    keySecretFile: fullPath({ key: 'key_secret_file', description: 'File that holds the secret access key.' }),
    token: oneLineSecret({
      key: 'token',
      env: `${env}_S3_TOKEN`,
      fromEtcd: 'never',
      description: 'Session token of temporary keys.',
    }),
    tokenFile: fullPath({ key: 'token_file', description: 'File that holds the session token.' }),
    roleArn: trimmedText({ key: 'role_arn', description: "Role for web-id. The default is the agent's AWS_ROLE_ARN." }),
    webIdentityFile: fullPath({
      key: 'web_identity_token_file',
      description: "Token file for web-id. The default is the agent's AWS_WEB_IDENTITY_TOKEN_FILE.",
    }),
    kmsKeyId: trimmedText({ key: 'kms_key_id', description: 'KMS key with which the service encrypts the files.' }),
  });

const azure = (env: string) =>
  plainSection({
    account: bucketName({ key: 'account', description: 'Name of the storage account.' }),
    container: bucketName({ key: 'container', description: 'Name of the container. It must exist.' }),
    endpoint: endpoint({
      key: 'endpoint',
      default: 'blob.core.windows.net',
      description: 'Host name of the service without the account, with an optional port.',
    }),
    uriStyle: uriStyle({
      key: 'uri_style',
      description:
        'How the account is addressed. The default is host if the endpoint begins with "blob.", and otherwise path.',
    }),
    ...OBJECT_STORE,
    keyType: oneOf(
      'shared',
      'sas',
      'auto',
    )({
      key: 'key_type',
      default: 'shared',
      description: "Whether key is an account key or a shared access signature. auto uses the host's managed identity.",
    }),
    key: oneLineSecret({
      key: 'key',
      env: `${env}_AZURE_KEY`,
      fromEtcd: 'never',
      description: 'Account key or shared access signature.',
    }),
    keyFile: fullPath({ key: 'key_file', description: 'File that holds the key.' }),
  });

const gcs = (env: string) =>
  plainSection({
    bucket: bucketName({ key: 'bucket', description: 'Name of the bucket. It must exist.' }),
    endpoint: endpoint({
      key: 'endpoint',
      default: 'storage.googleapis.com',
      description: 'Host name of the service, with an optional port.',
    }),
    ...OBJECT_STORE,
    keyType: oneOf(
      'service',
      'auto',
    )({
      key: 'key_type',
      default: 'service',
      description: "service uses key. auto uses the service account of the host's instance.",
    }),
    key: secret({
      key: 'key',
      env: `${env}_GCS_KEY`,
      fromEtcd: 'never',
      description: "Contents of a service account's JSON key file.",
    }),
    keyFile: fullPath({ key: 'key_file', description: "A service account's JSON key file." }),
  });

const sftp = (env: string) =>
  plainSection({
    host: hostName({ key: 'host', description: 'Host name or address of the server.' }),
    port: integer({ key: 'port', default: 22, min: 1, max: 65_535, description: 'Port of the server.' }),
    user: trimmedText({ key: 'user', description: 'Account on the server.' }),
    path: fullPath({ key: 'path', description: 'Directory of the repository on the server.' }),
    key: secret({
      key: 'key',
      env: `${env}_SFTP_KEY`,
      fromEtcd: 'never',
      description: 'Private SSH key, without a passphrase.',
    }),
    keyFile: fullPath({ key: 'key_file', description: 'File that holds the private key.' }),
    knownHosts: knownHosts({
      key: 'known_hosts',
      description:
        "The server's public keys, as ssh-keyscan prints them. The default is the known_hosts files of the PostgreSQL account and the system.",
    }),
  });

/** `env` begins the names of the secrets' environment variables. */
const storages = (env: string) => ({
  path: fullPath({
    key: 'path',
    example: 'path: /mnt/backups',
    description: 'Directory that all members share, such as an NFS mount.',
  }),
  s3: s3(env)({ key: 's3', default: {}, description: 'A bucket in Amazon S3 or a compatible service.' }),
  azure: azure(env)({ key: 'azure', default: {}, description: 'A container in Azure Blob Storage.' }),
  gcs: gcs(env)({ key: 'gcs', default: {}, description: 'A bucket in Google Cloud Storage.' }),
  sftp: sftp(env)({ key: 'sftp', default: {}, description: 'A directory on an SFTP server.' }),
});

export type Storage = ValuesOf<ReturnType<typeof storages>>;

/** At most one in valid settings. Keys alone do not count, because a member's file may have them before /config names the place. */
export function storageTypesOf(storage: Storage): readonly (keyof Storage)[] {
  const places = [
    ['path', storage.path],
    ['s3', storage.s3.bucket],
    ['azure', storage.azure.container ?? storage.azure.account],
    ['gcs', storage.gcs.bucket],
    ['sftp', storage.sftp.host ?? storage.sftp.path],
  ] as const;
  const types = places.filter(([, place]) => place !== undefined).map(([type]) => type);
  return types.length === 0 && storage.s3.endpoint !== undefined ? ['s3'] : types;
}

/** Only these kinds of storage can keep the earlier versions of a file. */
export const BUCKET_TYPES: readonly string[] = ['s3', 'azure', 'gcs'];

export function isBucket({ repository }: { readonly repository: Storage }): boolean {
  return storageTypesOf(repository).some((type) => BUCKET_TYPES.includes(type));
}

/** Such as restored-20240116T120000Z. */
export function subdirectoryAt(time: Date): string {
  return `restored-${time.toISOString().replaceAll(/[-:]|\.\d+/g, '')}`;
}

/** Undefined unless the name has the form of `subdirectoryAt`. */
export function subdirectoryTimeMs(name = ''): number | undefined {
  const iso = name.replace(/^restored-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)$/, '$1-$2-$3:$4:$5');
  return iso === name ? undefined : Date.parse(iso) || undefined;
}

/** Adds, replaces or removes the subdirectory at the end of a path or a URL. */
export function withSubdirectory(path: string, subdirectory: string | undefined): string {
  const top = path.replace(/\/(restored-\d{8}T\d{6}Z)?$/, '');
  return subdirectory === undefined ? top || '/' : `${top}/${subdirectory}`;
}

export function prefixOf({ prefix }: { readonly prefix: string }, subdirectory?: string): string {
  const path = `/${prefix.split('/').filter(Boolean).join('/')}`;
  return subdirectory === undefined ? path : withSubdirectory(path, subdirectory);
}

/** The repository as users read it. */
export function locationOf(settings: {
  readonly repository: Storage;
  readonly subdirectory?: string | undefined;
}): string {
  const { repository: it, subdirectory } = settings;
  const [type = 's3'] = storageTypesOf(it);
  if (type === 'path') return it.path ?? '';
  const urls = {
    s3: `s3://${it.s3.bucket ?? ''}${prefixOf(it.s3, subdirectory)}`,
    azure: `azure://${it.azure.account ?? ''}/${it.azure.container ?? ''}${prefixOf(it.azure, subdirectory)}`,
    gcs: `gs://${it.gcs.bucket ?? ''}${prefixOf(it.gcs, subdirectory)}`,
    sftp: `sftp://${it.sftp.host ?? ''}${it.sftp.port === 22 ? '' : `:${it.sftp.port}`}${it.sftp.path ?? ''}`,
  };
  return urls[type].replace(/\/$/, '');
}

export function repositorySection(env: string, description: string): LocalSetting<Storage> {
  return section(storages(env), {
    finish: (values, { path, report }) => {
      const [one, other] = storageTypesOf(values);
      if (other !== undefined)
        refuse(report, 'invalidValue', {
          path,
          reason: `must have either ${one} or ${other}, not both`,
          remedy: 'to use both, put one of them into backup.second.repository',
        });
      return values;
    },
  })({ key: 'repository', default: {}, description });
}

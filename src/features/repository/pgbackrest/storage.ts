// pgBackRest's options for each kind of storage. Pure.
import { prefixOf, type Storage, storageTypesOf } from '../../../config/features/backup-repository.ts';
import { type BackupSettings, isEncrypted } from '../../../config/features/backup.ts';
import type { Redacted } from '../../../core/model/redacted.ts';
import { BACKUP_ERRORS } from '../../../errors/features/backup.ts';
import { KornakError } from '../../../errors/kornak-error.ts';

export type Options = Readonly<Record<string, string | number | undefined>>;

/** A secret, or the path of the file that holds it. */
export type SecretSource = Redacted<string> | string;

/** Option names lack the prefix `repo1-`. */
export interface StorageConfig {
  readonly options: Options;
  readonly secrets?: Readonly<Record<string, SecretSource | undefined>>;
  /** The contents of the files in the configuration's directory that the options name. */
  readonly files?: Partial<Record<(typeof STORAGE_FILES)[number], string | undefined>>;
  /** It has no secrets. */
  readonly env?: Readonly<Record<string, string>>;
}

export const STORAGE_FILES = ['storage.key', 'known_hosts'] as const;

export class MissingSetting extends KornakError {
  /** Its path below kornak.backup. */
  readonly setting: string;

  constructor(setting: string, places: string) {
    super(BACKUP_ERRORS.settingMissing({ setting, places }));
    this.setting = setting;
  }
}

interface Input extends Storage {
  readonly dir: string;
  readonly subdirectory: string | undefined;
  readonly env: Readonly<NodeJS.ProcessEnv>;
  /** These throw if the value is missing. */
  readonly setting: <Value>(value: Value | undefined, key: string) => Value;
  readonly secret: <Value>(value: Value | undefined, key: string) => Value;
}

function objectStore(store: Storage['s3' | 'azure' | 'gcs'], subdirectory: string | undefined): Options {
  return {
    path: prefixOf(store, subdirectory),
    'storage-ca-file': store.caFile,
    'storage-verify-tls': store.verifiesTls ? undefined : 'n',
  };
}

/** No wildcard certificate matches such a name as part of the host name. */
function hasDottedBucket({ bucket = '', verifiesTls }: Storage['s3']): boolean {
  return bucket.includes('.') && verifiesTls;
}

function s3Credentials({ s3, env, setting, secret }: Input): Pick<StorageConfig, 'secrets' | 'env'> {
  if (s3.keyType === 'auto') return {};
  if (s3.keyType === 'web-id')
    return {
      env: {
        AWS_ROLE_ARN: setting(s3.roleArn ?? env['AWS_ROLE_ARN'], 'role_arn'),
        AWS_WEB_IDENTITY_TOKEN_FILE: setting(
          s3.webIdentityFile ?? env['AWS_WEB_IDENTITY_TOKEN_FILE'],
          'web_identity_token_file',
        ),
      },
    };
  return {
    secrets: {
      's3-key': secret(s3.key ?? s3.keyFile, 'key'),
      's3-key-secret': secret(s3.keySecret ?? s3.keySecretFile, 'key_secret'),
      's3-token': s3.token ?? s3.tokenFile,
    },
  };
}

function keyPath({ key, keyFile }: Storage['gcs' | 'sftp'], { dir, secret }: Input): string {
  return key === undefined ? secret(keyFile, 'key') : `${dir}/storage.key`;
}

const STORAGES: Readonly<Record<keyof Storage, (input: Input) => StorageConfig>> = {
  path: ({ path }) => ({ options: { path } }),
  s3(input) {
    const { s3, setting } = input;
    const { host, port } = setting(s3.endpoint, 'endpoint');
    const options = {
      type: 's3',
      ...objectStore(s3, input.subdirectory),
      's3-bucket': setting(s3.bucket, 'bucket'),
      's3-endpoint': host,
      'storage-port': port,
      's3-region': s3.region,
      's3-uri-style': s3.uriStyle ?? (host.endsWith('.amazonaws.com') && !hasDottedBucket(s3) ? 'host' : 'path'),
      's3-key-type': s3.keyType,
      's3-kms-key-id': s3.kmsKeyId,
    };
    return { options, ...s3Credentials(input) };
  },
  azure({ azure, subdirectory, setting, secret }) {
    const account = setting(azure.account, 'account');
    // The portal shows the endpoint with the account, which pgBackRest adds itself.
    const host = azure.endpoint.host.replace(`${account}.blob.`, 'blob.');
    return {
      options: {
        type: 'azure',
        ...objectStore(azure, subdirectory),
        'azure-account': account,
        'azure-container': setting(azure.container, 'container'),
        'azure-endpoint': host,
        'storage-port': azure.endpoint.port,
        'azure-uri-style': azure.uriStyle ?? (host.startsWith('blob.') ? 'host' : 'path'),
        'azure-key-type': azure.keyType,
      },
      secrets: azure.keyType === 'auto' ? {} : { 'azure-key': secret(azure.key ?? azure.keyFile, 'key') },
    };
  },
  gcs(input) {
    const { gcs } = input;
    const { host, port } = gcs.endpoint;
    return {
      options: {
        type: 'gcs',
        ...objectStore(gcs, input.subdirectory),
        'gcs-bucket': gcs.bucket,
        // This driver ignores storage-port.
        'gcs-endpoint': port === 443 ? host : `${host}:${port}`,
        'gcs-key-type': gcs.keyType,
        'gcs-key': gcs.keyType === 'auto' ? undefined : keyPath(gcs, input),
      },
      files: { 'storage.key': gcs.key?.reveal() },
    };
  },
  sftp(input) {
    const { sftp, setting, dir } = input;
    return {
      options: {
        type: 'sftp',
        path: setting(sftp.path, 'path'),
        'sftp-host': setting(sftp.host, 'host'),
        'sftp-host-port': sftp.port,
        'sftp-host-user': setting(sftp.user, 'user'),
        'sftp-private-key-file': keyPath(sftp, input),
        'sftp-host-key-hash-type': 'sha256',
        'sftp-host-key-check-type': 'strict',
        'sftp-known-host': sftp.knownHosts && `${dir}/known_hosts`,
      },
      files: { 'storage.key': sftp.key?.reveal(), known_hosts: sftp.knownHosts },
    };
  },
};

/** Includes the encryption. `env` is the agent's environment. Throws KornakError if a required setting is missing. */
export function storageConfig(settings: BackupSettings, dir: string, env: Input['env'] = {}): StorageConfig {
  const [type] = storageTypesOf(settings.repository);
  if (type === undefined) throw new KornakError(BACKUP_ERRORS.notConfigured());
  const section = settings.isFromSecond ? 'second.' : '';
  const storage = STORAGES[type]({
    ...settings.repository,
    subdirectory: settings.subdirectory,
    dir,
    env,
    setting: (value, key) => required(value, `${section}repository.${type}.${key}`, "/config or the member's file"),
    secret: (value, key) => requiredSecret(value, `${section}repository.${type}.${key}`),
  });
  if (!isEncrypted(settings)) return storage;
  const passphrase = requiredSecret(settings.passphrase ?? settings.passphraseFile, `${section}passphrase`);
  return {
    ...storage,
    options: { ...storage.options, 'cipher-type': 'aes-256-cbc' },
    secrets: { 'cipher-pass': passphrase, ...storage.secrets },
  };
}

function required<Value>(value: Value | undefined, setting: string, places: string): Value {
  if (value === undefined) throw new MissingSetting(setting, places);
  return value;
}

function requiredSecret<Value>(value: Value | undefined, setting: string): Value {
  const variable = setting.replace('repository.', '').replaceAll('.', '_').toUpperCase();
  return required(value, setting, `the member's file or KORNAK_BACKUP_${variable}, or set ${setting}_file`);
}

/** The oldest pgBackRest that can use this storage, if not every supported one can. */
export function versionNeededBy(storage: Storage): { readonly needed: string; readonly purpose: string } | undefined {
  const [type] = storageTypesOf(storage);
  // Earlier versions can fail to replace a file.
  if (type === 'sftp') return { needed: '2.53', purpose: ' for SFTP' };
  if (type === 's3' && hasDottedBucket(storage.s3)) return { needed: '2.58', purpose: ' for a bucket name with dots' };
  return type === 'azure' && storage.azure.keyType === 'auto'
    ? { needed: '2.58', purpose: ' for a managed identity' }
    : undefined;
}

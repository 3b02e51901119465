// Where backups are stored. Secrets are local only. Their files may be named in /config, because the PostgreSQL account reads them.
import { isAbsolute, resolve } from 'node:path';
import { refuse } from '../report.ts';
import { InvalidValue, kind, plainSection, section } from '../settings/declaration.ts';
import { flag, oneLineSecret, oneOf, parseText, trimmedText } from '../settings/kinds.ts';

/** A relative path would mean something else on each member. */
export const fullPath = kind({ types: ['text'] }, (value) => {
  const path = parseText(value).trim();
  if (!isAbsolute(path)) throw new InvalidValue('must be an absolute path');
  return resolve(path);
});

const endpoint = kind({ types: ['text'] }, (value) => {
  const text = parseText(value).trim();
  if (/^http:/i.test(text)) throw new InvalidValue('must use HTTPS, because pgBackRest supports nothing else');
  const [, host, port = '443'] = /^(?:https:\/\/)?([\w.-]+)(?::(\d{1,5}))?\/?$/i.exec(text) ?? [];
  if (host === undefined || Number(port) < 1 || Number(port) > 65_535)
    throw new InvalidValue('must be a host name with an optional port, and no path');
  return { host, port: Number(port) };
});

const S3 = plainSection({
  bucket: trimmedText({ key: 'bucket', description: 'Name of the bucket. It must exist.' }),
  endpoint: endpoint({
    key: 'endpoint',
    example: 'endpoint: s3.eu-central-1.amazonaws.com',
    description: 'Host name of the service, with an optional port. It must use HTTPS.',
  }),
  region: trimmedText({ key: 'region', default: 'us-east-1', description: 'Region of the bucket.' }),
  prefix: trimmedText({ key: 'prefix', default: '/', description: 'Path of the repository inside the bucket.' }),
  uriStyle: oneOf(
    'host',
    'path',
  )({
    key: 'uri_style',
    description: 'How the bucket is addressed. The default is host for Amazon S3, and path for other services.',
  }),
  caFile: fullPath({ key: 'ca_file', description: "CA certificate of the service. The default is the system's." }),
  verifiesTls: flag({ key: 'verify_tls', default: true, description: "Verify the service's certificate." }),
  keyType: oneOf(
    'shared',
    'auto',
  )({
    key: 'key_type',
    default: 'shared',
    description: "shared uses key and key_secret. auto uses the role of the host's EC2 instance.",
  }),
  key: oneLineSecret({ key: 'key', env: 'BACKUP_S3_KEY', fromEtcd: 'never', description: 'Access key ID.' }),
  keyFile: fullPath({ key: 'key_file', description: 'File that holds the access key ID.' }),
  keySecret: oneLineSecret({
    key: 'key_secret',
    env: 'BACKUP_S3_KEY_SECRET',
    fromEtcd: 'never',
    description: 'Secret access key.',
  }),
  keySecretFile: fullPath({ key: 'key_secret_file', description: 'File that holds the secret access key.' }),
});

export const REPOSITORY = section(
  {
    path: fullPath({
      key: 'path',
      example: 'path: /mnt/backups',
      description: 'Directory that all members share, such as an NFS mount.',
    }),
    s3: S3({ key: 's3', default: {}, description: 'A bucket in Amazon S3 or a compatible service.' }),
  },
  {
    finish: (values, { path, report }) => {
      if (values.path !== undefined && values.s3.bucket !== undefined)
        refuse(report, 'invalidValue', { path, reason: 'must have either path or s3, not both' });
      return values;
    },
  },
)({ key: 'repository', default: {}, description: 'Where backups and WAL are stored. Setting it turns backups on.' });

// A MinIO bucket with the lock, the lifecycle rule and the policy of docs/backup/locked-bucket.md.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { until } from '../../src/local/wait.ts';

export interface S3Keys {
  readonly key: string;
  readonly key_secret: string;
  readonly token?: string;
}

/** Runs curl for a path on the server, and rejects after an HTTP error. */
type Curl = (path: string, ...args: readonly string[]) => Promise<string>;

export const BUCKET_PAGE = 'docs/backup/locked-bucket.md';
export const BUCKET_SETTINGS = {
  'object-lock':
    '<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention><Days>35</Days><Mode>COMPLIANCE</Mode></DefaultRetention></Rule></ObjectLockConfiguration>',
  lifecycle:
    '<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><NoncurrentVersionExpiration><NoncurrentDays>35</NoncurrentDays></NoncurrentVersionExpiration><Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration></Rule></LifecycleConfiguration>',
};

export function xmlValues(xml: string, name: string): readonly string[] {
  return xml.match(new RegExp(`(?<=<${name}>)[^<]+`, 'g')) ?? [];
}

function signedBy({ key, key_secret: secret, token }: S3Keys, service: string): readonly string[] {
  const session = token === undefined ? [] : ['-H', `x-amz-security-token: ${token}`];
  return ['--aws-sigv4', `aws:amz:us-east-1:${service}`, '--user', `${key}:${secret}`, ...session];
}

function clientOf(curl: Curl, keys: S3Keys) {
  return (method: string, path: string, body = '', ...more: readonly string[]): Promise<string> => {
    const headers = [
      `x-amz-content-sha256: ${createHash('sha256').update(body).digest('hex')}`,
      `content-md5: ${createHash('md5').update(body).digest('base64')}`,
      'content-type: application/xml',
      ...more,
    ].flatMap((header) => ['-H', header]);
    return curl(`/backups${path}`, ...signedBy(keys, 's3'), '-X', method, '--data-binary', body, ...headers);
  };
}

function policyOfPage(): string {
  return /```json\n([^`]+)/.exec(readFileSync(join(PACKAGE_ROOT, BUCKET_PAGE), 'utf8'))?.[1] ?? 'missing';
}

/** Creates the bucket `backups`. `keys`, `asNode` and `deleteEverything` have only the rights of `policy`. */
export async function createLockedBucket(curl: Curl, administrator: S3Keys, policy = policyOfPage()) {
  const asAdministrator = clientOf(curl, administrator);
  const form = new URLSearchParams({ Action: 'AssumeRole', Version: '2011-06-15', Policy: policy }).toString();
  const issued = await until(
    'MinIO issues keys',
    () => curl('/', ...signedBy(administrator, 'sts'), '-d', form),
    60_000,
  );
  await asAdministrator('PUT', '', '', 'x-amz-bucket-object-lock-enabled: true');
  for (const [name, xml] of Object.entries(BUCKET_SETTINGS)) await asAdministrator('PUT', `?${name}=`, xml);
  const field = (name: string): string => xmlValues(issued, name).join();
  const keys = { key: field('AccessKeyId'), key_secret: field('SecretAccessKey'), token: field('SessionToken') };
  const asNode = clientOf(curl, keys);
  const objects = async (): Promise<readonly string[]> => xmlValues(await asNode('GET', '?list-type=2'), 'Key');
  /** Returns a time just before the deletion. pgBackRest compares whole seconds. */
  async function deleteEverything(): Promise<string> {
    const before = new Date();
    await until('the next second begins', () => new Date().getSeconds() !== before.getSeconds());
    await until('the bucket is empty', async () => {
      const list = (await objects()).map((key) => `<Object><Key>${key}</Key></Object>`).join('');
      if (list !== '') await asNode('POST', '?delete=', `<Delete>${list}</Delete>`);
      return list === '';
    });
    return before.toISOString();
  }
  return { keys, asAdministrator, asNode, objects, deleteEverything };
}

// A MinIO bucket for the installed cluster, on the second application machine and as far away as a provider's.
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { launch } from '../../src/local/process/launch.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { type InstalledCluster, OTHER_APP_ADDRESS } from '../installed/cluster.ts';
import { OPERATOR_DIR } from '../installed/node.ts';

export const MINIO = '/opt/kornak-test/minio/bin/minio';
const ENDPOINT = `${OTHER_APP_ADDRESS}:9000`;
const ROUND_TRIP_MS = 50;
const START_MS = 120_000;

export const BUCKET_SECRETS = { 'bucket-key': 'LABKEY', 'bucket-secret': 'lab-bucket-secret', passphrase: 'sesame' };

/** For the cluster file. */
export const BUCKET_BACKUP = `backup:
  passphrase: { secret: passphrase }
  repository:
    s3:
      bucket: backups
      endpoint: ${ENDPOINT}
      ca_file: ${OPERATOR_DIR}/bucket/public.crt
      key: { secret: bucket-key }
      key_secret: { secret: bucket-secret }`;

/** Runs until the cluster is removed. The cluster needs a slow network. */
export async function startDistantBucket({ dir: clusterDir, network, otherApp }: InstalledCluster): Promise<void> {
  if (!existsSync(MINIO)) throw new Error(`${MINIO} is missing. Run ".ci/install --release".`);
  const dir = join(clusterDir, 'bucket');
  await mkdir(join(dir, 'data/backups'), { recursive: true });
  // pgBackRest 2.45 compares an IP address with the DNS names, and later versions with the IP addresses.
  const names = `subjectAltName=DNS:${OTHER_APP_ADDRESS},IP:${OTHER_APP_ADDRESS}`;
  const request = 'openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=bucket'.split(' ');
  await runChecked([
    ...request,
    '-addext',
    names,
    '-keyout',
    join(dir, 'private.key'),
    '-out',
    join(dir, 'public.crt'),
  ]);
  const environment = [
    `HOME=${dir}`,
    `MINIO_ROOT_USER=${BUCKET_SECRETS['bucket-key']}`,
    `MINIO_ROOT_PASSWORD=${BUCKET_SECRETS['bucket-secret']}`,
    'MINIO_UPDATE=off',
    'MINIO_BROWSER=off',
  ];
  const server = [MINIO, 'server', `--address=${ENDPOINT}`, `--certs-dir=${dir}`, join(dir, 'data')];
  const command = [...otherApp.launchPrefix, 'env', ...environment, ...server];
  launch({ command, logFile: join(dir, 'minio.out'), orphanSignal: 'KILL' });
  const curl = ['curl', '-sSf', '--max-time', '5', '--noproxy', '*', '--cacert', join(dir, 'public.crt')];
  const ask = (): Promise<string> =>
    runChecked([...otherApp.enter, ...curl, `https://${ENDPOINT}/minio/health/cluster`]);
  await until('the bucket answers', () => ask().then(() => true), START_MS);
  network.setDistance(otherApp, ROUND_TRIP_MS);
}

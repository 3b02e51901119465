// An S3 service on the loopback address: `rclone serve s3`, with a certificate for localhost.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { selfSigned } from '../../src/features/backup/operations/certificate.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { until } from '../../src/local/wait.ts';

export const RCLONE = ['/opt/kornak-test/rclone/bin/rclone', 'rclone'].find(
  (program) => spawnSync(program, ['serve', 's3', '--help']).status === 0,
);
export const S3_KEYS = { key: 'TESTKEYID', key_secret: 's3-k3y-s3cret' } as const;

export interface S3Server {
  /** `kornak.backup.repository.s3` without the keys. */
  readonly settings: Readonly<Record<string, string>>;
  /** SIGSTOP makes it hang, like a service behind a firewall that drops packets. */
  signal(signal: NodeJS.Signals): void;
  stop(): Promise<void>;
}

/** Keeps its files in `dir`, which the account that runs PostgreSQL must be able to enter. */
export async function startS3(dir: string): Promise<S3Server> {
  const [[port], { certificate, key }] = await Promise.all([freePorts(1), selfSigned('localhost', 'localhost')]);
  const caFile = join(dir, 's3.crt');
  const keyFile = join(dir, 's3.key');
  await mkdir(join(dir, 's3/backups'), { recursive: true });
  await writeFile(caFile, certificate);
  await writeFile(keyFile, key);
  const args = ['serve', 's3', join(dir, 's3'), `--addr=127.0.0.1:${port}`, `--cert=${caFile}`, `--key=${keyFile}`];
  const auth = `--auth-key=${S3_KEYS.key},${S3_KEYS.key_secret}`;
  const env = { HOME: dir, PATH: process.env['PATH'] };
  const child = spawn(RCLONE ?? 'rclone', [...args, auth], { env, stdio: ['ignore', 'ignore', 'pipe'] });
  const exited = once(child, 'exit');
  let log = '';
  child.stderr.on('data', (chunk) => (log = `${log}${String(chunk)}`.slice(0, 10_000)));
  await until('rclone serves S3', () => log.includes('Starting s3 server'));
  return {
    settings: { bucket: 'backups', endpoint: `localhost:${port}`, ca_file: caFile },
    signal: (signal) => void child.kill(signal),
    async stop() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}

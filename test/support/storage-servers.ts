// Storage services on the loopback address, until the current test ends. Each returns the settings below `repository`.
import { spawn } from 'node:child_process';
import { createHmac, generateKeyPairSync, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request as forward } from 'node:https';
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import { selfSigned } from '../../src/features/backup/operations/certificate.ts';
import { freePorts } from '../../src/local/network/ports.ts';
import { AS_POSTGRES } from '../../src/local/process/postgres-account.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { scratchDirectory } from './restores.ts';

const PROGRAMS = {
  minio: '/opt/kornak-test/minio/bin/minio',
  azurite: '/opt/kornak-test/azurite/node_modules/.bin/azurite-blob',
  sshd: '/usr/sbin/sshd',
};
const START_MS = 120_000;

export function hasServer(name: keyof typeof PROGRAMS): boolean {
  return existsSync(PROGRAMS[name]);
}

function serve([program = '', ...args]: readonly string[], dir: string, env: NodeJS.ProcessEnv = {}) {
  const child = spawn(program, args, {
    cwd: dir,
    env: { HOME: dir, PATH: process.env['PATH'], ...env },
    stdio: 'ignore',
  });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  return child;
}

async function httpsPlace() {
  const dir = scratchDirectory('data');
  const [[port], identity] = await Promise.all([freePorts(1), selfSigned('localhost', 'localhost')]);
  const settings = { endpoint: `localhost:${port}`, ca_file: `${dir}/public.crt` };
  writeFileSync(settings.ca_file, identity.certificate);
  writeFileSync(`${dir}/private.key`, identity.key);
  const request = (path: string, ...args: readonly string[]): Promise<string> =>
    runChecked([
      'curl',
      '-sS',
      '--fail-with-body',
      '--noproxy',
      '*',
      '--cacert',
      settings.ca_file,
      ...args,
      `https://${settings.endpoint}${path}`,
    ]);
  return { dir, port, identity, settings, request };
}

/** Its KMS has the key `backups`. */
export async function startMinio(bucket = 'backups') {
  const { dir, port, settings, request } = await httpsPlace();
  const keys = { key: 'TESTKEYID', key_secret: 's3-k3y-s3cret' };
  mkdirSync(`${dir}/data/${bucket}`);
  const child = serve(
    [PROGRAMS.minio, 'server', `--address=127.0.0.1:${port}`, `--certs-dir=${dir}`, `${dir}/data`],
    dir,
    {
      MINIO_ROOT_USER: keys.key,
      MINIO_ROOT_PASSWORD: keys.key_secret,
      MINIO_KMS_SECRET_KEY: `backups:${randomBytes(32).toString('base64')}`,
      MINIO_UPDATE: 'off',
      MINIO_BROWSER: 'off',
    },
  );
  const signed = ['--aws-sigv4', 'aws:amz:us-east-1:sts', '--user', `${keys.key}:${keys.key_secret}`];
  const xml = await until(
    'MinIO issues a session token',
    () => request('/', ...signed, '-d', 'Action=AssumeRole&Version=2011-06-15'),
    START_MS,
  );
  const field = (name: string): string => new RegExp(`<${name}>([^<]+)`).exec(xml)?.[1] ?? '';
  const session = { key: field('AccessKeyId'), key_secret: field('SecretAccessKey'), token: field('SessionToken') };
  return {
    s3: { ...settings, bucket, ...keys },
    session,
    request,
    signal: (signal: NodeJS.Signals) => child.kill(signal),
  };
}

/**
 * A proxy for an S3 service, at 127.0.0.1 and with a certificate for only that IP address. It delays each request by 50 ms, and answers
 * with HTTP 429 where `state.throttles` says so. `nth` counts the requests.
 */
export async function startProxy(service: { readonly endpoint: string; readonly ca_file: string }) {
  const dir = scratchDirectory();
  const [port] = await freePorts(1);
  const key = `${dir}/private.key`;
  const cert = `${dir}/public.crt`;
  const subject = ['-subj', '/CN=storage', '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', key, '-out', cert];
  await runChecked([
    'openssl',
    'req',
    '-x509',
    '-nodes',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    ...subject,
  ]);
  const state = { throttles: (_nth: number, _request: string): boolean => false, requests: 0, throttled: 0 };
  const target = { host: '127.0.0.1', port: service.endpoint.split(':')[1], servername: 'localhost' };
  const ca = readFileSync(service.ca_file);
  const server = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (request, response) => {
    const { method, url: path, headers } = request;
    state.requests += 1;
    const isThrottled = state.throttles(state.requests, `${method} ${path}`);
    state.throttled += Number(isThrottled);
    void sleep(50).then(() => {
      if (isThrottled) return request.resume().on('end', () => response.writeHead(429, { 'content-length': 0 }).end());
      const upstream = forward({ ...target, ca, method, path, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      );
      return request.pipe(upstream.on('error', () => response.destroy()));
    });
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return { settings: { endpoint: `127.0.0.1:${port}`, ca_file: cert }, state };
}

export async function startAzurite() {
  const { dir, port, settings, request } = await httpsPlace();
  const account = 'kornak';
  const key = randomBytes(32);
  const flags = [
    '--blobHost=127.0.0.1',
    `--blobPort=${port}`,
    '--cert=public.crt',
    '--key=private.key',
    '--location=data',
  ];
  serve([PROGRAMS.azurite, ...flags, '--disableTelemetry', '--silent'], dir, {
    AZURITE_ACCOUNTS: `${account}:${key.toString('base64')}`,
  });
  const grant = { sp: 'rwdlac', ss: 'b', srt: 'sco', se: '2099-01-01T00:00:00Z', sv: '2019-12-12' };
  const signed = [account, grant.sp, grant.ss, grant.srt, '', grant.se, '', '', grant.sv, ''].join('\n');
  const sas = new URLSearchParams({
    ...grant,
    sig: createHmac('sha256', key).update(signed).digest('base64'),
  }).toString();
  await until(
    'Azurite has a container',
    () => request(`/${account}/backups?restype=container&${sas}`, '-X', 'PUT', '-i'),
    START_MS,
  );
  return { azure: { ...settings, account, container: 'backups', key: key.toString('base64') }, sas };
}

export async function startSshd() {
  const dir = scratchDirectory('data');
  const [port] = await freePorts(1);
  for (const name of ['host', 'client'])
    await runChecked([...AS_POSTGRES, 'ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', `${dir}/${name}`]);
  const config = [
    `ListenAddress 127.0.0.1:${port}`,
    `HostKey ${dir}/host`,
    `AuthorizedKeysFile ${dir}/client.pub`,
    'StrictModes no',
    'PidFile none',
    'Subsystem sftp internal-sftp',
  ];
  writeFileSync(`${dir}/config`, config.join('\n'));
  serve([...AS_POSTGRES, PROGRAMS.sshd, '-D', '-f', `${dir}/config`], dir);
  const known = await until(
    'sshd answers',
    () => runChecked(['ssh-keyscan', '-p', String(port), '127.0.0.1']),
    START_MS,
  );
  const user = (await runChecked([...AS_POSTGRES, 'id', '-un'])).trim();
  const read = (name: string): string => readFileSync(`${dir}/${name}`, 'utf8');
  return {
    sftp: { host: '127.0.0.1', port, user, path: `${dir}/data`, key: read('client'), known_hosts: known },
    otherKey: read('host'),
    otherHost: `[127.0.0.1]:${port} ${read('client.pub')}`,
  };
}

/** Not an emulator: it issues a token, and lists an empty bucket for that token. */
export async function startEmptyGcs() {
  const { port, identity, settings } = await httpsPlace();
  const server = createServer({ cert: identity.certificate, key: identity.key }, ({ url = '', headers }, response) => {
    const isListing = url.startsWith('/storage/v1/b/backups/o?') && headers.authorization === 'Bearer granted';
    response.statusCode = url === '/token' || isListing ? 200 : 403;
    response.end(
      JSON.stringify(url === '/token' ? { access_token: 'granted', token_type: 'Bearer', expires_in: 3600 } : {}),
    );
  });
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const pem = generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ type: 'pkcs8', format: 'pem' });
  const key = { client_email: 'backups@localhost', private_key: pem, token_uri: `https://${settings.endpoint}/token` };
  return { gcs: { ...settings, bucket: 'backups', key: JSON.stringify(key, undefined, 2) } };
}

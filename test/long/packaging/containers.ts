// Builds the image with buildah, and runs the compose file's services with runc on an isolated network.
import { chownSync, cpSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { imageOf, selectedDebian } from '../../../lab/machines/images.ts';
import { Network } from '../../../lab/network/namespaces.ts';
import { PACKAGE_ROOT } from '../../../src/local/paths.ts';
import { launch } from '../../../src/local/process/launch.ts';
import { run, runChecked } from '../../../src/local/process/run.ts';
import { buildPackage } from './build-package.ts';

interface Service {
  hostname: string;
  command?: string[];
  environment: Record<string, string | null>;
  volumes?: string[];
  restart: string;
  healthcheck?: { test: string[] };
}
interface ImageConfig {
  User: string;
  Env: string[];
  Entrypoint: string[];
  Cmd: string[];
}

const BUILD = `cd "$dir"
buildah() { command buildah --root "$dir/storage" --runroot "$dir/run" --storage-driver overlay "$@"; }
{ debian=$(buildah from scratch); root=$(buildah mount "$debian")
  cp -a "$base/." "$root"; echo 'deb [trusted=yes] file:/mnt ./' > "$root/etc/apt/sources.list"
  buildah commit -q --rm "$debian" localhost/debian
  cd context
  buildah build --isolation chroot --pull-never --volume "$repository:/mnt:ro" --build-arg BASE=localhost/debian \\
    --build-arg NODE=localhost/debian --build-arg 'DEB=build/kornak_*.deb' \\
    -f packaging/container/Containerfile -t localhost/kornak .
} >&2
cp -a "$(buildah mount "$(buildah from --pull-never localhost/kornak)")" "$dir/root"
buildah inspect --type image localhost/kornak > "$dir/image.json"`;

/** The build has no network, so it gets a finished package. */
export async function buildImage(dir: string): Promise<void> {
  for (const path of ['packaging/container', '.dockerignore'])
    cpSync(join(PACKAGE_ROOT, path), join(dir, 'context', path), { recursive: true });
  await buildPackage(join(dir, 'context/build'), '0.14.0');
  const env = { dir, ...(await imageOf(selectedDebian())) };
  await runChecked(['unshare', '--net', '--mount', 'bash', '--norc', '-euc', BUILD], { env, timeoutMs: 900_000 });
}

function composeServices(): Service[] {
  const text = readFileSync(join(PACKAGE_ROOT, 'compose.yaml'), 'utf8').replaceAll(/\$\{\w+:-([^}]*)\}/g, '$1');
  return Object.values((parse(text, { merge: true }) as { services: Record<string, Service> }).services);
}

const memory = (destination: string, uid: number) => ({
  destination,
  type: 'tmpfs',
  source: 'tmpfs',
  options: [`uid=${uid}`],
});
const bind = (source: string, destination: string, mode = 'rw') => ({ source, destination, options: ['bind', mode] });

/** As in Docker, a new volume gets the owner and the mode of the image's directory. */
function volume(dir: string, text: string) {
  const [name = '', destination = '', access] = text.split(':');
  const source = join(dir, 'volumes', name);
  const { uid, gid, mode } = statSync(join(dir, 'root', destination));
  mkdirSync(source, { recursive: true, mode });
  chownSync(source, uid, gid);
  return bind(source, destination, access);
}

/** The image is read-only, so that all containers can share it. */
function writeBundle(
  dir: string,
  { hostname, command, environment, volumes = [] }: Service,
  namespace: string,
): string {
  const { config } = (JSON.parse(readFileSync(join(dir, 'image.json'), 'utf8')) as { OCIv1: { config: ImageConfig } })
    .OCIv1;
  const [uid = 0, gid = 0] = config.User.split(':').map(Number);
  mkdirSync(join(dir, hostname));
  const env = [...config.Env, ...Object.entries(environment).map(([name, value]) => `${name}=${value ?? ''}`)];
  const spec = {
    ociVersion: '1.0.2',
    hostname,
    root: { path: join(dir, 'root'), readonly: true },
    process: {
      user: { uid, gid },
      cwd: '/',
      env,
      args: [...config.Entrypoint, ...(command ?? config.Cmd)],
      capabilities: {},
    },
    mounts: [
      { destination: '/proc', type: 'proc', source: 'proc' },
      ...['/dev', '/dev/shm', '/tmp', '/run/postgresql'].map((path) => memory(path, uid)),
      // The image declares this volume, so a service without a named one gets its own.
      ...[...new Set([`${hostname}:/var/lib/postgresql`, ...volumes])].map((text) => volume(dir, text)),
      bind(join(dir, 'hosts'), '/etc/hosts'),
    ],
    linux: {
      namespaces: [
        ...['pid', 'ipc', 'uts', 'mount'].map((type) => ({ type })),
        { type: 'network', path: `/run/netns/${namespace}` },
      ],
    },
  };
  writeFileSync(join(dir, hostname, 'config.json'), JSON.stringify(spec));
  return join(dir, hostname);
}

/** No variable is set. A service that runs once ends before the next one starts. The containers end with the test. */
export async function composeProject(dir: string) {
  const services = composeServices();
  const addresses = services.map((_, index) => `10.0.0.${10 + index}`);
  const project = `kornak-compose-${process.pid}`;
  const network = await Network.create(project, addresses);
  onTestFinished(() => network.remove());
  const names = services.map(({ hostname }, index) => `${addresses[index]} ${hostname}\n`);
  writeFileSync(join(dir, 'hosts'), `127.0.0.1 localhost\n${names.join('')}`);
  const create = async (service: Service, index: number) => {
    const id = `${project}-${service.hostname}`;
    const logFile = join(dir, `${service.hostname}.log`);
    onTestFinished(async () => void (await run(['runc', 'delete', '--force', id])));
    const bundle = writeBundle(dir, service, network.hosts[index]?.namespace ?? '');
    const start = () => launch({ command: ['runc', 'run', '--bundle', bundle, id], logFile, orphanSignal: 'TERM' });
    let program = start();
    if (service.restart === 'no') expect(await program.ended, readFileSync(logFile, 'utf8')).toBe('code 0');
    return {
      ...service,
      log: () => readFileSync(logFile, 'utf8'),
      exec: (...command: string[]) => run(['runc', 'exec', id, ...command]),
      start: () => void (program = start()),
      kill: (signal: string) => runChecked(['runc', 'kill', id, signal]).then(() => program.ended),
    };
  };
  const containers = [];
  for (const [index, service] of services.entries()) containers.push(await create(service, index));
  return containers;
}

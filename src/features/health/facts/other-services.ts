// Finds services that would start the member's data directory behind the agent's back, typically at the next boot.
import { readdir, readFile, realpath } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { debianRoot } from '../../../postgres/access/conf/debian-clusters.ts';
import { fromDisk } from './from-disk.ts';
import type { OtherService } from './inspection.ts';
import { SETUP_ETCD_UNIT } from '../fixes.ts';

export interface ServicePlaces {
  /** Debian's clusters, in VERSION/NAME. */
  readonly clusterRoot: string;
  /** In order of precedence. */
  readonly unitDirs: readonly string[];
  /** The agent's own unit. */
  readonly ownUnit: string | undefined;
}

const UNIT_DIRS = ['/etc/systemd/system', '/run/systemd/system', '/usr/lib/systemd/system', '/lib/systemd/system'];
const STARTS_POSTGRES = /^ExecStart=(?:.*\/|[-+@!]*)(?:postgres|postmaster|pg_ctl)(?:\s|$)/m;
const PATRONI_FILE = /^ExecStart=\S*(?:\s+\S*)?\/patroni(?:\.py)?\s+["']?(\/[^\s"']+)/m;
/** `-D DIR`, `--pgdata=DIR` and `PGDATA=DIR`. */
const DATA_DIR = /(?:\s-D\s*|--pgdata[= ]|\bPGDATA=)["']?(\/[^\s"']*)/g;

/** Both variables are those of the tools themselves. */
export function servicePlaces(env: NodeJS.ProcessEnv, ownUnit: string | undefined): ServicePlaces {
  const given = env['SYSTEMD_UNIT_PATH'] ?? '';
  const unitDirs = [
    ...given.split(':').filter((dir) => dir !== ''),
    ...(given === '' || given.endsWith(':') ? UNIT_DIRS : []),
  ];
  return { clusterRoot: debianRoot(env), unitDirs, ownUnit };
}

/** False if the disk does not answer. */
export async function hasSetupEtcd({ unitDirs }: Pick<ServicePlaces, 'unitDirs'>): Promise<boolean> {
  const isInstalled = async (): Promise<boolean> => {
    // One at a time, so that a hung disk occupies only one file thread.
    for (const dir of unitDirs) if ((await namesIn(dir)).includes(`${SETUP_ETCD_UNIT}.service`)) return true;
    return false;
  };
  return (await fromDisk('unit of etcd', isInstalled)) === true;
}

export async function otherServices(dataDir: string, places: ServicePlaces): Promise<readonly OtherService[]> {
  const own = await realpath(dataDir).catch(() => dataDir);
  const found: OtherService[] = [];
  for (const { dir, ...service } of [...(await debianClusters(places.clusterRoot)), ...(await enabledUnits(places))])
    if ((await realpath(dir).catch(() => dir)) === own) found.push(service);
  return found;
}

type Candidate = OtherService & { readonly dir: string };

async function debianClusters(root: string): Promise<readonly Candidate[]> {
  const found: Candidate[] = [];
  for (const version of await namesIn(root))
    for (const name of await namesIn(join(root, version))) {
      const file = join(root, version, name, 'start.conf');
      if (!(await namesIn(join(root, version, name))).includes('postgresql.conf')) continue;
      // A missing start.conf means auto.
      if (/^\s*(?:manual|disabled)\b/m.test(await textOf(file))) continue;
      // The agent moves the original settings to postgresql.base.conf.
      const texts = await Promise.all(
        ['postgresql.base.conf', 'postgresql.conf'].map((conf) => textOf(join(root, version, name, conf))),
      );
      const dir = lastMatch(texts.join('\n'), /^\s*data_directory\s*=?\s*'([^']+)'/gm);
      if (dir !== undefined) found.push({ kind: 'debian-cluster', name: `${version}/${name}`, file, dir });
    }
  return found;
}

async function enabledUnits({ unitDirs, ownUnit }: ServicePlaces): Promise<readonly Candidate[]> {
  const names = new Set<string>();
  for (const dir of unitDirs)
    for (const wants of (await namesIn(dir)).filter((name) => /\.(?:wants|requires)$/.test(name)))
      for (const name of await namesIn(join(dir, wants))) names.add(name);
  const found: Candidate[] = [];
  for (const name of [...names].filter((each) => each.endsWith('.service') && each !== ownUnit)) {
    const unit = await unitText(name, unitDirs);
    const dir = unit && (await dataDirOf(unit.text));
    if (unit !== undefined && dir !== undefined) found.push({ kind: 'systemd-unit', name, file: unit.file, dir });
  }
  return found;
}

/** The unit with its drop-ins. Undefined if it is missing or masked. */
async function unitText(
  name: string,
  unitDirs: readonly string[],
): Promise<{ file: string; text: string } | undefined> {
  const template = name.replace(/@.*/, '@.service');
  const paths = [...new Set([name, template])].flatMap((each) => unitDirs.map((dir) => join(dir, each)));
  for (const file of paths) {
    const main = await readFile(file, 'utf8').catch(() => undefined);
    if (main === undefined) continue;
    if (main === '') return undefined;
    const texts = [main, ...(await dropIns(paths.toReversed()))];
    const instance = /@(.*)$/.exec(basename(name, '.service'))?.[1] ?? '';
    const text = texts
      .join('\n')
      .replaceAll(/^\s*[#;].*$/gm, '')
      .replaceAll('\\\n', ' ');
    return { file, text: text.replaceAll(/%i/gi, () => instance) };
  }
  return undefined;
}

async function dropIns(unitPaths: readonly string[]): Promise<readonly string[]> {
  const texts: string[] = [];
  for (const dir of unitPaths.map((path) => `${path}.d`))
    for (const name of await namesIn(dir)) if (name.endsWith('.conf')) texts.push(await textOf(join(dir, name)));
  return texts;
}

async function dataDirOf(unit: string): Promise<string | undefined> {
  // An empty ExecStart= in a drop-in discards the earlier ones.
  const commands = unit.split(/^ExecStart= *$/m).at(-1) ?? '';
  const patroniFile = PATRONI_FILE.exec(commands)?.[1];
  if (patroniFile !== undefined)
    return lastMatch(await textOf(patroniFile), /^[^#\n]*\bdata_dir["']?:\s*["']?(\/[^\s"',}]*)/gm);
  if (!STARTS_POSTGRES.test(commands)) return undefined;
  const files = [...unit.matchAll(/^EnvironmentFile=-?(\/.*)$/gm)].map(([, path = '']) => textOf(path.trim()));
  const variables = (await Promise.all(files)).join('\n').replaceAll(/^\s*#.*$/gm, '');
  return (
    lastMatch(commands.match(/^ExecStart=.*$/gm)?.join('\n') ?? '', DATA_DIR) ??
    lastMatch(`${unit}\n${variables}`, DATA_DIR)
  );
}

function lastMatch(text: string, pattern: RegExp): string | undefined {
  return [...text.matchAll(pattern)].at(-1)?.[1];
}

function namesIn(dir: string): Promise<readonly string[]> {
  return readdir(dir).catch(() => []);
}

function textOf(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}

// One read-only script that describes a host, and the parser for its output.
import { createHash } from 'node:crypto';
import { type ClusterSpec, repositoryPaths } from '../cluster-file/cluster-spec.ts';
import { extensionFiles } from '../cluster-file/extensions.ts';
import { script } from '../remote/script.ts';
import { parseServiceStates } from '../remote/services.ts';
import { PATHS, UNITS } from '../render/layout.ts';
import { MANIFEST_FILE } from '../render/manifest.ts';
import type { Accounts, DataDirectory, ExistingFile, HostFacts } from './facts.ts';
import { parseOtherFirewalls } from './other-firewall.ts';
import { parseStock, STOCK_UNITS } from './stock-services.ts';

/** Runs each script, and labels its output. A script that fails leaves its section empty or incomplete. */
export function sectionsScript(sections: Readonly<Record<string, string>>): string {
  const parts = Object.entries(sections).map(([name, command]) => `printf '\\n@@${name}\\n'\n(\n${command}\n) || :`);
  return parts.join('\n');
}

export function parseSections(output: string): (name: string) => string {
  const sections = new Map(
    output.split('\n@@').map((part) => [part.split('\n', 1)[0], part.replace(/^.*\n?/, '').trim()]),
  );
  return (name) => sections.get(name) ?? '';
}

export function linesOf(text: string): readonly string[] {
  return text.split('\n').filter((line) => line !== '');
}

/** Reads lines with a package's name and its dependencies. Debian's tools derive those from the libraries that its programs use. */
export function parseLz4Use(text: string): ReadonlyMap<string, boolean> {
  const packages = [...text.matchAll(/^(\S+) (\S.*)$/gm)];
  return new Map(packages.map(([, name = '', dependencies = '']) => [name, /\bliblz4-/.test(dependencies)]));
}

export function factsScript(spec: ClusterSpec): string {
  const { name, postgres } = spec;
  const units = [...Object.values(UNITS), ...Object.values(STOCK_UNITS)].join(' ');
  const [repository = '', otherRepository = ''] = repositoryPaths(spec);
  const dirs = [postgres.dataDir ?? '', repository, otherRepository];
  const patterns = spec.extensions.flatMap((each) => extensionFiles(each, '*'));
  return script('observe/host-facts.sh', name, postgres.version ?? '*', ...dirs, units, ...patterns);
}

export function parseFacts(output: string): HostFacts {
  const section = parseSections(output);
  const lines = (name: string): readonly string[] => linesOf(section(name));
  const pairs = (name: string) => new Map(lines(name).map((line) => line.split(/\s/, 2) as [string, string]));
  const [id = 'unknown', version = '', name = 'an unknown system', codename = ''] = lines('os');
  const files = new Map(lines('files').map(parseFile));
  const services = parseServiceStates(section('services'));
  const listeners = lines('listeners').map((line) => ({
    port: Number(line.split(/\s+/)[3]?.replace(/.*:/, '')),
    program: /users:\(\("([^"]+)"/.exec(line)?.[1] ?? 'another program',
  }));
  return {
    os: { id, version, name, codename },
    hasSystemd: section('systemd') === 'yes',
    architecture: section('architecture'),
    addresses: lines('addresses'),
    ...parseHardware(lines('hardware')),
    packages: pairs('packages'),
    unconfigured: pairs('unconfigured'),
    usesLz4: parseLz4Use(section('dependencies')),
    runningPgbouncer: lines('runningPgbouncer')[0],
    pgbouncerPatches: lines('pgbouncerPatches'),
    listeners,
    services,
    stock: parseStock(lines('stock'), services),
    files,
    manifest: MANIFEST_FILE.parse(files.get(PATHS.manifest)?.content),
    appliedAt: lines('appliedAt')[0],
    pending: lines('pending'),
    dataDirs: lines('dataDirs').map(parseDataDir),
    hasFirewallDrift: section('firewallDrift') === 'yes',
    otherFirewalls: parseOtherFirewalls(lines),
    lacksHugePages: Number.parseInt(section('kernel'), 10) >= 7 && section('hugePages') === '0',
    poolFilterFault: (['missing', 'unsupported'] as const).find((fault) => fault === section('poolFilter')),
    rebootsUnattended: section('automaticReboot').includes('true'),
    watchdogs: lines('watchdogs'),
    extensionFiles: lines('extensionFiles'),
    accounts: parseAccounts(lines),
    missingRepositories: lines('missingRepositories'),
    hasEtcdData: section('etcdData') !== '',
    parameters: new Map([...pairs('parameters')].map(([parameter, context]) => [parameter.toLowerCase(), context])),
  };
}

function parseAccounts(lines: (section: string) => readonly string[]): Accounts {
  const names = (section: string) =>
    new Map(lines(section).map((line) => [Number(line.split(':')[1]), line.replace(/:.*/, '')]));
  const [owner, access] = lines('repository');
  return {
    users: names('users'),
    groups: names('groups'),
    repositoryUid: owner === undefined ? undefined : Number(owner),
    canWriteRepository: access === 'writable',
  };
}

function parseFile(line: string): readonly [string, ExistingFile] {
  const [owner = '', mode = '', encoded = '', ...path] = line.split(' ');
  const bytes = Buffer.from(encoded.slice(1), 'base64');
  return [path.join(' '), { owner, mode: Number.parseInt(mode, 8), content: bytes.toString(), sha256: sha256(bytes) }];
}

export function sha256(content: string | Buffer): string {
  return createHash('sha256').update(content).digest('hex');
}

function parseDataDir(line: string): DataDirectory {
  const [path = '', systemId = '', program = '', version] = line.split('|');
  return {
    path,
    systemId: systemId === '' ? undefined : systemId,
    version: Number(version) || undefined,
    isRunning: program === 'postgres',
  };
}

function parseHardware(lines: readonly string[]): Pick<HostFacts, 'hardware' | 'freeBytes'> {
  const [memoryKb, cores, diskBytes, freeBytes, memoryLimit, rotates] = lines;
  return {
    hardware: {
      memoryBytes: Math.min(Number(memoryKb) * 1024, Number(memoryLimit) || Infinity),
      cores: Number(cores),
      storage: rotates === '0' ? 'ssd' : rotates === '1' ? 'hdd' : 'unknown',
      walDiskBytes: Number(diskBytes),
    },
    freeBytes: Number(freeBytes),
  };
}

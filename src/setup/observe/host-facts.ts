// One read-only script that describes a host, and the parser for its output.
import { createHash } from 'node:crypto';
import { shellQuote } from '../../system/shell-quote.ts';
import { type ClusterSpec, repositoryPaths } from '../cluster-file/cluster-spec.ts';
import { extensionFiles } from '../cluster-file/extensions.ts';
import { parseServiceStates, SERVICES } from '../remote/services.ts';
import { CONFIG_DIR, defaultDataDir, PATHS, UNIT_DIR, UNITS } from '../render/layout.ts';
import { parseManifest } from '../render/manifest.ts';
import type { Accounts, DataDirectory, ExistingFile, HostFacts } from './facts.ts';
import { parseStock, STOCK_SCRIPT, STOCK_UNITS } from './stock-services.ts';

/** Runs each script, and labels its output. A script that fails leaves its section empty or incomplete. */
export function sectionsScript(sections: Readonly<Record<string, string>>): string {
  const parts = Object.entries(sections).map(([name, script]) => `printf '\\n@@${name}\\n'\n(\n${script}\n) || :`);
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

export function factsScript(spec: ClusterSpec): string {
  const { name, postgres } = spec;
  const explicit = postgres.dataDir === undefined ? '' : shellQuote(postgres.dataDir);
  const recorded = String.raw`$(sed -n 's/.*"postgresql.data_dir": "\([^"]*\)".*/\1/p' ${PATHS.manifest} 2>/dev/null)`;
  return sectionsScript({
    os: '. /etc/os-release; printf "%s\\n" "$ID" "${VERSION_ID:-0}" "$PRETTY_NAME"',
    systemd: `${SERVICES.isPresent} && echo yes`,
    architecture: 'dpkg --print-architecture',
    addresses: `ip -o address | awk '{sub("/.*", "", $4); print $4}'`,
    hardware: `dir=${explicit || '/var/lib/postgresql'}
      while [ ! -d "$dir" ]; do dir=$(dirname "$dir"); done
      awk '/^MemTotal:/ {print $2}' /proc/meminfo
      nproc
      df -B1 --output=size,avail "$dir" | tail -n 1 | xargs -n 1
      cat /sys/fs/cgroup/memory.max 2>/dev/null || echo max
      device=$(df --output=source "$dir" | tail -n 1)
      case $device in /dev/[xv]*d*) ;; *) lsblk -dno ROTA "$device" | xargs ;; esac`,
    packages: `dpkg-query -W -f='\${db:Status-Status} \${Package} \${Version}\\n' | awk '$1 == "installed" {print $2, $3}'`,
    listeners: 'ss -Hltnp',
    services: SERVICES.states([...Object.values(UNITS), ...Object.values(STOCK_UNITS)]),
    stock: STOCK_SCRIPT,
    files: `find ${CONFIG_DIR} ${UNIT_DIR}/kornak-*.service ${UNIT_DIR}/*.service.d/kornak-*.conf -type f -size -512k -printf '%u %m %p\\n' 2>/dev/null |
      while read -r owner mode path; do echo "$owner $mode :$(dd status=none iflag=nofollow if="$path" | base64 -w0) $path"; done`,
    appliedAt: `date -u -r ${PATHS.clusterFile} '+%F %T UTC' 2>/dev/null`,
    pending: `ls ${PATHS.pending} 2>/dev/null`,
    firewallDrift: `[ ! -e ${PATHS.firewall} ] ||
      [ "$(nft list table inet kornak | grep -c dport)" = "$(grep -c dport ${PATHS.firewall})" ] || echo yes`,
    watchdogs: `find /dev -maxdepth 1 -name 'watchdog*' -user postgres`,
    users: '{ cat /etc/passwd; getent passwd postgres; } | cut -d: -f1,3',
    groups: '{ cat /etc/group; getent group postgres; } | cut -d: -f1,3',
    repository: repositoryScript(repositoryPaths(spec)[0]),
    // The control file starts with the system identifier.
    dataDirs: `for dir in ${defaultDataDir('*', name)} ${explicit} ${recorded}; do
      [ -n "$(ls -A "$dir" 2>/dev/null)" ] || continue
      pid=$(head -n 1 "$dir/postmaster.pid" 2>/dev/null)
      echo "$dir|$(od -An -tu8 -N8 "$dir/global/pg_control" 2>/dev/null | xargs)|$(cat "/proc/\${pid:-0}/comm" 2>/dev/null)|$(head -c 2 "$dir/PG_VERSION" 2>/dev/null)"
    done`,
    extensionFiles: `ls -d ${spec.extensions.flatMap((each) => extensionFiles(each, '*')).join(' ')} 2>/dev/null`,
    etcdData: `ls ${PATHS.etcdData}/member/wal 2>/dev/null`,
    parameters: `newest=$(ls -v /usr/lib/postgresql/${postgres.version ?? '*'}/bin/postgres 2>/dev/null | tail -n 1)
      [ -z "$newest" ] || "$newest" --describe-config | cut -f 1,2`,
  });
}

/** A share can hang. */
function repositoryScript(path: string | undefined): string {
  if (path === undefined) return ':';
  const script = `stat -Lc %u "$0" && runuser -u postgres -- test -w "$0/archive" -o ! -e "$0/archive" -a -w "$0" && echo writable`;
  return `timeout -s KILL 5 sh -c ${shellQuote(script)} ${shellQuote(path)}`;
}

export function parseFacts(output: string): HostFacts {
  const section = parseSections(output);
  const lines = (name: string): readonly string[] => linesOf(section(name));
  const pairs = (name: string) => new Map(lines(name).map((line) => line.split(/\s/, 2) as [string, string]));
  const [id = 'unknown', version = '', name = 'an unknown system'] = lines('os');
  const files = new Map(lines('files').map(parseFile));
  const services = parseServiceStates(section('services'));
  const listeners = lines('listeners').map((line) => ({
    port: Number(line.split(/\s+/)[3]?.replace(/.*:/, '')),
    program: /users:\(\("([^"]+)"/.exec(line)?.[1] ?? 'another program',
  }));
  return {
    os: { id, version, name },
    hasSystemd: section('systemd') === 'yes',
    architecture: section('architecture'),
    addresses: lines('addresses'),
    ...parseHardware(lines('hardware')),
    packages: pairs('packages'),
    listeners,
    services,
    stock: parseStock(lines('stock'), services),
    files,
    manifest: parseManifest(files.get(PATHS.manifest)?.content ?? ''),
    appliedAt: lines('appliedAt')[0],
    pending: lines('pending'),
    dataDirs: lines('dataDirs').map(parseDataDir),
    hasFirewallDrift: section('firewallDrift') === 'yes',
    watchdogs: lines('watchdogs'),
    extensionFiles: lines('extensionFiles'),
    accounts: parseAccounts(lines),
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

/** Virtual disks claim to rotate whatever is behind them, so the script does not ask them. */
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

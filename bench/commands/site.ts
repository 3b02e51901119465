// The README's cluster, and the two places from which an operator types commands.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { InstalledCluster } from '../../lab/installed/cluster.ts';
import { type InstalledNode, OPERATOR_DIR } from '../../lab/installed/node.ts';
import { startSsh } from '../../lab/installed/ssh.ts';
import { BETWEEN_ZONES } from '../../lab/network/slow-switch.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { runChecked } from '../../src/local/process/run.ts';
import { until } from '../../src/local/wait.ts';
import { shellQuote } from '../../src/system/shell-quote.ts';

export const OPERATOR_ROUND_TRIP_MS = 50;
const FIRST_BACKUP_MS = 60_000;
const FILE = `proxy: { virtual_ip: 10.0.0.100 }
alerts: { enabled: true }
backup: { prefer_replica: false, repository: { path: ${OPERATOR_DIR}/backups } }`;
const PACKAGE_PARTS = ['bin', 'dist', 'docs', 'node_modules', 'packaging', 'package.json'];

export interface Place {
  /** kornakctl, with the options that it needs here. */
  readonly ctl: string;
  /** The program and arguments that run a bash script here. */
  readonly commandLine: (script: string) => readonly string[];
}

export interface Site {
  readonly cluster: InstalledCluster;
  readonly operator: Place;
  /** An SSH login to the first node that runs nothing. */
  readonly login: string;
  remove(): Promise<void>;
}

export function onNode(node: InstalledNode): Place {
  return { ctl: 'kornakctl', commandLine: (script) => node.commandLine(script) };
}

export async function openSite(checkout: string): Promise<Site> {
  await mkdir(join(PACKAGE_ROOT, 'build'), { recursive: true });
  const installed = await mkdtemp(join(PACKAGE_ROOT, 'build/installed-'));
  let cluster: InstalledCluster | undefined;
  const remove = async (): Promise<void> => {
    await cluster?.remove();
    await rm(installed, { recursive: true });
  };
  try {
    await copyPackage(checkout, installed);
    cluster = await InstalledCluster.create(FILE, installed, { links: BETWEEN_ZONES });
    await prepare(await cluster.primary());
    return { ...(await connectOperator(cluster, installed)), cluster, remove };
  } catch (error) {
    await remove();
    throw error;
  }
}

/** Leaves out the sources, because in a checkout every start compares them with the build. */
async function copyPackage(checkout: string, target: string): Promise<void> {
  const copy = 'chmod 755 "$0"; cp -al "$@" "$0" || cp -a --remove-destination "$@" "$0"';
  await runChecked(['sh', '-c', copy, target, ...PACKAGE_PARTS.map((name) => join(checkout, name))]);
}

/** Gives the commands something to show. The first backup would otherwise start by itself during the measurement. */
async function prepare(primary: InstalledNode): Promise<void> {
  await primary.run(`install -d -o postgres -g postgres backups dumps
    kornakctl edit-config --force --set kornak.dump.path=${OPERATOR_DIR}/dumps`);
  await primary.sql('CREATE EXTENSION pg_stat_statements', 'postgres');
  await until('the first backup is complete', () => primary.run('kornakctl backup create'), FIRST_BACKUP_MS);
}

async function connectOperator(
  cluster: InstalledCluster,
  installed: string,
): Promise<Pick<Site, 'operator' | 'login'>> {
  const config = await startSsh(cluster);
  cluster.network.setDistance(cluster.app, OPERATOR_ROUND_TRIP_MS);
  const environment = [
    'env',
    '-i',
    '-C',
    cluster.dir,
    'LANG=C.UTF-8',
    `PATH=${dirname(process.execPath)}:/usr/bin:/bin`,
  ];
  const enter = [...cluster.app.enter, ...environment, 'bash', '--norc', '-c'];
  return {
    operator: {
      ctl: `${shellQuote(join(installed, 'bin/kornakctl'))} -c cluster.yml`,
      commandLine: (script) => [...enter, script],
    },
    login: `ssh -F ${shellQuote(config)} ${cluster.at('pg1').address} true`,
  };
}

// Times the commands that only show something, and the dashboard's pages. One cluster serves for all conditions.
import { parse, stringify } from 'yaml';
import { installedMissing } from '../../lab/installed/cluster.ts';
import { startSshd } from '../../lab/installed/ssh.ts';
import { PATRONI, kornakAt } from '../../src/local/cluster/product.ts';
import { PACKAGE_ROOT } from '../../src/local/paths.ts';
import { programsMissing } from '../../lab/process/programs-missing.ts';
import { PATHS } from '../../src/setup/render/layout.ts';
import { shellCommand } from '../../src/system/shell-quote.ts';
import type { Journal } from '../journal.ts';
import { createLargeCatalog } from './large-catalog.ts';
import { timePages } from './pages.ts';
import { onNode, openSite, type Place, type Site } from './site.ts';
import {
  type Condition,
  CONDITIONS,
  LOGIN,
  PAGE,
  PATRONI_LIST,
  type Result,
  targetLines,
  timeTable,
} from './tables.ts';
import { COMMANDS, timeScript, type Timing } from './timing.ts';

const PAGES = 'pages';
export const COMMAND_IDS = [...CONDITIONS, PAGES, ...COMMANDS.map(idOf)];
const WITH_DEAD_NODE = ['list', 'doctor'];
/** These are cheap, and the limits of many other results depend on them. */
const REFERENCE_RUNS = 7;

interface CommandsOrder {
  readonly runs: number;
  /** Conditions and commands. If it names none of a kind, all of that kind run. */
  readonly only: readonly string[];
  /** A built checkout of another release, which is measured instead of this one. */
  readonly baseline: string | undefined;
  readonly journal: Journal;
  readonly say: (line: string) => void;
}

interface Round {
  readonly site: Site;
  readonly runs: number;
  readonly wants: (id: string) => boolean;
  readonly note: (name: string, place: Result['place'], timing: Timing) => void;
}

/** Such as `stats-load`. */
function idOf(command: string): string {
  return command.replace(/( shop| monitoring .*| --.*)$/, '').replace(' ', '-');
}

export async function measureCommands({ runs, only, baseline, journal, say }: CommandsOrder): Promise<void> {
  const missing = installedMissing() ?? programsMissing('ssh', 'sshd', 'pgbackrest');
  if (missing !== undefined) throw new Error(`cannot run the installed cluster with SSH: ${missing}`);
  const conditions = CONDITIONS.filter((each) => only.includes(each));
  const wants = (id: string): boolean => only.length === conditions.length || only.includes(id);
  const product = kornakAt(baseline ?? PACKAGE_ROOT);
  const results: Result[] = [];
  const site = await openSite(baseline ?? PACKAGE_ROOT);
  try {
    for (const condition of conditions.length > 0 ? conditions : CONDITIONS) {
      say(`Measuring: ${condition}`);
      const note: Round['note'] = (name, place, timing) => {
        results.push({ name, condition, place, ...timing });
        journal.add('commands', product, { name, condition, place, runs, ...timing });
        if (timing.failure !== undefined) say(`${name} failed (${place}): ${timing.failure.trim()}`);
      };
      await ROUNDS[condition]({ site, runs, wants, note });
    }
  } finally {
    await site.remove();
    for (const line of ['', ...timeTable(results), '', ...targetLines(results)]) say(line);
  }
}

const ROUNDS: Readonly<Record<Condition, (round: Round) => Promise<void>>> = {
  async empty(round) {
    await timeAll(round);
    await timePatroni(round);
  },
  async dead(round) {
    const { cluster } = round.site;
    // kornakctl tries this node first.
    const dead = cluster.at('pg1');
    await dead.cut();
    await cluster.healthy();
    await timeCommands(round, onNode(cluster.at('pg2')), WITH_DEAD_NODE);
    await dead.boot();
    await startSshd(dead);
    await cluster.healthy();
  },
  async large(round) {
    await createLargeCatalog(round.site.cluster);
    await timeAll(round);
  },
};

async function timeAll(round: Round): Promise<void> {
  const { site, wants, note } = round;
  const node = onNode(site.cluster.at('pg1'));
  note(LOGIN, 'operator', await timeScript(site.operator, site.login, REFERENCE_RUNS));
  await timeCommands(round, node, COMMANDS);
  if (!wants(PAGES)) return;
  const { name: primary } = await site.cluster.primary();
  for (const [page, timing] of await timePages(node, primary)) note(PAGE + page, 'node', timing);
  for (const [page, timing] of await timePages(site.operator, primary)) note(PAGE + page, 'operator', timing);
}

async function timeCommands({ site, runs, wants, note }: Round, node: Place, all: readonly string[]): Promise<void> {
  for (const command of all.filter((each) => wants(idOf(each)))) {
    note(command, 'node', await timeScript(node, `${node.ctl} ${command}`, runs));
    note(command, 'operator', await timeScript(site.operator, `${site.operator.ctl} ${command}`, runs));
  }
}

/** patronictl reads the same keys in etcd. It would refuse some of Kornak's settings, so it gets only those that it needs. */
async function timePatroni({ site, wants, note }: Round): Promise<void> {
  if (!wants('list') || PATRONI.missing() !== undefined) return;
  const node = site.cluster.at('pg1');
  const { scope, namespace, etcd3 } = parse(await node.run(`cat ${PATHS.member}`)) as Record<string, unknown>;
  await node.run('cat > patronictl.yml', stringify({ scope, namespace, etcd3 }));
  const script = shellCommand(...PATRONI.ctl('patronictl.yml', 'list'));
  note(PATRONI_LIST, 'node', await timeScript(onNode(node), script, REFERENCE_RUNS));
}

// Software with a known fault, or that no longer gets security fixes. A version whose date is unknown is not reported.
import { type Conditions, type Symptom, wholeCluster } from '../condition.ts';
import { ctl } from '../fixes.ts';
import type { MemberSnapshot } from '../snapshot.ts';

/** The last month of Debian's LTS, and of Ubuntu's standard support. */
const DISTRIBUTION_ENDS: ReadonlyMap<string, string> = new Map([
  ['debian 10', '2024-06'],
  ['debian 11', '2026-08'],
  ['debian 12', '2028-06'],
  ['debian 13', '2030-06'],
  ['ubuntu 20.04', '2025-05'],
  ['ubuntu 22.04', '2027-05'],
  ['ubuntu 24.04', '2029-05'],
  ['ubuntu 26.04', '2031-05'],
]);

const NODE_ENDS: ReadonlyMap<number, string> = new Map([
  [20, '2026-04'],
  [21, '2024-05'],
  [22, '2027-04'],
  [23, '2025-05'],
  [24, '2028-04'],
  [25, '2026-05'],
  [26, '2029-04'],
]);

interface Software {
  readonly name: string;
  /** As YYYY-MM. */
  readonly lastMonth: string | undefined;
  readonly fix: string;
}

export const SUPPORT_CONDITIONS = {
  known_fault: {
    title: 'version with a known fault',
    severity: 'warning',
    about: 'cluster',
    quiet: 'advice',
    hint: 'install a newer version on every host, for example from apt.postgresql.org',
    detect: wholeCluster(({ members, isFromSetup }) => {
      const faults = new Set(members.flatMap(({ inspection }) => inspection?.known_faults ?? []));
      return [...faults].map((summary): Symptom => {
        const users = members.filter(({ inspection }) => inspection?.known_faults.includes(summary));
        const evidence = [`it is installed on ${users.map(({ name }) => name).join(', ')}`];
        if (isFromSetup !== true) return { summary, evidence };
        const fix = 'Set apt.postgresql to true in the cluster file. Run the commands where you keep that file.';
        const commands = [ctl('setup', 'apply', 'cluster.yml'), ctl('setup', 'update', 'cluster.yml')];
        return { summary, evidence, fix, commands };
      });
    }),
  },
  support_ended: {
    title: 'software past its support',
    severity: 'info',
    about: 'cluster',
    quiet: 'note',
    hint: 'plan an upgrade',
    detect: wholeCluster(({ members, nowMs }) => {
      const month = new Date(nowMs).toISOString().slice(0, 7);
      const ended = members
        .flatMap((member) => [...softwareOf(member)].map((each) => ({ ...each, member: member.name })))
        .filter(({ lastMonth = month }) => lastMonth < month);
      return [...new Map(ended.map((each) => [each.name, each])).values()].map(({ name, lastMonth, fix }): Symptom => {
        const users = ended.filter((each) => each.name === name).map(({ member }) => member);
        const summary = `support for ${name} ended in ${lastMonth}, so its project publishes no more security fixes`;
        return { summary, evidence: [`it runs on ${users.join(', ')}`], fix };
      });
    }),
  },
} satisfies Conditions;

function* softwareOf({ facts, inspection }: MemberSnapshot): Generator<Software> {
  if (facts?.postgres) {
    const major = Math.floor(facts.postgres.version / 10_000);
    // A major version appears each autumn, and has its last release in the November five years later.
    yield { name: `PostgreSQL ${major}`, lastMonth: `${2012 + major}-11`, fix: 'Upgrade to a newer major version.' };
  }
  if (inspection === undefined) return;
  const { distribution, node_version: version } = inspection.platform;
  if (distribution !== null)
    yield {
      name: distribution.replace(/^./, (letter) => letter.toUpperCase()),
      lastMonth: DISTRIBUTION_ENDS.get(distribution),
      fix: 'Move to a newer release, one host at a time.',
    };
  const major = Number.parseInt(version, 10);
  yield {
    name: `Node.js ${major}`,
    lastMonth: NODE_ENDS.get(major),
    fix: 'Kornak\'s Debian package keeps the Node.js that it was built with. Build its next version with "npm run package -- --node download". If you installed Kornak with npm, update Node.js.',
  };
}

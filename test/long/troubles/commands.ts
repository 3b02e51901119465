// The table's rows that are a command. They need no systemd, so they run on the installed cluster.
import { describe, expect } from 'vitest';
import { InstalledCluster, installedMissing } from '../../../lab/installed/cluster.ts';
import { OPERATOR_DIR } from '../../../lab/installed/node.ts';
import type { BackupStatus } from '../../../src/features/repository/status.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { HAS_PGBACKREST } from '../../support/backups.ts';
import { api, DATA_DIR, type Node, Rig, type Roles, sql, untilShell, VOLUME_MB } from './rig.ts';
import { type Attempt, describeTable, type Operation } from './table.ts';
import type { Trouble } from './troubles.ts';

const CLUSTER_FILE = `backup: { repository: { path: ${OPERATOR_DIR}/backups }, schedule: { full: 'off', diff: 'off' } }`;
const IS_STOPPING = `! grep -qE '^(ready|standby)' ${DATA_DIR}/postmaster.pid`;
const SECRETS = '/etc/kornak/secrets';
const HANGS_AFTER_S = 90;

/** Returns the output if the command fails. It answers any question with yes. */
async function failureOf(node: Node, args: string): Promise<string | undefined> {
  const { code, stdout } = await node.try(`timeout ${HANGS_AFTER_S} kornakctl --strict-exit ${args} 2>&1`, 'y\n');
  expect(code, `"${args}" hangs: ${stdout}`).not.toBe(124);
  // Leave out the table of members, whose words could pass for a cause.
  return code === 0 ? undefined : stdout.replaceAll(/^[+|].*\n/gm, '');
}

/** To recover, it runs the first command that the hint quotes, exactly as printed. Unless that resumes the operation, it then repeats it. */
function command({ standby }: Roles, args: string): Pick<Attempt, 'run' | 'recover'> {
  return {
    run: () => failureOf(standby, args),
    async recover(message) {
      const hint = message.match(/hint: .*/g)?.at(-1) ?? '';
      expect.soft(hint, `this says what to run: ${message}`).toMatch(/"kornakctl |again|repeat/);
      const advised = /"kornakctl ([^"]+)"/.exec(hint)?.[1];
      // doctor's exit code describes the cluster, so only an error counts against a command.
      if (advised !== undefined) expect.soft((await failureOf(standby, advised)) ?? '').not.toMatch(/^error/im);
      if (advised?.includes('resume') !== true) expect(await failureOf(standby, args)).toBeUndefined();
    },
  };
}

const SWITCHOVER: Operation = {
  name: 'switchover',
  needsSpare: false,
  prepare: async (roles) => ({
    ...command(roles, 'switchover --force'),
    midway: () => untilShell(roles.primary, IS_STOPPING),
    verify: async ({ primary }) => expect(primary.name).not.toBe(roles.primary.name),
  }),
};

const ROLLING_RESTART: Operation = {
  name: 'rolling restart',
  needsSpare: true,
  async prepare(roles) {
    const isRestarted = `SELECT pg_postmaster_start_time() > '${new Date().toISOString()}'`;
    return {
      ...command(roles, 'restart shop --rolling --force --timeout 15'),
      midway: () => untilShell(roles.standby, IS_STOPPING),
      async verify({ primary, standby, spare }) {
        for (const node of [primary, standby, spare]) expect(await sql(node, isRestarted), node.name).toBe('t');
      },
    };
  },
};

/** Of the untroubled standby, which leaves the primary alone with the spare. */
const REINIT: Operation = {
  name: 'reinit',
  needsSpare: true,
  async prepare(roles) {
    const { standby } = roles;
    // A member keeps at most three old copies.
    await standby.run(`rm -rf ${DATA_DIR}.diverged-*; cd ${DATA_DIR}; install -o postgres /dev/null old-copy`);
    return {
      ...command(roles, `reinit shop ${standby.name} --force --wait`),
      midway: () => untilShell(standby, '[ $(pgrep -cx pg_basebackup) = 2 ]'),
      async verify() {
        expect(await standby.run(`ls ${DATA_DIR}`)).not.toContain('old-copy');
        expect(await sql(standby, 'SELECT count(*) FROM cold')).toBe('10000');
      },
    };
  },
};

const ROTATION: Operation = {
  name: 'password rotation',
  needsSpare: true,
  async prepare(roles) {
    const digest = `cat ${SECRETS}/{superuser,replication,rewind}.password | sha256sum`;
    const before = await roles.primary.run(`touch /run/began; ${digest}`);
    return {
      ...command(roles, 'secrets rotate --force'),
      midway: () => untilShell(roles.primary, `[ ${SECRETS}/rewind.password -nt /run/began ]`),
      async verify({ primary, standby, spare }) {
        const logIn = `for login in superuser:postgres replication:replicator rewind:rewinder; do
          PGPASSWORD=$(<${SECRETS}/\${login%:*}.password) psql -Xw -h ${primary.address} -c '' postgres \${login#*:}; done`;
        for (const node of [primary, standby, spare]) expect(await node.run(`${logIn}; ${digest}`)).not.toBe(before);
        expect(await standby.run('kornakctl secrets rotate --resume')).toContain('Not changed');
      },
    };
  },
};

const BACKUP: Operation = {
  name: 'backup',
  needsSpare: false,
  async prepare(roles) {
    const startMs = Date.now();
    return {
      ...command(roles, 'backup create'),
      midway: () => untilShell(roles.spare, "pgrep -f '[b]ackup:local'"),
      async verify({ primary }) {
        const { last_backup: backup } = await api<BackupStatus>(primary, '/kornak/backup/status');
        expect(Date.parse(backup?.finished_at ?? '')).toBeGreaterThan(startMs);
        await primary.run('kornakctl backup verify');
      },
    };
  },
};

async function createRig(): Promise<Rig> {
  const cluster = await InstalledCluster.create(CLUSTER_FILE, undefined, {
    volumeMB: VOLUME_MB,
    beforeBoot: async ({ dir }) => void (await runChecked(['install', '-d', '-o', 'postgres', `${dir}/backups`])),
  });
  const { nodes, app, password, dir } = cluster;
  return new Rig({ nodes, app, password, dir, remove: () => cluster.remove() });
}

export function describeCommands(...troubles: readonly Trouble[]): void {
  describe.skipIf(installedMissing() ?? !HAS_PGBACKREST)('under writes', () =>
    describeTable(createRig, [SWITCHOVER, BACKUP, REINIT, ROTATION, ROLLING_RESTART], troubles),
  );
}

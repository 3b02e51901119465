// Replaces the CA of a running cluster, while clients that verify certificates write through every proxy.
import { beforeAll, describe, expect, it } from 'vitest';
import { until } from '../../../../src/local/wait.ts';
import { DRILL } from '../../../support/drill.ts';
import { addressOf, type Client, type Installation, type SetupLab } from '../../../support/setup-lab.ts';

const NODES = [1, 2, 3];
const REPLACE = 'kornakctl setup replace-ca cluster.yml --force';
const STARTED = 'SELECT pg_postmaster_start_time()';
const LOGIN = `export PGUSER=app PGPASSWORD=$(cat shop.secrets/users/app.password) PGSSLMODE=verify-full PGSSLROOTCERT=client.crt
  PATH=$(echo /usr/lib/postgresql/*/bin):$PATH`;
/** On each proxy port, one session that lasts and a series of new ones. Unlike a list of hosts, one address hides no failure. */
const LOAD = `${LOGIN}; touch loading; insert='INSERT INTO load DEFAULT VALUES;'
  (for host in ${NODES.map(addressOf).join(' ')}; do for port in 5000 6432; do
    while [ -e loading ]; do echo "$insert"; sleep 0.2; done | psql -X -h $host -p $port &
    while [ -e loading ]; do psql -X -h $host -p $port -c "$insert" || date; sleep 1; done &
  done; done; wait; touch ended) </dev/null >>commits 2>>errors &`;

export function describeCaReplacement(installed: () => Installation): void {
  describe('replacing the CA', { timeout: 400_000 }, () => {
    let lab: SetupLab;
    let client: Client;
    let started: string;

    beforeAll(async () => {
      ({ lab, client } = installed());
      // A drill starts only if all members stream and all proxies are ready.
      await until('the cluster is healthy', () => lab.operator.run(`${DRILL} --dry-run --only switchover`), 90_000);
      await client.sql('CREATE TABLE load ()');
      started = await client.sql(STARTED);
      await lab.operator.run(`cp -r shop.secrets old; cp old/ca.crt client.crt; ${LOAD}`);
    }, 600_000);

    it('first changes nothing for clients that have only the old CA', async () => {
      await lab.operator.run(REPLACE);
      await lab.operator.run(`${LOGIN}; psql -h ${addressOf(1)} -c 'SELECT 1'`);
      expect(await lab.operator.run('grep -c BEGIN shop.secrets/ca.crt')).toBe('2');
    });

    it('finishes after an interruption, with no failed commit and no restart of PostgreSQL', async () => {
      await lab.operator.run('cp shop.secrets/ca.crt both.crt; mv both.crt client.crt');
      await lab.operator.run(`${REPLACE} --finish >progress 2>&1 &
      until grep -q '] pg1: reload kornak-pgbouncer' progress; do kill -0 $! || { cat progress >&2; exit 1; }; sleep 0.1; done
      kill -KILL $!`);
      const resume = 'kornakctl operations resume --dry-run -- cluster.yml 2>&1 || :';
      await expect.poll(() => lab.node(1).run(resume), { timeout: 60_000 }).toContain('setup replace-ca cluster.yml');
      await lab.operator.run(`${REPLACE} --finish; rm loading`);
      await until('the load has ended', async () => (await lab.operator.try('test -e ended')).code === 0, 30_000);
      expect(await lab.operator.run('cat errors')).toBe('');
      expect(await client.sql('SELECT count(*) FROM load')).toBe(await lab.operator.run('grep -c INSERT commits'));
      expect(await client.sql(STARTED)).toBe(started);
    });

    it('leaves nothing that trusts or uses the old CA', async () => {
      for (const address of NODES.map(addressOf)) {
        const etcd = (dir: string) =>
          lab.operator.try(`cd ${dir}/hosts/pg1
          etcdctl --cacert ~/client.crt --cert etcd.crt --key etcd.key --endpoints https://${address}:2379 --command-timeout 2s get a`);
        expect([(await etcd('shop.secrets')).code, (await etcd('old')).code]).toEqual([0, 1]);
        await lab.operator.run(`${LOGIN}; export PGSSLROOTCERT=shop.secrets/ca.crt
        for port in 5000 5001 5432 6432; do psql -h ${address} -p $port -c 'SELECT 1'; done`);
      }
      expect(await lab.operator.run('grep -c BEGIN shop.secrets/ca.crt')).toBe('1');
      expect(await lab.operator.run('kornakctl setup plan cluster.yml')).toContain('Nothing to change.');
    });

    it('can switch over afterwards', async () => {
      const standby = (await lab.members(1)).find(({ Role }) => Role.endsWith(' Standby'))?.Member;
      await lab.node(1).run(`kornakctl switchover --candidate ${standby} --force`);
      await client.sql('INSERT INTO load DEFAULT VALUES');
    });
  });
}

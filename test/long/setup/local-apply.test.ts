// A cluster that is installed without SSH, survives trouble on a node and gets a new CA. The tests build on each other.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { machinesMissing } from '../../../lab/machines/machines.ts';
import { type Client, clusterFile, SetupLab } from '../../support/setup-lab.ts';
import { describeBadNode } from './cases/bad-node.ts';
import { describeCaReplacement } from './cases/replace-ca.ts';

/** The cases ask the REST API and etcd from the operator's machine. */
const FILE = clusterFile([1, 2, 3], 'firewall: false');

describe.skipIf(machinesMissing())('kornakctl setup', { timeout: 600_000 }, () => {
  let lab: SetupLab;
  let client: Client;

  beforeAll(async () => {
    lab = await SetupLab.create(3);
  });
  afterAll(() => lab.remove());

  it('builds a cluster with --local on one machine after another', async () => {
    const applyOn = (node: number) =>
      lab.node(node).try(`cd /srv/lab; cat > c.yml; kornakctl setup apply c.yml --local pg${node} --force`, FILE);

    expect((await applyOn(2)).stderr).toContain('KN0808');
    for (const node of [1, 2, 3]) expect(await applyOn(node)).toMatchObject({ code: 0 });
    await lab.leader(3);
    const last = await applyOn(3);

    expect(last).toMatchObject({ code: 0 });
    expect(await lab.client(last.stdout).sql('SELECT session_user')).toBe('app');
    expect(await lab.etcdMembers(3)).toHaveLength(3);
  });

  // A host cannot see whether the others run an older release, so --local gives PgBouncer a query that works with any.
  it("changes only PgBouncer's password query from a control machine with the same files", async () => {
    await lab.operator.run('cp -a /srv/lab/shop.secrets .');
    const output = await lab.apply(FILE);
    client = lab.client(output);
    expect(output.match(/(?<=^ +)[-+]\w+/gm)).toEqual(['-auth_query', '+auth_query']);
    expect(output.match(/(?<=^ {3})pg\d: .*/gm)).toEqual([
      'pg1: let PgBouncer look up passwords in every database',
      ...[1, 2, 3].flatMap((node) => [
        `pg${node}: write 1 file${node === 1 ? '' : ', as on pg1'}`,
        `pg${node}: reload kornak-pgbouncer.service`,
      ]),
    ]);
    expect((await lab.plan(FILE)).stdout).toBe('Nothing to change.\n');
  });

  describeBadNode(() => ({ lab, client }));
  describeCaReplacement(() => ({ lab, client }));
});

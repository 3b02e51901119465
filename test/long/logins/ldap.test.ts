// The manual's LDAP recipe, on setup's files and with OpenLDAP. The tests build on each other.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { InstalledCluster, installedMissing, OTHER_APP_ADDRESS } from '../../../lab/installed/cluster.ts';
import type { InstalledNode } from '../../../lab/installed/node.ts';
import { programsMissing } from '../../../lab/process/programs-missing.ts';
import { launch, type Program } from '../../../src/local/process/launch.ts';
import { runChecked } from '../../../src/local/process/run.ts';
import { until } from '../../../src/local/wait.ts';

const HOST = 'ldap.example.com';
const PEOPLE = 'ou=people,dc=example,dc=com';
const PASSWORDS = { alice: 'looking-glass', bob: 'builder', carol: 'singer', search: 'open sesame' };
/** The manual advises against this form. */
const SEARCH_RULE = `hostssl all carol 10.0.0.0/24 ldap ldapscheme=ldaps ldapserver=${HOST} ldapbasedn="${PEOPLE}" ldapbinddn="uid=search,${PEOPLE}" ldapbindpasswd="${PASSWORDS.search}"`;

function recipe(language: 'sql' | 'yaml'): string {
  const section = readFileSync('docs/operate/audit.md', 'utf8').split('## Staff logins with LDAP')[1];
  return section?.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? expect.unreachable();
}

/** Runs on the second application machine. Its certificate is ldap.crt in the cluster's directory. */
async function startDirectory({ dir, otherApp }: InstalledCluster): Promise<Program> {
  const base = join(dir, 'ldap');
  const request = `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=${HOST} -addext subjectAltName=DNS:${HOST}`;
  await runChecked([...request.split(' '), '-keyout', `${base}.key`, '-out', `${base}.crt`]);
  const config = [
    ...['core', 'cosine'].map((name) => `include /etc/ldap/schema/${name}.schema`),
    `TLSCertificateFile ${base}.crt`,
    `TLSCertificateKeyFile ${base}.key`,
    'database ldif',
    `suffix ${PEOPLE}`,
    `directory ${base}`,
  ];
  mkdirSync(base);
  writeFileSync(`${base}.conf`, `${config.join('\n')}\n`);
  const people = Object.entries(PASSWORDS).map(
    ([name, password]) =>
      `dn: uid=${name},${PEOPLE}\nobjectClass: account\nobjectClass: simpleSecurityObject\nuid: ${name}\nuserPassword: ${password}\n`,
  );
  const input = [`dn: ${PEOPLE}\nobjectClass: organizationalUnit\nou: people\n`, ...people].join('\n');
  await runChecked(['slapadd', '-f', `${base}.conf`], { input });
  const slapd = ['slapd', '-d', 'stats', '-f', `${base}.conf`, '-h', `ldaps://${OTHER_APP_ADDRESS}`];
  const program = launch({
    command: [...otherApp.launchPrefix, ...slapd],
    logFile: `${base}.log`,
    orphanSignal: 'KILL',
  });
  await until('slapd has started', () => readFileSync(`${base}.log`, 'utf8').includes('slapd starting'));
  return program;
}

describe.skipIf(installedMissing() ?? programsMissing('slapd'))('staff logins with LDAP', { timeout: 120_000 }, () => {
  let cluster: InstalledCluster;
  let primary: InstalledNode;
  let directory: Program;

  /** The session's user, or the error. */
  const login = async (user: keyof typeof PASSWORDS, port: number, password = PASSWORDS[user]) => {
    const url = cluster.url(primary.address, port).replace('shop@', `${user}@`);
    const env = { PGPASSWORD: password };
    const { stdout, stderr } = await cluster.onApp(['psql', '-XAtw', '-c', 'SELECT session_user', url], { env });
    return (stdout + stderr).trim();
  };

  beforeAll(async () => {
    cluster = await InstalledCluster.create(`${recipe('yaml')}    - ${SEARCH_RULE}`);
    directory = await startDirectory(cluster);
    primary = await cluster.healthy();
    await primary.run(
      'kornakctl psql -- -v ON_ERROR_STOP=1',
      `${recipe('sql')}CREATE USER bob IN ROLE shop_ro; CREATE USER carol IN ROLE shop_ro;`,
    );
    for (const node of cluster.nodes) {
      await node.run(`echo ${OTHER_APP_ADDRESS} ${HOST} >> /etc/hosts`);
      await until(`${node.name} has the roles`, () => node.sql("SELECT 'carol'::regrole"));
    }
  }, 300_000);
  afterAll(() => cluster.remove(), 60_000);

  test("a login works only once the nodes trust the directory's certificate", async () => {
    expect(await login('alice', 5000)).toContain('LDAP authentication failed');
    for (const node of cluster.nodes) await node.run('cat ldap.crt >> /etc/ssl/certs/ca-certificates.crt');
    expect(await login('alice', 5000)).toBe('alice');
  });

  test.each([5432, 5000, 5001])('port %i admits only staff, and only with the right password', async (port) => {
    expect(await login('alice', port)).toBe('alice');
    expect(await login('alice', port, 'wrong')).toContain('LDAP authentication failed');
    expect(await login('bob', port)).toContain('password authentication failed');
  });

  test('the pooled port refuses staff, and admits the application', async () => {
    expect(await login('alice', 6432)).toContain('authentication failed');
    expect(await cluster.sql(cluster.url(primary.address, 6432), 'SELECT session_user')).toBe('shop');
  });

  test('a password that a person sets in PostgreSQL does not replace the directory', async () => {
    await primary.sql("SET ROLE alice; ALTER ROLE alice PASSWORD 'my-own'");
    expect(await login('alice', 5000, 'my-own')).toContain('LDAP authentication failed');
    expect(await login('alice', 6432, 'my-own')).toMatch(/^psql: error/);
    const { stderr } = await primary.try('PGPASSWORD=my-own psql -Xw -h 127.0.0.1 -U alice -c SELECT shop');
    expect(stderr).toContain('pg_hba.conf rejects connection');
  });

  test("a bind password is in PostgreSQL's log, but not in what Kornak shows", async () => {
    expect(await login('carol', 5000)).toBe('carol');
    expect(await login('carol', 5000, 'wrong')).toContain('LDAP authentication failed');
    expect(await primary.run('cat /var/lib/postgresql/*/shop.kornak/postgres.log')).toContain(PASSWORDS.search);
    const shown = await primary.run(`kornakctl logs --source postgres; kornakctl show-config; cat /var/log/kornak/*
      kornakctl doctor --bundle bundle.tar.gz || :; tar -xzOf bundle.tar.gz`);
    expect(shown).toContain('ldapbindpasswd=***');
    expect(shown.split('\n').filter((line) => line.includes('sesame'))).toEqual([]);
  });

  test('while the directory hangs, the cluster fails over and admits the application', async () => {
    process.kill(directory.id.pid, 'SIGSTOP');
    await primary.cut();
    primary = await cluster.healthy();
    process.kill(directory.id.pid, 'SIGCONT');
    expect(await login('alice', 5000)).toBe('alice');
  });
});

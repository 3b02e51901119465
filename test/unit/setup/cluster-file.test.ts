import { describe, expect, it } from 'vitest';
import { hostsWith } from '../../../src/setup/cluster-file/cluster-spec.ts';
import { clusterJsonSchema } from '../../../src/setup/cluster-file/json-schema.ts';
import { SAMPLE_FILE } from '../../../src/setup/cluster-file/sample-file.ts';
import { decode, refusalOf, specOf } from './fixtures.ts';

describe('the cluster file', () => {
  it('needs only a name and nodes', () => {
    const spec = specOf([1, 2, 3]);
    expect(spec.hosts.map(({ roles }) => roles.join())).toEqual(Array(3).fill('database,etcd,proxy'));
    expect(spec).toMatchObject({
      clients: ['10.0.0.0/24'],
      users: [{ name: 'app', database: 'app', access: 'owner' }],
    });
  });

  it.each([
    [[1], 1],
    [[1, 2, 3, 4], 3],
    [[1, 2, 3, 4, 5, 6], 5],
  ])('gives the nodes %j an etcd of %i', (nodes, size) => {
    expect(hostsWith('etcd', specOf(nodes).hosts)).toHaveLength(size);
  });

  it('opens no network by default for public addresses, or with an empty list', () => {
    expect(decode('cluster: a\nnodes: {b: 203.0.113.7}').clients).toEqual([]);
    expect(specOf([1], 'allowed_clients: []').clients).toEqual([]);
  });

  it('takes an empty list of proxies as none', () => {
    expect(hostsWith('proxy', specOf([1], 'proxy: {hosts: []}').hosts)).toEqual([]);
  });

  it('accepts the sample, also with every section uncommented', () => {
    expect(decode(SAMPLE_FILE).hosts).toHaveLength(3);
    const full = decode(SAMPLE_FILE.replaceAll(/^#(?=\w| {2})/gm, ''));
    expect(full.hosts).toHaveLength(8);
    expect(full).toMatchObject({ firewall: { admins: [] }, databases: ['shop'], ssh: { user: 'admin' } });
  });

  it.each([
    ['nodes: {a: 10.0.0.1, b: 10.0.0.2}', /even number of members \(a, b\)/],
    ['nodes: {a: 10.0.0.1, b: 10.0.0.2, c: 10.0.0.1}', /nodes\.c: .*same address as a.*line 2/],
    ['nodes: {a: "fd00::1", b: "FD00:0::1", c: 10.0.0.1}', /same address as a/],
    ['nodes: {a: db.example.com}', /nodes\.a\.address: .*must be an IP address/],
    ['nodes: {a: 127.0.0.1}', /other hosts can reach/],
    ['nodes: {"a b": 10.0.0.1}', /the name must start with a letter/],
    ['nodes: {db-1: 10.0.0.1, db_1: 10.0.0.2, c: 10.0.0.3}', /nodes\.db_1: .*replication slot db_1 with db-1/],
    ['nodes: {db.1: 10.0.0.1, b: 10.0.0.2, DB-1: 10.0.0.3}', /nodes\.DB-1: .*replication slot db_1 with db\.1/],
    ['nodes: {}', /at least one node/],
    ['node: {a: 10.0.0.1}', /node: is an unknown key; did you mean nodes\?/],
    ['nodes: {a: {adress: 10.0.0.1}}', /nodes\.a\.adress: .*did you mean address\?/],
  ])('refuses %s', (text, message) => {
    const problem = refusalOf(() => decode(`cluster: shop\n${text}`));
    expect(problem?.code).toBe('KN0801');
    expect(problem?.message).toMatch(message);
  });

  it.each([
    ['etcd: {hosts: [n1, n2]}', /etcd\.hosts: .*even number/],
    ['etcd: {hosts: [n1, n2, n4]}', /n4: is not one of the nodes/],
    ['etcd: {hosts: []}', /etcd\.hosts: .*no members/],
    ['etcd: {hosts: [n1], existing: {hosts: [e:2379]}}', /both hosts and existing/],
    ['proxy: {hosts: {n1: 10.0.0.9}}', /n1 already has the address 10.0.0.1/],
    ['firewall:', /write true or false/],
    ['proxy: {write_port: 5432}', /port 5432 is used twice/],
    ['allowed_clients: [10.0.0.0/33]', /must be an IP address or a network/],
    ['allowed_clients: [10.0.0.5/24]', /first address of the network/],
    ['postgresql: {parameters: {port: 5433}}', /is set by Kornak/],
    ['postgresql: {parameters: {max_connections: lots}}', /max_connections: lots: must be a whole number/],
    ['postgresql: {parameters: {wal_level: minimal}}', /wal_level: minimal: must be replica or logical/],
    ['postgresql: {parameters: {"work mem": 4MB}}', /not a valid parameter name/],
    ['postgresql: {data_dir: /var}', /absolute path below/],
    ['postgresql: {ssh: {port: 22}}', /the keys here are version, .*port/],
    ['users: {postgres: {database: app}}', /reserved/],
    ['users: {bob: {database: other}}', /not one of the databases/],
    ['backup: {repository: {pth: /b}}', /did you mean path\?/],
    ['backup: {retention: {full: 3}}', /backup: .*has no repository/],
    ['backup: {repository: {path: /b}, schedule: {full: often}}', /backup\.schedule\.full/],
    ['backup: {repository: {path: /b}, second: {repository: {path: /b/}}}', /same as the first/],
    [
      'backup: {repository: {path: /b}, passphrase: {secret: p}, second: {repository: {path: /c}}}',
      /second\.passphrase.*is required/,
    ],
    ['backup: {repository: {sftp: {host: h, path: /b, key: {secret: k}}}}', /sftp\.user.*is required/],
    ['alerts: {channels: [{pager: {}}]}', /exactly one of the keys/],
  ])('refuses %s', (section, message) => {
    expect(refusalOf(() => specOf([1, 2, 3], section))?.message).toMatch(message);
  });

  it.each([
    'backup: {repository: {path: /b}, passphrase: hunter2}',
    'backup: {repository: {s3: {bucket: b, key: hunter2}}}',
    'backup: {repository: {s3: {bucket: b, token: hunter2}}}',
    'backup: {second: {repository: {azure: {account: a, container: c, key: hunter2}}}}',
    'alerts: {channels: [{slack: {url: "https://example.com/hunter2"}}]}',
    'alerts: {channels: [{webhook: {url: "https://bob:hunter2@example.com/hook"}}]}',
    'alerts: {channels: [{webhook: {url: "https://hunter2@example.com/hook"}}]}',
    'alerts: {channels: [{webhook: {url: "https://example.com/hook?token=hunter2"}}]}',
    'alerts: {channels: [{webhook: {url: "https://example.com", headers: {Authorization: Bearer hunter2}}}]}',
    'alerts: {channels: [{webhook: {url: "https://example.com", headers: {X-Api-Key: hunter2}}}]}',
    'alerts: {channels: [{webhook: {url: "https://example.com", headers: {cookie: id=hunter2}}}]}',
    'etcd: {existing: {hosts: [e], password: hunter2}}',
  ])('refuses the secret in %s without repeating it', (section) => {
    const { message } = refusalOf(() => specOf([1], section)) ?? {};
    expect(message).toContain('{secret: NAME}');
    expect(message).not.toContain('hunter2');
  });

  it.each([
    '/var/lib',
    '/var/lib/postgresql',
    '/var/lib/postgresql/15/',
    '/var/lib/postgresql/15/main',
    '/var/lib/postgresql/17/main/shop',
  ])("refuses the data directory %s, which overlaps Debian's own cluster", (path) => {
    expect(refusalOf(() => specOf([1], `postgresql: {data_dir: ${path}}`))?.message).toMatch(
      /data_dir: .*Debian's own cluster/,
    );
  });

  it.each(['/var/lib/postgresql/15/main2', '/var/lib/postgresql/data', '/data/postgresql/15/main'])(
    'accepts the data directory %s',
    (path) => {
      expect(specOf([1], `postgresql: {data_dir: ${path}}`).postgres.dataDir).toBe(path);
    },
  );

  it.each([
    ['hostssl all all 10.1.0.0/16 scram', /no valid authentication method/],
    ['hostsll all all 10.1.0.0/16 md5', /must start with local, host/],
    ['hostssl all 10.1.0.0/16 md5', /TYPE DATABASE USER ADDRESS METHOD/],
    ['local all all', /local DATABASE USER METHOD/],
    ['local all all 10.1.0.0/16 md5', /no valid authentication method/],
    ['host all all 10.1.0.1 md5', /invalid address/],
    ['host all all 10.1.0.0/33 md5', /invalid address/],
    ['host all all 10.1.0/16 md5', /invalid address/],
    ['host all all all peer', /peer does not work with host/],
    ['host all all all cert', /cert does not work with host/],
    ['host all all all ldap ldapserver', /NAME=VALUE/],
    ['host all all all md5 \\', /backslash/],
    ['local all all peer\nhost all all all md4', /no valid authentication method/],
    ['include more.conf', /postgresql.version 16/],
    ['host all all all oauth issuer=x scope=y', /postgresql.version 18/],
  ])('refuses the pg_hba line %j', (line, reason) => {
    const { message } =
      refusalOf(() => specOf([1], `postgresql: {pg_hba: ['# first', ${JSON.stringify(line)}]}`)) ?? {};
    expect(message).toContain('postgresql.pg_hba.1');
    expect(message).toMatch(reason);
  });

  it.each([
    '',
    'local all all peer map=admins # a comment',
    'hostssl all all 10.1.0.0/16 scram-sha-256 clientcert=verify-full',
    'host all all 10.1.0.0 255.255.0.0 reject',
    'hostnossl "my #1 db",other +staff, @admins fd00::/64 md5',
    'hostssl\tall all .example.com cert',
    'host all all samenet ldap ldapserver=ldap.example.com ldapprefix="cn=" ldapsuffix=", dc=example, dc=com"',
    'host all all all oauth issuer=x scope=y',
    'include_dir "/etc/more rules"',
  ])('accepts the pg_hba line %j', (line) => {
    expect(specOf([1], `postgresql: {version: 18, pg_hba: [${JSON.stringify(line)}]}`).postgres.pgHba).toEqual([line]);
  });

  it.each([
    ['nofailovr: true', /tags\.nofailovr: .*did you mean nofailover\?/],
    ['nosync: maybe', /tags\.nosync: .*must be true or false/],
    ['failover_priority: high', /tags\.failover_priority: .*whole number/],
    ['replicatefrom: [a]', /tags\.replicatefrom: .*must be text/],
  ])('refuses the tag %s', (tag, message) => {
    expect(refusalOf(() => decode(`cluster: shop\nnodes: {a: {address: 10.0.0.1, tags: {${tag}}}}`))?.message).toMatch(
      message,
    );
  });

  it('keeps valid and custom tags as they are written', () => {
    const tags = { nofailover: false, nosync: 'on', sync_priority: 0, replicatefrom: 'b', zone: 'eu-1', rack: 4 };
    const spec = decode(`cluster: shop\nnodes: {a: {address: 10.0.0.1, tags: ${JSON.stringify(tags)}}}`);
    expect(spec.hosts[0]?.tags).toEqual(tags);
  });

  it('accepts a webhook without credentials, or with its credentials as secrets', () => {
    const webhook = {
      url: 'http://10.0.0.5:9000/alerts/@dba?team=db',
      headers: { 'X-Team': 'db', Authorization: { secret: 'hook' } },
    };
    expect(specOf([1], `alerts: ${JSON.stringify({ channels: [{ webhook }] })}`).alerts).toEqual({
      channels: [{ webhook }],
    });
  });

  it('has a JSON Schema that requires the two keys and allows no unknown ones', () => {
    expect(clusterJsonSchema()).toMatchObject({
      required: ['cluster', 'nodes'],
      additionalProperties: false,
      properties: { postgresql: { additionalProperties: false, properties: { version: { minimum: 13 } } } },
    });
  });
});

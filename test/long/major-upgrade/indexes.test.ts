// Which objects each kind of change affects, as read from real catalogs.
import { statfsSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { RunningOperation } from '../../../src/client/record/operation.ts';
import type { UpgradingMember } from '../../../src/features/upgrade/journal.ts';
import { type TextFacts, textFactsSql } from '../../../src/features/upgrade/check/text-support.ts';
import { affectedIn, type TextChanges } from '../../../src/postgres/jobs/collations/affected.ts';
import { IndexRebuild } from '../../../src/features/upgrade/indexes/rebuild.ts';
import { LoneServer, smallDisk, withQuery } from '../../support/lone-server.ts';
import { lacksVersion } from '../../support/major-upgrade.ts';

const SCHEMA = `create extension pg_trgm; create extension unaccent; create extension ltree;
  create function plain(text) returns text immutable language sql as $$ select public.unaccent($1) $$;
  create function nested(text) returns text immutable language plpgsql as $$ begin return public.plain($1); end $$;
  create table t (id int primary key, c text, icu text collate "de-x-icu", words tsvector, path ltree,
    low text collate "C" generated always as (lower(icu)) stored, constraint is_late check (icu > 'm'), constraint apart exclude (icu with =));
  create unique index sorted on t (icu);
  create index folded on t (md5(lower(icu)) collate "C");
  create index smallest on t (least(icu, c) collate "C");
  create index partial on t (id) where icu ilike 'a%';
  create index normal on t (normalize(c));
  create index wrapped on t (nested(c));
  create index search on t using gin (to_tsvector('english', c));
  create index paths on t using gist (path);
  create index on t (c); create index on t (icu text_pattern_ops); create index on t using hash (icu);
  create index on t (id) where icu = 'x'; create index on t using gin (c gin_trgm_ops);
  create table ranges (k text collate "de-x-icu") partition by range (k);
  create table lists (k text collate "de-x-icu") partition by list (k);
  create materialized view loud as select upper(icu) from t`;
const NONE = { from: 15, to: 17, icu: [], libc: [], dictionaries: [], unaccent: [] };

test.for([15, 18])('on PostgreSQL %i', async (version, { skip }) => {
  skip(lacksVersion(version), 'it is not installed');
  const server = await LoneServer.start(version, undefined, { archive_mode: 'off', jit: 'off' });
  await server.sql("create database shop template template0 locale 'C'");
  await withQuery({ ...server.target, database: 'shop' }, async (query) => {
    await query(SCHEMA);
    const names = async (more: Partial<TextChanges>) =>
      (await affectedIn(query, 'shop', { ...NONE, ...more }))
        .map(({ name }) => name)
        .toSorted()
        .join(', ');
    expect(await names({})).toBe('normal');
    expect(await names({ libc: ['shop'] })).toBe('normal');
    expect(await names({ icu: ['shop'] })).toBe(
      'apart, folded, is_late on t, loud, normal, partial, ranges, smallest, sorted, t.low',
    );
    expect(await names({ unaccent: ['shop'] })).toBe('normal, wrapped');
    expect(await names({ dictionaries: ['shop'] })).toBe('normal, search, t.words');
    expect(await names({ to: 18 })).toBe('normal, paths, search, t.words');
    const [facts] = (await query(textFactsSql(version))) as unknown as TextFacts[];
    expect(facts?.locales).toMatchObject([{ locale: { provider: 'icu', collate: 'de', encoding: 'UTF8' } }]);
    expect(Object.keys(facts?.files ?? {})).toEqual(expect.arrayContaining(['english.stop', 'unaccent.rules']));
  });
});

test.skipIf(process.getuid?.() !== 0)('an index is not rebuilt on a disk that it could fill', async () => {
  const disk = smallDisk(32);
  const server = await LoneServer.start(15, undefined, { archive_mode: 'off', jit: 'off' });
  await server.sql(`create tablespace small location '${disk}'`);
  await server.sql(`create table t as select md5(n::text) as c from generate_series(1, 20000) n;
    create index tight on t (normalize(c)) tablespace small; create index roomy on t (normalize(c))`);
  const { bavail, bsize } = statfsSync(disk);
  writeFileSync(`${disk}/filler`, Buffer.alloc(bavail * bsize - 2_000_000));
  const host = server.restoreHost();
  const keys = { read: () => ({ value: { version: 1, system_id: '1', changes: NONE } }), update: () => undefined };
  const rebuild = await IndexRebuild.open(
    { ...host, context: { ...host.context, keys } } as unknown as UpgradingMember,
    '1',
  );
  const child: RunningOperation['child'] = (_, work) => work({ signal: host.signal } as RunningOperation);
  const result = await rebuild?.concurrently({ child }, () => undefined);
  expect(result?.isComplete).toBe(false);
  expect(result?.notes.join()).toMatch(/^Rebuilt 1 index[^]*tight in database postgres: its disk has/);
});

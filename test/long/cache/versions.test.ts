// The list of buffers, compared with pg_buffercache's own view.
import { statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { listBuffers } from '../../../src/features/cache/list-buffers.ts';
import { decodePages } from '../../../src/features/cache/page-set.ts';
import { readLayout } from '../../../src/features/checksums/layout.ts';
import { sqlOn } from '../../../src/features/host/run-sql.ts';
import { localPlace } from '../../../src/postgres/sql/sql-places.ts';
import { PostgresBench, SETTINGS } from '../../support/postgres-member.ts';
import { binDirOf, describeVersions } from '../../support/postgres-versions.ts';

const settings = {
  ...SETTINGS,
  parameters: { ...SETTINGS.parameters, shared_buffers: '128MB', work_mem: '64kB', temp_file_limit: '0' },
};

describeVersions([13, 15, 17, 18, 19], 'the list of buffers on PostgreSQL %i', (version) => {
  it('names the pages of a locked table in a tablespace, and leaves nothing behind', async () => {
    const bench = new PostgresBench();
    onTestFinished(() => bench.close());
    const server = await bench.member('a', { binDir: binDirOf(version) ?? '' });
    await server.done({ kind: 'bootstrap', settings });
    await server.done({ kind: 'startPrimary', settings });
    const { dataDir } = server.options;
    const space = join(dirname(dataDir), 'space');
    const [wanted] = await server.sql(
      `set temp_file_limit = -1; copy (select where false) to program 'mkdir ${space}'`,
      `create tablespace space location '${space}'`,
      'create extension pg_buffercache; create table goods tablespace space as select generate_series(1, 100000)',
      'vacuum goods',
      `select pg_relation_filepath('goods') as path, array_agg(relblocknumber::int order by relblocknumber) as pages
        from pg_buffercache where relfilenode = pg_relation_filenode('goods') and relforknumber = 0`,
    );
    const holder = await server.connect();
    await holder.query('begin; lock goods');
    const sql = sqlOn(localPlace(server.options), 'test');
    const layout = await readLayout({ sql });
    const files = await sql({ timeoutMs: 30_000 }, (query) => listBuffers(query, layout)).finally(() => holder.end());
    expect(decodePages(files.find(({ path }) => path === wanted?.['path'])?.pages ?? '')).toEqual(wanted?.['pages']);
    expect(files.map(({ path }) => path)).toContain(`${String(wanted?.['path'])}_vm`);
    expect(files.filter(({ path, count }) => statSync(join(dataDir, path)).size < count * 8192)).toEqual([]);
    expect(await server.sql(`select from pg_proc where proname = 'buffers'`)).toEqual([]);
  });
});

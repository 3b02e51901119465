// A real server that logs in Russian, without an agent. With any locale but C, the variable LANGUAGE selects the language.
import { existsSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { LocalMember } from '../../../src/features/feature.ts';
import { unreadableLanguage } from '../../../src/features/health/facts/log-language.ts';
import { ErrorCounter } from '../../../src/features/history/record/errors.ts';
import { added } from '../../../src/features/history/series.ts';
import { until } from '../../../src/local/wait.ts';
import { LoneServer } from '../../support/lone-server.ts';

const lacksRussian = !existsSync('/usr/share/locale/ru/LC_MESSAGES/postgres-15.mo');

test.skipIf(lacksRussian).each(['stderr', 'csvlog', 'jsonlog'])(
  'errors in a Russian %s are counted',
  async (format) => {
    vi.stubEnv('LANGUAGE', 'ru');
    onTestFinished(() => void vi.unstubAllEnvs());
    const logging = { logging_collector: 'on', log_destination: format, log_line_prefix: '%m [%p] %q%u@%d %h ' };
    const server = await LoneServer.start(15, undefined, {
      ...logging,
      archive_mode: 'off',
      lc_messages: 'en_US.UTF-8',
    });
    const member: LocalMember = { ...server.restoreHost().member, stateDir: server.dir };
    await server.sql('create database "shop_тест"');
    const counter = new ErrorCounter(member);
    const taken = [] as ReturnType<ErrorCounter['take']>[];
    await until('the message has been repeated', async () => {
      await expect(server.sql('select total', 'shop_тест')).rejects.toThrow('столбец');
      await counter.read();
      taken.push(counter.take());
      return Object.keys(taken.at(-1)?.repeated ?? {}).length > 0;
    });
    const message = 'column "total" does not exist';
    expect(Object.keys(taken.at(-1)?.errors ?? {})).toEqual(['schema']);
    expect(added(taken.map(({ messages }) => messages))[`schema\t${message}`]).toBeGreaterThanOrEqual(5);
    expect(taken.at(-1)?.failed[0]).toEqual({
      statement: 'select total',
      database: 'shop_тест',
      kind: 'schema',
      message,
    });
    expect(await unreadableLanguage(member)).toBeUndefined();
    await server.sql("create database old template template0 encoding 'KOI8R' locale 'C'");
    expect(await unreadableLanguage(member)).toMatch(/lc_messages.*KOI8R/);
  },
);

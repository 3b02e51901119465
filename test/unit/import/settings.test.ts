import { expect, test } from 'vitest';
import {
  planSettings,
  type ServerSettings,
  type SettingsFacts,
  settingText,
} from '../../../src/features/import/adapt/settings-plan.ts';

const DEFAULTS = { search_path: '"$user", public', timezone: 'GMT', statement_timeout: '0', work_mem: '4MB' };

function server(configured: Record<string, string> = {}, stored: ServerSettings['stored'] = []): ServerSettings {
  const session = Object.entries({ ...DEFAULTS, ...configured }).map(([name, value]) => ({
    name,
    value,
    context: 'user',
    source: name in configured ? 'configuration file' : 'default',
  }));
  return { session, stored };
}

function plan(facts: Partial<SettingsFacts>) {
  const plain = {
    source: server(),
    here: server(),
    user: 'app',
    startup: [],
    rolesWithSchema: [],
    ownRoles: [],
    extensionSchemas: [],
  };
  const { carried, notes } = planSettings({ ...plain, ...facts });
  return { carried: carried.map(settingText), notes };
}

test('says nothing if sessions behave alike', () => {
  const source = server({ timezone: 'UTC', log_statement: 'ddl' });
  expect(plan({ source, here: server({ timezone: 'Etc/UTC' }) })).toEqual({ carried: [], notes: [] });
});

test("keeps the source's default time zone, but this cluster's limits and tuning", () => {
  expect(plan({ here: server({ timezone: 'Asia/Tokyo', statement_timeout: '1min', work_mem: '8MB' }) })).toEqual({
    carried: ['timezone = GMT'],
    notes: [expect.any(String), expect.stringContaining('not carried over: statement_timeout = 0; work_mem = 4MB')],
  });
});

test('finds the schema of each role that exists here, and names the other roles', () => {
  const source = server({ search_path: '"a, b",$user' });
  const { carried, notes } = plan({ source, rolesWithSchema: ['app', 'Clerk', 'batch'], ownRoles: ['Clerk'] });
  expect(carried).toEqual(['search_path = "a, b", "$user", "app"', 'search_path = "$user", "Clerk", public for Clerk']);
  expect(notes[1]).toContain('for batch');
});

test("a user's value wins over the database's, even if it is this cluster's default", () => {
  const stored = [
    { role: null, name: 'statement_timeout', value: '5s' },
    { role: 'app', name: 'statement_timeout', value: '0' },
  ];
  expect(plan({ source: server({}, stored) })).toEqual({
    carried: ['statement_timeout = 0'],
    notes: [expect.any(String), expect.stringContaining('other users have: statement_timeout = 5s')],
  });
});

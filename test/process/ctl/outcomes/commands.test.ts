// Exit code 0 means that the command did what was asked. So none may exit with 0 after a refusal, or without an answer.
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { COMMANDS } from '../../../../src/cli/commands.ts';
import type { CommandDefinition } from '../../../../src/ctl/command-definition.ts';
import { CTL_ERRORS } from '../../../../src/errors/ctl.ts';
import { ROWS, WITHOUT_PEER } from './rows.ts';
import { type Row, type Trouble, TroubledClusters } from './troubled-cluster.ts';

const clusters = new TroubledClusters();

beforeAll(() => {
  for (const [name, value] of Object.entries(clusters.environment)) vi.stubEnv(name, value);
});
afterAll(() => {
  vi.unstubAllEnvs();
  clusters.remove();
});

/** The names of the commands that are not declared to only read, whatever their options. */
function changing({ usage, declaration, subcommands = [], action }: CommandDefinition): readonly string[] {
  const [name = ''] = usage.split(' ');
  const ofOptions = Object.values(declaration.options ?? {}).map((it) =>
    typeof it === 'string' ? 'reads' : (it.placement ?? 'reads'),
  );
  const mayChange = action !== undefined && [declaration.placement, ...ofOptions].some((it) => it !== 'reads');
  return [...(mayChange ? [name] : []), ...subcommands.flatMap(changing).map((each) => `${name} ${each}`)];
}

test('each command that may change something has a row, or asks nobody', () => {
  const lines = ROWS.map(({ line }) => `${line.replace(/^-c \S+ /, '')} `);
  const withoutRow = COMMANDS.flatMap(changing).filter((name) => !lines.some((line) => line.startsWith(`${name} `)));
  expect(withoutRow.toSorted()).toEqual(Object.keys(WITHOUT_PEER).toSorted());
});

const CASES = ROWS.flatMap((row) => {
  const troubles: readonly Trouble[] = ['refusal', 'silence', ...(row.accepted ? (['abandonment'] as const) : [])];
  return troubles.map((trouble) => [row.line, trouble, row] as const);
});

async function expectFailure(_: string, trouble: Trouble, row: Row): Promise<void> {
  const { code, output, sent } = await clusters.run(row, trouble);
  expect(sent, output).toContain(row.sends);
  expect(code, output).not.toBe(0);
  expect(output).not.toContain(CTL_ERRORS.internal.code);
}

/** As root, it changes the rights of this process for a moment. */
const isPsql = ([line]: (typeof CASES)[number]): boolean => line.includes(' psql ');

test.each(CASES.filter(isPsql))('kornakctl %s fails after %s', expectFailure);
test.concurrent.each(CASES.filter((it) => !isPsql(it)))('kornakctl %s fails after %s', expectFailure, 60_000);

import { expect, test } from 'vitest';
import { planId, planLines } from '../../../src/setup/plan/plan-text.ts';
import { printPlan } from '../../../src/setup/reconcile/plan-and-apply.ts';
import { FakeTerminal } from '../ctl/a-session.ts';
import { bareHosts, planFor, running, specOf } from './fixtures.ts';

const SPEC = specOf([1, 2, 3], 'backup: {repository: {path: /mnt/backups}}\nfirewall: {public_ports: []}');
const FIRST = { ...planFor(SPEC, bareHosts(SPEC)), notes: ['take care'] };

function printed(plan, { isOutputTerminal = true, verbose = false } = {}) {
  const terminal = Object.assign(new FakeTerminal(), { isOutputTerminal });
  printPlan({ plan, summary: ['Warning: mind this'], base: { spec: SPEC } }, { verbose }, terminal);
  return terminal.outLines;
}

test('the first plan fits a screen of 24 by 80, with its warnings and its id', () => {
  const lines = printed(FIRST);
  expect(lines.reduce((rows, line) => rows + Math.ceil(line.length / 80), 0)).toBeLessThan(24);
  expect(lines.join('\n')).toMatch(new RegExp(`n1, n2, n3: stop.*take care.*mind this.*${planId(FIRST)}`, 's'));
});

test.each([{ isOutputTerminal: false }, { verbose: true }])('with %j, nothing is left out', (options) => {
  expect(printed(FIRST, options)).toEqual(expect.arrayContaining(planLines(FIRST, false)));
});

test('restarts, removals and removed lines are never folded', () => {
  const after = specOf([1, 2, 4]);
  const plan = planFor(after, running(SPEC, after));
  const harmful = planLines(plan, false)
    .map((line) => line.replace(/^ *(n\d: )?/, '').replaceAll('.service', ''))
    .filter((line) => /^(restart|remove|delete|drop|if it is|stop and disable kornak|-)/.test(line));
  expect(harmful.join('\n')).toMatch(/(?=.*^restart)(?=.*^remove)(?=.*^delete \/)/ms);
  const short = printed(plan).join('\n').replaceAll('.service', '');
  expect(harmful.filter((line) => !short.includes(line))).toEqual([]);
});

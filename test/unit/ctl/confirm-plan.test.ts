import { expect, test } from 'vitest';
import { confirmCurrentPlan, confirmPlan } from '../../../src/ctl/confirm-plan.ts';
import { CTL_ERRORS } from '../../../src/errors/ctl.ts';
import { aSession } from './a-session.ts';

const declined = CTL_ERRORS.declined({ action: 'reload' });
const PLAN = { lines: ['step'], document: { steps: 1 }, action: 'reload', question: 'Reload?', declined };

test.each([
  { flags: {}, proceeds: true, text: 'step', talkLines: [], isAsked: true },
  { flags: { force: true }, proceeds: true, text: 'step', talkLines: [], isAsked: false },
  {
    flags: { dryRun: true, force: true },
    proceeds: false,
    text: 'step\nDry run: would reload',
    talkLines: [],
    isAsked: false,
  },
  { flags: { json: true }, proceeds: true, text: '', talkLines: ['step'], isAsked: true },
  { flags: { json: true, force: true }, proceeds: true, text: '', talkLines: [], isAsked: false },
  { flags: { json: true, dryRun: true }, proceeds: false, text: '{"plan":{"steps":1}}', talkLines: [], isAsked: false },
])('with $flags, the plan is carried out: $proceeds', async ({ flags, ...expected }) => {
  const { terminal } = aSession({ answers: ['y'] });
  const proceeds = await confirmPlan(PLAN, flags, terminal);
  const { text, talkLines, questions } = terminal;
  expect({ proceeds, text, talkLines, isAsked: questions.length > 0 }).toEqual(expected);
});

test("a refusal is the command's error, if it has one", async () => {
  const { terminal } = aSession({ answers: ['n', 'n'] });
  await expect(confirmPlan(PLAN, {}, terminal)).rejects.toMatchObject({ problem: declined });
  expect(await confirmPlan({ declined: undefined }, {}, terminal)).toBe(false);
});

test('"y" does not replace an answer that must be typed', async () => {
  const { terminal } = aSession({ answers: ['y', 'shop'] });
  await expect(confirmPlan({ answer: 'shop', declined }, {}, terminal)).rejects.toMatchObject({ problem: declined });
  expect(await confirmPlan({ answer: 'shop', declined }, {}, terminal)).toBe(true);
});

test.each([
  { name: 'only a figure differs', plans: ['pg2 loses 5 MB', 'pg2 loses 7.5 MB'], flags: {}, questions: 1 },
  { name: 'it names another member', plans: ['clone node-2', 'clone node-3', 'clone node-3'], flags: {}, questions: 2 },
  { name: 'it is forced', plans: ['clone pg2'], flags: { force: true }, questions: 0 },
])('a plan that is read again needs $questions answers if $name', async ({ plans, flags, questions }) => {
  const { terminal } = aSession({ answers: ['y', 'y'] });
  const unread = [...plans];
  const read = () => Promise.resolve(unread.shift() ?? 'read too often');
  expect(await confirmCurrentPlan(read, (line) => ({ lines: [line], declined }), flags, terminal)).toBe(plans.at(-1));
  expect(terminal.questions).toHaveLength(questions);
});

import { expect, test } from 'vitest';
import { ERROR_AREAS } from '../../../src/errors/catalog.ts';
import { defineError, formatProblem } from '../../../src/errors/problem.ts';

const templatesOf = ({ errors }) => Object.values(errors).map(({ template }) => template);

test('no code is used twice', () => {
  const codes = ERROR_AREAS.flatMap(templatesOf).map(({ code }) => code);
  expect(codes.filter((code, at) => codes.indexOf(code) !== at)).toEqual([]);
});

test.each(ERROR_AREAS)('every error in "$title" has a code of its area, a message and a hint', (area) => {
  const isComplete = ({ code, message, hint }) =>
    /^KN\d{4}$/.test(code) && code.startsWith(area.prefix) && message && hint;
  expect(templatesOf(area).filter((template) => !isComplete(template))).toEqual([]);
});

const noMember = defineError({ code: 'KN2999', message: 'no member {name}', hint: 'choose one of {names}' });

test('an error is shown with its code and its hint', () => {
  expect(formatProblem(noMember({ name: 'x', names: 'a, b' }))).toBe(
    'error KN2999: no member x\n  hint: choose one of a, b',
  );
});

test('a value that looks like a placeholder stays as it is', () => {
  expect(noMember({ name: '{names} $&', names: 'a' }).message).toBe('no member {names} $&');
});

test("Patroni's own line stays unchanged", () => {
  const fixed = defineError({ code: 'KN2998', message: 'No member', hint: 'name one', isPatroniText: true });
  expect(formatProblem(fixed()).split('\n')).toEqual(['Error: No member', '  code: KN2998', '  hint: name one']);
});

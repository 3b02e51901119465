// The backup errors whose advice depends on the repository. The code that raises one does not know which repository it works on.
import {
  defineError,
  type ErrorDefinition,
  type ErrorTemplate,
  fill,
  hintTemplate,
  type Placeholders,
  type Problem,
} from '../problem.ts';

/** How a hint names each repository: `{repoOption}` in a command, and `{repoSection}` in a setting. */
export const REPOSITORY_WORDS = {
  first: { repoOption: '', repoSection: '' },
  second: { repoOption: ' --repo second', repoSection: '.second' },
} as const;

type RepositoryWord = keyof typeof REPOSITORY_WORDS.first;

/** It has the values that its hint needs. */
export interface RepositoryProblem extends Problem {
  /** The backup that it is about. */
  readonly label?: string | undefined;
  /** The name under which that backup is kept. */
  readonly name?: string | undefined;
}

/** The error has the hint for the first repository. Apart from the words above, a hint may use only `{label}` and `{name}`. */
export function defineRepositoryError<const Message extends string, const Hint extends string>(
  template: ErrorTemplate<Message, Hint>,
): ErrorDefinition<Exclude<Placeholders<Message> | Placeholders<Hint>, RepositoryWord>> {
  const plain = defineError(template as ErrorTemplate<'{repoOption}'>);
  const create = (values: Readonly<Record<string, string | number | bigint>> = {}): RepositoryProblem => ({
    ...plain({ ...values, ...REPOSITORY_WORDS.first }),
    ...('label' in values && { label: String(values['label']) }),
    ...('name' in values && { name: String(values['name']) }),
  });
  return Object.assign(create, { code: template.code, template });
}

/** Undefined if the advice is the same for both repositories. A stored problem may lack its values. */
export function secondHint(template: ErrorTemplate, problem: RepositoryProblem): string | undefined {
  const { label = 'LABEL', name = 'NAME' } = problem;
  const hint = hintTemplate(template);
  return hint.includes('{repoOption}') ? fill(hint, { label, name, ...REPOSITORY_WORDS.second }) : undefined;
}

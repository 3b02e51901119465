/** `KN` and four digits. The first digit is the area, or the first two for a feature. A released code keeps its meaning and is never reused. */
export type ErrorCode = `KN${number}`;

/** One occurrence of an error from the catalog. Code branches on `code`, never on the text. */
export interface Problem {
  readonly code: ErrorCode;
  /** What happened. */
  readonly message: string;
  /** What to do about it. */
  readonly hint: string;
  /** The message is fixed by compatibility with Patroni, and must be shown unchanged. */
  readonly isPatroniText?: true;
}

/** A catalog entry. `{name}` in the message or the hint is a placeholder. */
export interface ErrorTemplate<Message extends string = string, Hint extends string = string> {
  readonly code: ErrorCode;
  readonly message: Message;
  readonly hint: Hint;
  /** What the reference says if the hint is only a placeholder. */
  readonly advice?: string;
  readonly isPatroniText?: true;
}

export type Placeholders<Text extends string> = Text extends `${string}{${infer Name}}${infer Rest}`
  ? Name | Placeholders<Rest>
  : never;

type Arguments<Name extends string> = [Name] extends [never]
  ? []
  : [values: Readonly<Record<Name, string | number | bigint>>];

/** Call it with the values of its placeholders to get a `Problem`. */
export interface ErrorDefinition<Name extends string = never> {
  (...values: Arguments<Name>): Problem;
  readonly code: ErrorCode;
  readonly template: ErrorTemplate;
}

/** These take names from a database, which may contain line breaks. Directly after a colon, a placeholder is a list of lines. */
const NAMES = /^((name|database|role|table|slot|extension|object)s?|user|owner|newName|oldName)$/;

/** Values are inserted once and not scanned again, so braces in a user's text stay as they are. */
export function fill(text: string, values: Readonly<Record<string, string | number | bigint>> = {}): string {
  return text.replaceAll(/\{(\w+)\}/g, (placeholder, name: string, at: number) => {
    const value = String(values[name] ?? placeholder);
    return NAMES.test(name) && text[at - 1] !== ':' ? value.replaceAll('\n', '\\n') : value;
  });
}

let replacedHints: Readonly<Record<ErrorCode, string>> = {};

/** A program calls this as it starts, if the way it was installed needs other advice. No decision reads a hint. */
export function replaceHints(hints: Readonly<Record<ErrorCode, string>>): void {
  replacedHints = hints;
}

/** With its placeholders. */
export function hintTemplate({ code, hint }: ErrorTemplate): string {
  return replacedHints[code] ?? hint;
}

export function defineError<const Message extends string, const Hint extends string>(
  template: ErrorTemplate<Message, Hint>,
): ErrorDefinition<Placeholders<Message> | Placeholders<Hint>> {
  const { advice: _, ...shown } = template;
  const create = (values?: Readonly<Record<string, string | number | bigint>>): Problem => ({
    ...shown,
    message: fill(template.message, values),
    hint: fill(hintTemplate(template), values),
  });
  return Object.assign(create, { code: template.code, template });
}

/** For a terminal. */
export function formatProblem({ code, message, hint, isPatroniText }: Problem): string {
  const first = isPatroniText === true ? `Error: ${message}\n  code: ${code}` : `error ${code}: ${message}`;
  return `${first}\n  hint: ${hint}`;
}

/** The fields of a log line or a JSON response whose text is the problem's message. */
export function problemFields({ code, hint }: Problem): { readonly code: ErrorCode; readonly hint: string } {
  return { code, hint };
}

/** Something to know before an operation runs. It does not prevent it. */
export type Warning = Pick<Problem, 'message'> & Partial<Problem>;

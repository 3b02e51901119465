// Figures and names in the sentences of a report.
import { type ClientName, clientOf, OTHER_APPLICATIONS } from '../details.ts';
import type { Series } from '../model.ts';
import { added, top, total } from '../series.ts';

/** Three significant digits, as in 12,300. Intl would first load its locale data, which slows the command noticeably. */
export function countText(value: number): string {
  const text = String(Number(value.toPrecision(3)));
  return value < 1 ? text : text.replaceAll(/\B(?=(\d{3})+$)/g, ',');
}

/** Formats an average or an estimate as a rounded number. */
export function roughText(value: number): string {
  return countText(value < 10 ? Math.round(value * 10) / 10 : Math.round(value));
}

export function upFrom(before: number | undefined, format = roughText): string {
  return before === undefined ? '' : `, up from ${format(before)}`;
}

export function percentText(share: number): string {
  return `${Math.round(100 * share)}%`;
}

export function clientText({ application, user }: Pick<ClientName, 'application' | 'user'>): string {
  return application === '' || application === OTHER_APPLICATIONS
    ? `the user ${user}`
    : `the application ${application}`;
}

export interface Leading {
  /** From `clientText`. */
  readonly name: string;
  readonly value: number;
  readonly before: number;
}

/** The application, or else the user, that accounts for most of the growth of a series by `clientKey`. */
export function leadingClient(now: Series = {}, before: Series = {}): Leading | undefined {
  const namings = [clientText, ({ user }: ClientName) => clientText({ application: '', user })];
  const leaders = namings.flatMap((nameOf) => {
    const [values, earlier] = [now, before].map((series) =>
      added(Object.entries(series).map(([key, value]) => ({ [nameOf(clientOf(key))]: value }))),
    );
    const all = Object.entries(values ?? {}).map(([name, value]) => ({ name, value, before: earlier?.[name] ?? 0 }));
    return top(all, (it) => it.value - it.before, 1);
  });
  return leaders.find((it) => it.value > it.before && it.value - it.before >= (total(now) - total(before)) / 2);
}

export function capitalized(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function sentences(...parts: readonly (string | false | undefined)[]): string {
  return parts.filter(Boolean).join(' ');
}

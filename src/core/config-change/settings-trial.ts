// The results of testing PostgreSQL settings before they are applied, and which member tests them first (docs/adr/0024).
import type { ClusterView, Member } from '../model/cluster.ts';

/** The check that produced a result. */
export type Means =
  | 'rules'
  | 'catalogue'
  | 'postgres -C'
  | 'files'
  | 'addresses'
  | 'memory'
  | 'scratch start'
  | 'huge pages';

export interface TrialLine {
  readonly means: Means;
  /** corrected: one parameter is not applied as written. refused: no part of the change is applied. */
  readonly outcome: 'passed' | 'skipped' | 'corrected' | 'refused';
  /** Without secrets. */
  readonly text: string;
}

export function trialLineToText({ means, outcome, text }: TrialLine): string {
  return [means, outcome, text].filter((part) => part !== '').join(': ');
}

/** The running replica that tests a change first, preferably not a synchronous standby. Every member computes the same one. */
export function firstToTry({ members, leader, sync }: ClusterView): Member | undefined {
  const able = members.filter(
    ({ name, data }) => name !== leader?.name && data.state === 'running' && data.kornak?.settings !== undefined,
  );
  return able.find(({ name }) => !sync.value.voters.includes(name)) ?? able[0];
}

export type Turn =
  | { readonly kind: 'go' }
  | { readonly kind: 'wait'; readonly first: string }
  | { readonly kind: 'refused'; readonly why: string };

/** Whether this member may test the current revision of /config. */
export function turnOf(view: ClusterView, me: string): Turn {
  const first = firstToTry(view);
  const reported = first?.data.kornak?.settings;
  if (first === undefined || reported === undefined || first.name === me) return { kind: 'go' };
  if (reported.revision < view.config.revision) return { kind: 'wait', first: first.name };
  if (reported.refused === undefined) return { kind: 'go' };
  return { kind: 'refused', why: `${first.name} tried it first, and refused it` };
}

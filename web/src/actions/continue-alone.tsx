// The way out while commits wait for a standby.
import { Card } from '../components/layout.tsx';
import type { Overview } from '../protocol.ts';
import { ActionButton } from './dialog.tsx';

export const ALONE_TEXT =
  'Start or repair a replica, and commits resume by themselves. If that takes too long, let the primary commit without a standby. Commits then have one copy.';

export function ContinueAloneButton({ overview: { leader = '' } }: { readonly overview: Overview }) {
  return (
    <ActionButton
      action={{ kind: 'continue-alone', leader }}
      title={`Let ${leader} continue alone`}
      verb="Continue alone"
    >
      Continue alone…
    </ActionButton>
  );
}

export function ContinueAloneCard({ overview }: { readonly overview: Overview }) {
  return (
    <Card title="Commits wait for a standby" aside={<ContinueAloneButton overview={overview} />}>
      <p>{ALONE_TEXT}</p>
    </Card>
  );
}

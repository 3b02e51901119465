import type { AgentSilence } from '../../core/model/agent-silence.ts';
import type { PeerAnswer } from '../../core/model/observation.ts';
import type { PeerAddress } from '../../core/model/plan.ts';
import { unknown } from '../../core/model/seen.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Peers } from '../../ports/peers.ts';
import { BUDGETS } from '../budgets.ts';

/** The interval between checks of an agent that answers. It is just below two of the leader's cycles. */
const EVERY_MS = 1_900;
/** The same after a failure. */
const RETRY_MS = 500;

interface Checked {
  /** Infinity while a check is running. */
  dueMs: number;
  failed: (AgentSilence & { readonly firstMs: number }) | undefined;
}

/** The leader's routine checks of its standbys' agents. Unlike a probe, a check starts a cycle only if it fails. */
export class AgentChecks {
  private readonly parts: {
    readonly peers: Pick<Peers, 'probe'>;
    readonly clock: Clock;
    readonly wake: (reason: string) => void;
  };
  private checked = new Map<string, Checked>();

  constructor(parts: AgentChecks['parts']) {
    this.parts = parts;
  }

  silences(): ReadonlyMap<string, AgentSilence> {
    return new Map([...this.checked].flatMap(([name, { failed }]) => (failed === undefined ? [] : [[name, failed]])));
  }

  /** Starts the checks that are due, and forgets all other members. */
  keep(members: readonly PeerAddress[] = []): void {
    const before = this.checked;
    this.checked = new Map();
    for (const member of members) {
      const checked = before.get(member.name) ?? { dueMs: -Infinity, failed: undefined };
      this.checked.set(member.name, checked);
      if (this.parts.clock.bootMs() >= checked.dueMs) void this.check(member, checked);
    }
  }

  private async check({ name, apiUrl }: PeerAddress, checked: Checked): Promise<void> {
    const { peers, clock, wake } = this.parts;
    const askedMs = clock.bootMs();
    checked.dueMs = Infinity;
    const answer: PeerAnswer = await peers
      .probe(apiUrl, BUDGETS.probe)
      .catch((error: unknown) => unknown(String(error)));
    if (answer.kind === 'seen' || answer.hasAgentAnswered === true) {
      checked.dueMs = askedMs + EVERY_MS;
      checked.failed = undefined;
      return;
    }
    const { firstMs = clock.bootMs(), isHung = true } = checked.failed ?? {};
    checked.dueMs = askedMs + RETRY_MS;
    checked.failed = { firstMs, forMs: clock.bootMs() - firstMs, isHung: isHung && answer.wasConnected === true };
    wake(`the agent of ${name} does not answer`);
  }
}

// Reads the startup facts hourly, because that opens every enabled unit of the machine.
import type { ConditionName } from '../health/catalog.ts';
import type { StartupFacts } from '../health/facts/startup.ts';
import { sharedSettings } from '../health/shared-settings.ts';
import { verdictOf } from '../health/verdict.ts';

const INTERVAL_MS = 3_600_000;
const WATCHED: readonly ConditionName[] = ['competing_service', 'old_debian_cluster', 'hba_invalid'];

export class StartupWatch {
  #facts: StartupFacts | undefined;
  #dueMs = -Infinity;

  get facts(): StartupFacts | undefined {
    return this.#facts;
  }

  /** Makes the next `refresh` read. */
  expire(): void {
    this.#dueMs = -Infinity;
  }

  /** A problem or a gap is read again each time, so that an alert is confirmed before it fires, and ends soon after the repair. */
  async refresh(nowMs: number, read: () => Promise<StartupFacts>): Promise<void> {
    if (nowMs < this.#dueMs) return;
    const facts = await read();
    // A server that an invalid file keeps from starting cannot be asked about that file.
    this.#facts = { ...facts, hba: facts.hba ?? this.#facts?.hba ?? null };
    this.#dueMs = isSound(facts) ? nowMs + INTERVAL_MS : nowMs;
  }
}

function isSound(startup: StartupFacts): boolean {
  const snapshot = { cluster: '', nowMs: 0, limits: sharedSettings(undefined), members: [{ name: '', startup }] };
  const { findings, covers } = verdictOf(snapshot, WATCHED);
  return findings.length === 0 && WATCHED.every((alert) => covers({ alert, member: '' }));
}

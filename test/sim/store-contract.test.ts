// The simulated etcd must pass the same contract tests as the real one.
import { Network } from '../../sim/network.ts';
import { StoreClient } from '../../sim/keystore/client.ts';
import { StoreServer } from '../../sim/keystore/server.ts';
import { Agenda } from '../../sim/time/agenda.ts';
import { Chance } from '../../sim/time/chance.ts';
import { Machine } from '../../sim/time/machine.ts';
import { Process } from '../../sim/time/process.ts';
import { Settler } from '../../sim/time/settler.ts';
import { Trace } from '../../sim/time/trace.ts';
import { storeContract } from '../contract/store/contract.ts';
import type { StoreHarness } from '../contract/store/harness.ts';

/** Far longer than anything in the contract takes. */
const PATIENCE_MS = 60_000;

class VirtualStore {
  readonly agenda = new Agenda();
  readonly settler = new Settler();
  readonly network = new Network(this.agenda, new Chance(1));
  readonly server = new StoreServer(this.agenda, new Chance(2), new Trace(false, () => 0), () => undefined);
  readonly process = new Process(new Machine('ada', this.agenda, new Chance(3), 1), () => this.settler.touch());

  client(): StoreClient {
    return new StoreClient(this.server, this.process, this.network, {
      lostAnswerRate: () => 0,
      renewed: () => undefined,
      refused: () => undefined,
      unknown: () => undefined,
      called: () => this.settler.touch(),
    });
  }

  /** Runs events until the condition is true. Returns false if it is not true within `lengthMs`. */
  async advance(lengthMs: number, condition: () => boolean): Promise<boolean> {
    const untilMs = this.agenda.nowMs + lengthMs;
    // This event marks the end, so that time passes even if nothing else happens.
    const end = this.agenda.after(lengthMs, () => undefined);
    await this.settle();
    while (!condition() && end.fire !== undefined && this.agenda.step(untilMs)) await this.settle();
    return condition();
  }

  private async settle(): Promise<void> {
    this.settler.touch();
    await this.settler.settle();
  }
}

async function virtualHarness(): Promise<StoreHarness> {
  const store = new VirtualStore();
  const until = async (what: string, condition: () => boolean): Promise<void> => {
    if (!(await store.advance(PATIENCE_MS, condition))) throw new Error(`not within ${PATIENCE_MS} ms: ${what}`);
  };
  return {
    hasVirtualTime: true,
    client: () => store.client(),
    bootMs: () => store.process.machine.bootMs(),
    async answer(call) {
      let isAnswered = false;
      const noted = call.finally(() => (isAnswered = true));
      await until('an answer', () => isAnswered);
      return noted;
    },
    until,
    async elapse(ms) {
      await store.advance(ms, () => false);
    },
    async compact() {
      store.server.state.compactedAt = store.server.state.revision;
    },
    async freeze() {
      store.server.stop('silent');
    },
    async shutDown() {
      store.server.stop('down');
    },
    async heal() {
      store.server.heal();
      await until('etcd is up', () => store.server.mode === 'up');
    },
    async dispose() {},
  };
}

storeContract('the simulated etcd', virtualHarness);

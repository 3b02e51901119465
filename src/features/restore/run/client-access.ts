// Restored data has the roles of its own time, or of another cluster. This repairs those of PgBouncer and the probe, and tries the endpoints.
import { reasonOf } from '../../../core/basics/thrown.ts';
import { requestRun } from '../../probe/request.ts';
import type { ProbeRun } from '../../probe/status.ts';
import { type Instance, readView } from '../../copies/instance.ts';
import type { RestoreOutcome } from '../status.ts';

export class ClientAccess {
  readonly #local: Instance;
  #repairs: ProbeRun['repairs'] = [];

  constructor(local: Instance) {
    this.#local = local;
  }

  /** Applications need not wait until the replicas are rebuilt. `verify` repeats this, and reports a failure. */
  async repair(): Promise<void> {
    this.#repairs = (await this.#request(false).catch(() => undefined))?.repairs ?? [];
  }

  /** Never rejects: the data is restored, whatever the result. */
  async verify(): Promise<Pick<RestoreOutcome, 'probe' | 'probe_error'>> {
    try {
      const run = await this.#request(true);
      return { probe: { ...run, repairs: [...this.#repairs, ...run.repairs] } };
    } catch (error) {
      return { probe_error: reasonOf(error) };
    }
  }

  async #request(probe: boolean): Promise<ProbeRun> {
    const { context } = this.#local;
    return requestRun(context, { cluster: context.scope, view: await readView(this.#local) }, { repair: true, probe });
  }
}

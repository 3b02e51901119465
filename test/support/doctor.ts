// Runs doctor on a real cluster, and follows its advice as an operator would.
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { DoctorReport, Finding } from '../../src/features/monitor/doctor/report.ts';
import { KORNAK } from '../../src/local/cluster/product.ts';
import { run } from '../../src/local/process/run.ts';
import { PASSWORDS, until } from './kornak-cluster.ts';

export const API_LOGIN = { username: 'operator', password: 'ap1-s3cret' };
/** Members' files get their credentials from here, because the lab writes the rest of `restapi`. */
export const WITH_API_LOGIN = { restapi: { authentication: API_LOGIN } };

const WITHIN_MS = 45_000;
/** Each run starts kornakctl and inspects every member, which would slow down the change that a test waits for. */
const PAUSE_MS = 1_000;
const EXIT_CODES = { ok: 0, warning: 1, critical: 2 };

export class Doctor {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
  }

  async report(...flags: readonly string[]): Promise<DoctorReport> {
    const { code, stdout, stderr } = await run(KORNAK.ctl(this.#file, 'doctor', '--json', ...flags));
    if (stdout === '') throw new Error(`doctor exited with ${code}: ${stderr}`);
    const report = JSON.parse(stdout) as DoctorReport;
    expect(code).toBe(EXIT_CODES[report.status]);
    return report;
  }

  /** Waits for the finding, and for its summary or evidence to match `text`. */
  async finds(id: string, text = /./): Promise<Finding> {
    const matches = (each: Finding): boolean =>
      each.id === id && text.test([each.summary, ...each.evidence].join('\n'));
    return this.#until(`doctor reports ${id}`, ({ findings }) => findings.find(matches));
  }

  async findsNothing(): Promise<void> {
    await this.#until(
      'doctor reports nothing',
      ({ findings, skipped }) => findings.length + skipped.length === 0 || undefined,
    );
  }

  async findsNo(id: string): Promise<void> {
    await this.#until(
      `doctor no longer reports ${id}`,
      ({ findings }) => findings.every((each) => each.id !== id) || undefined,
    );
  }

  /** Runs the printed commands in a shell and answers their prompts. The lab has no systemd, so tests do that part themselves. */
  async follow({ commands }: Finding): Promise<void> {
    const env = { KORNAKCTL_CONFIG_FILE: this.#file };
    for (const command of commands.filter((each) => !/^(?:systemctl|timedatectl) /.test(each))) {
      const input = command.endsWith(' --password') ? `${PASSWORDS.superuser}\n` : 'y\n';
      const { code, stdout, stderr } = await run(['sh', '-c', command], { env, input });
      if (code !== 0 || stdout.includes('ERROR, '))
        throw new Error(`${command} exited with ${code}: ${stdout}${stderr}`);
    }
  }

  async #until<T>(what: string, pick: (report: DoctorReport) => T | undefined): Promise<T> {
    let last: DoctorReport | undefined;
    const ask = async (): Promise<T | undefined> => {
      if (last !== undefined) await sleep(PAUSE_MS);
      last = await this.report();
      return pick(last);
    };
    try {
      return await until(what, ask, WITHIN_MS);
    } catch (error) {
      throw new Error(`${String(error)}\nlast report: ${JSON.stringify(last, null, 2)}`, { cause: error });
    }
  }
}

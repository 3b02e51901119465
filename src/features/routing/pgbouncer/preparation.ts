// Does the slow parts of a pause when the leader announces it, so that no PgBouncer holds clients while another still gets ready.
import { AdminConsole, type ConsoleLogin } from './console.ts';
import { type Resumer, startResumer } from './start-resumer.ts';

export class Preparation {
  /** The id of the last switchover notice. Empty if there was none. */
  id = '';
  readonly #login: ConsoleLogin;
  #resumer: Resumer | undefined;
  #admin: AdminConsole | undefined;

  constructor(login: ConsoleLogin) {
    this.#login = login;
  }

  /** Never rejects: the pause repeats a part that has failed, and reports the error. */
  async follow(noticeId: string | undefined): Promise<void> {
    if (noticeId === this.id) return;
    this.discard();
    if (noticeId === undefined) return;
    [this.#resumer, this.#admin] = await Promise.all([
      startResumer().catch(() => undefined),
      AdminConsole.open(this.#login).catch(() => undefined),
    ]);
    this.id = noticeId;
  }

  takeResumer(): Promise<Resumer> {
    const resumer = this.#resumer;
    this.#resumer = undefined;
    return resumer === undefined ? startResumer() : Promise.resolve(resumer);
  }

  takeConsole(): Promise<AdminConsole> {
    const admin = this.#admin;
    this.#admin = undefined;
    return admin?.isOpen === true ? Promise.resolve(admin) : AdminConsole.open(this.#login);
  }

  discard(): void {
    this.#resumer?.dismiss();
    this.#admin?.close();
    this.#resumer = undefined;
    this.#admin = undefined;
  }
}

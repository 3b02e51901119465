import type { Picture, ShownEvent } from './picture.ts';

/** The demo's output: a live view in a terminal, or plain lines. */
export interface View {
  /** Called once, when snapshots become available. */
  begin(picture: () => Picture): void;
  event(event: ShownEvent): void;
  /** Restores the terminal. Later events are printed as plain lines. */
  end(): void;
}

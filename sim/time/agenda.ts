/** A scheduled event. It is cancelled if `fire` is undefined. */
export interface Task {
  readonly atMs: number;
  readonly sequence: number;
  fire: (() => void) | undefined;
}

function isBefore(a: Task, b: Task): boolean {
  return a.atMs === b.atMs ? a.sequence < b.sequence : a.atMs < b.atMs;
}

/** Virtual time: a binary heap of events, ordered by time and then by scheduling order. */
export class Agenda {
  nowMs = 0;
  private sequence = 0;
  private readonly heap: Task[] = [];

  after(delayMs: number, fire: () => void): Task {
    const task: Task = { atMs: this.nowMs + Math.max(0, delayMs), sequence: this.sequence++, fire };
    this.push(task);
    return task;
  }

  /** Advances the clock to the next event and runs it. Returns false if no event is due by `untilMs`. */
  step(untilMs: number): boolean {
    for (;;) {
      const next = this.heap[0];
      if (next === undefined || next.atMs > untilMs) return false;
      this.pop();
      const { fire } = next;
      if (fire === undefined) continue;
      this.nowMs = next.atMs;
      next.fire = undefined;
      fire();
      return true;
    }
  }

  private push(task: Task): void {
    const { heap } = this;
    let at = heap.length;
    heap.push(task);
    while (at > 0) {
      const above = (at - 1) >> 1;
      const parent = heap[above];
      if (parent === undefined || isBefore(parent, task)) break;
      heap[at] = parent;
      at = above;
    }
    heap[at] = task;
  }

  private pop(): void {
    const { heap } = this;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      const left = heap[2 * at + 1];
      if (left === undefined) break;
      const right = heap[2 * at + 2];
      const isRight = right !== undefined && isBefore(right, left);
      const child = isRight ? right : left;
      if (isBefore(last, child)) break;
      heap[at] = child;
      at = 2 * at + (isRight ? 2 : 1);
    }
    heap[at] = last;
  }
}

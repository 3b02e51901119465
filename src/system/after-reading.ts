/**
 * A timer that fires only after pending socket input has been read. After a stall, Node.js runs expired timers before it polls
 * sockets, so a response that arrived in time would look like a timeout. Returns a function that cancels the timer.
 */
export function afterReading(delayMs: number, fire: () => void): () => void {
  let reading: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    reading = setImmediate(fire);
  }, delayMs);
  return () => {
    clearTimeout(timer);
    clearImmediate(reading);
  };
}

/** Like `AbortSignal.timeout`, but pending socket input is read first. */
export function patienceOf(delayMs: number): AbortSignal {
  const ending = new AbortController();
  afterReading(delayMs, () => ending.abort());
  return ending.signal;
}

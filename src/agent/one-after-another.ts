/**
 * Returns a function that runs `work`, never concurrently. Any number of calls during a run cause one more run after it, so the
 * last run sees the latest state. `onFailure` receives the error of a failed run.
 */
export function oneAfterAnother(work: () => Promise<void>, onFailure: (error: unknown) => void): () => void {
  let isRunning = false;
  let isAskedAgain = false;
  const run = async (): Promise<void> => {
    isRunning = true;
    do {
      isAskedAgain = false;
      await work().catch(onFailure);
    } while (isAskedAgain);
    isRunning = false;
  };
  return () => {
    if (isRunning) isAskedAgain = true;
    else void run();
  };
}

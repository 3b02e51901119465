// Connects an operation's record to the front end that runs it.
import type { Observer } from '../client.ts';
import { showProgress } from '../feature-client.ts';
import type { OperationRequest, RunningOperation } from '../record/operation.ts';
import type { Operations } from '../record/operations.ts';

export interface RunOptions extends Pick<
  OperationRequest,
  'requestedBy' | 'parent' | 'waitMs' | 'signal' | 'onChange'
> {
  readonly observer: Observer;
}

/** `work` gets an observer that also writes its progress to the record, and whose `sleep` throws once the operation is aborted. */
export function runRecorded<Result>(
  operations: Operations,
  request: OperationRequest,
  { observer, onChange, ...options }: RunOptions,
  work: (operation: RunningOperation, observer: Observer) => Promise<Result>,
): Promise<Result> {
  const report: OperationRequest['onChange'] = (record) => {
    showProgress(observer, record);
    onChange?.(record);
  };
  return operations.run({ ...options, ...request, onChange: report }, (operation) =>
    work(operation, {
      now: () => observer.now(),
      progress: (phase, fraction) => operation.progress({ phase: phase ?? request.kind, fraction }),
      async sleep(ms) {
        await observer.sleep(ms);
        operation.signal.throwIfAborted();
      },
    }),
  );
}

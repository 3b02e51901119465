import { durationText } from '../../../src/core/model/units.ts';
import { FailureNotice, Status } from '../components/status.tsx';
import { sentence } from '../format.ts';
import type { Operation } from '../protocol.ts';

export function OperationState({
  operation: { state, startedAt, endedAt },
  now,
}: {
  readonly operation: Operation;
  readonly now: number;
}) {
  if (endedAt === undefined)
    return <Status level="info">Running for {Math.max(0, Math.floor((now - startedAt) / 1000))} s</Status>;
  const took = durationText(endedAt - startedAt);
  return state === 'failed' ? (
    <Status level="critical">Failed after {took}</Status>
  ) : (
    <Status level="ok">Succeeded in {took}</Status>
  );
}

export function OperationProgress({
  operation: { state, progress, lines, failure },
}: {
  readonly operation: Operation;
}) {
  return (
    <div class="stack">
      {state === 'running' && (
        <div>
          {progress?.fraction === undefined ? (
            <progress key="unknown" aria-label="Progress" />
          ) : (
            <progress aria-label="Progress" value={progress.fraction} />
          )}
          <p class="muted" role="status">
            {sentence(progress?.text ?? 'in progress')}
          </p>
        </div>
      )}
      {failure && <FailureNotice failure={failure} />}
      {lines.length > 0 && <pre>{lines.join('\n')}</pre>}
    </div>
  );
}

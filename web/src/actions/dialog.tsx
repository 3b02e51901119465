// Every action goes through this dialog: plan, confirmation, progress.
import { type ComponentChildren, createContext } from 'preact';
import { useContext, useEffect, useRef, useState } from 'preact/hooks';
import { post, type Reply } from '../api.ts';
import { CodeBlock } from '../components/code-block.tsx';
import { QueryText } from '../components/query-text.tsx';
import { FailureNotice, Loading, Notice } from '../components/status.tsx';
import { sentence } from '../format.ts';
import type { Live } from '../live.ts';
import type { Action, Failure, Operation, Plan, SessionInfo } from '../protocol.ts';
import { OperationProgress, OperationState } from './operation.tsx';

interface ActionRequest {
  readonly action: Action;
  readonly title: string;
  /** The text of the button that confirms. */
  readonly verb: string;
  readonly onSuccess?: () => void;
}

interface Access {
  readonly live: Live;
  readonly session: SessionInfo;
}

/** The server has planned again, with another result, and has started nothing. */
const PLAN_CHANGED = 'KN2294';

const Dialogs = createContext<{
  readonly open?: (request: ActionRequest) => void;
  readonly obstacle?: string | undefined;
}>({});

/** Why no action can be started now. */
export function obstacleOf({ live, session }: Access): string | undefined {
  if (session.role !== 'operator') return 'You are logged in as a viewer. Changes need the operator role.';
  if (live.isStale) return 'There is no connection to the dashboard.';
  return live.overview?.etcd.isReachable === true ? undefined : 'etcd is unreachable.';
}

export function ActionDialogProvider({ live, session, children }: Access & { readonly children: ComponentChildren }) {
  const [request, setRequest] = useState<ActionRequest>();
  // An action outlasts its dialog, so its success is awaited here.
  const awaited = useRef(new Map<string, ActionRequest['onSuccess']>()).current;
  useEffect(() => {
    for (const { id, state } of live.operations ?? []) {
      if (state === 'succeeded') awaited.get(id)?.();
      if (state !== 'running') awaited.delete(id);
    }
  });
  return (
    <Dialogs.Provider value={{ open: setRequest, obstacle: obstacleOf({ live, session }) }}>
      {children}
      {request && (
        <ActionDialog
          request={request}
          live={live}
          session={session}
          onStart={({ id }) => awaited.set(id, request.onSuccess)}
          onClose={() => setRequest(undefined)}
        />
      )}
    </Dialogs.Provider>
  );
}

export function ActionButton({
  isPrimary,
  isDisabled,
  children,
  ...request
}: ActionRequest & {
  readonly isPrimary?: boolean;
  readonly isDisabled?: boolean;
  readonly children: ComponentChildren;
}) {
  const { open, obstacle } = useContext(Dialogs);
  return (
    <button
      type="button"
      class={isPrimary === true ? 'button primary' : 'button'}
      disabled={isDisabled === true || obstacle !== undefined}
      title={obstacle}
      onClick={() => open?.(request)}
    >
      {children}
    </button>
  );
}

function ActionDialog({
  request,
  live,
  session,
  onStart,
  onClose,
}: Access & {
  readonly request: ActionRequest;
  readonly onStart: (operation: Operation) => void;
  readonly onClose: () => void;
}) {
  const { action, title, verb } = request;
  const dialog = useRef<HTMLDialogElement>(null);
  const closeButton = useRef<HTMLButtonElement>(null);
  const { plan, change, started, start } = usePlannedAction(action, session, onStart);
  const accepted = started === 'sent' ? undefined : started;
  const operation = live.operations?.find(({ id }) => id === accepted?.value?.id) ?? accepted?.value;
  useEffect(() => dialog.current?.showModal(), [action]);

  const confirm = (): Promise<void> => {
    closeButton.current?.focus();
    return start();
  };
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="dialog-title">
      <h2 id="dialog-title">{title}</h2>
      <div class="dialog-body stack" tabIndex={0} role="group" aria-label="Details">
        {started === undefined && change && <FailureNotice failure={change} />}
        {started === undefined ? (
          <PlanView plan={plan} />
        ) : (
          <Outcome reply={accepted} operation={operation} live={live} />
        )}
      </div>
      <div class="dialog-foot">
        <button type="button" class="button" ref={closeButton} autofocus onClick={() => dialog.current?.close()}>
          {started === undefined ? 'Cancel' : 'Close'}
        </button>
        {started === undefined && (
          <button
            type="button"
            class={
              ['reinitialize', 'session', 'continue-alone'].includes(action.kind) ? 'button danger' : 'button primary'
            }
            disabled={!isRunnable(plan) || live.isStale}
            onClick={() => void confirm()}
          >
            {verb}
          </button>
        )}
      </div>
    </dialog>
  );
}

/** Reads the action's plan. `start` runs that plan, or reads the new one if it has changed, and says so in `change`. */
function usePlannedAction(action: Action, { csrfToken }: SessionInfo, onStart: (operation: Operation) => void) {
  const [plan, setPlan] = useState<Reply<Plan>>();
  const [started, setStarted] = useState<Reply<Operation> | 'sent'>();
  const [change, setChange] = useState<Failure>();
  const readPlan = (): Promise<void> => post<Plan>('plan', action, csrfToken).then(setPlan);
  useEffect(() => void readPlan(), [action]);
  const start = async (): Promise<void> => {
    setStarted('sent');
    const { steps, warnings } = plan?.value ?? {};
    const reply = await post<Operation>('operations', { ...action, confirmed: { steps, warnings } }, csrfToken);
    if (reply.failure?.code === PLAN_CHANGED) {
      setChange({ ...reply.failure, hint: 'nothing was changed; check the new plan below, and confirm it again' });
      setPlan(undefined);
      setStarted(undefined);
      return readPlan();
    }
    if (reply.value !== undefined) onStart(reply.value);
    setStarted(reply);
  };
  return { plan, change, started, start };
}

function isRunnable(plan: Reply<Plan> | undefined): boolean {
  return plan?.value !== undefined && plan.value.refusal === undefined && plan.value.steps.length > 0;
}

function Outcome({
  reply,
  operation,
  live,
}: {
  readonly reply: Reply<Operation> | undefined;
  readonly operation: Operation | undefined;
  readonly live: Live;
}) {
  if (reply?.failure !== undefined) return <FailureNotice failure={reply.failure} />;
  if (operation === undefined) return <Loading text="Starting…" />;
  const isRunning = operation.state === 'running';
  return (
    <>
      <p role={isRunning ? undefined : 'status'}>
        <OperationState operation={operation} now={live.now} />
      </p>
      {isRunning && live.isStale && (
        <Notice level="warning" title="The connection is lost, so the result is unknown." />
      )}
      <OperationProgress operation={operation} />
      {isRunning && <p class="muted">The action continues if you close this window.</p>}
    </>
  );
}

function PlanView({ plan }: { readonly plan: Reply<Plan> | undefined }) {
  if (plan === undefined) return <Loading text="Checking the cluster…" />;
  if (plan.failure !== undefined) return <FailureNotice failure={plan.failure} />;
  const { steps, warnings, command, query, diff = [], validation = [], refusal } = plan.value;
  return (
    <>
      {refusal && <FailureNotice failure={refusal} />}
      {refusal === undefined && steps.length === 0 && <Notice level="info" title="There is nothing to change." />}
      {warnings.map((warning) => (
        <Notice key={warning} level="warning" title={sentence(warning)} />
      ))}
      {diff.length > 0 && (
        <pre class="diff">
          {diff.map((line) => (
            <span data-mark={line.charAt(0)}>{line}</span>
          ))}
        </pre>
      )}
      {validation.length > 0 && <pre>{validation.join('\n')}</pre>}
      {steps.length > 0 && (
        <ol class="steps">
          {steps.map((step) => (
            <li key={step}>{step}</li>
          ))}
        </ol>
      )}
      {query && <QueryText text={query} />}
      <div>
        <p class="muted note">The same with kornakctl</p>
        <CodeBlock text={command} />
      </div>
    </>
  );
}

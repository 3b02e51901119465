import type { ComponentChildren } from 'preact';
import { sentence } from '../format.ts';
import type { Failure, Level } from '../protocol.ts';
import { Icon } from './icon.tsx';
import { Prose } from './prose.tsx';

interface Props {
  readonly level: Level | 'info';
  readonly children?: ComponentChildren;
}

export function Status({ level, isPill, children }: Props & { readonly isPill?: boolean }) {
  return (
    <span class={`status ${level}${isPill === true ? ' pill' : ''}`}>
      <Icon name={level} />
      <span>{children}</span>
    </span>
  );
}

export function Notice({ level, title, children }: Props & { readonly title: string }) {
  return (
    <div class={`notice ${level}`} role={level === 'critical' ? 'alert' : 'status'}>
      <Icon name={level} />
      <p>
        <b>{title}</b> {children}
      </p>
    </div>
  );
}

export function FailureNotice({
  failure,
  level = 'critical',
  children,
}: Partial<Props> & { readonly failure: Failure }) {
  return (
    <Notice level={level} title={sentence(failure.message)}>
      {failure.hint !== undefined && <Prose text={failure.hint} />} {children}{' '}
      {failure.code !== undefined && <span class="code">{failure.code}</span>}
    </Notice>
  );
}

export function Loading({ text = 'Loading…' }: { readonly text?: string }) {
  return (
    <p class="loading" role="status">
      <span class="spinner" /> {text}
    </p>
  );
}

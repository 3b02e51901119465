// Which cluster the local data belongs to.
import type { Context } from '../../context/context.ts';

const SYSTEM_ID = /^\d{10,}$/;

export function isSystemId(value: string | undefined): value is string {
  return value !== undefined && SYSTEM_ID.test(value);
}

export function localSystemId(ctx: Context): string | undefined {
  const { data } = ctx.obs.postgres;
  return data.kind === 'cluster' ? data.control.systemId : undefined;
}

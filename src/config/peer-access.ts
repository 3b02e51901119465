import type { CtlAccess, LocalConfig } from './local-config.ts';

/** How a member calls the other members. As in Patroni, host names in certificates are not verified. */
export function peerAccessOf({ ctl }: LocalConfig): CtlAccess {
  return { ...ctl, caFile: ctl.certFile && ctl.caFile, isInsecure: true };
}

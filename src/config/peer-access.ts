import type { CtlAccess, LocalConfig } from './local-config.ts';

/** How a member calls the other members. As in Patroni, host names in certificates are not verified by default. */
export function peerAccessOf({ ctl, kornak }: LocalConfig): CtlAccess {
  if (kornak.verifiesPeers) return { ...ctl, isInsecure: false };
  return { ...ctl, caFile: ctl.certFile && ctl.caFile, isInsecure: true };
}

/** The agent exited so that a new one can take over. This is EX_TEMPFAIL from sysexits.h, after which a service manager restarts it. */
export const EXIT_UPGRADE = 75;

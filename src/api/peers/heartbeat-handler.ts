import { API_ERRORS } from '../../errors/api.ts';
import { type Answer, errorText } from '../http/answer.ts';
import type { ApiRequest, HandlerContext } from '../endpoint.ts';
import { beatLine } from './heartbeat-body.ts';

/** Streams heartbeats until this member loses leadership or the client disconnects. */
export function getHeartbeat(_: ApiRequest, { runtimeApi }: HandlerContext): Answer {
  return {
    status: 200,
    contentType: 'application/x-ndjson',
    stream: (lines) => {
      const stop = runtimeApi.heartbeat((beat) => {
        if (beat === undefined) lines.end();
        else lines.write(beatLine(beat));
      });
      return stop ?? errorText(503, API_ERRORS.notLeader());
    },
  };
}

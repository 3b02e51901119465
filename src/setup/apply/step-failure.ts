// A failed step, with what the program that failed on the host has reported.
import { SETUP_ERRORS } from '../../errors/features/setup.ts';
import { KornakError } from '../../errors/kornak-error.ts';

export interface ReportedError {
  readonly code: string;
  /** Its first line. */
  readonly message: string;
}

/** The two forms of `formatProblem`. */
const ERROR_FORMS = [/error (?<code>KN\d+): (?<message>.*)/, /Error: (?<message>.*)[^]*?^ {2}code: (?<code>KN\d+)$/m];

/** The error with which kornakctl has ended. Progress and warnings may precede it in `output`. */
export function reportedError(output: string): ReportedError | undefined {
  const { code, message = '' } = ERROR_FORMS.map((form) => form.exec(output)?.groups).find(Boolean) ?? {};
  return code === undefined ? undefined : { code, message };
}

interface Failure {
  readonly host: string;
  readonly step: string;
  /** The program's last lines, or setup's own reason. */
  readonly output: string;
  /** The end of a service's log, with its heading. */
  readonly log?: string | undefined;
}

export class StepFailure extends KornakError {
  /** Undefined unless kornakctl has failed. */
  readonly reported: ReportedError | undefined;
  /** The package that dpkg could not install. */
  readonly blamedPackage: string | undefined;

  constructor({ host, step, output, log }: Failure) {
    const detail = log === undefined ? output : `${output}\n${log}`;
    super(SETUP_ERRORS.stepFailed({ host, step, detail: detail.replaceAll('\n', '\n    ') }));
    this.reported = reportedError(output);
    this.blamedPackage = /dpkg: error processing (?:package|archive) (\S+)/.exec(output)?.[1];
  }
}

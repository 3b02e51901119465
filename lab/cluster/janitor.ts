// A program that removes the workspace of a run that ended without stopping its cluster.
import { removeWorkspace } from './workspace.ts';

await removeWorkspace(process.argv[2] ?? '');

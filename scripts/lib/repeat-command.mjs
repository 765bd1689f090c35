// Builds the command that repeats the failures of a run.
import { shellWord } from '../../dist/messaging/util/shell-word.js';

/** The variables that change what a test does. */
const variables = ['NATS_SERVER', 'QUORATE_TEST_NODE', 'QUORATE_TEST_ALL', 'QUORATE_TEST_DRILLS', 'QUORATE_TEST_SEED'];

/**
 * Whether a line of AVA is about the file. A crash names the whole path. The title of a test begins with the end of
 * the path, as in `✘ [fail]: router › parts.long › TITLE`.
 */
function isAbout(problem, file) {
  const title = problem.replace(/^\S+ (\[fail\]: )?/, '');
  const parts = file.replace(/\.test\.js$/, '').split('/');
  return problem.includes(file) || parts.some((_, from) => title.startsWith(`${parts.slice(from).join(' › ')} › `));
}

/** The files that failed, or all arguments of the run if AVA named none. */
function failedIn({ args, problems }) {
  const named = args.filter((file) => file.endsWith('.test.js') && problems.some((each) => isAbout(each, file)));
  return named.length > 0 ? named : args;
}

/** `failedRuns` has the arguments and problems of each run of AVA that failed. `script` is the start of the command. */
export function repeatCommand(failedRuns, env, script) {
  const settings = variables.filter((name) => env[name]).map((name) => `${name}=${shellWord(env[name])}`);
  return [...settings, script, ...failedRuns.flatMap(failedIn).map((each) => shellWord(each))].join(' ');
}

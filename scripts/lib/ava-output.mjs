// Reads the result of a run from the output of AVA. Its TAP output would be easier to parse, but lacks the durations,
// the excerpts of source code, and the file of an uncaught exception. The exit code decides whether a run has failed.
import { stripVTControlCharacters } from 'node:util';

const passedLine = /^\s*(\d+) tests? passed/;
const passedTest = /^ {2}✔ /;
// Other problems that AVA counts (a file that crashed, contained no test or did not exit) are failures too.
const failedLine =
  /^\s*(\d+) ((tests?|hooks?) failed|uncaught exceptions?|unhandled rejections?|tests? (remain|pending)|test files? )/;
/** A test that failed or was still running at a timeout, or a file that failed. */
const problemLine = /^ {2}(✘ |◌ |Uncaught exception in |Unhandled rejection in )/;
const problemLengthMax = 300;

function count(lines, pattern) {
  return lines.reduce((sum, line) => sum + Number(pattern.exec(line)?.[1] ?? 0), 0);
}

export function resultOf(output, exitCode) {
  // AVA prints its totals below the last line that contains only a dash.
  const lines = stripVTControlCharacters(output).split('\n');
  const summary = lines.slice(lines.findLastIndex((line) => line === '  ─') + 1);
  // AVA omits the number of passed tests if one failed. In that case, count the check marks above the first dash,
  // because the reports of failures follow it, and may quote check marks.
  const progress = lines.includes('  ─') ? lines.slice(0, lines.indexOf('  ─')) : lines;
  const passed = count(summary, passedLine) || progress.filter((line) => passedTest.test(line)).length;
  const failures = count(summary, failedLine);
  const failed = exitCode === 0 ? failures : Math.max(failures, 1);
  const problems = lines.filter((line) => problemLine.test(line)).map((line) => line.trim().slice(0, problemLengthMax));
  return { passed, failed, problems: failed === 0 ? [] : [...new Set(problems)] };
}

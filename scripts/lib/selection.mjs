// Decides from the arguments of `scripts/test.mjs` which files run, with which tools, and whether the seed is fresh.
import { gate, suites, suitesOf } from './suites.mjs';
import { builtFrom, longFiles, quickFiles, sourcesOf } from './test-files.mjs';

const optionWithValue = /^(-[mcT]|--match|--concurrency|--timeout)$/;

function ofSuites(names) {
  const sources = sourcesOf('long').filter((file) => names.includes(suitesOf(file)[0]));
  const files = () => {
    const long = longFiles(sources);
    const quick = names.some((name) => suites[name].hasQuickTier) ? quickFiles().together : [];
    return { ...long, together: [...long.together, ...quick] };
  };
  return { files, tools: names.flatMap((name) => suites[name].tools), drawsSeed: true };
}

/** Returns the set of tests that the first arguments name, and the other arguments. Undefined for an unknown suite. */
function setOf(args) {
  const [first, ...rest] = args;
  switch (first) {
    case '--gate':
      return { ...gate, files: () => longFiles(gate.files), script: 'npm run test:gate --', rest };
    case '--long':
      return { ...ofSuites(Object.keys(suites)), script: 'npm run test:long --', rest };
    case '--suite':
      return Object.hasOwn(suites, rest[0])
        ? { ...ofSuites([rest[0]]), script: `npm run suite ${rest[0]} --`, rest: rest.slice(1) }
        : undefined;
    default:
      return {
        files: quickFiles,
        tools: ['etcd-cases'],
        script: 'npm test --',
        rest: args,
        isQuick: args.length === 0,
      };
  }
}

/** The arguments of each run of AVA. Files that the user has named replace those of the set. */
function runsOf({ files, rest, options = [] }) {
  const given = rest.map((each) => (/^(\.\/)?test(\/|$)/.test(each) ? builtFrom(each) : each));
  const namesFiles = given.some((each, at) => !each.startsWith('-') && !optionWithValue.test(given[at - 1] ?? ''));
  if (namesFiles) return [given];
  const { systemd, together, alone } = files();
  // AVA fails a run in which no title matches, so options apply to a single run of all files.
  if (given.length > 0) return [[...given, ...systemd, ...together, ...alone]];
  // The services of booted machines use processor time for as long as they run, and starve the tests beside them.
  const first = systemd.length === 0 ? [] : [['--concurrency=2', ...systemd]];
  return [...first, [...options, ...together], ...alone.map((file) => [file])];
}

/** Returns `{ runs, tools, script, drawsSeed, isQuick }`, or undefined if the arguments name an unknown suite. */
export function select(args) {
  const set = setOf(args);
  return (
    set && {
      runs: runsOf(set),
      tools: set.tools,
      script: set.script,
      drawsSeed: set.drawsSeed === true,
      isQuick: set.isQuick === true,
    }
  );
}

import { PassThrough } from 'node:stream';
import test from 'ava';
import { confirm, replanning } from '../../../../console/terminal/confirm.js';
import { Output } from '../../../../console/terminal/output.js';
import { QuorateError, toQuorateError } from '../../../../messaging/wire/errors.js';

interface Case {
  /** What the operator types at each prompt. Without it, there is no terminal. */
  readonly typed?: readonly string[];
  /** What each recheck finds. */
  readonly found?: readonly (string | QuorateError)[];
  readonly yes?: boolean;
  readonly runsOnce?: boolean;
  readonly steps: string;
}

const right = 'remove n3';

const cases: Readonly<Record<string, Case>> = {
  'an unchanged plan is confirmed once': { typed: [right], steps: 'plan recheck act' },
  'each change is printed, and the operator is asked again': {
    typed: [right, right, right],
    found: ['n2 is down', 'n3 leads'],
    steps: 'plan recheck plan recheck plan recheck act',
  },
  'the first answer does not cover the second plan': {
    typed: [right, 'no'],
    found: ['n2 is down'],
    steps: 'plan recheck plan not-confirmed',
  },
  'a wrong answer is not rechecked': { typed: ['no'], steps: 'plan not-confirmed' },
  'the name alone confirms nothing': { typed: ['n3'], steps: 'plan not-confirmed' },
  '--yes needs no recheck': { yes: true, steps: 'plan act' },
  'without a terminal, nothing is done': { steps: 'plan not-confirmed' },
  'a recheck that fails ends the flow': {
    typed: [right],
    found: [new QuorateError('no-leader')],
    steps: 'plan recheck no-leader',
  },
  "the leader's refusal of a changed plan is not retried": {
    typed: [right],
    found: [new QuorateError('plan-changed')],
    steps: 'plan recheck plan-changed',
  },
  'a flow that does not plan again fails instead of acting': {
    typed: [right],
    found: ['n2 is down'],
    runsOnce: true,
    steps: 'plan recheck plan-changed',
  },
};

for (const [title, { typed, found = [], yes = false, runsOnce, steps }] of Object.entries(cases))
  test(title, async (t) => {
    const [answers, findings] = [[...(typed ?? [])], [...found]];
    const taken: string[] = [];
    const printed: string[] = [];
    const stdin = Object.assign(new PassThrough(), { isTTY: typed !== undefined }) as unknown as NodeJS.ReadStream;
    const screen = { isTTY: true, write: (text: string) => printed.push(text) };
    const out = new Output(
      { stdin, stdout: screen, stderr: screen, env: {} },
      { json: false, quiet: true, noColor: true },
    );
    const recheck = async () => {
      taken.push('recheck');
      const finding = findings.shift();
      if (finding instanceof QuorateError) throw finding;
      return finding === undefined ? [] : [finding];
    };
    const flow = async () => {
      taken.push('plan');
      stdin.write(`${answers.shift()}\n`);
      const question = { action: 'remove', word: 'n3', purpose: 'remove it', yes, recheck };
      await confirm({ out, signal: new AbortController().signal }, question);
      return 'act';
    };

    const ending = await (runsOnce ? flow() : replanning(flow)).catch((error: unknown) => toQuorateError(error).code);

    t.is([...taken, ending].join(' '), steps);
    for (const finding of found) if (typeof finding === 'string') t.true(printed.includes(`warning: ${finding}\n`));
  });

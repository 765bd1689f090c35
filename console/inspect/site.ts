/** `quorate routers inspect`: asks an agent about its programs. */
import { inspectRouter } from '../client/read-routers.js';
import { agentFacts, type Fact, logFacts, programSummaries, unansweredText } from '../presentation/inspection.js';
import { cells, clean, fitted, wrap } from '../presentation/text.js';
import type { Tone } from '../presentation/tones.js';
import type { Session } from '../session/session.js';
import type { CommandContext } from '../terminal/context.js';
import { paintedDiff } from '../terminal/diff-lines.js';
import { type Output, styleOf } from '../terminal/output.js';
import { routerIdOf } from './routers-configs.js';

export async function showSite(
  { out, signal }: CommandContext,
  { ref }: { readonly ref: string },
  { client }: Session,
): Promise<void> {
  const answer = await out.during(
    'Asking the site',
    routerIdOf(client, ref).then((id) => inspectRouter(client, id, signal)),
  );
  const site = { ...answer, at: Date.now() };
  const section = (heading: string, facts: readonly Fact[]) => ['', heading, ...factLines(out, facts)];
  out.result(site, () => [
    ...wrap(
      clean(answer.unanswered ? unansweredText(answer.unanswered, answer.router) : `${ref} has answered.`),
      out.wrapWidth,
    ),
    ...programSummaries(site).flatMap(({ name, verdict, health, rejections, facts }) =>
      section(
        [out.style('bold', clean(name)), ...[verdict, health].map(({ text, tone }) => painted(out, text, tone))].join(
          '  ',
        ),
        [...rejections, ...facts],
      ),
    ),
    ...section(out.style('bold', answer.unanswered === 'no-agent' ? 'The router' : 'The agent'), agentFacts(site)),
    ...(answer.inspection ? section(out.style('bold', 'The end of its log'), logFacts(site)) : []),
  ]);
}

const painted = (out: Output, text: string, tone: Tone | undefined): string =>
  tone === 'ok' || tone === 'warn' || tone === 'bad' ? out.style(styleOf(tone), text) : text;

function factLines(out: Output, facts: readonly Fact[]): readonly string[] {
  const width = Math.max(0, ...facts.map(({ name }) => cells(name)));
  return facts.flatMap(({ name, value, tone, diff = [] }) => [
    ...wrap(clean(value), Math.max(20, out.wrapWidth - width - 4)).map(
      (line, at) => `  ${fitted(at === 0 ? name : '', width)}  ${painted(out, line, tone)}`,
    ),
    ...paintedDiff(out, diff.map(clean), '    '),
  ]);
}

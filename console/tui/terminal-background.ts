/** Asks the terminal for its background colour (OSC 11), because most terminals do not set COLORFGBG. */
// biome-ignore-all lint/suspicious/noControlCharactersInRegex: the answers are escape sequences
import { type ThemeName, themeOfTerminal } from './theme.js';

/** Asks for the device attributes too. Every terminal answers that, so one without OSC 11 causes no delay. */
const query = '\u001b]11;?\u001b\\\u001b[c';
const colorAnswer = /\u001b\]11;([^\u0007\u001b]*)(?:\u0007|\u001b\\)/u;
const attributesAnswer = /\u001b\[\?[\d;]*c/u;
const answerMaxMs = 200;

let hasMissedAnswer = false;

/** Whether the terminal has not answered in time, so that its answer may arrive among the keys. */
export const isAnswerDue = (): boolean => hasMissedAnswer;

export async function detectTheme(env: NodeJS.ProcessEnv, terminal: NodeJS.Process): Promise<ThemeName> {
  if (env['COLORFGBG']) return themeOfTerminal(env['COLORFGBG']);
  return (await hasLightBackground(terminal)) ? 'light' : 'dark';
}

/** Resolves to false if the terminal does not tell in time. Keys that are typed meanwhile remain in stdin. */
async function hasLightBackground({ stdin, stdout }: NodeJS.Process): Promise<boolean> {
  let input = '';
  const { promise: answered, resolve: finish } = Promise.withResolvers<void>();
  const read = (): void => {
    input += stdin.read() ?? '';
    if (attributesAnswer.test(input)) finish();
  };
  // Raw mode stays on for the screens, so that a late answer is not echoed.
  stdin.setRawMode(true).setEncoding('utf8').on('readable', read);
  stdout.write(query);
  // If this process was busy, the answer may be waiting already, so poll once more.
  const timer = setTimeout(() => setImmediate(finish), answerMaxMs);
  await answered;
  clearTimeout(timer);
  stdin.off('readable', read);
  hasMissedAnswer = !attributesAnswer.test(input);
  stdin.unshift(input.replace(colorAnswer, '').replace(attributesAnswer, ''));
  return isLight(colorAnswer.exec(input)?.[1] ?? '');
}

/** Whether a colour such as `rgb:ffff/ffff/dddd` is nearer to white than to black. */
function isLight(color: string): boolean {
  const parts = color.split(/[:/]/u).slice(1);
  const [red = 0, green = 0, blue = 0] = parts.map((part) => Number.parseInt(part, 16) / (16 ** part.length - 1));
  return 0.299 * red + 0.587 * green + 0.114 * blue > 0.5;
}

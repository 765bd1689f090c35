/** Says what the changed lines of a certificate mean. Pure. */
import { X509Certificate } from 'node:crypto';
import type { TextChange } from '../../messaging/rules/model/line-diff.js';
import { tryOr } from '../../messaging/util/try-or.js';

const pem = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;
/** A bundle of authorities has hundreds. */
const describedMax = 10;

/** A line for each certificate that the change removes (-) or adds (+). */
export function certificateLines({ before = '', after = '' }: Pick<TextChange, 'before' | 'after'>): readonly string[] {
  const [was, is] = [[...(before.match(pem) ?? [])], [...(after.match(pem) ?? [])]];
  const linesOf = (mark: string, texts: readonly string[]): readonly string[] => [
    ...texts.slice(0, describedMax).flatMap((text) => tryOr(() => [`${mark} ${describe(text)}`], [])),
    ...(texts.length > describedMax ? [`${mark} and ${texts.length - describedMax} more certificates`] : []),
  ];
  return [
    ...linesOf(
      '-',
      was.filter((each) => !is.includes(each)),
    ),
    ...linesOf(
      '+',
      is.filter((each) => !was.includes(each)),
    ),
  ];
}

function describe(text: string): string {
  const { subject, subjectAltName, validFromDate, validToDate } = new X509Certificate(text);
  const [from, to] = [validFromDate, validToDate].map((date) => date.toISOString().slice(0, 10));
  return `certificate ${(subject ?? subjectAltName ?? '').replaceAll('\n', ', ')}, valid from ${from} to ${to}`;
}

import { readGiven } from '../../../messaging/files/given-file.js';
import type { EnrolmentToken } from '../../auth/enrolment/token.js';
import { anyText } from '../../formats/value-schemas.js';
import { usageError } from '../../terminal/context.js';
import { fileSetting, setting } from '../config/common.js';
import type { SettingValues } from '../config/setting.js';

export const tokenSettings = {
  token: setting({
    flag: 'token',
    env: 'QUORATE_ENROL_TOKEN',
    placeholder: 'TOKEN',
    describe:
      'The token that `quorate auth enrol router NAME` printed; other users of this machine may see it, but it works only once',
    schema: anyText.optional(),
  }),
  tokenFrom: fileSetting({
    flag: 'token-from',
    describe: 'File that holds the token, - for standard input',
  }),
} as const;

/** @throws QuorateError `usage`, `invalid-request` */
export async function givenToken({ token, tokenFrom }: SettingValues<typeof tokenSettings>): Promise<EnrolmentToken> {
  if ((token === undefined) === (tokenFrom === undefined))
    throw usageError(
      'exactly one of --token and --token-from is needed',
      'Give the token that `quorate auth enrol` printed.',
    );
  const { decodeToken } = await import('../../auth/enrolment/token.js');
  return decodeToken(token ?? (await readGiven(tokenFrom ?? '')));
}

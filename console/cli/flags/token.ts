/** The two ways to give an enrolment token to a command. */
import type { EnrolmentToken } from '../../admin/auth/token.js';
import { readGiven } from '../../local/given-file.js';
import { usageError } from '../../terminal/context.js';
import { fileSetting, setting } from '../config/common.js';
import { anyText, type SettingValues } from '../config/setting.js';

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
  const { decodeToken } = await import('../../admin/auth/token.js');
  return decodeToken(token ?? (await readGiven(tokenFrom ?? '')));
}

/**
 * The forms of the secrets that Quorate issues, for everything that redacts text. No pattern needs a word boundary,
 * because an escape such as `\n` or a colour code may come right before a secret.
 */
const secretShapes: readonly RegExp[] = [
  // An enrolment token comes first, because it contains text that looks like a JWT. A terminal may have wrapped it.
  /(quorate-enrol-\d+\.)[\w-]+(?:[ \r]*\n[\w-]{16,}(?=[ \r]*$))*/gm,
  // `SU…`, `SA…`, …: a seed in base 32, 58 characters in all.
  /()S[ACNOUX][A-Z2-7]{56}(?![A-Z2-7])/g,
  /()eyJ[\w-]{5,}\.[\w-]+\.[\w-]+/g,
];

/** The secret key of age, which decrypts the values of configs. */
export const ageKeys = /AGE-SECRET-KEY-(?:PQ-)?1[A-Z\d]{58}/gi;

/** Replaces seeds, JWTs and enrolment tokens with `instead`. The prefix of a token stays. */
export function withoutIssuedSecrets(text: string, instead: string): string {
  return secretShapes.reduce((rest, shape) => rest.replace(shape, `$1${instead}`), text);
}

/** Also replaces private keys, even incomplete ones, and any of these secrets in base64, as Kubernetes and CI systems keep files. */
export function withoutKeys(text: string, instead: string): string {
  const hidesSecret = (run: string): boolean => {
    const decoded = Buffer.from(run.replaceAll('\\n', ''), 'base64').toString('latin1');
    return /PRIVATE KEY-----|AGE-SECRET-KEY-/.test(decoded) || withoutIssuedSecrets(decoded, '') !== decoded;
  };
  // A relative path may have been resolved, so the encoded text can begin after any slash.
  const hidden = (run: string): string =>
    [0, 1, 2, 3].some((offset) => hidesSecret(run.slice(offset))) ? instead : run;
  return withoutIssuedSecrets(text, instead)
    .replaceAll(ageKeys, instead)
    .replaceAll(/(-----BEGIN [A-Z ]*PRIVATE KEY-----)[\w\s+/=\\]*/g, `$1${instead}`)
    .replaceAll(/(?<![A-Za-z\d+/\\])(?:[A-Za-z\d+/]{64,}(?:\r?\n|\\n))*[A-Za-z\d+/]+={0,2}/g, (run) =>
      run.length < 76 ? run : hidden(run),
    );
}

/** Whether a whole value is a key, or is as random as a generated token or password. */
export function looksSecret(value: string): boolean {
  const isMixed = /^\S{16,}$/.test(value) && [/[a-z]/, /[A-Z]/, /\d/].every((kind) => kind.test(value));
  return isMixed || /^[\da-f]{32,}$/i.test(value) || withoutKeys(value, '') !== value;
}

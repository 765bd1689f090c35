/**
 * The `natsHeaders` of release 0.1.0, which came from version 2 of the NATS client. Version 3 encodes headers in the same way,
 * and connections of both versions accept them. This adapter covers the differences: `Match` was a number, and the error for an
 * invalid header had a code and methods.
 */
import { headers, InvalidArgumentError, Match, type MsgHdrs } from 'nats';

/** Indexed by the values of `Match` in version 2. */
const matches = [Match.Exact, Match.CanonicalMIME, Match.IgnoreCase];

/** The position of the parameter `match`, for the methods that have one. */
const matchPositions = new Map<PropertyKey, number>(
  Object.entries({ get: 1, last: 1, has: 1, values: 1, delete: 1, findKeys: 1, set: 2, append: 2 }),
);

const no = (): boolean => false;

/** The members of the `NatsError` for an invalid header. */
const badHeader = {
  name: 'NatsError',
  code: 'BAD_HEADER',
  isAuthError: no,
  isAuthTimeout: no,
  isPermissionError: no,
  isProtocolError: no,
  isJetStreamError: no,
  jsError: () => null,
};

export function natsHeaders(code?: number, description?: string): MsgHdrs {
  return new Proxy(headers(code, description), {
    get(target, name) {
      const member = Reflect.get(target, name);
      const position = matchPositions.get(name);
      if (position === undefined) return member;
      return (...given: unknown[]) => {
        const values = given.map((value, at) =>
          at === position && typeof value === 'number' ? matches[value] : value,
        );
        try {
          return member.apply(target, values);
        } catch (error) {
          if (error instanceof InvalidArgumentError) Object.assign(error, badHeader);
          throw error;
        }
      };
    },
  });
}

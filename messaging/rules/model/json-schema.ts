/**
 * Validates JSON Schemas, and data against them. Loading this module takes time and memory, so it is imported only
 * where a config is checked, and never by the library's entry point.
 *
 * A schema cannot stall the process that uses it. Patterns are matched in linear time (RE2), and remote references are
 * never fetched. Each check also has a time limit, because references and `anyOf` can multiply the work in ways that no
 * size limit prevents.
 */
import { createContext, Script } from 'node:vm';
import { Ajv, type ErrorObject, type Options, type ValidateFunction } from 'ajv';
import { Ajv2019 } from 'ajv/dist/2019.js';
import { Ajv2020 } from 'ajv/dist/2020.js';
import draft04 from 'ajv-draft-04';
import { RE2JS } from 're2js';
import { boundedCache } from '../../util/caches.js';
import { isJsonMap, type JsonMap, shortened } from '../../wire/kinds/document.js';
import { Formats } from './schema-formats.js';
import { isAnnotation, withOrdinaryKeys } from './schema-keywords.js';

/** `field` is a path such as `data.listen`; `rule` is the keyword of JSON Schema. */
export interface SchemaProblem {
  readonly field: string;
  readonly message: string;
  readonly rule?: string;
}

/** Asks whether `data` fits `schema`. Without `data`, the schema itself is checked. */
export interface SchemaQuestion {
  readonly schema: JsonMap;
  readonly data?: unknown;
  /** Data that a cluster already holds. Its values only have to pass the checks of the release that stored them. */
  readonly stored?: unknown;
  /** The packed blocks of the files that `data` refers to, but only of the files whose texts the schema checks. */
  readonly blocks?: ReadonlyMap<string, Uint8Array>;
}

const patternLengthMax = 1_024;
/** The processor time that one check may use. */
const checkMsMax = 2_000;
/** With this margin, one attempt reaches the limit on a machine that is not busy. */
const firstTimeoutFactor = 1.25;
/** Checks that begin within this time of each other can share one time limit. */
const sharedLimitMs = 10;
const compiledMax = 64;

const draft7 = 'json-schema.org/draft-07/schema';
const dialects = new Map<string, new (options: Options) => Ajv>([
  ['json-schema.org/draft-04/schema', draft04.default],
  // Draft-07 only adds keywords to draft-06.
  ['json-schema.org/draft-06/schema', Ajv],
  [draft7, Ajv],
  ['json-schema.org/draft/2019-09/schema', Ajv2019],
  ['json-schema.org/draft/2020-12/schema', Ajv2020],
]);

export class SchemaChecker {
  readonly #msMax: number;
  readonly #formats = new Formats();
  /** Cache of compiled validators, keyed by the schema's JSON. */
  readonly #compiled = boundedCache<string, ValidateFunction>(compiledMax);
  /** Validators of the schemas themselves, by dialect. */
  readonly #metas = new Map<string, Ajv>();

  constructor(msMax = checkMsMax) {
    this.#msMax = msMax;
  }

  /** Checks a schema. Returns null if configs can be validated with it. */
  checkSchema(schema: JsonMap): SchemaProblem | null {
    const dialect = dialectOf(schema);
    const Dialect = dialects.get(dialect);
    if (Dialect === undefined)
      return {
        field: 'schema.$schema',
        message: `must name JSON Schema draft-04, draft-06, draft-07, 2019-09 or 2020-12; remove it to use draft-07`,
      };
    const meta = this.#metas.get(dialect) ?? withOrdinaryKeys(new Dialect({ logger: false, ownProperties: true }));
    this.#metas.set(dialect, meta);
    // The meta-schema is compiled at its first use. Trigger that here, so that it does not count against the time
    // limit.
    void meta.validateSchema({});
    return this.#bounded('schema', () => {
      if (meta.validateSchema(withoutDialect(schema)) !== true) {
        const problem = problemOf('schema', meta.errors?.[0]);
        return { ...problem, message: `${problem.message}; correct it, or name the schema's own draft in $schema` };
      }
      // Validating an empty object detects circular references.
      this.#validatorOf(schema)({});
      return null;
    });
  }

  /** Validates data against a schema that has passed {@link checkSchema}. Returns null if the data is valid. */
  checkData(schema: JsonMap, data: unknown, stored?: unknown): SchemaProblem | null {
    return this.#bounded('data', () => this.#validate({ schema, data, stored }));
  }

  /**
   * Yields the answers in order, in groups that shared one time limit. Node starts a thread for each limit, which costs
   * far more than a typical check.
   */
  *checkAll(questions: readonly SchemaQuestion[]): Generator<readonly (SchemaProblem | null)[]> {
    for (let rest = questions; rest[0] !== undefined;) {
      const answers = rest[0].data === undefined ? [this.checkSchema(rest[0].schema)] : this.#checkLeading(rest);
      yield answers;
      rest = rest.slice(answers.length);
    }
  }

  /** Answers the first question, and as many further questions about data as begin within {@link sharedLimitMs}. */
  #checkLeading(questions: readonly SchemaQuestion[]): readonly (SchemaProblem | null)[] {
    const answers: (SchemaProblem | null)[] = [];
    const untilMs = performance.now() + sharedLimitMs;
    const failure = this.#bounded('data', () => {
      // An interrupted group that has answers is not repeated.
      for (const question of answers.length === 0 ? questions : []) {
        if (question.data === undefined) break;
        answers.push(this.#validate(question));
        if (performance.now() > untilMs) break;
      }
      return null;
    });
    // If a later check was interrupted, it is repeated as the first of the next group, with the whole time limit.
    return answers.length > 0 ? answers : [failure];
  }

  #validate({ schema, data, stored }: SchemaQuestion): SchemaProblem | null {
    const validate = this.#validatorOf(schema);
    // Report the last error. For a failed `anyOf`, the errors of its alternatives come first, and none of them alone is
    // the cause.
    return this.#formats.accepts(() => validate(data), stored) ? null : problemOf('data', validate.errors?.at(-1));
  }

  #validatorOf(schema: JsonMap): ValidateFunction {
    const key = JSON.stringify(schema);
    const known = this.#compiled.get(key);
    if (known !== undefined) return known;
    const made = compile(schema, this.#formats);
    this.#compiled.set(key, made);
    return made;
  }

  /**
   * The limit counts processor time, but Node can interrupt a script only by the clock. Work that was interrupted before
   * it had its share of the processor is therefore repeated with twice the time.
   */
  #bounded(field: string, work: () => SchemaProblem | null): SchemaProblem | null {
    workplace['work'] = work;
    for (let timeout = Math.ceil(this.#msMax * firstTimeoutFactor); ; timeout *= 2) {
      const before = process.threadCpuUsage();
      try {
        return callWork.runInContext(workplace, { timeout });
      } catch (error) {
        const { user, system } = process.threadCpuUsage(before);
        if (!isTimeout(error) || (user + system) / 1_000 >= this.#msMax)
          return { field, message: shortened(failureText(error, this.#msMax), 300) };
      }
    }
  }
}

const isTimeout = (error: unknown): boolean => isJsonMap(error) && error['code'] === 'ERR_SCRIPT_EXECUTION_TIMEOUT';

/** Checks run through a `vm` script, because Node can apply a timeout only to code that it runs as a script. */
const callWork = new Script('work()');
const workplace = createContext({});

/** A refusal whose message already says how to adapt the schema. */
class Unsupported extends Error {}

function failureText(error: unknown, msMax: number): string {
  const { missingRef, message } = isJsonMap(error) ? error : ({} as JsonMap);
  if (isTimeout(error))
    return `takes more than ${msMax} ms to check; use a schema with fewer alternatives and references`;
  if (error instanceof RangeError)
    return 'cannot be checked: references of the schema go round in a circle; remove one, or move it into `properties` or `items`';
  if (typeof missingRef === 'string')
    return `the $ref ${shortened(missingRef, 120)} is not within the schema, and other documents are never fetched; copy its target into \`definitions\` and refer to that, or remove the $ref`;
  const text = String(message ?? error);
  if (text.includes('keyword "id"'))
    return 'id is a keyword of draft-04 only; rename it to $id, or name draft-04 in $schema';
  return error instanceof Unsupported ? text : `${shortened(text, 200)}; correct or remove that part of the schema`;
}

function dialectOf({ $schema = draft7 }: JsonMap): string {
  return typeof $schema === 'string' ? $schema.replace(/^https?:\/\/|#$/g, '') : '';
}

function withoutDialect({ $schema: _dialect, ...schema }: JsonMap): JsonMap {
  return schema;
}

/** Each schema gets a compiler of its own, so that it cannot see the `$id` of another. */
function compile(schema: JsonMap, formats: Formats): ValidateFunction {
  const Dialect = dialects.get(dialectOf(schema)) ?? Ajv;
  const ajv = new Dialect({
    meta: false,
    validateSchema: false,
    ownProperties: true,
    inlineRefs: false,
    // Tolerate rounding errors: 0.07 is a multiple of 0.01, although their floating-point quotient is not an integer.
    multipleOfPrecision: 9,
    formats: Object.assign(formatsNamedIn(schema), formats.definitions),
    strict: false,
    strictSchema: 'log',
    allowMatchingProperties: true,
    logger: { log: () => undefined, warn: refuseUnknownKeyword, error: () => undefined },
    code: { regExp: Object.assign(linearPattern, { code: 'linearPattern' }) },
  });
  // An asynchronous validator returns a promise, which would count as success.
  ajv.removeKeyword('$async');
  if (schema['$async'] !== undefined) throw new Unsupported('$async is not a keyword of JSON Schema; remove it');
  return withOrdinaryKeys(ajv).compile(withoutDialect(schema));
}

/**
 * Declares every format in the schema as always valid. The specification treats an unknown format as a mere annotation,
 * but Ajv needs each one to be declared.
 */
function formatsNamedIn(schema: JsonMap): Record<string, true> {
  const named = JSON.stringify(schema).matchAll(/"format":("(?:[^"\\]|\\.)*")/g);
  return Object.fromEntries([...named].map(([, name = '']) => [JSON.parse(name), true]));
}

/**
 * Turns Ajv's warning about an unknown keyword into an error, because a misspelt keyword would silently check nothing.
 */
function refuseUnknownKeyword(warning: unknown): void {
  const keyword = /unknown keyword: "(.*)"/s.exec(String(warning))?.[1];
  if (keyword === undefined || isAnnotation(keyword)) return;
  throw new Unsupported(
    `${shortened(keyword)} is not a keyword of this draft of JSON Schema; correct it, name the draft that has it in $schema, or begin a keyword of your own with x-`,
  );
}

function linearPattern(pattern: string): { test(text: string): boolean; toString(): string } {
  if (pattern.length > patternLengthMax)
    throw new Unsupported(
      `a pattern has more than ${patternLengthMax} characters; split it with \`anyOf\`, or use \`enum\``,
    );
  try {
    const compiled = RE2JS.compile(RE2JS.translateRegExp(pattern));
    // Ajv distinguishes patterns by the result of `toString`.
    return { test: (text) => compiled.test(text), toString: () => pattern };
  } catch (cause) {
    throw new Unsupported(
      `the pattern ${shortened(pattern)} is not valid in the syntax of RE2, which has no lookaround, backreferences or counts above 1000; rewrite it, for example (?!x) as \`not\` with a pattern of its own`,
      { cause },
    );
  }
}

function problemOf(root: string, error: ErrorObject | undefined): SchemaProblem {
  if (error === undefined) return { field: root, message: 'is not valid' };
  const { instancePath, keyword: rule, params, message = 'is not valid' } = error;
  const path = instancePath.split('/').map((key) => key.replaceAll('~1', '/').replaceAll('~0', '~'));
  const at = (...keys: readonly string[]): string =>
    [root, ...path.slice(1), ...keys].map((key) => shortened(key)).join('.');
  switch (rule) {
    case 'required':
      return { field: at(params['missingProperty']), message: 'is missing', rule };
    case 'additionalProperties':
    case 'unevaluatedProperties':
      return {
        field: at(params['additionalProperty'] ?? params['unevaluatedProperty']),
        message: 'is not a known field',
        rule,
      };
    case 'propertyNames':
      return { field: at(params['propertyName']), message: 'is not an allowed name', rule };
    default:
      return { field: at(), message: shortened(message, 200), rule };
  }
}

// Runs a command with the settings that systemd would give to the controller as variables.
const fs = require('node:fs');
const { spawnSync } = require('node:child_process');
const systemctl = (...words) => spawnSync('systemctl', words, { encoding: 'utf8' }).stdout ?? '';
const show = (name) => systemctl('show', 'quorate-controller', '--value', '--property', name);
const unescaped = (text) => text.replace(/\\(?:\n|(.))/g, '$1');
const unquoted = (text) => /^'(.*)'$/s.exec(text)?.[1] ?? unescaped(text.replace(/^"(.*)"$/s, '$1'));
const words = (name) => (show(name).match(/"(\\.|[^"\\])*"|\S+/g) ?? []).map(unquoted);
const assignments = (text) =>
  [...text.matchAll(/^[ \t]*(\w+)[ \t]*=[ \t]*("(?:\\[\s\S]|[^"\\])*"|'[^']*'|(?:\\[\s\S]|.)*)/gm)].map(
    ([, name, value]) => [name, unquoted(value.trim())],
  );
const files = (show('EnvironmentFiles').match(/^.+(?= \(ignore_errors)/gm) ?? []).flatMap((each) =>
  fs.globSync(each).sort(),
);
const given = new Map([
  ...assignments(systemctl('show-environment').replace(/=\$'/g, "='")),
  ...words('Environment').map((word) => word.split(/=(.*)/s)),
  ...files.filter(fs.existsSync).flatMap((file) => assignments(fs.readFileSync(file, 'utf8'))),
]);
const unset = words('UnsetEnvironment');
const settings = [...given].filter(
  ([name, value]) => /^(QUORATE|NATS)_/.test(name) && !unset.includes(name) && !unset.includes(`${name}=${value}`),
);
const [, , program, ...rest] = process.argv;
const env = { PATH: process.env.PATH, ...Object.fromEntries(settings) };
process.exit(spawnSync(program, rest, { env, stdio: 'inherit' }).status ?? 1);

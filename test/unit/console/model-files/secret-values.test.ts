import test from 'ava';
import { yamlDocuments } from '../../../../console/model-files/yaml/typed-yaml.js';

function remarksOn(text: string): string {
  try {
    return JSON.stringify(Array.from(yamlDocuments(text, { hasRoles: true }), ({ warnings }) => warnings));
  } catch (error) {
    return String(error);
  }
}

for (const value of ['*hunter2', '!hunter2', '&hunter2', '#hunter2', '“hunter2”'])
  test(`a remark on ${value} quotes the value, unless it is a secret`, (t) => {
    t.regex(remarksOn(`data:\n  motto: ${value}\n`), /hunter2/);
    const said = remarksOn(`data:\n  db_password: ${value}\n`);
    t.regex(said, /this secret/);
    t.notRegex(said, /hunter2/);
  });

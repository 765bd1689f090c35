/** The flag `-L` of the lists of entities and of routers. */
import { setting } from '../../config/common.js';
import { anyText, repeated } from '../../config/setting.js';

export const tagColumnsSetting = setting({
  flag: 'tag-columns',
  alias: 'L',
  placeholder: 'KEYS',
  repeatable: true,
  describe: 'Show these tags or fields as columns, such as site,spec.cost',
  schema: repeated(anyText),
});

export function tagColumnsOf({ tagColumns }: { readonly tagColumns: readonly string[] }): readonly string[] {
  return tagColumns.flatMap((keys) => keys.split(',').map((key) => key.trim())).filter((key) => key !== '');
}

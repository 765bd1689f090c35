/** The table of controllers that `status` and `members` show. */
import type { MemberRow } from '../../../../messaging/rules/health/members.js';
import type { ClusterView } from '../../../admin/cluster-view.js';
import { pickColumns } from '../../../presentation/columns/column.js';
import { memberColumns } from '../../../presentation/columns/members.js';
import type { Output } from '../../output/output.js';
import { printedColumns } from '../../output/shared-columns.js';
import { tableLines } from '../../output/table.js';

const columns = pickColumns(memberColumns, [
  'id',
  'name',
  'standing',
  'term',
  'commit',
  'applied',
  'lag',
  'contact',
  'routers',
  'up',
  'version',
]);

export function memberLines(out: Output, view: ClusterView, rows: readonly MemberRow[] = view.rows): readonly string[] {
  return tableLines(out, rows, printedColumns(out, columns, view.facts));
}
